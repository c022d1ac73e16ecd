/*
 * judge_replica.c - decide whether a replica has lost data, may vote, or is out
 * of date.
 */
#include "raftwal/directory/judge_replica.h"

#include <string.h>

#include "raftwal/file/bytes.h"

/* ---- the record about a peer --------------------------------------------- */

void
peer_record_put(
    uint8_t payload[PEER_RECORD_LEN], uint64_t id, const struct peer_record *m)
{
	put_le64(payload, id);
	put_le64(payload + 8, m->boot);
	memcpy(payload + 16, m->uuid, IDENTITY_ID_LEN);
	put_le64(payload + 32, m->nonce);
	put_le64(payload + 40, m->term);
	put_le64(payload + 48, m->last);
	put_le64(payload + 56, m->life);
}

void
peer_record_read(const uint8_t *payload, size_t len, struct peer_record *m)
{
	memset(m, 0, sizeof(*m));
	if (len >= PEER_RECORD_LEN_MIN) {
		m->boot = get_le64(payload + 8);
		memcpy(m->uuid, payload + 16, IDENTITY_ID_LEN);
	}
	if (len >= PEER_RECORD_LEN - 8) {
		m->nonce = get_le64(payload + 32);
		m->term = get_le64(payload + 40);
		m->last = get_le64(payload + 48);
	}
	if (len >= PEER_RECORD_LEN)
		m->life = get_le64(payload + 56);
}

/* ---- lost data ----------------------------------------------------------- */

bool
replica_has_lost_data(const struct identity *id, const struct replica_facts *f,
    const struct peer_record *m, uint64_t config)
{
	const uint64_t nonce = id->nonce[m->boot % IDENTITY_NONCES_MAX];

	/* The only voter takes part in every commit, so its log has every
	 * configuration. */
	if (f->is_lone_voter && config > f->config)
		return true;
	if (m->boot == 0)
		return false; /* the peer has no record */
	if (m->life > id->life)
		return true;
	/* A peer that has missed the report of this life still has the old life
	 * number.  Its record counts if the boot counter and the nonce belong
	 * to this life. */
	if (m->life < id->life &&
	    (m->boot < id->life_boot || m->nonce != nonce))
		return false;
	if (memcmp(m->uuid, id->uuid, IDENTITY_ID_LEN) != 0)
		return true;
	if (m->boot > id->boot)
		return true;
	/*
	 * An old copy can reach the same boot counter, but with a different
	 * nonce.
	 */
	if (id->boot - m->boot < IDENTITY_NONCES_MAX && nonce != 0 &&
	    m->nonce != 0 && m->nonce != nonce)
		return true;
	/* If the directory was copied while the server was running, only the
	 * log can reveal the loss.  Skip this check for a damaged log, because
	 * the core already handles its missing entries. */
	return !f->is_damaged &&
	       (f->term < m->term || (f->term == m->term && f->last < m->last));
}

bool
replica_needs_leader(const struct identity *id)
{
	return id->forgetful || id->joining;
}

bool
replica_may_vote(const struct identity *id)
{
	return !replica_needs_leader(id) && !id->suspect;
}

bool
replica_is_quarantined(const struct identity *id, bool is_voter)
{
	return id->forgetful || (id->joining && is_voter);
}

/* ---- the record in group 1 ----------------------------------------------- */

bool
replica_is_expected(const struct replica_set *s, uint64_t member)
{
	return replica_set_find_member(s, member) != NULL ||
	       (s->moves > 0 && s->move[0].new_member == member);
}

/* IDs are never reused, and the only voter takes part in every change. */
static bool
has_missed_change(
    uint64_t member, const struct replica_facts *f, const struct replica_set *s)
{
	if (s->index <= f->committed_config)
		return false;
	/* A learner can be removed before it has the entry that adds it. */
	if (!f->is_member)
		return !f->is_removed && !replica_is_expected(s, member);
	return replica_set_find_member(s, member) == NULL ||
	       (f->is_lone_voter && s->index > f->config);
}

bool
replica_is_outdated(const struct identity *id, const struct replica_facts *f,
    const struct replica_set *s)
{
	return replica_set_had_history(s, id->cluster) ||
	       (memcmp(s->history, id->cluster, IDENTITY_ID_LEN) == 0 &&
		   f->has_config && has_missed_change(id->id, f, s));
}

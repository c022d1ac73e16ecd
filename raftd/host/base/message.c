/*
 * message.c - encode and decode the messages between servers.
 *
 * message.h has the common form.  `sum` is always a MessagePack uint32 of five
 * bytes.  If it is wrong, the receiver drops the message or closes the link.
 *
 * The fields of "raft" depend on its type, and raftd/core/raft.h explains them.
 * Type 5 is "append", and type 12 a snapshot (snapshot_chunk.h).
 *
 *	1, 3	pre-vote, vote	  new_term, last_index, last_term, transfer
 *	2, 4	their replies	  new_term, granted
 *	6	append reply	  ok, match, prev_index, hint_index, hint_term,
 *				  last, round, promise, doubt
 *	7	heartbeat	  commit, round, doubt
 *	8	heartbeat reply	  round, last, promise, doubt
 *	9, 10	read index, reply nonce, id, index, ok
 *	11	timeout now
 *	13	snapshot reply	  ok, index
 *
 * The other messages are:
 *
 *   removed [group, sum]
 *	The receiver's removal is committed.  The sender then only responds to
 *	requests that the receiver has forwarded.
 *   space [group, full, sum, room]
 *	A full sender repeats this twice per election timeout.  The others treat
 *	it as full for two election timeouts after each message.  The leader
 *	refuses writes unless a majority of the voters has space.  A full server
 *	treats an append as a heartbeat.
 *	In group 1, the optional `room` is the sender's room for copies of other
 *	groups in bytes, or 2^64-1 if it is unknown.  In another group, a new
 *	replica without room reports a full disk.  A member whose log already
 *	gives it a vote answers with 2^64-1, and the replica continues.
 *   lack [group, records, before, sum]
 *	See struct replica_lack.  With `records`, the leader does not count the
 *	sender as in sync.  The message precedes the next Raft message after a
 *	change, on a new connection, and once per election timeout.
 *   erase [group, index, sum, spare]
 *	The sender is removing deleted data, and needs an entry after this
 *	index.  The leader of a stream group also copies all records up to the
 *	index.  The message is repeated once per election timeout.  While copies
 *	remain, the leader sends the highest index of all members.  A follower
 *	then sends the message four times per second, with its own index or 0,
 *	and adds `spare` (erase_records.h).
 *   life [group, life, sum]
 *	The receiver raises the number in its record, as soon as the record is
 *	about the sender's current start.
 *   vouch [group, nonce, sum]
 *	The receiver may vote, if its hello had "joining" and this nonce.
 *   probe [group, sent, slow, quorum, 0, resting, sum, 0, false, out, in,
 *       tried, busy, left]
 *   echo [group, sent, sum]
 *	See struct probe.  Version 1.16 expects the constants.
 *   links [group, [id, age, ...], sum]
 *	The peers that are connected to a follower in both directions.
 *   store [group, store_max, is_default, sum]
 *	This is sent once a second after a reload has changed the limit.
 *   forward [group, nonce, id, call, sum]
 *	`call` is a bin with the method and params.  The call "cancel" with the
 *	same ID ends a request that still waits for a job.
 *   answer [group, nonce, id, status, text, result, sum, times, added]
 *	See struct answer.  The last two values are optional.
 */
#include "raftd/host/base/message.h"

#include <errno.h>
#include <string.h>

#include "raftd/host/base/message_checksum.h"
#include "raftwal/directory/membership.h"
#include "raftwal/log/record.h"

static void
put_bin_header(struct mp_buf *b, size_t len)
{
	uint8_t h[5] = {0xc6, (uint8_t)(len >> 24), (uint8_t)(len >> 16),
	    (uint8_t)(len >> 8), (uint8_t)len};

	mp_put_raw(b, h, sizeof(h));
}

static size_t
put_raft_head(
    struct mp_buf *b, uint32_t group, const struct raft_msg *m, uint32_t fields)
{
	size_t start = checksum_begin(b, "raft", 3 + fields);

	mp_put_u64(b, group);
	mp_put_u64(b, m->type);
	mp_put_u64(b, m->term);
	return start;
}

/* ---- configurations ---------------------------------------------------- */

/*
 * Append a configuration.  If `e` is NULL, include only the fields that the
 * Raft core knows.
 */
static void
put_config_fields(
    struct mp_buf *b, const struct raft_config *c, const struct config_entry *e)
{
	struct membership all = {.joint = c->joint, .count = c->count};

	if (e != NULL) {
		all.removed = e->removed;
		all.removed_count = (uint32_t)e->removed_count;
		all.removed_floor = e->removed_floor;
	}
	membership_begin(b, &all);
	for (uint32_t i = 0; i < c->count; i++) {
		struct membership_member m = {.id = c->member[i].id,
		    .voter = c->member[i].voter,
		    .address = ""};

		if (e != NULL) {
			m.address = e->address[i];
			m.name = e->info[i].name;
			m.zone = e->info[i].zone;
			m.priority = e->info[i].priority;
			m.promote = e->info[i].promote;
			m.leaving = e->info[i].leaving;
		}
		membership_put(b, &m);
	}
	membership_end(b, &all);
}

void
config_put(struct mp_buf *b, const struct config_entry *e)
{
	put_config_fields(b, &e->config, e);
}

/* Read an optional text.  If it is missing, set `out` to an empty string. */
static int
read_opt_text(const struct mp_map *m, const char *key, char *out, size_t size)
{
	struct mp_span s = mp_span("", 0);

	if (mp_opt_bytes(m, key, &s, size - 1) < 0 ||
	    (s.len > 0 && memchr(s.p, '\0', s.len) != NULL))
		return -EPROTO;
	if (s.len > 0)
		memcpy(out, s.p, s.len);
	out[s.len] = '\0';
	return 0;
}

static int
read_member(struct mp_cur *cur, struct raft_member *m, char *address,
    struct member_info *info)
{
	struct mp_map map;
	struct mp_span a;
	uint64_t id, voter;

	if (mp_read_mapping(cur, &map) < 0 || mp_get_u64(&map, "id", &id) < 0 ||
	    mp_get_u64(&map, "voter", &voter) < 0 ||
	    mp_get_bytes(&map, "address", &a, HOST_ADDR_MAX - 1) < 0)
		return -EPROTO;
	if (id == RAFT_NONE ||
	    (voter & ~(uint64_t)(RAFT_VOTER_NEW | RAFT_VOTER_OLD)) != 0 ||
	    memchr(a.p, '\0', a.len) != NULL)
		return -EPROTO;
	if (read_opt_text(&map, "name", info->name, sizeof(info->name)) < 0 ||
	    read_opt_text(&map, "zone", info->zone, sizeof(info->zone)) < 0 ||
	    mp_opt_u64(&map, "priority", &info->priority) < 0 ||
	    mp_opt_bool(&map, "promote", &info->promote) < 0 ||
	    mp_opt_bool(&map, "leaving", &info->leaving) < 0)
		return -EPROTO;
	m->id = id;
	m->voter = (uint8_t)voter;
	memcpy(address, a.p, a.len);
	address[a.len] = '\0';
	return 0;
}

static int
read_removed(const struct mp_map *map, struct config_entry *e)
{
	struct mp_cur cur;
	uint32_t count;
	int err = mp_get(map, "removed", &cur);

	if (mp_opt_u64(map, "removed_floor", &e->removed_floor) < 0)
		return -EPROTO;
	if (err == -ENOENT)
		return 0;
	if (err < 0 || mp_read_array(&cur, &count) < 0 ||
	    count > CONFIG_REMOVED_MAX)
		return -EPROTO;
	for (uint32_t i = 0; i < count; i++)
		if (mp_read_u64(&cur, &e->removed[i]) < 0 ||
		    e->removed[i] == RAFT_NONE ||
		    (i > 0 && e->removed[i] <= e->removed[i - 1]))
			return -EPROTO;
	e->removed_count = count;
	return 0;
}

int
config_read(struct mp_span payload, struct config_entry *out)
{
	struct config_entry e = {0};
	struct mp_cur cur = mp_cur_span(payload), members;
	struct mp_map map;
	uint32_t count, voters = 0;
	bool joint, any_old = false;

	if (mp_scan(payload.p, payload.len) < 0 ||
	    mp_read_mapping(&cur, &map) < 0 ||
	    mp_get_bool(&map, "joint", &joint) < 0 ||
	    mp_get(&map, "members", &members) < 0 ||
	    mp_read_array(&members, &count) < 0)
		return -EPROTO;
	if (count == 0 || count > RAFT_MEMBERS_MAX)
		return -EPROTO;
	for (uint32_t i = 0; i < count; i++) {
		struct raft_member *m = &e.config.member[i];

		if (read_member(&members, m, e.address[i], &e.info[i]) < 0)
			return -EPROTO;
		if (i > 0 && m->id <= e.config.member[i - 1].id)
			return -EPROTO;
		voters += (m->voter & RAFT_VOTER_NEW) != 0;
		any_old |= (m->voter & RAFT_VOTER_OLD) != 0;
	}
	if (voters == 0 || any_old != joint || read_removed(&map, &e) < 0)
		return -EPROTO;
	e.config.count = count;
	e.config.joint = joint;
	*out = e;
	return 0;
}

/* ---- encode ------------------------------------------------------------ */

void
message_put_reply(struct mp_buf *b, uint32_t group, const struct raft_msg *m,
    const struct message_times *t)
{
	size_t start = put_raft_head(b, group, m, 9 + (t != NULL));

	mp_put_bool(b, m->u.append_reply.ok);
	mp_put_u64(b, m->u.append_reply.match);
	mp_put_u64(b, m->u.append_reply.prev_index);
	mp_put_u64(b, m->u.append_reply.hint_index);
	mp_put_u64(b, m->u.append_reply.hint_term);
	mp_put_u64(b, m->u.append_reply.last);
	mp_put_u64(b, m->u.append_reply.round);
	mp_put_u64(b, m->u.append_reply.promise_ns);
	mp_put_u64(b, m->doubt);
	checksum_put(b, start);
	if (t == NULL)
		return;
	mp_put_array(b, 2);
	mp_put_u64(b, t->took_ns);
	mp_put_u64(b, t->sync_ns);
}

struct message_times
message_read_times(struct mp_span times)
{
	struct mp_cur cur = mp_cur_span(times);
	struct message_times t;
	uint32_t count;

	if (mp_read_array(&cur, &count) < 0 || count < 2 ||
	    mp_read_u64(&cur, &t.took_ns) < 0 ||
	    mp_read_u64(&cur, &t.sync_ns) < 0)
		return (struct message_times){0, 0};
	return t;
}

void
message_put(struct mp_buf *b, uint32_t group, const struct raft_msg *m)
{
	size_t start = 0;

	switch (m->type) {
	case RAFT_PREVOTE:
	case RAFT_VOTE:
		start = put_raft_head(b, group, m, 4);
		mp_put_u64(b, m->u.vote.term);
		mp_put_u64(b, m->u.vote.last_index);
		mp_put_u64(b, m->u.vote.last_term);
		mp_put_bool(b, m->u.vote.transfer);
		break;
	case RAFT_PREVOTE_REPLY:
	case RAFT_VOTE_REPLY:
		start = put_raft_head(b, group, m, 2);
		mp_put_u64(b, m->u.vote_reply.term);
		mp_put_bool(b, m->u.vote_reply.granted);
		break;
	case RAFT_APPEND_REPLY:
		message_put_reply(b, group, m, NULL);
		return;
	case RAFT_HEARTBEAT:
		start = put_raft_head(b, group, m, 3);
		mp_put_u64(b, m->u.heartbeat.commit);
		mp_put_u64(b, m->u.heartbeat.round);
		mp_put_u64(b, m->doubt);
		break;
	case RAFT_HEARTBEAT_REPLY:
		start = put_raft_head(b, group, m, 4);
		mp_put_u64(b, m->u.heartbeat_reply.round);
		mp_put_u64(b, m->u.heartbeat_reply.last);
		mp_put_u64(b, m->u.heartbeat_reply.promise_ns);
		mp_put_u64(b, m->doubt);
		break;
	case RAFT_READ_INDEX:
	case RAFT_READ_INDEX_REPLY:
		start = put_raft_head(b, group, m, 4);
		mp_put_u64(b, m->u.read.nonce);
		mp_put_u64(b, m->u.read.id);
		mp_put_u64(b, m->u.read.index);
		mp_put_bool(b, m->u.read.ok);
		break;
	case RAFT_TIMEOUT_NOW:
		start = put_raft_head(b, group, m, 0);
		break;
	case RAFT_SNAPSHOT_REPLY:
		start = put_raft_head(b, group, m, 2);
		mp_put_bool(b, m->u.snapshot_reply.ok);
		mp_put_u64(b, m->u.snapshot_reply.index);
		break;
	case RAFT_APPEND:   /* encoded by message_put_append() */
	case RAFT_SNAPSHOT: /* encoded by chunk_put() */
	case RAFT_MSG_TYPE_COUNT:
		b->failed = true;
		break;
	}
	if (!b->failed)
		checksum_put(b, start);
}

void
message_put_append(struct mp_buf *b, uint32_t group, const struct raft_msg *m,
    size_t records_len)
{
	size_t start = checksum_begin(b, "append", 7);

	mp_put_u64(b, group);
	mp_put_u64(b, m->term);
	mp_put_u64(b, m->u.append.prev_index);
	mp_put_u64(b, m->u.append.prev_term);
	mp_put_u64(b, m->u.append.commit);
	mp_put_u64(b, m->u.append.round);
	checksum_put(b, start);
	put_bin_header(b, records_len);
}

/* ---- decode ------------------------------------------------------------ */

/*
 * Check one record of the append message `m`, and add the record's index, term
 * and configuration to `m`.
 */
static int
add_record(struct raft_msg *m, uint32_t group, const struct record *r)
{
	uint32_t n = m->u.append.run_count;
	uint64_t last_term =
	    n > 0 ? m->u.append.run[n - 1].term : m->u.append.prev_term;

	if (!record_is_entry(r->kind) || r->group != group ||
	    r->index != m->u.append.last + 1 || r->term < last_term ||
	    r->term == 0 || r->term > m->term)
		return -EPROTO;
	m->u.append.last = r->index;
	if (n == 0 || r->term != last_term) {
		if (n == RAFT_RUNS_MAX)
			return -EPROTO;
		m->u.append.run[n].first = r->index;
		m->u.append.run[n].term = r->term;
		m->u.append.run_count++;
	}
	if (r->kind == RECORD_CONFIG) {
		uint32_t c = m->u.append.config_count;
		struct config_entry e;

		if (c == RAFT_APPEND_CONFIGS_MAX ||
		    config_read(mp_span(r->payload, r->len), &e) < 0)
			return -EPROTO;
		m->u.append.config_index[c] = r->index;
		m->u.append.config[c] = e.config;
		m->u.append.config_count++;
	}
	return 0;
}

static int
read_append(struct mp_cur *cur, const uint8_t *start, uint32_t group,
    struct raft_msg *m, struct mp_span *records)
{
	struct mp_span bytes;
	struct record r;
	size_t off = 0, size;

	if (mp_read_u64(cur, &m->u.append.prev_index) < 0 ||
	    mp_read_u64(cur, &m->u.append.prev_term) < 0 ||
	    mp_read_u64(cur, &m->u.append.commit) < 0 ||
	    mp_read_u64(cur, &m->u.append.round) < 0 ||
	    checksum_read(cur, start) < 0 || mp_read_bytes(cur, &bytes) < 0)
		return -EPROTO;
	/* Indexes stay below 2^53 everywhere, so that sums cannot overflow. */
	if (m->u.append.prev_index >= (uint64_t)1 << 53)
		return -EPROTO;
	m->u.append.last = m->u.append.prev_index;
	m->u.append.run_count = 0;
	m->u.append.config_count = 0;
	while (off < bytes.len) {
		size = record_read(bytes.p + off, bytes.len - off, &r);
		if (size == 0 || add_record(m, group, &r) < 0)
			return -EPROTO;
		off += size;
	}
	m->u.append.bytes = bytes.len;
	*records = bytes;
	return 0;
}

static int
read_vote(struct mp_cur *cur, struct raft_msg *m)
{
	if (mp_read_u64(cur, &m->u.vote.term) < 0 ||
	    mp_read_u64(cur, &m->u.vote.last_index) < 0 ||
	    mp_read_u64(cur, &m->u.vote.last_term) < 0 ||
	    mp_read_bool(cur, &m->u.vote.transfer) < 0)
		return -EPROTO;
	return 0;
}

static int
read_append_reply(struct mp_cur *cur, struct raft_msg *m)
{
	if (mp_read_bool(cur, &m->u.append_reply.ok) < 0 ||
	    mp_read_u64(cur, &m->u.append_reply.match) < 0 ||
	    mp_read_u64(cur, &m->u.append_reply.prev_index) < 0 ||
	    mp_read_u64(cur, &m->u.append_reply.hint_index) < 0 ||
	    mp_read_u64(cur, &m->u.append_reply.hint_term) < 0 ||
	    mp_read_u64(cur, &m->u.append_reply.last) < 0 ||
	    mp_read_u64(cur, &m->u.append_reply.round) < 0 ||
	    mp_read_u64(cur, &m->u.append_reply.promise_ns) < 0 ||
	    mp_read_u64(cur, &m->doubt) < 0)
		return -EPROTO;
	return 0;
}

static int
read_fields(struct mp_cur *cur, struct raft_msg *m)
{
	switch (m->type) {
	case RAFT_PREVOTE:
	case RAFT_VOTE:
		return read_vote(cur, m);
	case RAFT_PREVOTE_REPLY:
	case RAFT_VOTE_REPLY:
		if (mp_read_u64(cur, &m->u.vote_reply.term) < 0)
			return -EPROTO;
		return mp_read_bool(cur, &m->u.vote_reply.granted);
	case RAFT_APPEND_REPLY:
		return read_append_reply(cur, m);
	case RAFT_HEARTBEAT:
		if (mp_read_u64(cur, &m->u.heartbeat.commit) < 0 ||
		    mp_read_u64(cur, &m->u.heartbeat.round) < 0)
			return -EPROTO;
		return mp_read_u64(cur, &m->doubt);
	case RAFT_HEARTBEAT_REPLY:
		if (mp_read_u64(cur, &m->u.heartbeat_reply.round) < 0 ||
		    mp_read_u64(cur, &m->u.heartbeat_reply.last) < 0 ||
		    mp_read_u64(cur, &m->u.heartbeat_reply.promise_ns) < 0)
			return -EPROTO;
		return mp_read_u64(cur, &m->doubt);
	case RAFT_READ_INDEX:
	case RAFT_READ_INDEX_REPLY:
		if (mp_read_u64(cur, &m->u.read.nonce) < 0 ||
		    mp_read_u64(cur, &m->u.read.id) < 0 ||
		    mp_read_u64(cur, &m->u.read.index) < 0)
			return -EPROTO;
		return mp_read_bool(cur, &m->u.read.ok);
	case RAFT_TIMEOUT_NOW:
		return 0;
	case RAFT_SNAPSHOT_REPLY:
		if (mp_read_bool(cur, &m->u.snapshot_reply.ok) < 0)
			return -EPROTO;
		return mp_read_u64(cur, &m->u.snapshot_reply.index);
	case RAFT_APPEND:
	case RAFT_SNAPSHOT:
	case RAFT_MSG_TYPE_COUNT:
		break;
	}
	return -EPROTO;
}

int
message_read(const struct frame *f, uint64_t from, uint64_t to,
    uint32_t *group_out, struct raft_msg *m, struct mp_span *records)
{
	struct mp_cur cur = mp_cur_span(f->params);
	bool is_append = mp_span_eq(f->method, "append");
	uint32_t fields;
	uint64_t group, type = RAFT_APPEND;

	if (!is_append && !mp_span_eq(f->method, "raft"))
		return -EPROTO;
	if (mp_read_array(&cur, &fields) < 0 || mp_read_u64(&cur, &group) < 0 ||
	    group > UINT32_MAX)
		return -EPROTO;
	if (!is_append && mp_read_u64(&cur, &type) < 0)
		return -EPROTO;
	if (type == 0 || type >= RAFT_MSG_TYPE_COUNT ||
	    mp_read_u64(&cur, &m->term) < 0)
		return -EPROTO;
	m->type = (enum raft_msg_type)type;
	m->from = from;
	m->to = to;
	m->wait = false;
	m->doubt = 0;
	*records = mp_span(NULL, 0);
	*group_out = (uint32_t)group;
	if (is_append)
		return read_append(
		    &cur, f->params.p, (uint32_t)group, m, records);
	if (read_fields(&cur, m) < 0 || checksum_read(&cur, f->params.p) < 0)
		return -EPROTO;
	*records = mp_span(cur.p, (size_t)(cur.end - cur.p));
	return 0;
}

void
space_put(struct mp_buf *b, uint32_t group, bool full)
{
	size_t start = checksum_begin(b, "space", 2);

	mp_put_u64(b, group);
	mp_put_bool(b, full);
	checksum_put(b, start);
}

int
space_read(const struct frame *f, uint32_t *group_out, bool *full_out)
{
	struct mp_cur cur = mp_cur_span(f->params);
	uint32_t count;
	uint64_t group;
	bool full;

	if (mp_read_array(&cur, &count) < 0 || mp_read_u64(&cur, &group) < 0 ||
	    group > UINT32_MAX || mp_read_bool(&cur, &full) < 0 ||
	    checksum_read(&cur, f->params.p) < 0)
		return -EPROTO;
	*group_out = (uint32_t)group;
	*full_out = full;
	return 0;
}

void
space_put_room(struct mp_buf *b, uint32_t group, bool full, uint64_t room)
{
	size_t start = checksum_begin(b, "space", 3);

	mp_put_u64(b, group);
	mp_put_bool(b, full);
	checksum_put(b, start);
	mp_put_u64(b, room);
}

int
space_read_room(const struct frame *f, uint64_t *room)
{
	struct mp_cur cur = mp_cur_span(f->params);
	uint32_t count;

	if (mp_read_array(&cur, &count) < 0 || count < 4 || mp_skip(&cur) < 0 ||
	    mp_skip(&cur) < 0 || mp_skip(&cur) < 0 ||
	    mp_read_u64(&cur, room) < 0)
		return -ENOENT;
	return 0;
}

/* ---- missing records --------------------------------------------------- */

void
lack_put(struct mp_buf *b, uint32_t group, const struct replica_lack *lack)
{
	size_t start = checksum_begin(b, "lack", 3);

	mp_put_u64(b, group);
	mp_put_bool(b, lack->records);
	mp_put_u64(b, lack->copy_before);
	checksum_put(b, start);
}

int
lack_read(const struct frame *f, uint32_t *group_out, struct replica_lack *out)
{
	struct mp_cur cur = mp_cur_span(f->params);
	struct replica_lack lack;
	uint32_t count;
	uint64_t group;

	if (mp_read_array(&cur, &count) < 0 || mp_read_u64(&cur, &group) < 0 ||
	    group > UINT32_MAX || mp_read_bool(&cur, &lack.records) < 0 ||
	    mp_read_u64(&cur, &lack.copy_before) < 0 ||
	    checksum_read(&cur, f->params.p) < 0)
		return -EPROTO;
	*group_out = (uint32_t)group;
	*out = lack;
	return 0;
}

static void
put_number(struct mp_buf *b, const char *method, uint32_t group, uint64_t n)
{
	size_t start = checksum_begin(b, method, 2);

	mp_put_u64(b, group);
	mp_put_u64(b, n);
	checksum_put(b, start);
}

void
life_put(struct mp_buf *b, uint32_t group, uint64_t life)
{
	put_number(b, "life", group, life);
}

void
vouch_put(struct mp_buf *b, uint32_t group, uint64_t nonce)
{
	put_number(b, "vouch", group, nonce);
}

int
life_read(const struct frame *f, uint32_t *group_out, uint64_t *life_out)
{
	struct mp_cur cur = mp_cur_span(f->params);
	uint64_t group, life;
	uint32_t count;

	if (mp_read_array(&cur, &count) < 0 || mp_read_u64(&cur, &group) < 0 ||
	    group > UINT32_MAX || mp_read_u64(&cur, &life) < 0 ||
	    checksum_read(&cur, f->params.p) < 0)
		return -EPROTO;
	*group_out = (uint32_t)group;
	*life_out = life;
	return 0;
}

int
vouch_read(const struct frame *f, uint32_t *group, uint64_t *nonce)
{
	return life_read(f, group, nonce); /* the layout is the same */
}

void
erase_put(struct mp_buf *b, uint32_t group, uint64_t base)
{
	put_number(b, "erase", group, base);
}

int
erase_read(const struct frame *f, uint32_t *group, uint64_t *base)
{
	return life_read(f, group, base); /* the layout is the same */
}

void
erase_put_spare(struct mp_buf *b, uint32_t group, uint64_t base, uint64_t spare)
{
	size_t start = checksum_begin(b, "erase", 3);

	mp_put_u64(b, group);
	mp_put_u64(b, base);
	checksum_put(b, start);
	mp_put_u64(b, spare);
}

int
erase_read_spare(const struct frame *f, uint64_t *spare)
{
	return space_read_room(f, spare); /* the layout is the same */
}

/* ---- probes ------------------------------------------------------------ */

void
probe_put(struct mp_buf *b, uint32_t group, const struct probe *p)
{
	size_t start = checksum_begin(b, "probe", 13);

	mp_put_u64(b, group);
	mp_put_u64(b, p->sent_ns);
	mp_put_u64(b, p->slow_ns);
	mp_put_u64(b, p->quorum_ns);
	/* Version 1.16 skips this value, and two after the checksum. */
	mp_put_u64(b, 0);
	mp_put_bool(b, p->is_resting);
	checksum_put(b, start);
	mp_put_u64(b, 0);
	mp_put_bool(b, false);
	mp_put_u64(b, p->sent_per_s);
	mp_put_u64(b, p->received_per_s);
	mp_put_u64(b, p->tried_ns);
	mp_put_u64(b, p->busy_ns);
	mp_put_u64(b, p->busy_ms);
}

static int
read_duration(struct mp_cur *cur, uint64_t *ns)
{
	if (mp_read_u64(cur, ns) < 0)
		return -EPROTO;
	if (*ns > PROBE_NS_MAX)
		*ns = PROBE_NS_MAX;
	return 0;
}

/* Read the values after the checksum. */
static void
read_judgement(struct mp_cur *cur, struct probe *out)
{
	struct probe p = *out;

	if (mp_skip(cur) == 0 && mp_skip(cur) == 0 &&
	    mp_read_u64(cur, &p.sent_per_s) == 0 &&
	    mp_read_u64(cur, &p.received_per_s) == 0 &&
	    read_duration(cur, &p.tried_ns) == 0 &&
	    read_duration(cur, &p.busy_ns) == 0 &&
	    mp_read_u64(cur, &p.busy_ms) == 0)
		*out = p;
}

int
probe_read(const struct frame *f, uint32_t *group_out, struct probe *out)
{
	struct mp_cur cur = mp_cur_span(f->params);
	struct probe p = {0};
	uint32_t count;
	uint64_t group;

	if (mp_read_array(&cur, &count) < 0 || mp_read_u64(&cur, &group) < 0 ||
	    group > UINT32_MAX || mp_read_u64(&cur, &p.sent_ns) < 0 ||
	    read_duration(&cur, &p.slow_ns) < 0 ||
	    read_duration(&cur, &p.quorum_ns) < 0 || mp_skip(&cur) < 0 ||
	    mp_read_bool(&cur, &p.is_resting) < 0 ||
	    checksum_read(&cur, f->params.p) < 0)
		return -EPROTO;
	read_judgement(&cur, &p);
	*group_out = (uint32_t)group;
	*out = p;
	return 0;
}

void
link_list_put(struct mp_buf *b, uint32_t group, const struct link_list *l)
{
	size_t start = checksum_begin(b, "links", 2);

	mp_put_u64(b, group);
	mp_put_array(b, 2 * l->count);
	for (unsigned i = 0; i < l->count; i++) {
		mp_put_u64(b, l->link[i].id);
		mp_put_u64(b, l->link[i].age_ns);
	}
	checksum_put(b, start);
}

int
link_list_read(
    const struct frame *f, uint32_t *group_out, struct link_list *out)
{
	struct mp_cur cur = mp_cur_span(f->params);
	struct link_list l = {.count = 0};
	uint32_t count;
	uint64_t group;

	if (mp_read_array(&cur, &count) < 0 || mp_read_u64(&cur, &group) < 0 ||
	    group > UINT32_MAX || mp_read_array(&cur, &count) < 0 ||
	    count % 2 != 0 || count / 2 > HOST_MEMBERS_MAX)
		return -EPROTO;
	for (; l.count < count / 2; l.count++)
		if (mp_read_u64(&cur, &l.link[l.count].id) < 0 ||
		    read_duration(&cur, &l.link[l.count].age_ns) < 0)
			return -EPROTO;
	if (checksum_read(&cur, f->params.p) < 0)
		return -EPROTO;
	*group_out = (uint32_t)group;
	*out = l;
	return 0;
}

void
echo_put(struct mp_buf *b, uint32_t group, uint64_t sent_ns)
{
	put_number(b, "echo", group, sent_ns);
}

int
echo_read(const struct frame *f, uint32_t *group, uint64_t *sent_ns)
{
	return life_read(f, group, sent_ns); /* the layout is the same */
}

/* ---- the limit of the store ---------------------------------------------- */

void
store_max_put(struct mp_buf *b, uint32_t group, uint64_t max, bool is_default)
{
	size_t start = checksum_begin(b, "store", 3);

	mp_put_u64(b, group);
	mp_put_u64(b, max);
	mp_put_bool(b, is_default);
	checksum_put(b, start);
}

int
store_max_read(const struct frame *f, uint32_t *group_out, uint64_t *max_out,
    bool *is_default_out)
{
	struct mp_cur cur = mp_cur_span(f->params);
	uint64_t group, max;
	uint32_t count;
	bool is_default;

	if (mp_read_array(&cur, &count) < 0 || mp_read_u64(&cur, &group) < 0 ||
	    group > UINT32_MAX || mp_read_u64(&cur, &max) < 0 ||
	    mp_read_bool(&cur, &is_default) < 0 ||
	    checksum_read(&cur, f->params.p) < 0)
		return -EPROTO;
	*group_out = (uint32_t)group;
	*max_out = max;
	*is_default_out = is_default;
	return 0;
}

/* ---- removed members, forwarded requests ------------------------------- */

void
removed_put(struct mp_buf *b, uint32_t group)
{
	size_t start = checksum_begin(b, "removed", 1);

	mp_put_u64(b, group);
	checksum_put(b, start);
}

int
removed_read(const struct frame *f, uint32_t *group_out)
{
	struct mp_cur cur = mp_cur_span(f->params);
	uint32_t count;
	uint64_t group;

	if (mp_read_array(&cur, &count) < 0 || mp_read_u64(&cur, &group) < 0 ||
	    group > UINT32_MAX || checksum_read(&cur, f->params.p) < 0)
		return -EPROTO;
	*group_out = (uint32_t)group;
	return 0;
}

void
forward_put(struct mp_buf *b, const struct forward *f)
{
	const bool is_traced = trace_is_sampled(&f->trace);
	size_t start =
	    checksum_begin(b, "forward", is_traced ? 6 : 4 + f->explains);

	mp_put_u64(b, f->group);
	mp_put_u64(b, f->nonce);
	mp_put_u64(b, f->id);
	mp_put_bin(b, f->call.p, f->call.len);
	checksum_put(b, start);
	if (f->explains || is_traced)
		mp_put_bool(b, f->explains);
	if (is_traced)
		traceparent_put(b, &f->trace);
}

int
forward_read(const struct frame *fr, struct forward *f)
{
	struct mp_cur cur = mp_cur_span(fr->params);
	struct forward v;
	uint64_t group;
	uint32_t fields;

	if (mp_read_array(&cur, &fields) < 0 || mp_read_u64(&cur, &group) < 0 ||
	    group > UINT32_MAX || mp_read_u64(&cur, &v.nonce) < 0 ||
	    mp_read_u64(&cur, &v.id) < 0 || mp_read_bytes(&cur, &v.call) < 0 ||
	    checksum_read(&cur, fr->params.p) < 0)
		return -EPROTO;
	v.group = (uint32_t)group;
	v.explains = false;
	v.trace = mp_read_bool(&cur, &v.explains) == 0
		      ? traceparent_read(&cur)
		      : (struct trace_context){0};
	*f = v;
	return 0;
}

void
answer_put(struct mp_buf *b, const struct answer *a)
{
	size_t start = checksum_begin(
	    b, "answer", 6 + (a->has_added ? 2 : a->spent.len > 0));

	mp_put_u64(b, a->group);
	mp_put_u64(b, a->nonce);
	mp_put_u64(b, a->id);
	mp_put_str(b, wire_status_info(a->status)->name);
	mp_put_strn(b, a->text.p, a->text.len);
	mp_put_bin(b, a->result.p, a->result.len);
	checksum_put(b, start);
	if (a->spent.len > 0)
		mp_put_raw(b, a->spent.p, a->spent.len);
	else if (a->has_added)
		mp_put_nil(b);
	if (!a->has_added)
		return;
	mp_put_array(b, FSM_TABLES);
	for (int i = 0; i < FSM_TABLES; i++)
		mp_put_i64(b, a->added.count[i]);
}

/* Read the counts of the known tables.  A later release may append others. */
static bool
read_added(struct mp_cur *cur, struct fsm_entries *added)
{
	uint32_t count;
	int64_t n;

	if (mp_read_array(cur, &count) < 0 || count < FSM_TABLES)
		return false;
	for (int i = 0; i < FSM_TABLES; i++) {
		if (mp_read_i64(cur, &n) < 0 || n < INT32_MIN || n > INT32_MAX)
			return false;
		added->count[i] = (int32_t)n;
	}
	return true;
}

int
answer_read(const struct frame *fr, struct answer *a)
{
	struct mp_cur cur = mp_cur_span(fr->params);
	struct answer v = {0};
	struct mp_span name;
	uint64_t group;
	uint32_t fields;

	if (mp_read_array(&cur, &fields) < 0 || mp_read_u64(&cur, &group) < 0 ||
	    group > UINT32_MAX || mp_read_u64(&cur, &v.nonce) < 0 ||
	    mp_read_u64(&cur, &v.id) < 0 || mp_read_bytes(&cur, &name) < 0 ||
	    mp_read_bytes(&cur, &v.text) < 0 ||
	    mp_read_bytes(&cur, &v.result) < 0 ||
	    checksum_read(&cur, fr->params.p) < 0)
		return -EPROTO;
	v.group = (uint32_t)group;
	v.status = mp_span_eq(name, "OK") ? WIRE_OK : wire_status_by_name(name);
	if (v.status == WIRE_OK && mp_scan(v.result.p, v.result.len) < 0)
		return -EPROTO;
	if (mp_read_nil(&cur) == 0 || mp_read_raw(&cur, &v.spent) < 0)
		v.spent = mp_span("", 0);
	v.has_added = read_added(&cur, &v.added);
	*a = v;
	return 0;
}

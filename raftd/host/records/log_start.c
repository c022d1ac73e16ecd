/*
 * log_start.c - write the record that says where the log on disk begins.
 */
#include <string.h>

#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/records/records.h"
#include "raftd/host/records/retains.h"
#include "raftwal/file/bytes.h"

/* Return the index after which wal/ begins, if the core begins at `first`. */
static uint64_t
get_start(const struct host *h, uint64_t first)
{
	return retains(h) ? h->records.log_from : first - 1;
}

/*
 * Schedule the deletion of the segments before the log's new first index.  The
 * deletion waits until the records that set this index are on disk.
 */
static void
plan_compaction(struct host *h)
{
	struct compaction *c = &h->log.compact;

	c->wanted = true;
	c->seq = h->log.job_seq + (h->log.next_write != NULL);
	c->cut_every_ns = h->now.mono_ns - c->cut_ns;
	c->cut_ns = h->now.mono_ns;
}

void
records_put_start(struct host *h, enum record_kind kind)
{
	struct raft_status st;
	const struct config_at *c;
	struct record r = {.kind = kind};
	struct mp_buf b;
	uint8_t head[16];
	uint64_t prev;

	if (h->log.keeps_log && kind == RECORD_START)
		return; /* the log on disk stays as it is */
	/* Write the DAMAGE record first.  Otherwise a crash could leave an
	 * empty log with no sign that entries were lost. */
	if (h->log.kept_last != 0)
		records_put_number(
		    h, RECORD_DAMAGE, h->hard.term, h->log.kept_last);
	h->log.keeps_log = false;
	h->log.kept_last = 0;
	raft_status(h->raft, &st);
	prev = get_start(h, st.first);
	c = group_config_at(h, prev);
	/* If the configuration in force at entry `prev` is no longer known, use
	 * the oldest known configuration. */
	if (c == NULL)
		c = &h->group.config[0];
	mp_buf_init(&b);
	put_le64(head, prev);
	put_le64(head + 8, c->index);
	mp_put_raw(&b, head, sizeof(head));
	if (c->e.config.count > 0)
		config_put(&b, &c->e);
	if (b.failed) {
		host_fail(h, 71, "out of memory");
	} else {
		r.term = raft_term_at(h->raft, prev);
		r.payload = b.data;
		r.len = (uint32_t)b.len;
		records_put(h, &r);
		records_put_number(h, RECORD_STATE, h->hard.term, h->hard.vote);
		for (unsigned i = 0; i < h->peer_count; i++)
			if (h->peer[i].known.boot != 0)
				records_put_peer(h, &h->peer[i]);
		h->log.commit_logged = 0;
		records_put_commit(h);
	}
	mp_buf_release(&b);
	plan_compaction(h);
}

void
retain_repeat_start(struct host *h)
{
	if (get_start(h, h->st.first) > 0)
		records_put_start(h, RECORD_START);
}

uint64_t
retain_first_on_disk(const struct host *h)
{
	return retains(h) ? 1 : h->st.first;
}

/*
 * parse_messages.c - parse the messages between the servers for the checker.
 */
#include "tests/sim/parse_messages.h"

#include <inttypes.h>
#include <string.h>

#include "raftd/host/base/message.h"
#include "raftd/host/snapshots/snapshot_chunk.h"
#include "tests/sim/check_storage.h"
#include "tests/sim/sim_server.h"

size_t
peer_frame_read(const uint8_t *data, size_t len, struct frame *frame)
{
	struct mp_scan scan;
	size_t n;

	mp_scan_init(&scan, WIRE_FRAME_LEN_MAX, 0);
	if (mp_scan_feed(&scan, data, len, &n) != 1 ||
	    frame_parse_scanned(data, n, frame) < 0 ||
	    frame->type != FRAME_NOTIFY)
		return 0;
	return n;
}

bool
peer_frame_is_raft(const struct frame *frame)
{
	return mp_span_eq(frame->method, "raft") ||
	       mp_span_eq(frame->method, "append");
}

/*
 * Parse one message.  Return its length, or 0 if it is incomplete or invalid.
 * *raft_type is the type of a Raft message, otherwise 0.
 */
static size_t
parse_message(const uint8_t *data, size_t len, struct frame *frame,
    int *raft_type, struct raft_msg *m, uint32_t *group)
{
	struct mp_span records;
	struct forward fwd;
	struct answer ans;
	struct chunk chunk;
	struct chunk_ack ack;
	struct replica_lack lack;
	struct probe probe;
	struct link_list links;
	size_t n = peer_frame_read(data, len, frame);
	uint64_t life;
	uint32_t g;
	bool full;

	*raft_type = 0;
	if (n == 0)
		return 0;
	if (mp_span_eq(frame->method, "forward"))
		return forward_read(frame, &fwd) == 0 ? n : 0;
	if (mp_span_eq(frame->method, "answer"))
		return answer_read(frame, &ans) == 0 ? n : 0;
	if (mp_span_eq(frame->method, "snapshot"))
		return chunk_read(frame, &chunk) == 0 ? n : 0;
	if (mp_span_eq(frame->method, "snapshot.ack"))
		return chunk_ack_read(frame, &ack) == 0 ? n : 0;
	if (mp_span_eq(frame->method, "removed"))
		return n;
	if (mp_span_eq(frame->method, "lack"))
		return lack_read(frame, &g, &lack) == 0 ? n : 0;
	if (mp_span_eq(frame->method, "life"))
		return life_read(frame, &g, &life) == 0 ? n : 0;
	if (mp_span_eq(frame->method, "erase"))
		return erase_read(frame, &g, &life) == 0 ? n : 0;
	if (mp_span_eq(frame->method, "vouch"))
		return vouch_read(frame, &g, &life) == 0 ? n : 0;
	if (mp_span_eq(frame->method, "probe"))
		return probe_read(frame, &g, &probe) == 0 ? n : 0;
	if (mp_span_eq(frame->method, "echo"))
		return echo_read(frame, &g, &life) == 0 ? n : 0;
	if (mp_span_eq(frame->method, "links"))
		return link_list_read(frame, &g, &links) == 0 ? n : 0;
	if (mp_span_eq(frame->method, "store"))
		return store_max_read(frame, &g, &life, &full) == 0 ? n : 0;
	if (mp_span_eq(frame->method, "space"))
		return space_read(frame, &g, &full) == 0 ? n : 0;
	if (message_read(frame, 1, 2, group, m, &records) < 0)
		return 0;
	*raft_type = m->type;
	return n;
}

bool
peer_messages_valid(const uint8_t *data, size_t len)
{
	static struct raft_msg m;
	struct frame frame;
	uint32_t group;
	int type;

	while (len > 0) {
		size_t n = parse_message(data, len, &frame, &type, &m, &group);

		if (n == 0)
			return false;
		data += n;
		len -= n;
	}
	return true;
}

/*
 * Return the length of a MessagePack value that contains no other values.
 * Return 0 for types that servers do not send, and for incomplete data.
 */
static size_t
value_len(const uint8_t *p, size_t len)
{
	static const uint8_t more[] = {[0xcc - 0xc0] = 1,
	    [0xcd - 0xc0] = 2,
	    [0xce - 0xc0] = 4,
	    [0xcf - 0xc0] = 8};
	size_t n = 0;

	if (len == 0 || p[0] >= 0xe0)
		return len > 0;
	if (p[0] < 0x80 || p[0] == 0xc2 || p[0] == 0xc3)
		return 1;
	if (p[0] >= 0xcc && p[0] <= 0xcf)
		return 1 + more[p[0] - 0xc0];
	if (p[0] < 0xc4 || p[0] > 0xc6)
		return 0;
	for (size_t i = 1; i <= (size_t)1 << (p[0] - 0xc4) && i < len; i++)
		n = n << 8 | p[i];
	return 1 + ((size_t)1 << (p[0] - 0xc4)) + n;
}

/*
 * Return the length of a message that the checker can skip, otherwise 0.
 * Heartbeats and appends contain nothing to compare, and the checksums of
 * appends would take most of the time.  The receivers parse them anyway.
 */
static size_t
skippable_len(const uint8_t *data, size_t len)
{
	static const uint8_t append[] = {
	    0x93, 2, 0xa6, 'a', 'p', 'p', 'e', 'n', 'd'};
	static const uint8_t raft[] = {0x93, 2, 0xa4, 'r', 'a', 'f', 't'};
	size_t at;
	unsigned fields;

	if (len > sizeof(append) && memcmp(data, append, sizeof(append)) == 0) {
		at = sizeof(append);
	} else if (len > sizeof(raft) + 3 &&
		   memcmp(data, raft, sizeof(raft)) == 0) {
		at = sizeof(raft); /* start of the fields: group, type, ... */
		if (data[at + 1] > INT8_MAX ||
		    (data[at + 2] != RAFT_HEARTBEAT &&
			data[at + 2] != RAFT_HEARTBEAT_REPLY))
			return 0;
	} else {
		return 0;
	}
	if ((data[at] & 0xf0) != 0x90)
		return 0;
	fields = data[at++] & 0x0f;
	for (; fields > 0; fields--) {
		size_t n = value_len(data + at, len - at);

		if (n == 0 || n > len - at)
			return 0;
		at += n;
	}
	return at;
}

bool
peer_messages_check(struct sim *sim, unsigned from, unsigned to,
    const uint8_t *data, size_t len)
{
	static struct raft_msg m;
	bool needs_order = false;
	struct frame frame;
	uint32_t group = 0;
	int type;

	while (len > 0) {
		size_t n =
		    sim->event_count % 16 != 0 ? skippable_len(data, len) : 0;

		if (n > 0) {
			mark(MARK_PLAIN_UNREAD);
			data += n;
			len -= n;
			continue;
		}
		n = parse_message(data, len, &frame, &type, &m, &group);
		if (n == 0) {
			sim_fail(sim,
			    "s%u sends an invalid message to another server",
			    from + 1);
			return false;
		}
		sim_log_verbose(sim, "s%u -> s%u %.*s %d term %" PRIu64 " %zu",
		    from + 1, to + 1, (int)frame.method.len,
		    (const char *)frame.method.p, type, m.term, n);
		if (type != 0)
			check_message(sim->server[from], to, &m, group);
		else if (mp_span_eq(frame.method, "forward") ||
			 mp_span_eq(frame.method, "answer"))
			needs_order = true;
		data += n;
		len -= n;
	}
	return needs_order;
}

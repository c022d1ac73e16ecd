/*
 * fuzz_peer.c - parse arbitrary bytes as messages between servers.
 *
 * The first byte selects the type, and whether a valid checksum is appended.  A
 * parsed message is encoded and parsed again, and must not change.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/host/base/message.h"
#include "raftd/host/base/message_checksum.h"
#include "raftd/host/host.h"
#include "raftd/host/requests/time_report.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

enum message_type {
	HELLO,
	RAFT,
	APPEND,
	SPACE,
	REMOVED,
	FORWARD,
	ANSWER,
	LACK,
	LIFE,
	PROBE,
	LINKS,
	STORE,
	TYPE_COUNT
};

static const char *const method[TYPE_COUNT] = {"hello", "raft", "append",
    "space", "removed", "forward", "answer", "lack", "life", "probe", "links",
    "store"};

/* Parse a message and encode it again.  Return false if it is invalid. */
static bool
encode_again(
    const struct mp_buf *in, enum message_type type, struct mp_buf *out)
{
	struct raft_msg m = {0};
	struct host_hello hello;
	struct mp_span records;
	struct forward fw;
	struct answer a;
	struct request_times spent;
	struct replica_lack lack;
	struct probe probe;
	struct link_list links;
	struct frame f;
	uint32_t group;
	uint64_t life;
	bool full;

	mp_buf_reset(out);
	if (frame_parse(in->data, in->len, &f) < 0)
		return false;
	switch (type) {
	case HELLO:
		if (host_hello_read(f.params, &hello) < 0)
			return false;
		frame_put_notify(out, method[type]);
		host_hello_put(out, &hello);
		return true;
	case RAFT:
	case APPEND:
		if (message_read(&f, 1, 2, &group, &m, &records) < 0)
			return false;
		if (m.type == RAFT_APPEND)
			return false; /* fuzz_record.c tests records */
		(void)message_read_times(records);
		message_put(out, group, &m);
		return true;
	case SPACE:
		if (space_read(&f, &group, &full) < 0)
			return false;
		space_put(out, group, full);
		return true;
	case LACK:
		if (lack_read(&f, &group, &lack) < 0)
			return false;
		lack_put(out, group, &lack);
		return true;
	case LIFE:
		if (life_read(&f, &group, &life) < 0)
			return false;
		life_put(out, group, life);
		return true;
	case PROBE:
		if (probe_read(&f, &group, &probe) < 0)
			return false;
		probe_put(out, group, &probe);
		return true;
	case LINKS:
		if (link_list_read(&f, &group, &links) < 0)
			return false;
		link_list_put(out, group, &links);
		return true;
	case STORE:
		if (store_max_read(&f, &group, &life, &full) < 0)
			return false;
		store_max_put(out, group, life, full);
		return true;
	case REMOVED:
		if (removed_read(&f, &group) < 0)
			return false;
		removed_put(out, group);
		return true;
	case FORWARD:
		if (forward_read(&f, &fw) < 0)
			return false;
		forward_put(out, &fw);
		return true;
	default:
		if (answer_read(&f, &a) < 0)
			return false;
		(void)request_times_read(a.spent, &spent);
		answer_put(out, &a);
		return true;
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct mp_buf in, once, twice;
	enum message_type type;
	size_t start;

	if (size < 2)
		return 0;
	type = (enum message_type)(data[0] / 2 % TYPE_COUNT);
	mp_buf_init(&in);
	mp_buf_init(&once);
	mp_buf_init(&twice);
	frame_put_notify(&in, method[type]);
	start = in.len;
	mp_put_raw(&in, data + 1, size - 1);
	if (data[0] % 2 == 0)
		checksum_put(&in, start);
	if (!in.failed && encode_again(&in, type, &once) &&
	    (!encode_again(&once, type, &twice) || once.len != twice.len ||
		memcmp(once.data, twice.data, once.len) != 0))
		abort();
	mp_buf_release(&in);
	mp_buf_release(&once);
	mp_buf_release(&twice);
	return 0;
}

/*
 * test_message.c - encoding and decoding of the messages between servers.
 */
#include <check.h>
#include <errno.h>
#include <string.h>

#include "raftd/host/base/message.h"
#include "raftd/host/base/message_checksum.h"
#include "raftwal/log/record.h"
#include "tests/common/suite.h"

static int
reread(const struct mp_buf *b, uint32_t *group, struct raft_msg *m)
{
	struct mp_span records;
	struct frame f;

	ck_assert(!b->failed);
	ck_assert_int_eq(mp_scan(b->data, b->len), 0);
	ck_assert_int_eq(frame_parse(b->data, b->len, &f), 0);
	return message_read(&f, 7, 9, group, m, &records);
}

/* Decoding and encoding again yields the same bytes for every small message. */
START_TEST(test_every_message_reads_back)
{
	struct mp_buf b, again;

	mp_buf_init(&b);
	mp_buf_init(&again);
	for (int t = 1; t < RAFT_MSG_TYPE_COUNT; t++) {
		struct raft_msg m = {
		    .type = (enum raft_msg_type)t, .term = 1u << 20};
		struct raft_msg back = {0};
		uint32_t group;

		if (t == RAFT_APPEND || t == RAFT_SNAPSHOT)
			continue;
		memset(&m.u, 0, sizeof(m.u));
		switch (m.type) {
		case RAFT_PREVOTE:
		case RAFT_VOTE:
			m.u.vote.term = 5;
			m.u.vote.last_index = 6;
			m.u.vote.last_term = 4;
			m.u.vote.transfer = true;
			break;
		case RAFT_PREVOTE_REPLY:
		case RAFT_VOTE_REPLY:
			m.u.vote_reply.term = 5;
			m.u.vote_reply.granted = true;
			break;
		case RAFT_APPEND_REPLY:
			m.u.append_reply.ok = true;
			m.u.append_reply.match = 1;
			m.u.append_reply.prev_index = 2;
			m.u.append_reply.hint_index = 3;
			m.u.append_reply.hint_term = 4;
			m.u.append_reply.last = 5;
			m.u.append_reply.round = (uint64_t)1 << 60;
			m.u.append_reply.promise_ns = 500000000;
			m.doubt = (uint64_t)1 << 63;
			break;
		case RAFT_HEARTBEAT:
			m.u.heartbeat.commit = 8;
			m.u.heartbeat.round = 9;
			m.doubt = 11;
			break;
		case RAFT_HEARTBEAT_REPLY:
			m.u.heartbeat_reply.round = 9;
			m.u.heartbeat_reply.last = 8;
			m.u.heartbeat_reply.promise_ns = 7;
			m.doubt = 12;
			break;
		case RAFT_READ_INDEX:
		case RAFT_READ_INDEX_REPLY:
			m.u.read.nonce = 1;
			m.u.read.id = 2;
			m.u.read.index = 3;
			m.u.read.ok = true;
			break;
		case RAFT_SNAPSHOT_REPLY:
			m.u.snapshot_reply.ok = true;
			m.u.snapshot_reply.index = 3;
			break;
		default:
			break;
		}
		mp_buf_reset(&b);
		message_put(&b, 3, &m);
		ck_assert_int_eq(reread(&b, &group, &back), 0);
		ck_assert_uint_eq(group, 3);
		ck_assert_uint_eq(back.from, 7);
		ck_assert_uint_eq(back.to, 9);
		ck_assert_uint_eq(back.doubt, m.doubt);
		mp_buf_reset(&again);
		message_put(&again, group, &back);
		ck_assert_uint_eq(again.len, b.len);
		ck_assert_mem_eq(again.data, b.data, b.len);
	}
	mp_buf_release(&b);
	mp_buf_release(&again);
}
END_TEST

static void
put_record(struct mp_buf *b, enum record_kind kind, uint64_t index,
    uint64_t term, const void *payload, size_t len)
{
	struct record r = {.group = 1,
	    .kind = kind,
	    .index = index,
	    .term = term,
	    .len = (uint32_t)len};
	uint8_t *p = mp_buf_reserve(b, record_size(r.len));

	ck_assert_ptr_nonnull(p);
	memcpy(p + RECORD_HEADER_LEN, payload, len);
	record_seal(p, &r);
	b->len += record_size(r.len);
}

static int
append_of(struct mp_buf *records, uint64_t prev, struct raft_msg *out)
{
	struct raft_msg m = {.type = RAFT_APPEND, .term = 9};
	struct mp_buf b;
	uint32_t group;
	int rc;

	m.u.append.prev_index = prev;
	m.u.append.prev_term = 2;
	m.u.append.commit = 77;
	m.u.append.round = 5;
	mp_buf_init(&b);
	message_put_append(&b, 1, &m, records->len);
	mp_put_raw(&b, records->data, records->len);
	rc = reread(&b, &group, out);
	mp_buf_release(&b);
	return rc;
}

/* Check that the decoder refuses a message with any single flipped bit. */
static void
assert_flips_are_seen(struct mp_buf *b, size_t len)
{
	struct raft_msg m;
	struct mp_span records;
	struct frame f;
	uint32_t group;

	for (size_t i = 0; i < len * 8; i++) {
		b->data[i / 8] ^= (uint8_t)(1 << i % 8);
		ck_assert(frame_parse(b->data, b->len, &f) < 0 ||
			  mp_scan(f.params.p, f.params.len) < 0 ||
			  message_read(&f, 7, 9, &group, &m, &records) < 0);
		b->data[i / 8] ^= (uint8_t)(1 << i % 8);
	}
}

START_TEST(test_a_flipped_bit_in_a_message_is_refused)
{
	struct raft_msg m = {.term = 1u << 20}, back;
	struct mp_buf b;
	uint32_t group;

	mp_buf_init(&b);
	for (int t = 1; t < RAFT_MSG_TYPE_COUNT; t++) {
		m.type = (enum raft_msg_type)t;
		if (t == RAFT_APPEND || t == RAFT_SNAPSHOT)
			continue;
		mp_buf_reset(&b);
		message_put(&b, 3, &m);
		assert_flips_are_seen(&b, b.len);
	}
	/* The message ends with the length of the records, which this check
	 * excludes. */
	m.type = RAFT_APPEND;
	m.u.append.prev_index = 70000;
	m.u.append.prev_term = 3;
	m.u.append.commit = 69999;
	mp_buf_reset(&b);
	message_put_append(&b, 3, &m, 0);
	ck_assert_int_eq(reread(&b, &group, &back), 0);
	assert_flips_are_seen(&b, b.len - 5);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_append_lists_its_terms_and_configurations)
{
	struct config_entry e = {.config = {.count = 2}};
	struct mp_buf records, config;
	struct raft_msg m;

	e.config.member[0] = (struct raft_member){1, RAFT_VOTER_NEW};
	e.config.member[1] = (struct raft_member){4, 0};
	strcpy(e.address[0], "unix:/a");
	mp_buf_init(&records);
	mp_buf_init(&config);
	config_put(&config, &e);
	put_record(&records, RECORD_COMMAND, 11, 3, "abc", 3);
	put_record(&records, RECORD_COMMAND, 12, 3, "", 0);
	put_record(&records, RECORD_CONFIG, 13, 5, config.data, config.len);
	ck_assert_int_eq(append_of(&records, 10, &m), 0);
	ck_assert_uint_eq(m.u.append.last, 13);
	ck_assert_uint_eq(m.u.append.commit, 77);
	ck_assert_uint_eq(m.u.append.run_count, 2);
	ck_assert_uint_eq(m.u.append.run[0].first, 11);
	ck_assert_uint_eq(m.u.append.run[1].first, 13);
	ck_assert_uint_eq(m.u.append.run[1].term, 5);
	ck_assert_uint_eq(m.u.append.config_count, 1);
	ck_assert_uint_eq(m.u.append.config_index[0], 13);
	ck_assert_uint_eq(m.u.append.config[0].member[1].id, 4);
	/*
	 * Refuse a gap, a falling term, and a term above that of the message.
	 */
	ck_assert_int_eq(append_of(&records, 9, &m), -EPROTO);
	put_record(&records, RECORD_COMMAND, 14, 4, "", 0);
	ck_assert_int_eq(append_of(&records, 10, &m), -EPROTO);
	mp_buf_reset(&records);
	put_record(&records, RECORD_COMMAND, 11, 10, "", 0);
	ck_assert_int_eq(append_of(&records, 10, &m), -EPROTO);
	/* A record with the hard state is not an entry. */
	mp_buf_reset(&records);
	put_record(&records, RECORD_STATE, 11, 3, "12345678abcdefgh", 16);
	ck_assert_int_eq(append_of(&records, 10, &m), -EPROTO);
	mp_buf_release(&records);
	mp_buf_release(&config);
}
END_TEST

START_TEST(test_a_flipped_bit_in_an_entry_is_refused)
{
	struct mp_buf records;
	struct raft_msg m;

	mp_buf_init(&records);
	put_record(&records, RECORD_COMMAND, 11, 3, "abcdefgh", 8);
	for (size_t i = 0; i < records.len * 8; i++) {
		records.data[i / 8] ^= (uint8_t)(1 << i % 8);
		ck_assert_int_eq(append_of(&records, 10, &m), -EPROTO);
		records.data[i / 8] ^= (uint8_t)(1 << i % 8);
	}
	ck_assert_int_eq(append_of(&records, 10, &m), 0);
	mp_buf_release(&records);
}
END_TEST

static int
reread_config(const struct config_entry *e)
{
	struct config_entry back;
	struct mp_buf b;
	int rc;

	mp_buf_init(&b);
	config_put(&b, e);
	rc = config_read(mp_span(b.data, b.len), &back);
	if (rc == 0)
		ck_assert_mem_eq(&back, e, sizeof(back));
	mp_buf_release(&b);
	return rc;
}

START_TEST(test_impossible_configurations_are_refused)
{
	static struct config_entry e;

	ck_assert_int_eq(reread_config(&e), -EPROTO); /* no member */
	e.config.count = 2;
	/* Assign single fields, because reread_config() compares padding. */
	for (unsigned i = 0; i < e.config.count; i++) {
		e.config.member[i].id = i + 1;
		e.config.member[i].voter = RAFT_VOTER_NEW;
	}
	ck_assert_int_eq(reread_config(&e), 0);
	e.config.joint = true; /* without an old half */
	ck_assert_int_eq(reread_config(&e), -EPROTO);
	e.config.member[1].voter = RAFT_VOTER_OLD;
	ck_assert_int_eq(reread_config(&e), 0);
	e.config.joint = false;
	ck_assert_int_eq(reread_config(&e), -EPROTO);
	e.config.member[1].voter = 0;
	ck_assert_int_eq(reread_config(&e), 0); /* one voter, one learner */
	e.config.member[0].voter = 0;
	ck_assert_int_eq(reread_config(&e), -EPROTO); /* no voter */
	e.config.member[0].voter = 4;
	ck_assert_int_eq(reread_config(&e), -EPROTO);
	e.config.member[0].voter = RAFT_VOTER_NEW;
	e.config.member[1].id = 1; /* same ID twice */
	ck_assert_int_eq(reread_config(&e), -EPROTO);
}
END_TEST

START_TEST(test_forwards_and_answers_read_back)
{
	struct forward f = {.group = 1,
			   .nonce = 2,
			   .id = 3,
			   .call = mp_span("call", 4)},
		       f2;
	struct answer a = {.group = 1,
			  .nonce = 2,
			  .id = (uint64_t)1 << 63,
			  .status = WIRE_BUSY,
			  .text = mp_span("why", 3),
			  .result = mp_span("", 0)},
		      a2;
	struct frame fr;
	struct mp_buf b;
	uint32_t group;

	mp_buf_init(&b);
	removed_put(&b, 70000);
	ck_assert_int_eq(frame_parse(b.data, b.len, &fr), 0);
	ck_assert_int_eq(removed_read(&fr, &group), 0);
	ck_assert_uint_eq(group, 70000);
	b.data[b.len - 6] ^= 1;
	ck_assert_int_eq(removed_read(&fr, &group), -EPROTO);
	mp_buf_reset(&b);
	forward_put(&b, &f);
	ck_assert_int_eq(frame_parse(b.data, b.len, &fr), 0);
	ck_assert_int_eq(forward_read(&fr, &f2), 0);
	ck_assert_uint_eq(f2.nonce, 2);
	ck_assert_uint_eq(f2.id, 3);
	ck_assert(mp_span_eq(f2.call, "call"));
	b.data[b.len - 6] ^= 1;
	ck_assert_int_eq(forward_read(&fr, &f2), -EPROTO);
	mp_buf_reset(&b);
	answer_put(&b, &a);
	ck_assert_int_eq(frame_parse(b.data, b.len, &fr), 0);
	ck_assert_int_eq(answer_read(&fr, &a2), 0);
	ck_assert_uint_eq(a2.id, a.id);
	ck_assert_int_eq(a2.status, WIRE_BUSY);
	ck_assert(mp_span_eq(a2.text, "why"));
	b.data[b.len - 6] ^= 1;
	ck_assert_int_eq(answer_read(&fr, &a2), -EPROTO);
	/* Refuse a result that is not valid MessagePack, so that no client gets
	 * it. */
	a.status = WIRE_OK;
	a.result = mp_span("\xc1", 1);
	mp_buf_reset(&b);
	answer_put(&b, &a);
	ck_assert_int_eq(frame_parse(b.data, b.len, &fr), 0);
	ck_assert_int_eq(answer_read(&fr, &a2), -EPROTO);
	mp_buf_release(&b);
}
END_TEST

/*
 * The times follow the checksum.  Readers of the first release stop at the
 * checksum and ignore the rest.
 */
START_TEST(test_times_follow_the_checksum)
{
	static const struct message_times times = {UINT64_MAX, 7};
	struct raft_msg m = {.type = RAFT_APPEND_REPLY, .term = 9}, back;
	struct forward f = {.group = 1,
			   .nonce = 2,
			   .id = 3,
			   .call = mp_span("call", 4),
			   .explains = true},
		       f2;
	struct answer a = {.group = 1,
			  .status = WIRE_BUSY,
			  .text = mp_span("why", 3),
			  .result = mp_span("", 0),
			  .spent = mp_span("\x80", 1)},
		      a2;
	struct message_times t;
	struct mp_span rest;
	struct frame fr;
	struct mp_buf b;
	uint32_t group;
	size_t start;

	m.u.append_reply.ok = true;
	m.u.append_reply.match = 77;
	mp_buf_init(&b);
	message_put_reply(&b, 3, &m, &times);
	ck_assert_int_eq(frame_parse(b.data, b.len, &fr), 0);
	ck_assert_int_eq(message_read(&fr, 7, 9, &group, &back, &rest), 0);
	ck_assert_uint_eq(back.u.append_reply.match, 77);
	t = message_read_times(rest);
	ck_assert_uint_eq(t.took_ns, UINT64_MAX);
	ck_assert_uint_eq(t.sync_ns, 7);
	/* The added entries of an answer follow its optional times. */
	for (size_t len = 0; len < 2; len++) {
		struct answer added = a;

		added.spent.len = len;
		added.has_added = true;
		added.added.count[FSM_READERS] = -5;
		mp_buf_reset(&b);
		answer_put(&b, &added);
		ck_assert_int_eq(frame_parse(b.data, b.len, &fr), 0);
		ck_assert_int_eq(answer_read(&fr, &a2), 0);
		ck_assert_uint_eq(a2.spent.len, len);
		ck_assert(a2.has_added);
		ck_assert_int_eq(a2.added.count[FSM_READERS], -5);
	}
	/* A message without times yields 0. */
	mp_buf_reset(&b);
	message_put(&b, 3, &m);
	ck_assert_int_eq(frame_parse(b.data, b.len, &fr), 0);
	ck_assert_int_eq(message_read(&fr, 7, 9, &group, &back, &rest), 0);
	ck_assert_uint_eq(message_read_times(rest).took_ns, 0);
	mp_buf_reset(&b);
	forward_put(&b, &f);
	ck_assert_int_eq(frame_parse(b.data, b.len, &fr), 0);
	ck_assert_int_eq(forward_read(&fr, &f2), 0);
	ck_assert(f2.explains);
	f.explains = false;
	mp_buf_reset(&b);
	forward_put(&b, &f);
	ck_assert_int_eq(frame_parse(b.data, b.len, &fr), 0);
	ck_assert_int_eq(forward_read(&fr, &f2), 0);
	ck_assert(!f2.explains);
	mp_buf_reset(&b);
	answer_put(&b, &a);
	ck_assert_int_eq(frame_parse(b.data, b.len, &fr), 0);
	ck_assert_int_eq(answer_read(&fr, &a2), 0);
	ck_assert(mp_span_eq(a2.spent, "\x80"));
	/* A newer server may append further fields. */
	mp_buf_reset(&b);
	start = checksum_begin(&b, "answer", 8);
	for (uint64_t i = 1; i <= 3; i++)
		mp_put_u64(&b, i);
	mp_put_str(&b, "BUSY");
	mp_put_str(&b, "why");
	mp_put_bin(&b, "", 0);
	checksum_put(&b, start);
	mp_put_raw(&b, "\x80\x80", 2);
	ck_assert_int_eq(frame_parse(b.data, b.len, &fr), 0);
	ck_assert_int_eq(answer_read(&fr, &a2), 0);
	ck_assert(mp_span_eq(a2.spent, "\x80"));
	mp_buf_release(&b);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("message");
	TCase *t = tcase_create("message");

	tcase_add_test(t, test_every_message_reads_back);
	tcase_add_test(t, test_a_flipped_bit_in_a_message_is_refused);
	tcase_add_test(t, test_append_lists_its_terms_and_configurations);
	tcase_add_test(t, test_a_flipped_bit_in_an_entry_is_refused);
	tcase_add_test(t, test_impossible_configurations_are_refused);
	tcase_add_test(t, test_forwards_and_answers_read_back);
	tcase_add_test(t, test_times_follow_the_checksum);
	suite_add_tcase(s, t);
	return run_suite(s);
}

/*
 * fuzz_stored.c - parse arbitrary bytes as the stored values that the gateways
 * and raftctl read.  The fuzzers of the gateways get only fixed replies.
 *
 * The first byte selects the parser.  If a value is accepted, writing and
 * parsing it again must not change it.
 */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/command/topics/tail/kafka_batch.h"
#include "raftctl/lib/kafka/topic_settings.h"
#include "raftctl/lib/program/input/etcd_output.h"
#include "raftctl/lib/users/auth_table.h"
#include "raftd/gateway/auth/auth_token.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/coordinator/group_record.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/protocol/batch_records.h"
#include "raftd/kafka/protocol/kafka_types.h"
#include "raftd/kafka/records/survivors.h"
#include "raftd/kafka/transactions/transaction_record.h"

#define BATCH_LEN_MAX 65536
#define RESCANS_MAX 4

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct mp_span
span_of(const struct mp_buf *b)
{
	assert(!b->failed);
	return mp_span(b->data, b->len);
}

/* ---- etcd ---------------------------------------------------------------- */

static void
parse_users(struct mp_span value)
{
	const struct auth_change nothing = {.has_add = false};
	struct auth_table t, again;
	struct mp_buf b;

	assert(auth_table_read(&t, value) == 0);
	mp_buf_init(&b);
	auth_table_write(&t, &nothing, &b);
	assert(auth_table_read(&again, span_of(&b)) == 0);
	assert(again.count == t.count);
	for (size_t i = 0; i < t.count; i++)
		if (t.row[i].kind == AUTH_USER)
			(void)auth_permits(&t, t.row[i].name, AUTH_READ,
			    mp_span("a", 1), mp_span("z", 1));
	auth_table_release(&again);
	auth_table_release(&t);
	mp_buf_release(&b);
}

/* A token is accepted only if it equals the token that was created. */
static void
parse_token(struct mp_span text)
{
	/* the secret "s" and the user "u" */
	static const char rows[] = "\x92\x95\x00\xa0\xa1s\xa0\x00"
				   "\x95\x01\xa1u\xa0\xa0\x07";
	char *token = strndup((const char *)text.p, text.len);
	char valid[TOKEN_SIZE];
	struct auth_table t;

	assert(token != NULL);
	assert(auth_table_read(&t, mp_span(rows, sizeof(rows) - 1)) == 0);
	token_create(&t, auth_user(&t, mp_span("u", 1)), 1, valid);
	assert(token_check(&t, token, NULL, 1) == NULL ||
	       strcasecmp(token, valid) == 0);
	auth_table_release(&t);
	free(token);
}

/* Read the input of `raftctl import` that etcdctl has printed. */
static void
parse_etcd_output(struct mp_span text)
{
	json_t *j = json_loadb((const char *)text.p, text.len, 0, NULL);

	(void)etcd_output_is_head((const char *)text.p, text.len);
	json_decref(etcd_output_parse_tail((const char *)text.p, text.len));
	if (json_is_object(j) && !etcd_output_is_empty(j))
		json_decref(etcd_output_convert(j));
	json_decref(j);
}

/* ---- records of Kafka ---------------------------------------------------- */

static void
parse_topic(struct mp_span value)
{
	struct partition_record p, again;
	struct mp_buf b;

	if (partition_record_read(value, &p) < 0)
		return;
	mp_buf_init(&b);
	partition_record_change(&b, value, &p.settings);
	assert(partition_record_read(span_of(&b), &again) == 0);
	assert(again.parts == p.parts);
	assert(settings_equal(&again.settings, &p.settings));
	assert(p.parts == 0 || memcmp(again.at, p.at, p.parts) == 0);
	partition_record_release(&again);
	partition_record_release(&p);
	mp_buf_release(&b);
}

static void
parse_transaction(struct mp_span value)
{
	struct transaction_record from, to;
	struct mp_span id;
	struct mp_buf b;
	bool commits;

	(void)transaction_read_note(value, &id, &commits);
	if (!transaction_parse(value, 1, &from))
		return;
	to = from;
	transaction_fence(&to);
	transaction_put_write(&b, mp_span("id", 2), &from, &to, 1);
	assert(mp_scan(b.data, b.len) == 0);
	mp_buf_release(&b);
}

/* Restore a consumer group, and append its record if the group exists. */
static void
restore_group(struct mp_span record, struct mp_buf *b)
{
	static const struct consumer_groups_events no_waiters;
	struct consumer_groups *groups = consumer_groups_new(&no_waiters);
	const struct group *g;

	assert(groups != NULL);
	mp_buf_init(b);
	group_record_restore(groups, mp_span("g", 1), record, 1);
	g = consumer_groups_find(groups, mp_span("g", 1));
	if (g != NULL)
		group_record_put(b, g, SIZE_MAX);
	consumer_groups_free(groups);
}

static void
parse_group(struct mp_span value)
{
	struct mp_buf first, second;
	struct mp_span record;
	struct mp_cur c;

	restore_group(value, &first);
	c = mp_cur_span(span_of(&first));
	if (mp_read_bytes(&c, &record) == 0 && record.len > 0) {
		restore_group(record, &second);
		assert(kt_equal(span_of(&first), span_of(&second)));
		mp_buf_release(&second);
	}
	mp_buf_release(&first);
}

/* Return the results of several queries as bits, or -1 for invalid rules. */
static int
query_rules(struct mp_span rules)
{
	static const char *const name[] = {"t", "topic", "topic.a", "topic/a"};
	static struct kafka k;
	struct rules_query q = {.who = mp_span("cn:a", 4)};
	int allowed;

	k.rules = (struct access_rules){.wanted = 1};
	allowed = rules_read(&k.rules, rules) ? 0 : -1;
	for (int i = 0; allowed >= 0 && i < 4 * 2 * 3; i++) {
		q.name = mp_span(name[i % 4], strlen(name[i % 4]));
		q.writes = i / 4 % 2 == 1;
		q.kind = i < 8	  ? RULES_KEY
			 : i < 16 ? RULES_TOPIC
				  : RULES_ANY_KEY;
		allowed |= rules_allow(&k, &q) << i;
	}
	rules_release(&k.rules);
	return allowed;
}

/* All rules together must allow exactly what the single rules allow. */
static void
parse_rules(struct mp_span value)
{
	const int allowed = query_rules(value);
	struct mp_cur c = mp_cur_span(value);
	struct mp_span rule;
	struct mp_buf b;
	struct mp_map m;
	uint32_t count;
	int sum = 0;

	if (allowed < 0)
		return;
	assert(mp_read_mapping(&c, &m) == 0);
	/* The sum applies only to a single list. */
	if (mp_get(&m, "open", &c) == 0 || mp_get(&m, "also", &c) == 0)
		return;
	if (reply_list(&m, "rules", &c, &count) < 0)
		count = 0;
	for (; count > 0; count--) {
		assert(mp_read_raw(&c, &rule) == 0);
		mp_buf_init(&b);
		mp_put_map(&b, 2);
		mp_put_kv_u64(&b, "version", 1);
		mp_put_str(&b, "rules");
		mp_put_array(&b, 1);
		mp_put_raw(&b, rule.p, rule.len);
		sum |= query_rules(span_of(&b));
		mp_buf_release(&b);
	}
	assert(sum == allowed);
}

/* ---- batches ------------------------------------------------------------- */

/* Check that a consumer can read a result of the compaction. */
static void
check_piece(const struct stored_batch *piece, void *ctx)
{
	const struct stored_batch *source = ctx;
	struct batch_records records;
	struct batch b;

	if (piece->data.len == 0 || kt_equal(piece->data, source->data))
		return;
	assert(batch_read_stored(piece->data, &b) == KAFKA_NONE);
	assert(batch_records_open(&records, &b, SIZE_MAX / 4) == KAFKA_NONE);
	batch_records_close(&records);
}

static int
check_record(
    void *ctx, uint64_t place, int64_t time, const struct batch_record *r)
{
	const struct stored_batch *source = ctx;
	struct mp_cur at;

	(void)time;
	assert(place < source->count);
	for (uint32_t n = batch_count_headers(r, &at); n > 0; n--)
		assert(batch_next_header(&at).name.p != NULL);
	return 0;
}

/* Correct a batch's length and checksum.  Then read and compact the batch. */
static void
compact_batch(struct mp_span value)
{
	struct stored_batch stored = {.count = 1};
	const struct survivors_options options = {
	    .len_max = BATCH_LEN_MAX, .emit = check_piece, .ctx = &stored};
	struct survivors s;
	struct mp_buf b;
	struct batch head;
	int ret = -EAGAIN;

	if (value.len < BATCH_HEAD_LEN)
		return;
	mp_buf_init(&b);
	mp_put_raw(&b, value.p, value.len);
	batch_set_last_time(&b, 1, false);
	stored.data = span_of(&b);
	stored.stored_len = b.len;
	if (batch_read_stored(stored.data, &head) == KAFKA_NONE)
		stored.count = head.offsets;
	(void)read_kafka_batch(
	    stored.data, stored.count, check_record, &stored);
	survivors_init(&s, &options);
	for (int i = 0; i < RESCANS_MAX && ret == -EAGAIN; i++) {
		assert(survivors_scan(&s, &stored) == 0);
		ret = survivors_copy(&s, &stored);
	}
	assert(ret == 0);
	assert(survivors_flush(&s) == 0);
	survivors_release(&s);
	mp_buf_release(&b);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static void (*const parser[])(struct mp_span) = {parse_users,
	    parse_token, parse_topic, parse_transaction, parse_group,
	    parse_rules, compact_batch, parse_etcd_output};

	if (size > 0)
		parser[data[0] % (sizeof(parser) / sizeof(parser[0]))](
		    mp_span(data + 1, size - 1));
	return 0;
}

/*
 * test_call_order.c - Kafka requests that depend on an earlier call to raftd.
 * The test acts as raftd, and so decides the order of all events.
 */
#include <check.h>
#include <unistd.h>

#include "raftd/gateway_common/blocked_conns.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/protocol/kafka_types.h"
#include "raftd/kafka/protocol/record_batch.h"
#include "raftwal/file/crc32c.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

#define S(text) mp_span(text, sizeof(text) - 1)
#define WAIT_MS 10000
#define LIST_WAIT_MS 2500 /* longer than ListGroups waits for a leader */
#define STREAM_GROUP 2
#define TOPIC_ID 5
#define NOTE_REV 20
#define SUCCESSOR_ID 30
/* positions in the header of a batch */
#define CRC_AT 17
#define PRODUCER_AT 43
#define EPOCH_AT 51
#define SEQUENCE_AT 53

enum {
	PRODUCE = 0,
	METADATA = 3,
	OFFSET_COMMIT = 8,
	OFFSET_FETCH = 9,
	FIND_COORDINATOR = 10,
	JOIN_GROUP = 11,
	SYNC_GROUP = 14,
	LIST_GROUPS = 16,
	DELETE_RECORDS = 21,
	TXN_OFFSET_COMMIT = 28,
	DELETE_GROUPS = 42
};

static struct kafka kafka;
static uint64_t now_ns, highest_fence;
static int client;

/* ---- raftd --------------------------------------------------------------- */

static uint64_t
read_clock(const struct process *d)
{
	(void)d;
	return now_ns;
}

/* Wait until a timer of the process may have expired, and handle its events. */
static void
pause_briefly(void)
{
	(void)usleep(1000);
	run_events();
}

static struct seen_call *
await_call(const char *method)
{
	for (int ms = 0; ms < WAIT_MS && find_call(method) == NULL; ms++)
		pause_briefly();
	ck_assert_msg(find_call(method) != NULL, "no call of %s", method);
	return find_call(method);
}

/* End a write.  `cause` is the reason for its failure, or NULL. */
static void
end_write(struct seen_call *s, const char *cause)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 1 + (cause != NULL));
	mp_put_kv_bool(&b, "succeeded", cause == NULL);
	if (cause != NULL)
		mp_put_kv_str(&b, "cause", cause);
	answer(s, &b);
}

static void
refuse_write(struct seen_call *s)
{
	const struct wire_error e = {.status = WIRE_BUSY};

	end_call(s, &(struct client_reply){.status = e.status, .error = &e});
}

/* End a call of stream.positions with an empty list. */
static void
send_no_readers(void)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 4);
	mp_put_kv_u64(&b, "group", STREAM_GROUP);
	mp_put_kv_u64(&b, "generation", highest_fence);
	mp_put_kv_bool(&b, "more", false);
	mp_put_str(&b, "readers");
	mp_put_array(&b, 0);
	answer(await_call("stream.positions"), &b);
}

/* Return an option of a call.  The options are its last parameter. */
static uint64_t
option_of(const struct seen_call *s, const char *name)
{
	struct mp_cur c = mp_cur(s->params.data, s->params.len);
	struct mp_map options;
	uint64_t value;
	uint32_t count;

	ck_assert_int_eq(mp_read_array(&c, &count), 0);
	for (; count > 1; count--)
		ck_assert_int_eq(mp_skip(&c), 0);
	ck_assert_int_eq(mp_read_mapping(&c, &options), 0);
	ck_assert_int_eq(mp_get_u64(&options, name, &value), 0);
	return value;
}

/* ---- the client ---------------------------------------------------------- */

static void
begin_request(struct mp_buf *b, int16_t api, int16_t version)
{
	mp_buf_init(b);
	kt_put_i32(b, 0); /* length */
	kt_put_i16(b, api);
	kt_put_i16(b, version);
	kt_put_i32(b, 0); /* correlation ID */
	kt_put_str(b, "client");
}

static void
send_request(struct mp_buf *b)
{
	kt_set_i32(b, 0, (int32_t)b->len - 4);
	ck_assert_int_eq(write(client, b->data, b->len), b->len);
	mp_buf_release(b);
	run_events();
}

/* Read the next response, up to the end of its header. */
static struct kt_reader
read_response(void)
{
	static uint8_t data[1024];
	struct kt_reader r = kt_reader(mp_span(data, 8));
	int32_t len;

	memset(data, 0, 8);
	for (int ms = 0; ms < WAIT_MS && read(client, data, 8) < 0; ms++)
		pause_briefly();
	len = kt_i32(&r) - 4;
	ck_assert_msg(len > 0 && (size_t)len <= sizeof(data), "no response");
	ck_assert_int_eq(read(client, data, (size_t)len), len);
	return kt_reader(mp_span(data, (size_t)len));
}

/* Name partition 0 of the topic "t". */
static void
put_partition(struct mp_buf *b)
{
	kt_put_i32(b, 1);
	kt_put_str(b, "t");
	kt_put_i32(b, 1);
	kt_put_i32(b, 0);
}

static void
setup(void)
{
	memset(&kafka, 0, sizeof(kafka));
	recorded_open(&kafka.process, &kafka_service);
	/* Stop the polls, which would add calls on a slow machine. */
	timer_stop(kafka.cluster.timer);
	os_of(&kafka.process)->env.now_ns = read_clock;
	now_ns = TIMER_MS;
	highest_fence = 0;
	kafka.process.connections_max = 1;
	kafka.in_max = kafka.process.value_len_max = 4096;
	kafka.cluster.is_ready = true;
	kafka.cluster.self = 1;
	kafka.cluster.groups = 1;
	kafka.cluster.streams[0] = (struct streams){
	    .group = STREAM_GROUP, .has_replica = true, .leader = 1, .term = 1};
	ck_assert(
	    partitions_add(&kafka, S("t"), S("0 0 1=2"), TOPIC_ID, TOPIC_ID));
	partitions_find(&kafka, S("t"))->is_created[0] = true;
	client = recorded_connect();
}

static void
teardown(void)
{
	(void)close(client);
	recorded_close();
}

/* ---- Produce ------------------------------------------------------------- */

/* Send one record as an idempotent producer. */
static void
produce(int32_t sequence)
{
	struct mp_buf b, batch = {0};
	struct batch_maker maker;

	batch_begin(&maker, &batch, 0);
	batch_add(&maker, 1, S("key"), S("value"));
	batch_end(&maker);
	kt_set_i64(&batch, PRODUCER_AT, 7);
	memset(batch.data + EPOCH_AT, 0, 2);
	kt_set_i32(&batch, SEQUENCE_AT, sequence);
	kt_set_i32(&batch, CRC_AT,
	    (int32_t)crc32c(
		0, batch.data + CRC_AT + 4, batch.len - CRC_AT - 4));
	begin_request(&b, PRODUCE, 3);
	kt_put_i16(&b, -1); /* no transactional ID */
	kt_put_i16(&b, -1); /* acks */
	kt_put_i32(&b, WAIT_MS);
	put_partition(&b);
	kt_put_bytes(&b, mp_span(batch.data, batch.len));
	mp_buf_release(&batch);
	send_request(&b);
}

static enum kafka_error
read_produce_error(void)
{
	struct kt_reader r = read_response();

	(void)kt_i32(&r);
	(void)kt_text(&r);
	(void)kt_i32(&r);
	(void)kt_i32(&r);
	return kt_i16(&r);
}

/* Send three batches, and store their calls in append[]. */
static void
produce_three(struct seen_call *append[3])
{
	for (int32_t i = 0; i < 3; i++) {
		produce(i);
		append[i] = &calls[call_count - 1];
		ck_assert_uint_eq(option_of(append[i], "seq"), i);
	}
}

static const char *const refusals[] = {"sequence", "producer"};

/* The second and third batch are applied before the first one. */
START_TEST(test_batch_that_overtakes_is_repeated)
{
	struct seen_call *append[3];

	produce_three(append);
	end_write(append[1], refusals[_i]);
	end_write(append[2], refusals[_i]);
	end_write(append[0], NULL);
	for (int i = 0; i < 2; i++)
		end_write(await_call("stream.append"), NULL);
	for (int i = 0; i < 3; i++)
		ck_assert_int_eq(read_produce_error(), KAFKA_NONE);
}
END_TEST

START_TEST(test_client_repeats_a_batch_that_overtakes_too_late)
{
	struct seen_call *append[3];

	produce_three(append);
	now_ns += WAIT_MS * TIMER_MS;
	end_write(append[0], NULL);
	end_write(append[1], "sequence");
	ck_assert_int_eq(read_produce_error(), KAFKA_NONE);
	ck_assert_int_eq(read_produce_error(), KAFKA_NOT_ENOUGH_REPLICAS);
}
END_TEST

START_TEST(test_batch_after_a_gap_is_refused)
{
	produce(0);
	produce(2);
	end_write(await_call("stream.append"), NULL);
	for (int i = 0; i < 2; i++)
		end_write(await_call("stream.append"), "sequence");
	ck_assert_int_eq(read_produce_error(), KAFKA_NONE);
	ck_assert_int_eq(read_produce_error(), KAFKA_OUT_OF_ORDER_SEQUENCE);
}
END_TEST

static struct mp_buf abandoned;

static void
note_abandoned(void *handle, bool is_certain)
{
	ck_assert(is_certain);
	mp_put_raw(&abandoned, handle, 1);
}

/* The block is for another client, the producer, or a producer that left. */
START_TEST(test_block_cancels_open_batches_from_the_newest)
{
	static char names[] = "012";
	struct blocks list = {.count = 1, .row[0].client = "cn:other"};
	struct seen_call *append[3];

	os_of(&kafka.process)->env.abandon = note_abandoned;
	produce_three(append);
	for (int i = 0; i < 3; i++)
		*append[i]->call.handle = &names[i];
	if (_i)
		memcpy(list.row[0].client,
		    TAILQ_FIRST(&kafka.process.conns)->who, BLOCK_CLIENT_MAX);
	if (_i == 2) {
		conn_abort(TAILQ_FIRST(&kafka.process.conns));
		run_events();
		ck_assert(TAILQ_EMPTY(&kafka.process.conns));
	}
	for (int i = 0; i < 2; i++)
		blocked_conns_set(&kafka.process, &list);
	mp_put_raw(&abandoned, "", 1);
	ck_assert_str_eq((const char *)abandoned.data, _i ? "210" : "");
	mp_buf_release(&abandoned);
}
END_TEST

/* ---- OffsetFetch --------------------------------------------------------- */

/* Answer the reads that follow the claim. */
static void
finish_loading(void)
{
	struct mp_buf b = {0};

	send_no_readers();
	mp_put_map(&b, 0);
	answer(await_call("get"), &b);
}

/* Let the coordinator load its state.  Return its first fence. */
static uint64_t
load_coordinator(void)
{
	uint64_t fence;

	send_no_readers();
	fence = option_of(await_call("stream.fence"), "generation");
	end_write(find_call("stream.fence"), NULL);
	finish_loading();
	return fence;
}

/*
 * Join the group "g" as the static member "i", and expect this generation.
 * Return the new member ID.
 */
static struct mp_span
join(int32_t generation)
{
	struct mp_buf b;
	struct kt_reader r;

	begin_request(&b, JOIN_GROUP, 5);
	kt_put_str(&b, "g");
	kt_put_i32(&b, 60000); /* session timeout */
	kt_put_i32(&b, 60000); /* rebalance timeout */
	kt_put_str(&b, "");    /* member ID */
	kt_put_str(&b, "i");
	kt_put_str(&b, "consumer");
	kt_put_i32(&b, 1);
	kt_put_str(&b, "range");
	kt_put_bytes(&b, S(""));
	send_request(&b);
	now_ns += GROUPS_INITIAL_DELAY_MS * TIMER_MS;
	r = read_response();
	(void)kt_i32(&r); /* throttle time */
	ck_assert_int_eq(kt_i16(&r), KAFKA_NONE);
	ck_assert_int_eq(kt_i32(&r), generation);
	(void)kt_text(&r); /* protocol */
	(void)kt_text(&r); /* leader */
	return kt_text(&r);
}

/* Start the first generation of the group, and store it. */
static void
form_group(void)
{
	const struct mp_span member = join(1);
	struct mp_buf b;

	begin_request(&b, SYNC_GROUP, 0);
	kt_put_str(&b, "g");
	kt_put_i32(&b, 1); /* generation */
	kt_put_text(&b, member);
	kt_put_i32(&b, 0); /* assignments */
	send_request(&b);
	end_write(await_call("stream.members"), NULL);
	(void)read_response();
}

static void
fetch_offset(void)
{
	struct mp_buf b;

	begin_request(&b, OFFSET_FETCH, 1);
	kt_put_str(&b, "g");
	put_partition(&b);
	send_request(&b);
}

START_TEST(test_successor_reads_offsets_after_a_fence)
{
	const uint64_t old_fence = load_coordinator();

	form_group();
	(void)join(1); /* replaces the member */
	fetch_offset();
	ck_assert_ptr_null(find_call("stream.positions"));
	ck_assert_uint_gt(
	    option_of(await_call("stream.fence"), "generation"), old_fence);
	end_write(find_call("stream.fence"), NULL);
	ck_assert_ptr_nonnull(find_call("stream.positions"));
}
END_TEST

START_TEST(test_offsets_of_a_stored_group_need_no_write)
{
	(void)load_coordinator();
	form_group();
	fetch_offset();
	ck_assert_ptr_null(find_call("stream.fence"));
	ck_assert_ptr_nonnull(find_call("stream.positions"));
}
END_TEST

/* Each response has 14 kB, so together they exceed all buffers. */
START_TEST(test_requests_wait_while_the_client_does_not_read)
{
	const int requests = 200, partitions = 900;
	int started = 0;
	struct mp_buf b;

	(void)load_coordinator();
	for (; started < requests; started++) {
		begin_request(&b, OFFSET_FETCH, 1);
		kt_put_str(&b, "g");
		kt_put_i32(&b, 1);
		kt_put_str(&b, "t");
		kt_put_i32(&b, partitions);
		for (int i = 0; i < partitions; i++)
			kt_put_i32(&b, i);
		send_request(&b);
		if (find_call("stream.positions") == NULL)
			break;
		send_no_readers();
	}
	ck_assert_int_lt(started, requests);
	for (int i = 0; i < WAIT_MS && !find_call("stream.positions"); i++) {
		uint8_t data[4096];

		if (read(client, data, sizeof(data)) < 0)
			pause_briefly();
	}
	ck_assert_ptr_nonnull(find_call("stream.positions"));
}
END_TEST

/* ---- ListGroups ---------------------------------------------------------- */

static void
list_groups(void)
{
	struct mp_buf b;

	begin_request(&b, LIST_GROUPS, 0);
	send_request(&b);
}

static void
expect_list(enum kafka_error error, int32_t groups)
{
	struct kt_reader r = read_response();

	ck_assert_int_eq(kt_i16(&r), error);
	ck_assert_int_eq(kt_i32(&r), groups);
}

START_TEST(test_list_fails_if_a_stream_group_does_not_answer)
{
	(void)load_coordinator();
	form_group();
	list_groups();
	refuse_write(await_call("stream.positions"));
	expect_list(KAFKA_COORDINATOR_NOT_AVAILABLE, 1);
	list_groups();
	send_no_readers();
	expect_list(KAFKA_NONE, 1);
}
END_TEST

START_TEST(test_list_fails_while_the_groups_are_unknown)
{
	if (_i == 1) {
		(void)load_coordinator();
		kafka.cluster.streams[0].leader = -1;
	}
	list_groups();
	now_ns += WAIT_MS * TIMER_MS;
	expect_list(KAFKA_COORDINATOR_LOADING, 0);
}
END_TEST

START_TEST(test_incomplete_list_has_the_known_groups)
{
	(void)load_coordinator();
	form_group();
	/* Moving slots to the new group would also call stream.positions. */
	kafka.slots.next_ns = UINT64_MAX;
	kafka.cluster.streams[kafka.cluster.groups++] =
	    (struct streams){.group = STREAM_GROUP + 1, .leader = -1};
	list_groups();
	now_ns += LIST_WAIT_MS * TIMER_MS;
	send_no_readers();
	expect_list(KAFKA_COORDINATOR_LOADING, 1);
}
END_TEST

START_TEST(test_list_fails_if_the_coordinator_changes_meanwhile)
{
	(void)load_coordinator();
	form_group();
	list_groups();
	kafka.cluster.streams[0].leader = 2;
	send_no_readers();
	expect_list(KAFKA_COORDINATOR_LOADING, 0);
}
END_TEST

/* ---- two coordinators ---------------------------------------------------- */

/* Server 2 leads and has no known Kafka address.  It is down, or up. */
START_TEST(test_only_a_leader_known_to_lack_kafka_is_replaced)
{
	struct cluster *c = &kafka.cluster;
	struct streams *s = &c->streams[0];
	struct mp_buf b = {0};

	c->brokers = s->replicas = 2;
	c->broker[0] =
	    (struct broker){.node = 1, .address.port = 1, .is_up = true};
	c->broker[1] = (struct broker){.node = 2, .is_up = _i};
	s->replica[0] = (struct replica){.node = 1, .member = 1};
	s->replica[1] = (struct replica){.node = 2, .member = 2};
	cluster_poll_streams(&kafka, false);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "leader", 2);
	answer(find_call("status"), &b);
	ck_assert_int_eq(s->leader, _i ? 1 : 2);
}
END_TEST

/* The leader's Kafka address is unknown, or known. */
START_TEST(test_coordinator_is_found_only_with_its_address)
{
	struct mp_buf b;
	struct kt_reader r;

	kafka.cluster.brokers = 1;
	kafka.cluster.broker[0] =
	    (struct broker){.node = 1, .address.port = _i, .is_up = true};
	begin_request(&b, FIND_COORDINATOR, 0);
	kt_put_str(&b, "g");
	send_request(&b);
	r = read_response();
	ck_assert_int_eq(
	    kt_i16(&r), _i ? KAFKA_NONE : KAFKA_COORDINATOR_NOT_AVAILABLE);
}
END_TEST

START_TEST(test_groups_are_loaded_only_after_the_claim)
{
	send_no_readers();
	end_write(await_call("stream.fence"), "generation");
	ck_assert_ptr_null(find_call("get"));
	(void)load_coordinator();
	ck_assert(coordinator_is_here(&kafka, S("g")));
}
END_TEST

START_TEST(test_request_waits_for_the_loading)
{
	struct mp_buf b;
	struct kt_reader r;

	send_no_readers();
	end_write(await_call("stream.fence"), NULL);
	begin_request(&b, SYNC_GROUP, 0);
	kt_put_str(&b, "g");
	kt_put_i32(&b, 1); /* generation */
	kt_put_str(&b, "stranger");
	kt_put_i32(&b, 0); /* assignments */
	send_request(&b);
	finish_loading();
	r = read_response();
	ck_assert_int_eq(kt_i16(&r), KAFKA_UNKNOWN_MEMBER);
}
END_TEST

/* The previous coordinator has raised the floor, and deleted the group. */
START_TEST(test_first_generation_follows_the_stored_floor)
{
	struct mp_buf b = {0};

	send_no_readers();
	end_write(await_call("stream.fence"), NULL);
	send_no_readers();
	mp_put_map(&b, 2);
	mp_put_kv_str(&b, "value", "7");
	mp_put_kv_u64(&b, "mod_rev", 1);
	answer(await_call("get"), &b);
	(void)join(8);
}
END_TEST

/* The writes after one claim must not reach the next claim. */
START_TEST(test_claims_after_adjacent_fences_are_equal)
{
	uint64_t first;

	highest_fence = 100;
	send_no_readers();
	first = option_of(await_call("stream.fence"), "generation");
	end_write(find_call("stream.fence"), "generation");
	highest_fence++;
	ck_assert_uint_eq(load_coordinator(), first);
}
END_TEST

static void
refuse_claim(void)
{
	send_no_readers();
	refuse_write(await_call("stream.fence"));
	now_ns += WAIT_MS * TIMER_MS;
}

START_TEST(test_refused_claim_is_repeated)
{
	refuse_claim();
	(void)load_coordinator();
	ck_assert(coordinator_is_here(&kafka, S("g")));
}
END_TEST

START_TEST(test_groups_are_loaded_again_after_a_full_disk)
{
	/* The coordinator starts to read when it postpones the claim. */
	for (int i = 0; i < 50 && (i == 0 || !find_call("stream.positions"));
	     i++)
		refuse_claim();
	finish_loading();
	refuse_write(await_call("stream.fence"));
	ck_assert(coordinator_is_here(&kafka, S("g")));
	now_ns += WAIT_MS * TIMER_MS;
	end_write(await_call("stream.fence"), NULL);
	ck_assert(!coordinator_is_here(&kafka, S("g")));
	(void)load_coordinator();
	ck_assert(coordinator_is_here(&kafka, S("g")));
}
END_TEST

/* The group is unknown, or has another member. */
START_TEST(test_unknown_member_cannot_commit)
{
	(void)load_coordinator();
	if (_i)
		form_group();
	ck_assert_int_eq(consumer_groups_check_commit(kafka.groups, S("g"),
			     S("old"), S(""), 1, coordinator_now_ms(&kafka)),
	    _i ? KAFKA_UNKNOWN_MEMBER : KAFKA_ILLEGAL_GENERATION);
}
END_TEST

static void
fence_write(struct seen_call *s, uint64_t fence)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 2);
	mp_put_kv_bool(&b, "succeeded", false);
	mp_put_kv_u64(&b, "generation", fence);
	answer(s, &b);
}

/* A write meets the coordinator's own fence, or a higher one. */
START_TEST(test_foreign_fence_drops_the_groups)
{
	struct seen_call *store;

	(void)load_coordinator();
	form_group();
	(void)join(1);
	store = await_call("stream.members");
	fence_write(store, option_of(store, "generation") + _i);
	ck_assert_int_eq(coordinator_find_group(&kafka, S("g")) == NULL, _i);
	ck_assert_int_eq(coordinator_is_here(&kafka, S("g")), !_i);
}
END_TEST

/* The deletion meets the coordinator's own fence, or a higher one. */
START_TEST(test_overtaken_deletion_is_repeated)
{
	struct seen_call *s;
	struct kt_reader r;
	struct mp_buf b;

	(void)load_coordinator();
	begin_request(&b, DELETE_GROUPS, 0);
	kt_put_i32(&b, 1);
	kt_put_str(&b, "g");
	send_request(&b);
	s = await_call("stream.forget");
	fence_write(s, option_of(s, "generation") + _i);
	if (_i == 0) {
		mp_buf_init(&b);
		mp_put_map(&b, 2);
		mp_put_kv_bool(&b, "succeeded", true);
		mp_put_kv_u64(&b, "rev", 1);
		ck_assert_ptr_nonnull(find_call("stream.forget"));
		answer(find_call("stream.forget"), &b);
	}
	r = read_response();
	(void)kt_i32(&r); /* throttle time */
	(void)kt_i32(&r); /* count */
	(void)kt_text(&r);
	ck_assert_int_eq(
	    kt_i16(&r), _i ? KAFKA_COORDINATOR_LOADING : KAFKA_NONE);
}
END_TEST

/* ---- topics that are created again --------------------------------------- */

/* End a `get` with the record of a topic that was changed once. */
static void
send_record(uint64_t id)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 3);
	mp_put_kv_str(&b, "value", "0 0 1=2");
	mp_put_kv_u64(&b, "create_rev", id);
	mp_put_kv_u64(&b, "mod_rev", id + 1);
	answer(await_call("get"), &b);
}

static bool
has_bytes(const struct seen_call *s, struct mp_span bytes)
{
	return memmem(s->params.data, s->params.len, bytes.p, bytes.len) !=
	       NULL;
}

START_TEST(test_removal_names_the_revision_of_its_note)
{
	struct seen_call *s;

	removal_handle_note(
	    &kafka, S("2/t"), _i ? S(REMOVAL_OFFSETS) : S(""), NOTE_REV);
	s = await_call(_i ? "stream.reset" : "stream.delete");
	ck_assert_uint_eq(option_of(s, "topic_id"), NOTE_REV);
	end_write(s, NULL);
	ck_assert(has_bytes(await_call("txn"), S("removed/2/t\xa3rev\x14")));
}
END_TEST

/* Pass the same notes in two polls. */
static void
pass_notes(unsigned count)
{
	char name[16];

	for (unsigned i = 0; i < 2 * count; i++) {
		(void)snprintf(name, sizeof(name), "2/%03u", i % count);
		(void)removal_handle_note(
		    &kafka, mp_span(name, strlen(name)), S(""), NOTE_REV);
	}
}

static unsigned
finish_removals(void)
{
	unsigned count = 0;

	for (; find_call("stream.delete") != NULL; count++) {
		end_write(find_call("stream.delete"), NULL);
		end_write(await_call("txn"), NULL);
	}
	return count;
}

START_TEST(test_each_note_of_a_page_is_processed_once)
{
	pass_notes(REMOVAL_CALLS_MAX + 5);
	ck_assert_uint_eq(finish_removals(), REMOVAL_CALLS_MAX + 5);
}
END_TEST

START_TEST(test_failed_removal_ends_its_round)
{
	pass_notes(REMOVAL_CALLS_MAX + 5);
	refuse_write(await_call("stream.delete"));
	ck_assert_uint_eq(finish_removals(), REMOVAL_CALLS_MAX - 1);
	pass_notes(1);
	ck_assert_uint_eq(finish_removals(), 1);
}
END_TEST

/* Answer the list whose params contain `text` with one note of many. */
static void
send_note(struct mp_span text, const char *key)
{
	struct seen_call *s;
	struct mp_buf b = {0};

	for (int i = 0; !has_bytes(s = await_call("list"), text); i++) {
		ck_assert_int_lt(i, 100);
		refuse_write(s);
	}
	mp_put_map(&b, 2);
	mp_put_kv_bool(&b, "more", true);
	mp_put_str(&b, "records");
	mp_put_array(&b, 1);
	mp_put_map(&b, 3);
	mp_put_kv_str(&b, "key", key);
	mp_put_kv_str(&b, "value", "");
	mp_put_kv_u64(&b, "mod_rev", NOTE_REV);
	answer(s, &b);
}

/* The last note of a page is for this server in only one case. */
START_TEST(test_poll_skips_the_notes_of_other_leaders)
{
	static const char *const last[] = {OWN_KEYS_REMOVED "2/t",
	    OWN_KEYS_REMOVED "3/t", SETTINGS_NOTES "3/t"};
	const struct mp_span next[] = {
	    S("removed/2/t"), S("removed/30"), S("settings/30")};

	cluster_poll_now(&kafka);
	send_note(S("raftkit/kafka/"), last[_i]);
	send_note(next[_i], "end");
}
END_TEST

START_TEST(test_fetch_names_its_partitions)
{
	struct mp_buf b;

	(void)load_coordinator();
	begin_request(&b, OFFSET_FETCH, 1);
	kt_put_str(&b, "g");
	put_partition(&b);
	send_request(&b);
	ck_assert(has_bytes(await_call("stream.positions"),
	    S("partitions\x91\x92\xc4\x01t\x00")));
	send_no_readers();
	(void)read_response();
}
END_TEST

/* The refusal arrives with or without a stall. */
START_TEST(test_only_a_young_batch_goes_to_the_successor)
{
	const struct wire_error e = {.status = WIRE_ABSENT};
	struct seen_call *s;
	struct mp_buf b = {0};

	produce(0);
	s = await_call("stream.append");
	ck_assert_uint_eq(option_of(s, "topic_id"), TOPIC_ID);
	now_ns += (_i ? 2000 : 0) * TIMER_MS;
	kafka.cluster.streams[0].refreshed_ns = now_ns; /* no `status` call */
	end_call(s, &(struct client_reply){.status = e.status, .error = &e});
	send_record(SUCCESSOR_ID);
	mp_put_map(&b, 0); /* the group lacks the partition */
	answer(await_call("stream.topics"), &b);
	send_record(SUCCESSOR_ID);
	mp_put_map(&b, 0);
	answer(await_call("stream.topics"), &b);
	s = await_call("stream.create");
	ck_assert_uint_eq(option_of(s, "topic_id"), SUCCESSOR_ID);
	partitions_find(&kafka, S("t"))->is_created[0] = true;
	end_write(s, NULL);
	send_record(SUCCESSOR_ID);
	if (_i)
		ck_assert_int_eq(read_produce_error(), KAFKA_UNKNOWN_TOPIC);
	else
		ck_assert_uint_eq(
		    option_of(await_call("stream.append"), "topic_id"),
		    SUCCESSOR_ID);
}
END_TEST

START_TEST(test_trim_names_its_topic)
{
	struct mp_buf b;

	begin_request(&b, DELETE_RECORDS, 1);
	put_partition(&b);
	kt_put_i64(&b, 1); /* offset */
	kt_put_i32(&b, WAIT_MS);
	send_request(&b);
	send_record(TOPIC_ID);
	ck_assert_uint_eq(
	    option_of(await_call("stream.trim"), "topic_id"), TOPIC_ID);
}
END_TEST

/* Report that the group stores no age limit for the topic. */
static void
send_stream(void)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 1);
	mp_put_str(&b, "topics");
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_kv_str(&b, "topic", "t");
	answer(await_call("stream.topics"), &b);
}

START_TEST(test_settings_name_their_topic)
{
	settings_handle_note(&kafka, S("2/t"), NOTE_REV);
	send_record(TOPIC_ID);
	send_stream();
	ck_assert_uint_eq(
	    option_of(await_call("stream.configure"), "topic_id"), TOPIC_ID);
	ck_assert(
	    !has_bytes(await_call("stream.configure"), S("retention_ms")));
}
END_TEST

static void
commit_offset(void)
{
	struct mp_buf b;

	begin_request(&b, OFFSET_COMMIT, 0);
	kt_put_str(&b, "g");
	put_partition(&b);
	kt_put_i64(&b, 1); /* offset */
	kt_put_str(&b, "");
	send_request(&b);
}

static struct seen_call *
await_commit(uint8_t topic_id)
{
	const uint8_t offset[] = {0x95, 0xa1, 't', 0, 1, 0xc4, 0, topic_id};
	struct seen_call *s = await_call("stream.commit");

	ck_assert(has_bytes(s, mp_span(offset, sizeof(offset))));
	return s;
}

START_TEST(test_commit_reads_its_topic_only_after_a_removal)
{
	(void)load_coordinator();
	commit_offset();
	ck_assert_ptr_null(find_call("get"));
	end_write(await_commit(TOPIC_ID), NULL);
	ck_assert_int_eq(read_produce_error(), KAFKA_NONE);
	kafka.cluster.removals++;
	commit_offset();
	send_record(SUCCESSOR_ID);
	(void)await_commit(SUCCESSOR_ID);
}
END_TEST

/* This server has missed the deletion.  The refusal arrives soon, or late. */
START_TEST(test_only_a_young_commit_goes_to_the_successor)
{
	const struct wire_error e = {.status = WIRE_ABSENT};

	(void)load_coordinator();
	commit_offset();
	now_ns += (_i ? PARTITIONS_SUCCESSOR_MS : 0) * TIMER_MS;
	end_call(await_commit(TOPIC_ID),
	    &(struct client_reply){.status = e.status, .error = &e});
	if (_i) {
		ck_assert_int_eq(read_produce_error(), KAFKA_NOT_COORDINATOR);
		commit_offset();
	}
	send_record(SUCCESSOR_ID);
	end_write(await_commit(SUCCESSOR_ID), NULL);
	ck_assert_int_eq(read_produce_error(), KAFKA_NONE);
}
END_TEST

/* Answer the calls of a write that fails to begin its transaction. */
static void
lose_race(uint64_t rev)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 2);
	mp_put_kv_str(&b, "value", "7 0 -1 -1 1000 0 ready 0");
	mp_put_kv_u64(&b, "mod_rev", rev);
	answer(await_call("get"), &b);
	if (find_call("stream.overdue") != NULL)
		end_write(find_call("stream.overdue"), NULL);
	end_write(find_call("txn"), "conflict");
}

/* Each conflict finds the same record, or a changed one. */
START_TEST(test_only_the_first_conflicts_are_retried_at_once)
{
	struct mp_buf b;
	uint64_t tries = 0;

	(void)load_coordinator();
	begin_request(&b, TXN_OFFSET_COMMIT, 5);
	/* Tags, ID, group, producer, epoch, generation, member, instance. */
	mp_put_raw(&b, "\0\2x\2g", 5);
	kt_put_i64(&b, 7);
	kt_put_i16(&b, 0);
	kt_put_i32(&b, -1);
	mp_put_raw(&b, "\1\0\1\0", 4); /* no topics */
	send_request(&b);
	do
		lose_race(1 + _i * tries);
	while (++tries < 20 && find_call("get") != NULL);
	ck_assert_uint_eq(tries, _i ? 9 : 2);
	(void)await_call("get");
}
END_TEST

START_TEST(test_settings_continue_with_the_next_note)
{
	settings_handle_note(&kafka, S("2/t"), NOTE_REV);
	send_record(TOPIC_ID);
	send_stream();
	end_write(await_call("stream.configure"), NULL);
	end_write(await_call("txn"), NULL);
	send_note(S("settings/2/t\xa5limit\x01"), SETTINGS_NOTES "2/next");
	ck_assert(has_bytes(await_call("get"), S("/next")));
}
END_TEST

/* Only the topic "t" is in the cache. */
START_TEST(test_metadata_falls_back_to_the_cache)
{
	static const char *const methods[] = {"status", "list", "get"};
	struct kt_reader r;
	struct mp_buf b;

	begin_request(&b, METADATA, 0);
	kt_put_i32(&b, 1);
	kt_put_str(&b, _i == 0 ? "t" : "u");
	send_request(&b);
	for (int round = 0; round < 4; round++)
		for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]);
		     i++)
			if (find_call(methods[i]) != NULL)
				refuse_write(find_call(methods[i]));
	r = read_response();
	ck_assert_int_eq(kt_i32(&r), 0); /* brokers */
	ck_assert_int_eq(kt_i32(&r), 1);
	ck_assert_int_eq(
	    kt_i16(&r), _i == 0 ? KAFKA_NONE : KAFKA_LEADER_NOT_AVAILABLE);
	(void)kt_text(&r);
	ck_assert_int_eq(kt_i32(&r), _i == 0); /* partitions */
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("call_order");
	TCase *t = tcase_create("order");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_loop_test(t, test_batch_that_overtakes_is_repeated, 0, 2);
	tcase_add_test(t, test_client_repeats_a_batch_that_overtakes_too_late);
	tcase_add_test(t, test_batch_after_a_gap_is_refused);
	tcase_add_loop_test(
	    t, test_block_cancels_open_batches_from_the_newest, 0, 3);
	tcase_add_test(t, test_successor_reads_offsets_after_a_fence);
	tcase_add_test(t, test_offsets_of_a_stored_group_need_no_write);
	tcase_add_test(t, test_requests_wait_while_the_client_does_not_read);
	tcase_add_test(t, test_list_fails_if_a_stream_group_does_not_answer);
	tcase_add_loop_test(
	    t, test_list_fails_while_the_groups_are_unknown, 0, 2);
	tcase_add_test(t, test_incomplete_list_has_the_known_groups);
	tcase_add_test(t, test_list_fails_if_the_coordinator_changes_meanwhile);
	tcase_add_loop_test(
	    t, test_only_a_leader_known_to_lack_kafka_is_replaced, 0, 2);
	tcase_add_loop_test(
	    t, test_coordinator_is_found_only_with_its_address, 0, 2);
	tcase_add_test(t, test_groups_are_loaded_only_after_the_claim);
	tcase_add_test(t, test_request_waits_for_the_loading);
	tcase_add_test(t, test_first_generation_follows_the_stored_floor);
	tcase_add_test(t, test_claims_after_adjacent_fences_are_equal);
	tcase_add_test(t, test_refused_claim_is_repeated);
	tcase_add_test(t, test_groups_are_loaded_again_after_a_full_disk);
	tcase_add_loop_test(t, test_unknown_member_cannot_commit, 0, 2);
	tcase_add_loop_test(t, test_foreign_fence_drops_the_groups, 0, 2);
	tcase_add_loop_test(t, test_overtaken_deletion_is_repeated, 0, 2);
	tcase_add_loop_test(
	    t, test_removal_names_the_revision_of_its_note, 0, 2);
	tcase_add_test(t, test_each_note_of_a_page_is_processed_once);
	tcase_add_test(t, test_failed_removal_ends_its_round);
	tcase_add_loop_test(
	    t, test_poll_skips_the_notes_of_other_leaders, 0, 3);
	tcase_add_test(t, test_fetch_names_its_partitions);
	tcase_add_loop_test(
	    t, test_only_a_young_batch_goes_to_the_successor, 0, 2);
	tcase_add_test(t, test_trim_names_its_topic);
	tcase_add_test(t, test_settings_name_their_topic);
	tcase_add_test(t, test_commit_reads_its_topic_only_after_a_removal);
	tcase_add_loop_test(
	    t, test_only_a_young_commit_goes_to_the_successor, 0, 2);
	tcase_add_loop_test(
	    t, test_only_the_first_conflicts_are_retried_at_once, 0, 2);
	tcase_add_test(t, test_settings_continue_with_the_next_note);
	tcase_add_loop_test(t, test_metadata_falls_back_to_the_cache, 0, 2);
	suite_add_tcase(s, t);
	return run_suite(s);
}

/*
 * fuzz_kafka.c - send arbitrary requests to the Kafka gateway.
 *
 * The input is a list of requests: 2 bytes of length, then the API key, the
 * version and the rest.  The test adds the length and the correlation ID of the
 * protocol.  The simulated raftd responds to each request with a map that
 * contains the fields for all of them.  After each client, all resources must
 * be free.  Each response must belong to a request.
 *
 * If the input contains the word "rules", the client may use only names that
 * begin with t.  With the word "login", clients can log in; with "stranger",
 * they must.  The user u has the password p.
 */
#include <assert.h>
#include <event2/event.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftctl/lib/wire/feature_level.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/os/os_process.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/coordinator/topic_catalog.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/login/sasl.h"
#include "raftd/kafka/protocol/kafka_types.h"
#include "tests/fuzz/fake_raftd.h"

#define TURNS 24
#define REQUESTS_MAX 16
#define RAW_MARK 0xff	/* begins a message of SASL without a header */
#define PLACE "0 0 1=2" /* one partition, in group 2 */
/* the same for topics that begin with s, with all settings of producers */
#define SETTINGS                           \
	"0 0 given=max.message.bytes:200;" \
	"message.timestamp.type:LogAppendTime; 1=2"
#define TRANSACTION "7 1 7 0 1000 0 open 5 2 +1,2" /* producer 7, epoch 1 */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct kafka kafka;
static bool is_stranger;
static unsigned skips_left; /* for this input, see start_timer() */
static struct process_job job;
static struct timer job_timer;
static bool (*start_real_timer)(struct timer *, uint64_t ns);

static void
put_topics(struct mp_buf *b)
{
	mp_put_str(b, "topics");
	mp_put_array(b, 1);
	mp_put_map(b, 2);
	mp_put_kv_str(b, "topic", "t");
	mp_put_str(b, "partitions");
	mp_put_array(b, 1);
	mp_put_map(b, 4);
	mp_put_kv_u64(b, "partition", 0);
	mp_put_kv_u64(b, "start", 0);
	mp_put_kv_u64(b, "end", 0);
	mp_put_kv_u64(b, "bytes", 0);
}

static void
put_entries(struct mp_buf *b)
{
	mp_put_str(b, "entries");
	mp_put_array(b, 1);
	mp_put_map(b, 4);
	mp_put_kv_u64(b, "count", 1);
	mp_put_kv_u64(b, "offset", 3);
	mp_put_kv_u64(b, "time", 5);
	mp_put_str(b, "values");
	mp_put_array(b, 1);
	mp_put_str(b, "value");
}

static void
put_readers(struct mp_buf *b)
{
	mp_put_str(b, "readers");
	mp_put_array(b, 1);
	mp_put_map(b, 3);
	mp_put_kv_str(b, "reader", "g");
	mp_put_kv_str(b, "members", "");
	mp_put_str(b, "positions");
	mp_put_array(b, 1);
	mp_put_array(b, 5);
	mp_put_str(b, "t");
	mp_put_u64(b, 0);
	mp_put_u64(b, 3);
	mp_put_str(b, "");
	mp_put_u64(b, 0);
}

static void
put_record(struct mp_buf *b, const char *key, const char *value)
{
	mp_put_map(b, 4);
	mp_put_kv_u64(b, "create_rev", 9);
	mp_put_kv_str(b, "key", key);
	mp_put_kv_str(b, "value", value);
	mp_put_kv_u64(b, "mod_rev", 9);
}

/* Encode the records of the groups and topics. */
static void
put_records(struct mp_buf *b)
{
	mp_put_str(b, "records");
	mp_put_array(b, 3);
	put_record(b, REGISTRY_CONSUMERS "t", "");
	put_record(b, "raftkit/groups/2", "s 1 streams 1=h:1");
	put_record(b, "raftkit/topics/t", PLACE);
}

/* Return true if the request gets a key that begins with the prefix. */
static bool
gets_key(const struct frame *f, const char *prefix)
{
	struct mp_cur c = mp_cur_span(f->params);
	struct mp_span key;
	uint32_t count;

	return mp_span_eq(f->method, "get") && mp_read_array(&c, &count) == 0 &&
	       mp_read_bytes(&c, &key) == 0 && key.len >= strlen(prefix) &&
	       memcmp(key.p, prefix, strlen(prefix)) == 0;
}

static bool
contains(struct mp_span s, const char *text)
{
	return memmem(s.p, s.len, text, strlen(text)) != NULL;
}

/* Write the reply for a survey of transactions.  Return false for others. */
static bool
put_survey(struct mp_buf *b, const struct frame *f)
{
	if (mp_span_eq(f->method, "stream.producers")) {
		mp_put_map(b, 2);
		mp_put_kv_bool(b, "exists", true);
		mp_put_str(b, "producers");
		mp_put_array(b, 1);
		mp_put_map(b, 2);
		mp_put_kv_u64(b, "producer", 7);
		mp_put_kv_u64(b, "first", 3);
	} else if (mp_span_eq(f->method, "stream.held") &&
		   contains(f->params, "t")) {
		mp_put_map(b, 1);
		mp_put_str(b, "partitions");
		mp_put_array(b, 1);
		mp_put_array(b, 2);
		mp_put_str(b, "t");
		mp_put_u64(b, 0);
	} else if (mp_span_eq(f->method, "list") &&
		   contains(f->params, TRANSACTION_RECORDS)) {
		/* The search for unused IDs continues after the only one. */
		const bool is_past =
		    contains(f->params, TRANSACTION_RECORDS "t");

		mp_put_map(b, 2);
		mp_put_kv_bool(b, "more", false);
		mp_put_str(b, "records");
		mp_put_array(b, !is_past);
		if (!is_past)
			put_record(b, TRANSACTION_RECORDS "t", TRANSACTION);
	} else {
		return false;
	}
	return true;
}

/* Write the reply with the table of users, which has only the user u. */
static void
put_users(struct mp_buf *b)
{
	struct mp_buf table;

	mp_buf_init(&table);
	auth_table_write(&kafka.users.table,
	    &(struct auth_change){.has_add = false}, &table);
	mp_put_map(b, 2);
	mp_put_kv_u64(b, "rev", 9);
	mp_put_str(b, "record");
	mp_put_map(b, 2);
	mp_put_kv_u64(b, "mod_rev", 9);
	mp_put_kv_bin(b, "value", table.data, table.len);
	mp_buf_release(&table);
}

/* Check that a new table of users is valid.  An invalid one is enabled. */
static void
check_users(struct mp_span params)
{
	struct mp_cur c = mp_cur_span(params);
	struct auth_table t;
	struct mp_span value;
	uint32_t count;

	assert(
	    mp_read_array(&c, &count) == 0 && mp_read_bytes(&c, &value) == 0);
	assert(auth_table_read(&t, value) == 0 && !t.is_enabled);
	for (size_t i = 0; i < t.count; i++)
		assert(scram_iterations(SCRAM_SHA_256, &t.row[i]) != 0 ||
		       scram_iterations(SCRAM_SHA_512, &t.row[i]) != 0);
	auth_table_release(&t);
}

static void
put_reply(struct mp_buf *b, const struct frame *f)
{
	frame_put_ok(b, f->msgid);
	if (put_survey(b, f))
		return;
	if (mp_span_eq(f->method, USERS_GET)) {
		put_users(b);
		return;
	}
	if (mp_span_eq(f->method, USERS_PUT))
		check_users(f->params);
	/* Topics and transactional IDs that begin with n do not exist. */
	if (gets_key(f, OWN_KEYS_TOPICS "n") ||
	    gets_key(f, TRANSACTION_RECORDS "n")) {
		mp_put_nil(b);
		return;
	}
	mp_put_map(b, 20);
	mp_put_kv_u64(b, "level", FSM_LEVEL_LAST);
	mp_put_kv_u64(b, "leader", 1);
	mp_put_kv_u64(b, "create_rev", 9);
	mp_put_str(b, "events");
	mp_put_array(b, 1);
	put_record(b, "raftkit/topics/t", PLACE);
	mp_put_kv_u64(b, "rev", 9);
	mp_put_kv_u64(b, "mod_rev", 9);
	mp_put_kv_u64(b, "group", 2);
	mp_put_kv_bool(b, "more", false);
	mp_put_kv_str(b, "value",
	    gets_key(f, TRANSACTION_RECORDS)   ? TRANSACTION
	    : gets_key(f, OWN_KEYS_TOPICS "s") ? SETTINGS
					       : PLACE);
	mp_put_kv_bool(b, "duplicate", true);
	put_records(b);
	mp_put_kv_bool(b, "succeeded", true);
	mp_put_kv_u64(b, "offset", 3);
	mp_put_kv_u64(b, "start", 0);
	mp_put_kv_u64(b, "end", 4);
	mp_put_kv_u64(b, "producer", 7);
	mp_put_kv_u64(b, "deleted", 1);
	put_topics(b);
	put_entries(b);
	put_readers(b);
}

static void
load_rules(void)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "version", 1);
	mp_put_str(&b, "rules");
	mp_put_array(&b, 1);
	mp_put_map(&b, 5);
	mp_put_kv_str(&b, "who", "*");
	mp_put_kv_str(&b, "group", "*");
	mp_put_kv_str(&b, "prefix", "t");
	mp_put_kv_bool(&b, "writes", true);
	mp_put_kv_bool(&b, "admin", false);
	assert(rules_read(&kafka.rules, mp_span(b.data, b.len)));
	mp_buf_release(&b);
}

static void
add_user(void)
{
	struct password_input in = {.table = &kafka.users.table,
	    .user = mp_span("u", 1),
	    .password = mp_span("p", 1),
	    .is_new = true,
	    .cost = {"$1$", 1}};
	struct auth_change c = {.has_add = true};
	struct password_work w;
	struct mp_buf b;

	kafka.process.env->password_cost = in.cost;
	assert(password_prepare(&w, &in));
	password_compute(&w);
	c.add = (struct auth_row){AUTH_USER, in.user,
	    mp_span(w.hash, strlen(w.hash)),
	    mp_span(w.secrets, sizeof(w.secrets)), 1};
	mp_buf_init(&b);
	auth_table_write(in.table, &c, &b);
	assert(
	    auth_table_read(&kafka.users.table, mp_span(b.data, b.len)) == 0);
	mp_buf_release(&b);
}

static bool
identify_stranger(struct conn *c)
{
	return !c->process->has_logins || !is_stranger;
}

/* Use no thread and no random nonce, so that an input has one outcome. */
static void
finish_job(void *ctx)
{
	(void)ctx;
	job.work(job.ctx);
	job.done(job.ctx);
}

static bool
start_job(struct process *d, const struct process_job *j)
{
	(void)d;
	job = *j;
	timer_fire(&job_timer);
	return true;
}

static bool
read_zeros(const struct process *d, void *out, size_t len)
{
	(void)d;
	memset(out, 0, len);
	return true;
}

/*
 * Skip the delay of a failed login, during which requests would pile up.  Some
 * timers that restart themselves have the same length, so limit the skips.
 */
static bool
start_timer(struct timer *t, uint64_t ns)
{
	const bool skips = kafka.process.has_logins && skips_left > 0 &&
			   t->period_ns == 0 &&
			   ns == SASL_FAILURE_DELAY_MS * TIMER_MS;

	skips_left -= skips;
	return start_real_timer(t, skips ? 0 : ns);
}

static void
allow_logins(void)
{
	struct process_env *env = kafka.process.env;

	add_user();
	timer_init(&job_timer, &kafka.process, finish_job, NULL);
	env->conn_identify = identify_stranger;
	env->job_start = start_job;
	start_real_timer = env->timer_start;
	env->timer_start = start_timer;
	env->random = read_zeros;
	kafka.is_insecure = true;
}

static void
start_gateway(void)
{
	struct streams *s = &kafka.cluster.streams[0];

	assert(os_process_open(&kafka.process, &kafka_service));
	(void)snprintf(os_of(&kafka.process)->socket,
	    sizeof(os_of(&kafka.process)->socket), "%s",
	    fake_raftd_start(os_of(&kafka.process)->base, put_reply));
	timer_stop(kafka.cluster.timer);
	load_rules();
	allow_logins();
	kafka.process.is_unix = true;
	kafka.process.connections_max = 4;
	kafka.process.value_len_max = 4096;
	kafka.in_max = 65536;
	kafka.partitions = 1;
	kafka.creates_topics = true;
	kafka.cluster.is_ready = true;
	kafka.cluster.self = s->leader = s->replica[0].node = 1;
	s->replicas = kafka.cluster.groups = kafka.cluster.brokers = 1;
	s->member = s->replica[0].member = 1;
	s->group = 2;
	s->has_replica = true;
	kafka.cluster.broker[0] = (struct broker){
	    .node = 1, .address = {"h", 1}, .is_up = true, .is_voter = true};
	/* Requests about consumer groups wait for the groups and topics. */
	for (int i = 0; !coordinator_is_here(&kafka, mp_span("g", 1)) ||
			!coordinator_catalog(&kafka)->is_ready;
	     i++) {
		assert(i < 1000);
		(void)event_base_loop(os_of(&kafka.process)->base, EVLOOP_ONCE);
	}
}

/* Encode the requests for the protocol and return their number. */
static int32_t
write_requests(struct mp_buf *b, const uint8_t *data, size_t size)
{
	struct kt_reader f = kt_reader(mp_span(data, size));
	int32_t count = 0;
	struct mp_span s;

	while (count < REQUESTS_MAX) {
		s = kt_text(&f);
		if (f.is_bad || s.len < 4)
			break;
		if (s.p[0] == RAW_MARK && kafka.process.has_logins) {
			kt_put_i32(b, (int32_t)s.len - 1);
			mp_put_raw(b, s.p + 1, s.len - 1);
			continue;
		}
		kt_put_i32(b, (int32_t)s.len + 4);
		mp_put_raw(b, s.p, 4);
		kt_put_i32(b, count++);
		mp_put_raw(b, s.p + 4, s.len - 4);
	}
	return count;
}

/* Return true if the input may contain messages without a header. */
static bool
has_raw_messages(const uint8_t *data, size_t size)
{
	return kafka.process.has_logins &&
	       (memmem(data, size, "\0\x11\0\0", 4) != NULL ||
		   memchr(data, RAW_MARK, size) != NULL);
}

/* Check that the responses are complete and in the order of the requests. */
static void
check_replies(const struct mp_buf *b, int32_t count)
{
	struct kt_reader f = kt_reader(mp_span(b->data, b->len));
	int32_t last = -1, id;
	struct mp_span s;
	struct kt_reader a;

	while (f.p < f.end) {
		s = kt_bytes(&f);
		assert(!f.is_bad && s.len >= 4);
		a = kt_reader(s);
		id = kt_i32(&a);
		assert(id > last && id < count);
		last = id;
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct mp_buf in, out;
	int32_t count;
	int pair[2];
	ssize_t n;

	if (kafka.process.env == NULL)
		start_gateway();
	if (size > 60000)
		return 0;
	skips_left = REQUESTS_MAX;
	kafka.defaults.rev = 0;
	kafka.group_changes = size % 2; /* heartbeats read the settings */
	is_stranger = memmem(data, size, "stranger", 8) != NULL;
	kafka.process.has_logins =
	    is_stranger || memmem(data, size, "login", 5) != NULL;
	kafka.rules.wanted = memmem(data, size, "rules", 5) != NULL;
	(void)coordinator_catalog(&kafka); /* a join would wait for a new one */
	mp_buf_init(&in);
	mp_buf_init(&out);
	count = write_requests(&in, data, size);
	assert(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == 0);
	sockets_add(&kafka.process, pair[0]);
	assert(
	    in.len == 0 || write(pair[1], in.data, in.len) == (ssize_t)in.len);
	for (int i = 0; i < TURNS; i++) {
		(void)event_base_loop(
		    os_of(&kafka.process)->base, EVLOOP_NONBLOCK);
		while (mp_buf_reserve(&out, 65536) != NULL &&
		       (n = read(pair[1], out.data + out.len, 65536)) > 0)
			out.len += (size_t)n;
	}
	(void)close(pair[1]);
	/* The gateway completes the client's requested changes one after the
	 * other.  Some of them wait for a timer. */
	for (int i = 0; i < 7000 && kafka.process.connections > 0; i++) {
		if (i >= 2000)
			(void)usleep(1000);
		(void)event_base_loop(
		    os_of(&kafka.process)->base, EVLOOP_NONBLOCK);
	}
	assert(kafka.process.connections == 0);
	assert(
	    kafka.input_bytes < 4 * kafka.in_max + size * sizeof(struct part));
	/* The end of the connection may have cut off a response. */
	if (out.len < 65536 && !has_raw_messages(data, size))
		check_replies(&out, count);
	mp_buf_release(&in);
	mp_buf_release(&out);
	return 0;
}

/*
 * mixedload.c - load a stream group with topics of very different rates and
 * retentions, and check every record that is read.
 *
 *	mixedload [-b] [-f RECORDS] [-s SIZE] [-t SECONDS] PREFIX
 *
 *	-b	send batches, with one call in flight per topic, as Kafka's
 *		clients do; only this mode survives the failure of a server
 *	-f	unacknowledged records; default 1000
 *	-s	bytes per record; default 100
 *	-t	duration in seconds; default 3
 *
 * There are 100 topics, and topic k, counted from 1, gets a share of the
 * records that is proportional to 1/k^2.  See put_retention() for their limits.
 * Each topic has a consumer that follows it.  One more consumer reads all
 * topics from their start, again and again.  natsload.go creates the same load
 * for NATS.  The writer moves to the leader, as raftctl does.
 *
 * Each record contains its topic and its offset.  At the end, the program reads
 * all topics once more, and fails if a record is missing that the limits keep.
 * A later run continues the topics that have the same PREFIX.
 *
 * RAFT_ENDPOINTS and RAFT_GROUP specify the group.  The program prints a line
 * of JSON with the records per second that were written, delivered to the
 * following consumers, and replayed.
 */
#include <err.h>
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client.h"

#define TOPICS 100
#define BATCH_MAX 1000
#define TIMEOUT_MS 60000
#define POLL_MS 500
#define KEEP_MS 30000
#define RECORD_EXTRA 200 /* bound of what a record costs beyond its size */

struct topic {
	char name[80];
	uint64_t number;
	double bound;	    /* sum of the shares up to this topic */
	uint64_t keep_ms;   /* 0: no limit */
	uint64_t keep_size; /* 0: no limit */
	/* offsets after the records that were created, sent and acknowledged */
	uint64_t created, sent, acked;
	uint64_t followed; /* next offset of the following consumer */
	/* The records from `young` on were sent less than KEEP_MS ago. */
	uint64_t young;
};

/* The consumer that replays the topics. */
struct replay {
	struct topic *topic;
	uint64_t offset, end;
	bool is_final; /* this pass checks that no record is missing */
	bool is_done;
};

static struct {
	struct event_base *base;
	struct client *writer, *follower, *replayer;
	struct topic topic[TOPICS];
	struct replay replay;
	bool has_batches, is_loading;
	uint64_t flight, flight_max, size;
	uint64_t written, followed, replayed, kept;
	double position; /* selects the next topic */
	struct mp_buf params;
	uint8_t *value;
} l = {.flight_max = 1000, .size = 100};

static void
call(struct client *c, const char *method, unsigned flags, client_cb *cb,
    void *ctx)
{
	if (l.params.failed ||
	    client_call(c, method, mp_span(l.params.data, l.params.len), flags,
		TIMEOUT_MS, cb, ctx) < 0)
		errx(71, "out of memory");
}

static void
begin_params(const struct topic *t, uint32_t count)
{
	mp_buf_reset(&l.params);
	mp_put_array(&l.params, count);
	mp_put_str(&l.params, t->name);
}

/* Parse a reply, or exit if it is an error. */
static void
read_reply(
    const struct topic *t, const struct client_reply *r, struct mp_map *m)
{
	struct mp_cur c = mp_cur_span(r->result);

	if (r->status != WIRE_OK)
		errx(1, "%s: %s", t->name, r->error->message);
	if (mp_read_mapping(&c, m) < 0)
		errx(1, "%s: malformed reply", t->name);
}

static uint64_t
get_number(const struct mp_map *m, const char *key)
{
	uint64_t n = 0;

	if (mp_get_u64(m, key, &n) < 0)
		errx(1, "a reply lacks '%s'", key);
	return n;
}

/* Return the start of a topic if retention has deleted the wanted record. */
static bool
is_deleted(const struct client_reply *r, uint64_t offset, uint64_t *start)
{
	const char *at = r->status == WIRE_ABSENT
			     ? strstr(r->error->message, "start=")
			     : NULL;

	if (at == NULL)
		return false;
	*start = strtoull(at + strlen("start="), NULL, 10);
	return *start > offset;
}

/* ---- writing ------------------------------------------------------------- */

struct append {
	struct topic *topic;
	uint64_t offset, count;
};

static void create_records(void);
static void send_records(struct topic *);

static void
append_cb(const struct client_reply *r, void *ctx)
{
	struct append *a = ctx;
	struct topic *t = a->topic;
	struct mp_map m;

	read_reply(t, r, &m);
	if (get_number(&m, "offset") != a->offset)
		errx(1, "%s: record %llu got another offset", t->name,
		    (unsigned long long)a->offset);
	t->acked += a->count;
	l.flight -= a->count;
	l.written += a->count;
	free(a);
	create_records();
	send_records(t);
}

static void
send_records(struct topic *t)
{
	struct append *a;

	if (t->sent == t->created || (l.has_batches && t->acked < t->sent))
		return;
	a = malloc(sizeof(*a));
	if (a == NULL)
		errx(71, "out of memory");
	*a = (struct append){t, t->sent, t->created - t->sent};
	if (a->count > BATCH_MAX)
		a->count = BATCH_MAX;
	begin_params(t, 3);
	mp_put_array(&l.params, (uint32_t)a->count);
	for (uint64_t i = 0; i < a->count; i++) {
		const uint64_t head[] = {t->number, t->sent++};

		memcpy(l.value, head, sizeof(head));
		mp_put_bin(&l.params, l.value, l.size);
	}
	mp_put_map(&l.params, 0);
	call(l.writer, "append", l.has_batches ? CLIENT_SESSION : CLIENT_ONCE,
	    append_cb, a);
}

/* Steps of the golden ratio spread the records of each topic evenly. */
static struct topic *
next_topic(void)
{
	struct topic *t = l.topic;

	l.position += 0.6180339887498949;
	if (l.position >= 1)
		l.position -= 1;
	while (t->bound < l.position * l.topic[TOPICS - 1].bound)
		t++;
	return t;
}

static void
create_records(void)
{
	for (; l.is_loading && l.flight < l.flight_max; l.flight++) {
		struct topic *t = next_topic();

		t->created++;
		send_records(t);
	}
}

/* ---- reading ------------------------------------------------------------- */

static void
check_value(const struct topic *t, struct mp_cur *values, uint64_t offset)
{
	const uint64_t head[] = {t->number, offset};
	struct mp_span value;

	if (mp_read_bytes(values, &value) < 0 || value.len != l.size ||
	    memcmp(value.p, head, sizeof(head)) != 0)
		errx(1, "%s: record %llu is wrong", t->name,
		    (unsigned long long)offset);
}

/* Check the records of a reply, advance *next, and return their number. */
static uint64_t
check_records(const struct topic *t, const struct mp_map *reply, uint64_t *next)
{
	const uint64_t first = *next;
	struct mp_cur entries, values;
	uint32_t batches, count;
	struct mp_map m;

	if (mp_get(reply, "entries", &entries) < 0 ||
	    mp_read_array(&entries, &batches) < 0)
		errx(1, "%s: malformed reply", t->name);
	for (; batches > 0; batches--) {
		uint64_t offset;

		if (mp_read_mapping(&entries, &m) < 0 ||
		    mp_get(&m, "values", &values) < 0 ||
		    mp_read_array(&values, &count) < 0)
			errx(1, "%s: malformed batch", t->name);
		offset = get_number(&m, "offset");
		if (offset > *next || offset + count <= *next)
			errx(1, "%s: record %llu is missing", t->name,
			    (unsigned long long)*next);
		for (*next = offset; count > 0; count--)
			check_value(t, &values, (*next)++);
	}
	return *next - first;
}

static void
begin_read(const struct topic *t, uint64_t offset, uint64_t wait_ms)
{
	begin_params(t, 4);
	mp_put_u64(&l.params, 0);
	mp_put_u64(&l.params, offset);
	mp_put_map(&l.params, 1);
	mp_put_kv_u64(&l.params, "wait", wait_ms);
}

static void follow(struct topic *);

static void
follow_cb(const struct client_reply *r, void *ctx)
{
	struct topic *t = ctx;
	struct mp_map m;
	uint64_t start;

	if (is_deleted(r, t->followed, &start)) {
		t->followed = start;
	} else {
		read_reply(t, r, &m);
		l.followed += check_records(t, &m, &t->followed);
	}
	if (l.is_loading)
		follow(t);
}

static void
follow(struct topic *t)
{
	begin_read(t, t->followed, POLL_MS);
	call(l.follower, "stream.read", CLIENT_READ, follow_cb, t);
}

/* Exit unless the limits allow the deletion of all records before `start`. */
static void
check_start(const struct topic *t, uint64_t start)
{
	const uint64_t kept = (t->acked - start) * (l.size + RECORD_EXTRA);

	if (t->keep_size != 0 ? kept < t->keep_size
			      : t->keep_ms == 0 || start > t->young)
		errx(1, "%s: the records before %llu of %llu were deleted",
		    t->name, (unsigned long long)start,
		    (unsigned long long)t->acked);
}

static void continue_replay(void);

static void
replay_cb(const struct client_reply *r, void *ctx)
{
	struct replay *p = ctx;
	struct mp_map m;
	uint64_t start;

	if (is_deleted(r, p->offset, &start)) {
		if (p->is_final)
			check_start(p->topic, start);
		p->offset = start;
	} else {
		read_reply(p->topic, r, &m);
		*(p->is_final ? &l.kept : &l.replayed) +=
		    check_records(p->topic, &m, &p->offset);
		if (get_number(&m, "end") < p->end)
			errx(1, "%s: acknowledged records are missing",
			    p->topic->name);
	}
	continue_replay();
}

static void
continue_replay(void)
{
	struct replay *p = &l.replay;

	if (p->offset >= p->end) {
		p->is_done = p->is_final && p->topic == &l.topic[TOPICS - 1];
		p->topic = &l.topic[(p->topic->number + 1) % TOPICS];
		p->offset = 0;
		p->end = p->topic->acked;
	}
	if (p->is_done || (!p->is_final && !l.is_loading))
		return;
	begin_read(p->topic, p->offset, 0);
	call(l.replayer, "stream.read", CLIENT_READ, replay_cb, p);
}

/* ---- the run ------------------------------------------------------------- */

/*
 * The ten busiest topics keep 8 MiB, and the twenty quietest keep everything.
 * The others keep 1 MiB or 30 seconds.
 */
static void
put_retention(struct topic *t)
{
	if (t->number < 10)
		t->keep_size = 8 << 20;
	else if (t->number < 80 && t->number % 2 == 0)
		t->keep_size = 1 << 20;
	else if (t->number < 80)
		t->keep_ms = KEEP_MS;
	mp_put_map(&l.params, 2);
	mp_put_kv_u64(&l.params, "retention_bytes", t->keep_size);
	mp_put_kv_u64(&l.params, "retention_ms", t->keep_ms);
}

static void
run_until_answered(const struct client *c)
{
	while (client_pending(c) > 0)
		if (event_base_loop(l.base, EVLOOP_ONCE) != 0)
			errx(71, "the event loop failed");
}

static void
create_cb(const struct client_reply *r, void *ctx)
{
	struct mp_map m;

	read_reply(ctx, r, &m);
}

static void
end_cb(const struct client_reply *r, void *ctx)
{
	struct topic *t = ctx;
	const char *end = r->status == WIRE_ABSENT
			      ? strstr(r->error->message, " end=")
			      : NULL;

	if (end == NULL)
		errx(1, "%s: cannot find the end", t->name);
	t->created = t->sent = t->acked = t->followed = t->young =
	    strtoull(end + strlen(" end="), NULL, 10);
}

static void
open_topics(const char *prefix)
{
	double sum = 0;

	for (unsigned i = 0; i < TOPICS; i++) {
		struct topic *t = &l.topic[i];

		(void)snprintf(t->name, sizeof(t->name), "%.64s%u", prefix, i);
		t->number = i;
		t->bound = sum += 1.0 / ((i + 1) * (i + 1));
		begin_params(t, 3);
		mp_put_array(&l.params, 1);
		mp_put_u64(&l.params, 0);
		put_retention(t);
		call(l.writer, "stream.create", CLIENT_SESSION, create_cb, t);
	}
	run_until_answered(l.writer);
	for (unsigned i = 0; i < TOPICS; i++) {
		begin_read(&l.topic[i], INT64_MAX, 0);
		call(l.writer, "stream.read", CLIENT_READ, end_cb, &l.topic[i]);
	}
	run_until_answered(l.writer);
}

static void
run_until(uint64_t end_ns)
{
	while (mono_ns() < end_ns)
		if (event_base_loop(l.base, EVLOOP_ONCE) != 0)
			errx(71, "the event loop failed");
}

/* Run the load.  The final check gets two thirds of KEEP_MS. */
static void
run_load(uint64_t ns)
{
	const uint64_t end_ns = mono_ns() + ns;

	l.is_loading = true;
	create_records();
	for (unsigned i = 0; i < TOPICS; i++)
		follow(&l.topic[i]);
	l.replay.topic = l.topic;
	continue_replay();
	run_until(end_ns - UINT64_C(1000000) * KEEP_MS / 3);
	for (unsigned i = 0; i < TOPICS; i++)
		l.topic[i].young = l.topic[i].sent;
	run_until(end_ns);
	l.is_loading = false;
}

static void
check_topics(void)
{
	run_until_answered(l.writer);
	run_until_answered(l.replayer);
	l.replay = (struct replay){
	    .topic = l.topic, .end = l.topic->acked, .is_final = true};
	continue_replay();
	run_until_answered(l.replayer);
}

/* Parse the options, and return the duration. */
static double
read_options(int argc, char **argv)
{
	double seconds = 3;
	int option;

	while ((option = getopt(argc, argv, "bf:s:t:")) != -1)
		if (option == 'b')
			l.has_batches = true;
		else if (option == 'f')
			l.flight_max = strtoull(optarg, NULL, 10);
		else if (option == 's')
			l.size = strtoull(optarg, NULL, 10);
		else if (option == 't')
			seconds = strtod(optarg, NULL);
		else
			exit(64);
	if (optind + 1 != argc || l.flight_max < 1 || l.size < 16 ||
	    seconds <= 0)
		errx(64, "usage: mixedload [-b] [-f RECORDS] [-s SIZE] "
			 "[-t SECONDS] PREFIX");
	return seconds;
}

int
main(int argc, char **argv)
{
	struct client_config config = {
	    .endpoints = getenv("RAFT_ENDPOINTS"), .seeks_leader = true};
	const double seconds = read_options(argc, argv);
	struct errtext et = {""};
	struct client_set *set;
	uint64_t written, followed, replayed;

	l.base = event_base_new();
	if (l.base == NULL || client_set_new(l.base, &config, &set, &et) < 0)
		errx(69, "cannot create a client: %s", et.text);
	l.writer = client_new(set, 0);
	l.follower = client_new(set, 1);
	l.replayer = client_new(set, 2);
	l.value = calloc(1, l.size);
	if (!l.writer || !l.follower || !l.replayer || !l.value)
		errx(71, "out of memory");
	mp_buf_init(&l.params);
	open_topics(argv[optind]);
	run_load((uint64_t)(seconds * 1e9));
	written = l.written, followed = l.followed, replayed = l.replayed;
	check_topics();
	printf("{\"records\":%llu,\"records_per_s\":%.0f,"
	       "\"followed_per_s\":%.0f,\"replayed_per_s\":%.0f,"
	       "\"kept\":%llu}\n",
	    (unsigned long long)written, (double)written / seconds,
	    (double)followed / seconds, (double)replayed / seconds,
	    (unsigned long long)l.kept);
	client_free(l.writer);
	client_free(l.follower);
	client_free(l.replayer);
	client_set_free(set);
	event_base_free(l.base);
	mp_buf_release(&l.params);
	free(l.value);
	return 0;
}

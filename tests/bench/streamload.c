/*
 * streamload.c - generate load for a stream group with concurrent calls.
 *
 *	streamload [-pr] [-c CALLS] [-e RATE] [-n RECORDS] [-s SIZE]
 *	    [-t SECONDS] TOPIC
 *
 *	-c	number of concurrent calls; default 8
 *	-n	records per call; default 1000
 *	-s	bytes per record; default 100
 *	-t	duration in seconds; default 3
 *	-e	start RATE calls per second at regular intervals, and measure
 *		the latency from the planned start
 *	-r	read instead, repeatedly from the first record on
 *	-p	put one key per call instead
 *
 * RAFT_ENDPOINTS and RAFT_GROUP specify the group.  The program prints a line
 * of JSON with the records per second and the latencies.
 */
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/lib/client/client.h"

#define LATENCIES_MAX 1000000
#define TIMEOUT_MS 10000

static struct load {
	struct event_base *base;
	struct client *client;
	const char *topic;
	bool reads, puts;
	int calls, records, size;
	uint64_t offset; /* of the next read */
	/* with -e: between two calls of a chain, or 0 */
	uint64_t period_ns;
	uint64_t end_ns, begun_ns;
	uint64_t answers, done, bytes, failed, open;
	struct mp_buf params;
	uint64_t latency[LATENCIES_MAX];
	size_t latency_count;
	char error[256];
} l;

struct call {
	uint64_t begun_ns;
};

static uint64_t
now_ns(void)
{
	struct timespec ts;

	(void)clock_gettime(CLOCK_MONOTONIC, &ts);
	return (uint64_t)ts.tv_sec * 1000000000 + (uint64_t)ts.tv_nsec;
}

static void start_call(uint64_t due_ns);

static void
timer_cb(evutil_socket_t fd, short what, void *arg)
{
	struct call *call = arg;
	uint64_t due_ns = call->begun_ns;

	(void)fd, (void)what;
	free(call);
	l.open--;
	if (due_ns < l.end_ns)
		start_call(due_ns);
	else if (l.open == 0)
		(void)event_base_loopbreak(l.base);
}

/* Start the next call of a chain, with -e at the planned time. */
static void
schedule_call(uint64_t due_ns)
{
	uint64_t now = now_ns(), left;
	struct call *call;
	struct timeval tv;

	due_ns += l.period_ns;
	if (l.period_ns == 0 || due_ns <= now) {
		start_call(l.period_ns == 0 ? now : due_ns);
		return;
	}
	left = due_ns - now;
	tv.tv_sec = (time_t)(left / 1000000000);
	tv.tv_usec = (suseconds_t)(left % 1000000000 / 1000);
	call = malloc(sizeof(*call));
	if (call == NULL)
		exit(71);
	call->begun_ns = due_ns;
	l.open++;
	/* libevent computes timeouts from the cached time of the last event. */
	(void)event_base_update_cache_time(l.base);
	if (event_base_once(l.base, -1, EV_TIMEOUT, timer_cb, call, &tv) < 0)
		exit(71);
}

static void
count_read(const struct client_reply *r)
{
	struct mp_cur c = mp_cur_span(r->result), entries;
	uint64_t offset = 0, count = 0, end = 0;
	struct mp_map m;
	uint32_t n;

	if (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "end", &end) < 0 ||
	    mp_get(&m, "entries", &entries) < 0 ||
	    mp_read_array(&entries, &n) < 0)
		return;
	for (; n > 0 && mp_read_mapping(&entries, &m) == 0; n--) {
		(void)mp_get_u64(&m, "offset", &offset);
		(void)mp_get_u64(&m, "count", &count);
		l.done += count;
	}
	l.bytes += r->result.len;
	l.offset = offset + count >= end ? 0 : offset + count;
}

static void
on_reply(const struct client_reply *r, void *ctx)
{
	struct call *call = ctx;
	uint64_t due_ns = call->begun_ns;

	if (l.latency_count < LATENCIES_MAX)
		l.latency[l.latency_count++] = now_ns() - due_ns;
	free(call);
	l.open--;
	l.answers++;
	if (r->status != WIRE_OK) {
		l.failed++;
		(void)snprintf(l.error, sizeof(l.error), "%s",
		    r->error != NULL ? r->error->message : "");
	} else if (l.reads) {
		count_read(r);
	} else {
		l.done += (uint64_t)l.records;
		l.bytes += (uint64_t)l.records * (uint64_t)l.size;
	}
	if (now_ns() < l.end_ns && l.failed < 100)
		schedule_call(due_ns);
	else if (l.open == 0)
		(void)event_base_loopbreak(l.base);
}

static void
put_params(struct mp_buf *b)
{
	uint8_t *value = calloc(1, (size_t)l.size + 1);

	mp_buf_reset(b);
	if (value == NULL)
		exit(71);
	memset(value, 'x', (size_t)l.size);
	mp_put_array(b, l.reads ? 3 : 2);
	mp_put_str(b, l.topic);
	if (l.reads) {
		mp_put_u64(b, 0);
		mp_put_u64(b, l.offset);
	} else if (l.puts) {
		mp_put_bin(b, value, (size_t)l.size);
	} else {
		mp_put_array(b, (uint32_t)l.records);
		for (int i = 0; i < l.records; i++)
			mp_put_bin(b, value, (size_t)l.size);
	}
	free(value);
}

static void
start_call(uint64_t due_ns)
{
	struct call *call = malloc(sizeof(*call));

	if (call == NULL)
		exit(71);
	if (l.reads)
		put_params(&l.params);
	call->begun_ns = due_ns;
	if (client_call(l.client,
		l.reads	 ? "stream.read"
		: l.puts ? "put"
			 : "append",
		mp_span(l.params.data, l.params.len),
		l.reads ? CLIENT_READ : CLIENT_ONCE, TIMEOUT_MS, on_reply,
		call) < 0)
		exit(71);
	l.open++;
}

static int
compare(const void *a, const void *b)
{
	uint64_t x, y;

	memcpy(&x, a, sizeof(x));
	memcpy(&y, b, sizeof(y));
	return x < y ? -1 : x > y;
}

int
main(int argc, char **argv)
{
	struct client_config config = {.endpoints = getenv("RAFT_ENDPOINTS")};
	struct client_set *set;
	struct errtext et = {""};
	double seconds = 3, rate = 0;
	int option;

	l.calls = 8;
	l.records = 1000;
	l.size = 100;
	while ((option = getopt(argc, argv, "prc:e:n:s:t:")) != -1)
		switch (option) {
		case 'p':
			l.puts = true;
			l.records = 1;
			break;
		case 'r':
			l.reads = true;
			break;
		case 'c':
			l.calls = (int)strtol(optarg, NULL, 10);
			break;
		case 'e':
			rate = strtod(optarg, NULL);
			break;
		case 'n':
			l.records = (int)strtol(optarg, NULL, 10);
			break;
		case 's':
			l.size = (int)strtol(optarg, NULL, 10);
			break;
		case 't':
			seconds = strtod(optarg, NULL);
			break;
		default:
			return 64;
		}
	if (optind + 1 != argc || l.calls < 1 || l.records < 1 || l.size < 1)
		return 64;
	l.topic = argv[optind];
	l.base = event_base_new();
	if (client_set_new(l.base, &config, &set, &et) < 0) {
		fprintf(stderr, "streamload: %s\n", et.text);
		return 69;
	}
	l.client = client_new(set, 0);
	mp_buf_init(&l.params);
	put_params(&l.params);
	l.begun_ns = now_ns();
	l.end_ns = l.begun_ns + (uint64_t)(seconds * 1e9);
	if (rate > 0)
		l.period_ns = (uint64_t)(l.calls / rate * 1e9);
	for (int i = 0; i < l.calls; i++)
		schedule_call(l.begun_ns - l.period_ns +
			      l.period_ns / (uint64_t)l.calls * (uint64_t)i);
	(void)event_base_dispatch(l.base);
	seconds = (double)(now_ns() - l.begun_ns) / 1e9;
	qsort(l.latency, l.latency_count, sizeof(l.latency[0]), compare);
	printf("{\"records_per_s\":%.0f,\"mb_per_s\":%.1f,\"calls\":%llu,"
	       "\"failed\":%llu,\"p50_us\":%.0f,\"p99_us\":%.0f}\n",
	    (double)l.done / seconds, (double)l.bytes / seconds / 1e6,
	    (unsigned long long)l.answers, (unsigned long long)l.failed,
	    l.latency_count > 0 ? (double)l.latency[l.latency_count / 2] / 1e3
				: 0,
	    l.latency_count > 0
		? (double)l.latency[l.latency_count * 99 / 100] / 1e3
		: 0);
	if (l.failed > 0)
		fprintf(stderr, "streamload: %s\n", l.error);
	client_free(l.client);
	client_set_free(set);
	event_base_free(l.base);
	mp_buf_release(&l.params);
	return l.failed > 0;
}

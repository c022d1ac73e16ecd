/*
 * cmd_tail.c - tail: print the last entries of a topic.
 */
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/cli/home_cluster.h"
#include "raftctl/command/keys/watch/position_file.h"
#include "raftctl/command/keys/watch/topic_position.h"
#include "raftctl/command/keys/watch/watch_changes.h"
#include "raftctl/command/topics/commands.h"
#include "raftctl/command/topics/tail/stream_tail.h"
#include "raftctl/command/topics/tail/tail_route.h"
#include "raftctl/lib/base/text/units.h"

const struct program_option cmd_tail_options[] = {
    {"follow", 'f', NULL, "wait for new entries and print them, too"},
    {"lines", 'n', "N", "start with the last N entries; default 10"},
    {"from", 0, "ID", "start at this entry ID, stream offset or time"},
    {"all", 0, NULL, "start with the first entry"},
    {"cursor", 0, "FILE", "save the read position in FILE and resume from it"},
    {"reader", 0, "NAME", "save the read position on the servers under NAME"},
    {"count", 0, "N", "exit after N entries"},
    {"partition", 'p', "N", "in a stream group, read only partition N"},
    {"on-compacted", 0, "fail|resync",
	"if unread entries are lost, exit or continue"},
    {0},
};
enum {
	FOLLOW,
	LINES,
	FROM,
	ALL,
	CURSOR,
	READER,
	COUNT,
	PARTITION,
	ON_COMPACTED
};

#define LINES_DEFAULT 10
#define ROUTE_MS 1000  /* between searches for a Kafka topic */
#define LINES_MAX 1000 /* largest number of keys in a response to `list` */

struct tail {
	struct watch watch; /* must be the first member */
	uint64_t lines;	    /* argument of -n, or 0 if not given */
	bool only_new;	    /* option -n 0: skip all existing entries */
	const char *from, *reader;
	bool all, follow;
	uint64_t partition; /* UINT64_MAX: not given */
	struct topic_route route;
	struct timespec routed_at; /* last search for a Kafka topic */
	bool is_routed;		   /* there was such a search */
	bool is_new_topic;	   /* that topic was created meanwhile */
	bool may_switch;	   /* to such a topic */
	uint64_t stray_offset;	   /* see check_stray_records() */
	struct mp_buf key, first, position; /* each ends with a NUL */
};

static int
parse_tail_option(struct cli *cli, int option, struct tail *t)
{
	switch (option) {
	case FOLLOW:
		t->follow = true;
		break;
	case LINES:
		if (units_u64(optarg, &t->lines) < 0 || t->lines > LINES_MAX)
			return cli_usage(cli,
			    "-n must be a number from 0 to %d, not '%s'",
			    LINES_MAX, optarg);
		t->only_new = t->lines == 0;
		break;
	case FROM:
		t->from = optarg;
		break;
	case ALL:
		t->all = true;
		break;
	case CURSOR:
		t->watch.cursor = optarg;
		break;
	case READER:
		t->reader = optarg;
		break;
	case COUNT:
		if (units_u64(optarg, &t->watch.left) < 0 || t->watch.left == 0)
			return cli_usage(cli,
			    "--count must be a positive number, not '%s'",
			    optarg);
		break;
	case PARTITION:
		if (units_u64(optarg, &t->partition) < 0)
			return cli_usage(
			    cli, "-p must be a number, not '%s'", optarg);
		break;
	case ON_COMPACTED:
		return watch_parse_on_compacted(&t->watch, optarg);
	}
	return -1;
}

static void
join_strings(struct mp_buf *b, const char *x, char between, const char *y)
{
	mp_buf_init(b);
	mp_put_raw(b, x, strlen(x));
	mp_put_raw(b, &between, 1);
	mp_put_raw(b, y, strlen(y) + 1);
}

/*
 * Pack the fields of a topic entry.  They are the same whether the entry was
 * listed or came from a watch event.
 */
static void
put_entry(struct mp_buf *b, const struct watch *w, bool is_listed)
{
	static const char *const names[] = {"rev", "group", "key", "value"};
	constexpr size_t count = sizeof(names) / sizeof(names[0]);
	struct mp_cur c = mp_cur_span(w->raw);
	struct mp_span field[count] = {};
	char id[ENTRY_ID_LEN + 1];
	uint32_t found = 0;
	struct mp_map m;

	if (mp_read_mapping(&c, &m) < 0)
		return;
	for (size_t i = 0; i < count; i++)
		found += mp_get(&m, i == 0 && is_listed ? "mod_rev" : names[i],
			     &c) == 0 &&
			 mp_read_raw(&c, &field[i]) == 0;
	mp_put_map(b, 1 + found);
	mp_put_kv_str(b, "id", watch_entry_id(w, id));
	for (size_t i = 0; i < count; i++)
		if (field[i].len > 0) {
			mp_put_str(b, names[i]);
			mp_put_raw(b, field[i].p, field[i].len);
		}
}

/*
 * Print an entry.  Events of the watch itself, such as "compacted", are not
 * printed: all entries are then listed again, so no existing one is missed.
 */
static void
print_entry(struct watch *w, bool is_listed)
{
	struct mp_buf b = {0};
	struct mp_span value;

	if (cli_wants_record(w->cli)) {
		put_entry(&b, w, is_listed);
		cli_print_packed(w->cli, &b);
		mp_buf_release(&b);
		return;
	}
	value = watch_get_bytes(w, "value");
	output_bytes(value.p, value.len);
	output_bytes("\n", 1);
}

static bool
is_entry_id(const char *text)
{
	return strlen(text) == ENTRY_ID_LEN &&
	       strspn(text, "0123456789") == 16 && text[16] == '-';
}

/* Look for a Kafka topic, once.  Return 0 if the command must read that one. */
static int
find_kafka_topic(struct tail *t)
{
	int status;

	if (t->is_routed)
		return -1;
	t->is_routed = true;
	(void)clock_gettime(CLOCK_MONOTONIC, &t->routed_at);
	status = choose_reader_route(&t->route, &t->watch);
	if (status >= 0)
		return status;
	if (t->from != NULL && is_entry_id(t->from))
		route_hide(&t->route);
	return t->route.layout.parts > 0 ? 0 : -1;
}

/* The search for the last entries of a topic, among its other keys. */
struct search {
	struct mp_buf before; /* the keys from this one on were seen */
	uint64_t missing;     /* number of entries */
	bool has_other_keys;
	bool has_more;
};

/* Move t->first back over the entries in a result of `list`. */
static int
count_entries(struct tail *t, struct search *s, const struct mp_buf *result)
{
	struct mp_cur c = mp_cur(result->data, result->len);
	struct watch w = {.key = t->watch.key};
	char id[ENTRY_ID_LEN + 1];
	struct mp_map m;
	uint32_t count;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_opt_bool(&m, "more", &s->has_more) < 0 ||
	    mp_get(&m, "records", &c) < 0 || mp_read_array(&c, &count) < 0)
		return cli_fail(t->watch.cli, WIRE_PROTOCOL_ERROR,
		    "the response contains no list of entries");
	while (s->missing > 0 && count-- > 0 && mp_read_raw(&c, &w.raw) == 0) {
		const struct mp_span key = watch_get_bytes(&w, "key");

		mp_buf_reset(&s->before);
		mp_put_raw(&s->before, key.p, key.len);
		if (watch_entry_id(&w, id)[0] == '\0') {
			s->has_other_keys = true;
			continue;
		}
		s->missing--;
		mp_buf_reset(&t->first);
		mp_put_raw(&t->first, key.p, key.len);
		mp_put_raw(&t->first, "", 1);
		t->watch.from = (const char *)t->first.data;
		if (t->only_new)
			t->watch.last_sum = topic_entry_sum(w.raw);
	}
	return -1;
}

static int
list_earlier_keys(struct tail *t, struct search *s)
{
	struct cli *cli = t->watch.cli;
	struct client_answer a;
	struct mp_buf b = {0};
	int status = -1;

	mp_put_array(&b, 2);
	mp_put_bin(&b, t->watch.key, strlen(t->watch.key));
	mp_put_map(&b, 4);
	mp_put_kv_bin(&b, "to", s->before.data, s->before.len);
	mp_put_kv_bool(&b, "reverse", true);
	mp_put_kv_bool(&b, "keys_only", !t->only_new);
	mp_put_kv_u64(&b, "limit", s->has_other_keys ? LINES_MAX : s->missing);
	s->has_more = false;
	if (cli_try_call(cli, "list", &b, CLIENT_READ, UINT32_MAX, &a) ==
	    WIRE_DENIED)
		status = find_kafka_topic(t);
	if (status < 0)
		status = a.status == WIRE_OK ? count_entries(t, s, &a.result)
					     : cli_error(cli, &a.error);
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return status;
}

/*
 * Set watch.from so that the output starts `lines` entries before the end of
 * the topic.  watch.from stays NULL if the topic has no entries.
 */
static int
find_last_entries(struct tail *t, uint64_t lines)
{
	struct search s = {.missing = lines};
	int status;

	/* The ID of an entry begins with a digit, and ':' is the character
	 * after '9'.  Therefore, all entries of this topic come before the key
	 * "TOPIC/:". */
	mp_put_raw(&s.before, t->watch.key, strlen(t->watch.key));
	mp_put_raw(&s.before, ":", 1);
	while ((status = list_earlier_keys(t, &s)) < 0 && s.missing > 0 &&
	       s.has_more)
		cli_restart_timeout(t->watch.cli);
	mp_buf_release(&s.before);
	return status < 0 && t->watch.from == NULL ? find_kafka_topic(t)
						   : status;
}

/*
 * Make the output start after the last existing entry.  Set watch.is_unsaved,
 * so that this read position is saved without waiting for a new entry.
 */
static int
find_end(struct tail *t)
{
	int status = find_last_entries(t, 1);

	if (status < 0 && t->watch.from != NULL) {
		(void)snprintf(t->watch.last_id, sizeof(t->watch.last_id), "%s",
		    t->watch.from + strlen(t->watch.key));
		t->watch.is_unsaved = true;
	}
	return status;
}

/*
 * Find the first entry to print.  If a read position was saved earlier, the
 * output resumes there instead.
 */
static int
find_first_entry(struct tail *t)
{
	bool has_position = t->watch.cursor != NULL || t->reader != NULL;

	if (t->only_new)
		return find_end(t);
	/* An ID has one hyphen, and a day has two. */
	if (t->from != NULL &&
	    (strspn(t->from, "0123456789-") != strlen(t->from) ||
		strchr(t->from, '-') != strrchr(t->from, '-')))
		return cli_usage(t->watch.cli,
		    "--from must be an entry ID, not '%s': use -j to see the "
		    "IDs; only stream groups accept a time",
		    t->from);
	if (t->from != NULL) {
		mp_put_raw(&t->first, t->watch.key, strlen(t->watch.key));
		mp_put_raw(&t->first, t->from, strlen(t->from) + 1);
		t->watch.needs_from = true;
		t->watch.from = (const char *)t->first.data;
		return -1;
	}
	if (t->all || (has_position && t->lines == 0))
		return -1;
	return find_last_entries(t, t->lines != 0 ? t->lines : LINES_DEFAULT);
}

static int
check_tail_args(struct tail *t)
{
	struct cli *cli = t->watch.cli;

	if ((t->lines != 0) + t->only_new + (t->from != NULL) + t->all > 1)
		return cli_usage(
		    cli, "-n, --from and --all cannot be combined");
	if (t->watch.cursor != NULL && t->reader != NULL)
		return cli_usage(
		    cli, "--cursor cannot be combined with --reader");
	return -1;
}

static int
tail_records(struct tail *t)
{
	struct stream_tail_options s = {.cli = t->watch.cli,
	    .topic = t->route.topic,
	    .route = &t->route,
	    .reader = t->reader,
	    .cursor = t->watch.cursor,
	    .from = t->from,
	    .lines = t->lines,
	    .only_new = t->only_new,
	    .all = t->all,
	    .follow = t->follow,
	    .resync = t->watch.resync,
	    .partition = t->partition,
	    .left = t->watch.left,
	    .handler = t->watch.handler};

	if (t->is_new_topic && t->from == NULL) {
		s.only_new = false;
		s.all = true;
	}
	return tail_stream(&s);
}

/* Fail if the reader has no position, and a stream group has its topic. */
static enum wire_status
check_streams(struct tail *t, struct client_answer *a)
{
	if (t->watch.last_id[0] != '\0' ||
	    (t->from != NULL && is_entry_id(t->from)))
		return WIRE_OK;
	cli_restart_timeout(t->watch.cli);
	return route_check_streams(&t->route, 0, a);
}

static bool
has_new_topic(struct tail *t)
{
	struct client_answer a;

	cli_restart_timeout(t->watch.cli);
	(void)route_find(&t->route, CLIENT_ONCE, &a);
	t->is_new_topic = t->route.layout.parts > 0;
	return t->is_new_topic;
}

/* End the watch of an empty topic when Kafka has a topic of its name. */
static int
await_kafka_topic(struct watch *w, uint64_t *wait_ms)
{
	struct tail *t = (struct tail *)w;

	(void)wait_ms;
	if (elapsed_ms(&t->routed_at) < ROUTE_MS)
		return -1;
	(void)clock_gettime(CLOCK_MONOTONIC, &t->routed_at);
	if (w->last_id[0] != '\0' || !t->may_switch)
		return check_stray_records(w, t->route.topic, &t->stray_offset);
	return has_new_topic(t) ? 0 : -1;
}

/* Check the stream groups at the first pause, when the position is known. */
static int
begin_waiting(struct watch *w, uint64_t *wait_ms)
{
	struct tail *t = (struct tail *)w;
	struct client_answer a;

	(void)wait_ms;
	w->handle_idle = await_kafka_topic;
	if (!t->may_switch || check_streams(t, &a) != WIRE_USAGE)
		return -1;
	/* Kafka may have created the topic just now. */
	return has_new_topic(t) ? 0 : cli_error(w->cli, &a.error);
}

/*
 * Read a topic of a key-value group, or return 0 after finding a Kafka topic.
 * find_last_entries() needs that search only if group 1 has no entry.
 */
static int
tail_entries(struct tail *t)
{
	const bool is_plain = !t->all && t->from == NULL && t->reader == NULL &&
			      t->watch.cursor == NULL &&
			      t->partition == UINT64_MAX;
	int status = is_plain ? -1 : find_kafka_topic(t);
	struct client_answer a;

	if (status < 0 && t->partition != UINT64_MAX)
		return cli_usage(
		    t->watch.cli, "only stream groups have partitions");
	if (status < 0)
		status = find_first_entry(t);
	if (status >= 0)
		return status;
	t->may_switch = t->is_routed && route_is_open(&t->route) &&
			(t->watch.from == NULL || t->from != NULL);
	if (t->watch.cli->group == NULL || t->watch.cli->group[0] == '\0')
		t->watch.handle_idle = begin_waiting;
	status = watch_run(&t->watch);
	if (status == 0 && !t->follow && check_streams(t, &a) != WIRE_OK)
		return cli_error(t->watch.cli, &a.error);
	if (status == 0 && !t->is_new_topic &&
	    (t->follow || t->route.is_shadowed))
		status = check_stray_records(
		    &t->watch, t->route.topic, &t->stray_offset);
	return status < 0 ? 0 : status;
}

static int
run_tail(struct tail *t)
{
	const int streams = is_stream_group(t->watch.cli);
	int status;

	if (streams != 0)
		return streams < 0 ? t->watch.cli->status : tail_records(t);
	status = tail_entries(t);
	return status == 0 && t->route.layout.parts > 0 ? tail_records(t)
							: status;
}

int
cmd_tail(struct cli *cli, int argc, char **argv)
{
	struct tail t = {.partition = UINT64_MAX,
	    .watch = {.cli = cli,
		.left = UINT64_MAX,
		.prefix = true,
		.initial = true,
		.is_topic = true,
		.print_change = print_entry,
		.write_input = watch_write_value}};
	const char *topic;
	int option, status, lock = -1;

	mp_buf_init(&t.key);
	mp_buf_init(&t.first);
	mp_buf_init(&t.position);

	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		status = parse_tail_option(cli, option, &t);
		if (status >= 0)
			return status;
	}
	if (option == CLI_EXIT)
		return cli->status;
	if (optind == argc)
		return cli_usage(cli, "no topic given");
	topic = argv[optind];
	t.route = (struct topic_route){.cli = cli, .topic = topic};
	join_strings(&t.key, topic, '/', "");
	t.watch.key = (const char *)t.key.data;
	if (t.reader != NULL) {
		join_strings(&t.position, argv[optind], '@', t.reader);
		t.watch.position_key = (const char *)t.position.data;
	}
	status =
	    cli_read_command(cli, argc, argv, optind + 1, &t.watch.handler);
	if (status >= 0)
		return status;
	/* A handler that stayed behind would be repeated forever. */
	if (t.watch.handler != NULL)
		home_require_movable();
	cli->outlasts_block = t.follow;
	t.watch.only_existing = !t.follow;
	t.watch.saves_empty = t.watch.cursor != NULL && t.from == NULL;
	status = check_tail_args(&t);
	if (status < 0)
		status = lock_cursor_file(cli, t.watch.cursor, &lock);
	if (status < 0)
		status = run_tail(&t);
	unlock_cursor_file(lock);
	route_release(&t.route);
	mp_buf_release(&t.key);
	mp_buf_release(&t.first);
	mp_buf_release(&t.position);
	return status;
}

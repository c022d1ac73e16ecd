/*
 * list_clients.c - answer the requests "clients" and "clients.users".
 */
#include "raftd/server/clients/connections/list_clients.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/server/clients/connections/add_up_users.h"
#include "raftd/server/clients/connections/count_load.h"

/* A page fits into the lowest client-output, also with the option `load`. */
#define PAGE_CLIENTS 100
#define PAGE_LOADS 64
#define LOAD_TEXTS 3 /* program, method and key */

/* Return the map of options, which is empty if the request has none. */
static struct mp_map
read_options(const struct frame *f)
{
	static const uint8_t empty[] = {0x80};
	struct mp_cur cur = mp_cur_span(f->params);
	struct mp_map options = {0};
	uint32_t count;

	if (mp_read_array(&cur, &count) < 0 ||
	    mp_read_mapping(&cur, &options) < 0) {
		cur = mp_cur(empty, sizeof(empty));
		(void)mp_read_mapping(&cur, &options);
	}
	return options;
}

static void
put_figure(struct mp_buf *b, const struct load *l, enum load_figure f)
{
	mp_put_str(b, load_info(f)->name);
	if (load_info(f)->has_fraction)
		mp_put_double(b, load_round(l->figure[f]));
	else
		mp_put_u64(b, (uint64_t)(l->figure[f] + 0.5));
}

static void
put_texts(struct mp_buf *b, const char *program, const struct recent_request *r)
{
	char method[LOAD_PROGRAM_MAX];

	load_set_program(method, mp_span(r->method, strlen(r->method)));
	mp_put_kv_str(b, "program", program);
	mp_put_kv_str(b, "method", method);
	mp_put_kv_bin(b, "key", r->key.bytes, r->key.len);
}

/* ---- connections --------------------------------------------------------- */

/* Return the client's TCP port, or 0. */
static uint64_t
find_port(const struct conn *c)
{
	struct sockaddr_storage peer;
	socklen_t len = sizeof(peer);
	char port[NI_MAXSERV];

	if (c->is_unix || c->from[0] != '\0' ||
	    getpeername(c->fd, (struct sockaddr *)&peer, &len) < 0 ||
	    getnameinfo((struct sockaddr *)&peer, len, NULL, 0, port,
		sizeof(port), NI_NUMERICSERV) != 0)
		return 0;
	return strtoull(port, NULL, 10);
}

static void
put_known(struct mp_buf *b, const char *key, uint64_t n)
{
	if (n != 0)
		mp_put_kv_u64(b, key, n);
	else
		mp_put_kv_nil(b, key);
}

static void
put_connection(struct mp_buf *b, struct conn *c, bool has_load)
{
	/* The figures lack `requests` and `open`, but add `pid` and `port`. */
	const uint32_t load_keys = LOAD_OF_CONNECTION + LOAD_TEXTS;
	struct load l;
	char id[24];

	(void)snprintf(id, sizeof(id), "%llu", (unsigned long long)c->id);
	mp_put_map(b, 7 + (has_load ? load_keys : 0));
	mp_put_kv_str(b, "client", id);
	mp_put_kv_str(b, "who", c->who);
	mp_put_kv_str(b, "from", conn_get_address(c));
	mp_put_kv_u64(b, "age_ms", (boot_ns() - c->since_ns) / 1000000);
	mp_put_kv_u64(b, "requests", c->requests_total);
	mp_put_kv_u64(b, "open", c->requests);
	mp_put_kv_u64(b, "unread_bytes", c->out.bytes);
	if (!has_load)
		return;
	count_find_process(c);
	l = count_get_load(c);
	put_known(b, "port", find_port(c));
	put_known(b, "pid", c->pid);
	put_texts(b, c->program, &c->recent);
	for (enum load_figure f = 0; f < LOAD_OF_CONNECTION; f++)
		if (f != LOAD_REQUESTS && f != LOAD_OPEN)
			put_figure(b, &l, f);
}

/* Read the option `after`, which requests a page that begins at *slot. */
static bool
read_first_slot(const struct mp_map *options, uint64_t *slot)
{
	struct mp_span after;
	char id[24] = "";

	if (mp_get_bytes(options, "after", &after, sizeof(id) - 1) < 0)
		return false;
	memcpy(id, after.p, after.len);
	*slot = after.len == 0
		    ? 0
		    : (uint64_t)conn_slot_of(strtoull(id, NULL, 10)) + 1;
	return true;
}

static bool
is_listed(const struct conn *c)
{
	return c != NULL && c->state == CONN_OPEN;
}

void
list_connections(struct conn *c, const struct frame *f)
{
	const struct mp_map options = read_options(f);
	const struct service *s = c->service;
	uint32_t n = 0, limit = UINT32_MAX;
	uint64_t first = 0, end;
	bool has_load = false;
	struct mp_buf b;

	(void)mp_opt_bool(&options, "load", &has_load);
	if (read_first_slot(&options, &first))
		limit = has_load ? PAGE_LOADS : PAGE_CLIENTS;
	for (end = first; end < s->slots && n < limit; end++)
		n += is_listed(s->slot[end]);
	mp_buf_init(&b);
	frame_put_ok(&b, f->msgid);
	mp_put_array(&b, n);
	for (uint64_t i = first; i < end; i++)
		if (is_listed(s->slot[i]))
			put_connection(&b, s->slot[i], has_load);
	if (b.failed || (b.len <= s->opt.output_bytes_max &&
			    (!c->is_raftctl || mp_scan(b.data, b.len) == 0))) {
		conn_send_answer(c, &b);
		return;
	}
	mp_buf_release(&b);
	conn_send_error(c, f->msgid, WIRE_TOO_LARGE,
	    "too many clients for one answer: use the option 'after'");
}

/* ---- users --------------------------------------------------------------- */

struct ranked_user {
	const struct user_total *user;
	double rank;
};

static int
compare_ranks(const void *left, const void *right)
{
	const struct ranked_user *a = left, *b = right;

	return (a->rank < b->rank) - (a->rank > b->rank);
}

static void
put_user(struct mp_buf *b, const struct user_total *u)
{
	mp_put_map(b, 2 + LOAD_TEXTS + LOAD_FIGURES);
	mp_put_kv_str(b, "who", u->who);
	mp_put_kv_str(b, "from", u->from);
	put_texts(b, u->program, &u->recent);
	for (enum load_figure f = 0; f < LOAD_FIGURES; f++)
		put_figure(b, &u->load, f);
}

/* Write the heaviest users.  Return false if out of memory. */
static bool
put_users(struct mp_buf *b, struct user_totals *sums, size_t limit)
{
	struct ranked_user *rank = calloc(sums->count + 1, sizeof(*rank));
	struct user_total *u = NULL;
	size_t count = 0;

	if (rank == NULL)
		return false;
	while ((u = totals_next(sums, u)) != NULL)
		rank[count++] =
		    (struct ranked_user){u, load_get_rank(&u->load)};
	qsort(rank, count, sizeof(*rank), compare_ranks);
	count = MIN(count, limit);
	mp_put_array(b, (uint32_t)count);
	for (size_t i = 0; i < count; i++)
		put_user(b, rank[i].user);
	free(rank);
	return true;
}

void
list_users(struct conn *c, const struct frame *f)
{
	const struct mp_map options = read_options(f);
	struct user_totals sums = {0};
	uint64_t limit = LOAD_USERS_MAX;
	struct mp_buf b;

	if (mp_opt_u64(&options, "limit", &limit) < 0 ||
	    limit > LOAD_USERS_MAX) {
		conn_send_error(c, f->msgid, WIRE_USAGE,
		    "the option 'limit' must be a number of at most %d",
		    LOAD_USERS_MAX);
		return;
	}
	mp_buf_init(&b);
	frame_put_ok(&b, f->msgid);
	if (!users_add_up(c->service, &sums) || !put_users(&b, &sums, limit))
		b.failed = true;
	totals_release(&sums);
	conn_send_answer(c, &b);
}

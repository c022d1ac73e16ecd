/*
 * health_pages.c - etcd's pages /health, /livez and /readyz.
 */
#include "raftd/gateway/curl/health_pages.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "raftd/gateway/auth/auth_call.h"
#include "raftd/gateway/etcd/health_service.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway_common/reply.h"

#define PARAMETER_MAX 128 /* longer query parameters are ignored */
#define TEXT_MAX 512

/* The checks, in the order in which they run. */
enum check {
	CHECK_CORRUPT = 1 << 0,
	CHECK_FULL = 1 << 1,	  /* the server has the alarm NOSPACE */
	CHECK_ACTIVATED = 1 << 2, /* a client has activated NOSPACE */
	CHECK_LEADER = 1 << 3,
	CHECK_LOCAL_READ = 1 << 4,
	CHECK_READ = 1 << 5,
	/* No part of /readyz, because a learner serves all requests. */
	CHECK_VOTER = 1 << 6,
};

#define CHECKS_NOSPACE (CHECK_FULL | CHECK_ACTIVATED)
#define CHECKS_OF_STATUS \
	(CHECK_CORRUPT | CHECK_FULL | CHECK_LEADER | CHECK_VOTER)

static const struct page {
	const char *path;
	unsigned checks;
} pages[] = {
    {"/health", CHECK_CORRUPT | CHECKS_NOSPACE | CHECK_LEADER | CHECK_READ},
    {"/livez", CHECK_LOCAL_READ},
    {"/livez/serializable_read", CHECK_LOCAL_READ},
    {"/readyz", CHECK_CORRUPT | CHECK_LOCAL_READ | CHECK_READ},
    {"/readyz/data_corruption", CHECK_CORRUPT},
    {"/readyz/serializable_read", CHECK_LOCAL_READ},
    {"/readyz/linearizable_read", CHECK_READ},
    {"/readyz/non_learner", CHECK_VOTER},
    {NULL, 0},
};

/* The names of the checks in /livez and /readyz. */
static const struct named_check {
	const char *name;
	unsigned check;
} names[] = {
    {"data_corruption", CHECK_CORRUPT},
    {"serializable_read", CHECK_LOCAL_READ},
    {"linearizable_read", CHECK_READ},
    {"non_learner", CHECK_VOTER},
    {NULL, 0},
};

struct probe {
	unsigned wanted, left; /* all checks, and those that have not passed */
	bool is_json;	       /* the page is /health */
	bool is_verbose;
	/* problems in the server's status, as the checks that they fail */
	unsigned problems;
	bool has_status;
};

static_assert(
    sizeof(struct probe) <= EXCHANGE_STATE_MAX, "struct probe is too large");

static unsigned
next_check(const struct probe *p)
{
	return p->left & -p->left;
}

/* ---- responses ----------------------------------------------------------- */

static void
put_string(struct exchange *x, const char *text)
{
	exchange_put(x, text, strlen(text));
}

/* Write a line for each check that has run.  `error` is that of the last. */
static void
put_checks(struct exchange *x, const char *error)
{
	const struct probe *p = x->state;
	char line[TEXT_MAX];

	for (const struct named_check *n = names; n->name != NULL; n++) {
		if (n->check == next_check(p))
			(void)snprintf(line, sizeof(line), "[-]%s failed: %s\n",
			    n->name, error);
		else if (n->check & p->wanted & ~p->left)
			(void)snprintf(
			    line, sizeof(line), "[+]%s ok\n", n->name);
		else
			continue;
		put_string(x, line);
	}
}

static void
send_healthy(struct exchange *x)
{
	const struct probe *p = x->state;

	exchange_set_status(
	    x, 200, p->is_json ? "application/json" : "text/plain");
	/* Name the only group that was checked.  The body must be etcd's. */
	exchange_add_header(x, "raftkit-checked-group", "1");
	if (!p->is_json && p->is_verbose)
		put_checks(x, "");
	put_string(
	    x, p->is_json ? "{\"health\":\"true\",\"reason\":\"\"}\n" : "ok\n");
	exchange_end(x);
}

/* Report the next check as failed.  `reason` must need no escapes in JSON. */
static void
send_unhealthy(struct exchange *x, const char *reason)
{
	const struct probe *p = x->state;

	exchange_set_status(
	    x, 503, p->is_json ? "application/json" : "text/plain");
	if (p->is_json) {
		put_string(x, "{\"health\":\"false\",\"reason\":\"");
		put_string(x, reason);
		put_string(x, "\"}\n");
	} else
		put_checks(x, reason);
	exchange_end(x);
}

static void
send_problem(struct exchange *x)
{
	const struct probe *p = x->state;

	if (next_check(p) == CHECK_LEADER)
		send_unhealthy(x, "RAFT NO LEADER");
	else if (next_check(p) == CHECK_VOTER)
		send_unhealthy(x, "not supported for learner");
	else if (next_check(p) != CHECK_CORRUPT)
		send_unhealthy(x, "ALARM NOSPACE");
	else
		send_unhealthy(x,
		    p->is_json ? "ALARM CORRUPT" : "alarm activated: CORRUPT");
}

static void
send_error(struct exchange *x, enum wire_status status)
{
	const struct probe *p = x->state;
	struct wire_error e = {.status = status};
	const char *message;
	char reason[TEXT_MAX];

	(void)snprintf(
	    e.message, sizeof(e.message), "%s", wire_status_info(status)->name);
	(void)rpc_convert_error(&e, &message);
	(void)snprintf(reason, sizeof(reason), "%s%.200s",
	    p->is_json ? "RANGE ERROR:" : "", message);
	send_unhealthy(x, reason);
}

/* ---- checks -------------------------------------------------------------- */

static bool
read_status_problems(struct probe *p, const struct client_reply *r)
{
	struct mp_cur list, leader;
	struct mp_span alarm, role;
	struct mp_map m;
	uint32_t count;
	uint64_t id;

	if (reply_map(r, &m) < 0 ||
	    reply_list(&m, "alarms", &list, &count) < 0 ||
	    mp_get_bytes(&m, "role", &role, SIZE_MAX) < 0)
		return false;
	if (mp_span_eq(role, "learner"))
		p->problems |= CHECK_VOTER;
	while (count-- > 0 && mp_read_bytes(&list, &alarm) == 0)
		p->problems |=
		    mp_span_eq(alarm, "NOSPACE") ? CHECK_FULL : CHECK_CORRUPT;
	if (mp_get(&m, "leader", &leader) < 0 ||
	    mp_read_u64(&leader, &id) < 0 || id == 0)
		p->problems |= CHECK_LEADER;
	p->has_status = true;
	return true;
}

/* Record the result of the next check.  Return false for an invalid reply. */
static bool
read_result(struct probe *p, const struct client_reply *r)
{
	const unsigned check = next_check(p);
	struct mp_cur list;
	struct mp_map m;
	uint32_t count = 0;

	if (check & CHECKS_OF_STATUS)
		return read_status_problems(p, r);
	if (check == CHECK_ACTIVATED &&
	    (reply_map(r, &m) < 0 ||
		reply_list(&m, "members", &list, &count) < 0))
		return false;
	if (count > 0)
		p->problems |= check;
	else
		p->left &= ~check;
	return true;
}

static void run_checks(struct exchange *);

static void
on_check(struct exchange *x, const struct client_reply *r)
{
	if (r->status != WIRE_OK)
		send_error(x, r->status);
	else if (!read_result(x->state, r))
		send_error(x, WIRE_PROTOCOL_ERROR);
	else
		run_checks(x);
}

/* Write the parameters of the call for a check, and return its method. */
static const char *
pack_check(struct mp_buf *b, unsigned check)
{
	mp_buf_init(b);
	if (check & CHECKS_OF_STATUS) {
		mp_put_array(b, 0);
		return "status";
	}
	mp_put_array(b, 2);
	if (check == CHECK_ACTIVATED)
		mp_put_u64(b, 0);
	else
		mp_put_str(b, "health");
	mp_put_map(b, 1);
	mp_put_kv_str(
	    b, "read", check == CHECK_READ ? "linearizable" : "stale");
	return check == CHECK_ACTIVATED ? "alarm.list" : "get";
}

static void
start_check(struct exchange *x)
{
	struct mp_buf b;
	const char *method = pack_check(&b, next_check(x->state));

	x->handles_errors = true;
	auth_probe(x, method, &b, health_limit_ms(x), on_check);
}

static void
run_checks(struct exchange *x)
{
	struct probe *p = x->state;

	while (
	    p->has_status && (next_check(p) & CHECKS_OF_STATUS & ~p->problems))
		p->left &= ~next_check(p);
	if (p->left == 0)
		send_healthy(x);
	else if (next_check(p) & p->problems)
		send_problem(x);
	else
		start_check(x);
}

/* ---- requests ------------------------------------------------------------ */

/* Return the checks that ?exclude= names.  Like etcd, ignore unknown names. */
static unsigned
find_excluded(const struct probe *p, const char *name)
{
	if (p->is_json && strcmp(name, "NOSPACE") == 0)
		return CHECKS_NOSPACE;
	if (p->is_json)
		return strcmp(name, "CORRUPT") == 0 ? CHECK_CORRUPT : 0;
	for (const struct named_check *n = names; n->name != NULL; n++)
		if (strcmp(name, n->name) == 0)
			return n->check;
	return 0;
}

static void
read_probe_query(struct probe *p, const char *query)
{
	char word[PARAMETER_MAX];
	size_t len;

	for (const char *q = query; *q != '\0'; q += len + (q[len] == '&')) {
		len = strcspn(q, "&");
		if (len >= sizeof(word))
			continue;
		memcpy(word, q, len);
		if (exchange_decode(word, len) < 0)
			continue;
		if (strncmp(word, "exclude=", 8) == 0)
			p->wanted &= ~find_excluded(p, word + 8);
		else if (p->is_json && strcmp(word, "serializable=true") == 0)
			p->wanted = (p->wanted | CHECK_LOCAL_READ) &
				    ~(unsigned)(CHECK_LEADER | CHECK_READ);
		else if (strcmp(word, "verbose") == 0 ||
			 strncmp(word, "verbose=", 8) == 0)
			p->is_verbose = true;
	}
}

static void
handle_probe(struct exchange *x)
{
	if (x->in_ended)
		run_checks(x);
}

static void
refuse_probe_method(struct exchange *x)
{
	exchange_add_header(x, "allow", "GET, HEAD");
	exchange_refuse(x, WIRE_METHOD, "this page supports only GET and HEAD");
}

const struct handler *
health_pages_find(struct exchange *x)
{
	static const struct handler probe_handler = {.input = handle_probe};
	static const struct handler refuse_handler = {
	    .input = refuse_probe_method};
	struct probe *p = exchange_state(x);
	const struct page *page = pages;

	while (page->path != NULL && strcmp(page->path, x->path) != 0)
		page++;
	if (page->path == NULL || strcmp(x->method, "OPTIONS") == 0)
		return NULL;
	if (strcmp(x->method, "GET") != 0 && strcmp(x->method, "HEAD") != 0)
		return &refuse_handler;
	*p = (struct probe){.wanted = page->checks, .is_json = page == pages};
	read_probe_query(p, x->query);
	p->left = p->wanted;
	x->state = p;
	x->auth.is_public = true;
	return &probe_handler;
}

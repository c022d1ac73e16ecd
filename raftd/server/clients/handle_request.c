/*
 * handle_request.c - handle the requests of a client: check its rights, answer
 * the methods about connections, and pass all other requests to the host.
 */
#include "raftd/server/clients/handle_request.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/shares/share.h"
#include "raftctl/lib/base/shares/user_counts.h"
#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/guard.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/core/raft.h"
#include "raftd/fsm/args.h"
#include "raftd/server/clients/accept.h"
#include "raftd/server/clients/backpressure.h"
#include "raftd/server/clients/blocked_clients.h"
#include "raftd/server/clients/connections/connection.h"
#include "raftd/server/clients/connections/count_load.h"
#include "raftd/server/clients/connections/list_clients.h"
#include "raftd/server/clients/decide.h"
#include "raftd/server/clients/explain_rights.h"
#include "raftd/server/clients/refuse_excess.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/net.h"

/* limit of log lines about refused requests, per second */
#define LOG_DENIALS_MAX 50
#define RULES_WAIT_NS UINT64_C(2000000000) /* see await_rules() */
#define GROUP_TEXT_MAX 64 /* longest name of a group, with its NUL */

/* ---- name and rights of a client --------------------------------------- */

static void
identify_client(struct conn *c)
{
	char name[TLS_NAME_MAX];
	struct ucred u;
	socklen_t len = sizeof(u);

	if (c->who[0] != '\0' || c->represents)
		return;
	if (c->is_unix &&
	    getsockopt(c->fd, SOL_SOCKET, SO_PEERCRED, &u, &len) == 0)
		(void)snprintf(
		    c->who, sizeof(c->who), "uid:%lu", (unsigned long)u.uid);
	else if (c->tls != NULL && tls_name(c->tls, name))
		(void)snprintf(c->who, sizeof(c->who), "cn:%s", name);
}

void
conn_admit(struct conn *c)
{
	identify_client(c);
	blocked_check_new(c);
}

/* Find the user in whose share the requests of a connection count. */
static void
find_sharer(struct conn *c)
{
	identify_client(c);
	users_remove(c->sharer);
	c->sharer = users_add(&c->service->sharers,
	    share_user_id(c->who, conn_get_address(c)), "");
}

/* Quote a span for the log.  A long span is truncated. */
static const char *
quote_span(char *buf, size_t size, struct mp_span s, size_t len_max)
{
	char text[sizeof(((struct wire_error *)NULL)->message)];

	(void)snprintf(text, sizeof(text), "%.*s",
	    (int)(s.len < len_max ? s.len : len_max), (const char *)s.p);
	return log_quote(buf, size, text);
}

static void
log_denial(struct service *s, struct mp_span who, struct mp_span method,
    struct mp_span cause)
{
	char quoted[3][600];

	if (log_limit_count(&s->denials, LOG_DENIALS_MAX, boot_ns()))
		log_event(HOST_WARN, "event=denied who=%s method=%s cause=%s",
		    quote_span(quoted[0], sizeof(quoted[0]), who, who.len),
		    quote_span(quoted[1], sizeof(quoted[1]), method, 32),
		    quote_span(quoted[2], sizeof(quoted[2]), cause, cause.len));
}

void
conn_log_denial(
    struct conn *c, struct mp_span method, const struct wire_error *why)
{
	if (why->status == WIRE_DENIED && c->service->opt.access != NULL)
		log_denial(c->service, mp_span(c->who, strlen(c->who)), method,
		    mp_span(why->message, strlen(why->message)));
}

/* When the log names a request that requires the right `admin`. */
enum audit {
	AUDIT_ALWAYS,
	AUDIT_RARELY,	/* `raftctl top` asks every second */
	AUDIT_CLIENTS,	/* not when raftd-kafka compacts topics */
	AUDIT_SNAPSHOT, /* always, and in place of the download that follows */
	AUDIT_FIRST_PIECE,   /* of a snapshot */
	AUDIT_FIRST_ENTRIES, /* of the log */
};

static enum audit
find_audit(struct mp_span method)
{
	static const struct {
		const char *method;
		enum audit audit;
	} rows[] = {
	    {"clients.users", AUDIT_RARELY},
	    {"stream.dirty", AUDIT_CLIENTS},
	    {"stream.clean", AUDIT_CLIENTS},
	    {"stream.rewrite", AUDIT_CLIENTS},
	    {"stream.replace", AUDIT_CLIENTS},
	    {"snapshot", AUDIT_SNAPSHOT},
	    {"snapshot.read", AUDIT_FIRST_PIECE},
	    {"log.read", AUDIT_FIRST_ENTRIES},
	    {"backup.hold", AUDIT_FIRST_ENTRIES},
	    {"backup.index", AUDIT_FIRST_ENTRIES},
	    {"backup.read", AUDIT_FIRST_ENTRIES},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		if (mp_span_eq(method, rows[i].method))
			return rows[i].audit;
	return AUDIT_ALWAYS;
}

static void
log_admin(struct conn *c, struct mp_span name)
{
	const enum audit audit = find_audit(name);
	char who[400], method[160];

	if ((audit == AUDIT_CLIENTS && strcmp(c->who, WIRE_SERVER) == 0) ||
	    (audit == AUDIT_FIRST_PIECE && c->has_logged_snapshot) ||
	    (audit == AUDIT_FIRST_ENTRIES && c->has_logged_log))
		return;
	c->has_logged_snapshot |=
	    audit == AUDIT_SNAPSHOT || audit == AUDIT_FIRST_PIECE;
	c->has_logged_log |= audit == AUDIT_FIRST_ENTRIES;
	if (audit == AUDIT_RARELY)
		log_once_per_minute(&c->service->refusals, HOST_INFO,
		    "event=admin who=%s method=%s",
		    log_quote(who, sizeof(who), c->who),
		    quote_span(method, sizeof(method), name, 32));
	else
		log_event(HOST_INFO, "event=admin who=%s method=%s",
		    log_quote(who, sizeof(who), c->who),
		    quote_span(method, sizeof(method), name, 32));
}

/* Describe the client of a connection.  Return false if out of memory. */
static inline bool
get_sender(struct conn *c, struct mp_span method, struct sender *s)
{
	const struct service_options *opt = &c->service->opt;

	*s = (struct sender){.who = c->who, .represents = c->represents};
	if (opt->access == NULL)
		return true;
	if (c->grants == NULL || c->grants_version != opt->access_version) {
		identify_client(c);
		/* In group 1, raftd-kafka names its clients only to manage
		 * users.  The other clients there are those of etcd. */
		if (access_select(opt->access, c->who,
			c->represents && opt->group == HOST_GROUP_DEFAULT &&
			    !decide_is_about_users(method)) == NULL)
			return true;
		access_grants_free(c->grants);
		c->grants = access_grants_new(
		    opt->access, c->who, opt->group, opt->group_name);
		c->grants_version = opt->access_version;
	}
	s->grants = c->grants;
	return c->grants != NULL;
}

/* Decide about a request, see decide_request().  Answer it if it is refused. */
static bool
is_allowed(
    struct conn *c, struct frame *f, struct mp_buf *room, unsigned *flags)
{
	struct service *s = c->service;
	struct sender sender;
	struct decision d;
	enum wire_status st;

	if (get_sender(c, f->method, &sender))
		st = decide_request(s->host, &sender, f, room, &d);
	else
		st = kvargs_fail(&d.why, WIRE_BUSY, "out of memory");
	if (st == WIRE_OK) {
		if (d.is_admin)
			log_admin(c, d.method);
		*flags = d.flags;
		return true;
	}
	conn_log_denial(c, f->method, &d.why);
	if (f->type == FRAME_REQUEST)
		conn_send_failure(c, f->msgid, &d.why);
	return false;
}

bool
conn_may_continue(uint64_t client, struct mp_span method, struct mp_span params,
    void *service)
{
	struct conn *c = conn_by_id(service, client);
	struct sender sender;

	/* The lookup of a group is the server's own request. */
	if (c == NULL || c->wanted_group != NULL)
		return true;
	return get_sender(c, method, &sender) &&
	       decide_may_continue(c->service->host, &sender, method, params);
}

bool
conn_may_await_rules(const struct conn *c)
{
	const struct service *s = c->service;

	return s->lacks_rules && s->turn_ns < c->rules_ns &&
	       host_expects_leader(s->host);
}

/*
 * Pause a connection whose request needs the rules, and return true.  A new
 * server usually learns them just after it has found a leader.
 */
static bool
await_rules(struct conn *c, const struct frame *f)
{
	struct sender sender;

	if (!get_sender(c, f->method, &sender) ||
	    !access_needs_rules(sender.grants, f->method))
		return false;
	if (c->rules_ns == 0)
		c->rules_ns = boot_ns() + RULES_WAIT_NS;
	if (!conn_may_await_rules(c))
		return false;
	conn_pause(c, PAUSE_CONN_RULES);
	return true;
}

/* ---- other groups ------------------------------------------------------ */

static void
refuse_group(struct conn *c, const struct wire_error *why)
{
	conn_send_failure(c, c->hello_msgid, why);
	conn_stop_reading(c);
}

/*
 * Look up the group that the client has named in its hello request.  Send the
 * lookup request under the client's ID, so that service_send() passes the
 * answer to conn_handle_lookup_answer().
 */
static void
look_up_group(struct conn *c, struct mp_span after)
{
	const struct service_route *route = c->service->opt.route;
	struct frame f;
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 1, "list");
	route->put_lookup(route->ctx, after, &b);
	if (b.failed || frame_parse(b.data, b.len, &f) < 0)
		conn_kill(c);
	else
		host_client_request(
		    c->service->host, c->id, &f, HOST_ERRORS_AS_MAP);
	mp_buf_release(&b);
}

void
conn_handle_lookup_answer(struct conn *c, const struct host_reply *reply)
{
	const struct service_route *route = c->service->opt.route;
	struct mp_span after = {NULL, 0};
	struct wire_error why = {.status = WIRE_BUG};
	bool more = false;

	if (reply->type == REPLY_ERROR)
		why = *reply->error;
	else
		more = route->read_lookup(route->ctx, c->wanted_group,
			   mp_span(reply->value.p, reply->value.len), &after,
			   &why) > 0;
	if (more) {
		look_up_group(c, after);
	} else {
		free(c->wanted_group);
		c->wanted_group = NULL;
		refuse_group(c, &why);
	}
}

/*
 * Return the client name to send to the process of another group.  If the name
 * came from the hello request, return "", because the other process reads the
 * name from the same request.
 */
static const char *
get_passed_name(struct conn *c, char text[SERVICE_PASSED_NAME_MAX])
{
	if (c->represents)
		return "";
	if (c->tls == NULL)
		return c->who;
	(void)snprintf(text, SERVICE_PASSED_NAME_MAX, "%s %.63s",
	    c->who[0] != '\0' ? c->who : NAMELESS, conn_get_address(c));
	return text;
}

/*
 * Keep encrypting for a client that has not named its group before the
 * handshake.  The process of the group has the other end of `fd`.
 */
static void
start_relay(struct conn *c, int fd)
{
	(void)event_del(&c->read_ev);
	(void)event_del(&c->write_ev);
	tls_relay(c->tls, fd);
	c->tls = NULL;
	c->fd = -1;
}

/*
 * Pass the connection to the process of another group.  Also pass the hello
 * request and any bytes that were read after it.  Return the result of
 * service_route.pass().
 */
static int
pass_connection(struct conn *c, const struct frame *f, const char *group,
    struct wire_error *why)
{
	const struct service_route *route = c->service->opt.route;
	const struct frame_reader *r = &c->reader;
	char name[SERVICE_PASSED_NAME_MAX];
	struct mp_buf b;
	int pair[2], ret = -ENOMEM;

	if (c->tls != NULL && net_socket_pair(pair) < 0) {
		(void)wire_fail(
		    why, WIRE_BUSY, WIRE_REASON_NONE, "too many connections");
		return -EMFILE;
	}
	mp_buf_init(&b);
	mp_put_array(&b, 4);
	mp_put_u64(&b, FRAME_REQUEST);
	mp_put_u64(&b, f->msgid); /* frame_put_request() allows only 32 bits */
	mp_put_str(&b, "hello");
	mp_put_raw(&b, f->params.p, f->params.len);
	mp_put_raw(&b, r->data + r->start, r->end - r->start);
	if (!b.failed)
		ret = route->pass(route->ctx, group, get_passed_name(c, name),
		    c->tls != NULL ? pair[1] : c->fd, b.data, b.len, why);
	mp_buf_release(&b);
	if (c->tls == NULL)
		return ret;
	(void)close(pair[1]);
	if (ret > 0)
		start_relay(c, pair[0]);
	else
		(void)close(pair[0]);
	return ret;
}

static void
select_other_group(struct conn *c, const struct frame *f, const char *group)
{
	struct wire_error why = {
	    .status = WIRE_BUSY, .message = "out of memory"};
	int ret;

	c->hello_msgid = f->msgid;
	if (c->requests > 0 || c->out.bytes > 0) {
		conn_send_error(c, f->msgid, WIRE_USAGE,
		    "the group can be selected only in the first request of a "
		    "connection");
		return;
	}
	if (c->service->opt.route == NULL) {
		conn_send_error(c, f->msgid, WIRE_USAGE,
		    "this connection already uses group %u",
		    c->service->opt.group);
		return;
	}
	ret = pass_connection(c, f, group, &why);
	if (ret > 0) {
		c->is_passed = true;
		conn_kill(c);
	} else if (ret < 0) {
		refuse_group(c, &why);
	} else {
		c->wanted_group = strdup(group);
		if (c->wanted_group == NULL) {
			refuse_group(c, &why);
			return;
		}
		conn_pause(c, PAUSE_CONN_LOOKUP);
		look_up_group(c, mp_span(NULL, 0));
	}
}

/*
 * Copy the name or number in the option "group" to `text`.  If the option is
 * missing, set `text` to "".  Return 0 or -EINVAL.
 */
static int
read_group(const struct mp_map *map, char *text, size_t size)
{
	struct mp_span name;
	struct mp_cur c;
	const char *plain;
	uint64_t n;

	text[0] = '\0';
	if (mp_get(map, "group", &c) < 0 || mp_read_nil(&c) == 0)
		return 0;
	if (mp_read_u64(&c, &n) == 0) {
		(void)snprintf(text, size, "%llu", (unsigned long long)n);
		return 0;
	}
	if (mp_read_bytes(&c, &name) < 0 || name.len == 0 || name.len >= size ||
	    memchr(name.p, '\0', name.len) != NULL)
		return -EINVAL;
	memcpy(text, name.p, name.len);
	text[name.len] = '\0';
	plain = registry_group_text(text);
	memmove(text, plain, strlen(plain) + 1);
	return 0;
}

static bool
is_own_group(const struct service_options *opt, const char *group)
{
	char number[12];

	(void)snprintf(number, sizeof(number), "%u", opt->group);
	return group[0] == '\0' || strcmp(group, number) == 0 ||
	       (opt->group_name != NULL && strcmp(group, opt->group_name) == 0);
}

/* ---- requests ---------------------------------------------------------- */

static void
answer_hello(struct conn *c, uint64_t msgid)
{
	const struct identity *id = host_identity(c->service->host);
	char cluster[2 * IDENTITY_ID_LEN + 1];
	struct raft_status st;
	struct mp_buf b;

	raft_status(host_core(c->service->host, c->service->opt.group), &st);
	(void)hex_encode(id->cluster, IDENTITY_ID_LEN, cluster);
	mp_buf_init(&b);
	frame_put_ok(&b, msgid);
	mp_put_map(
	    &b, 11 + c->explains + c->wants_waiting + (id->former_count > 0));
	if (c->wants_waiting)
		mp_put_kv_u64(&b, "requests", c->service->opt.requests_max);
	if (c->explains)
		mp_put_kv_bool(&b, "explain", true);
	mp_put_kv_u64(&b, "protocol", WIRE_PROTOCOL);
	mp_put_kv_str(&b, "version", RAFTKIT_VERSION);
	mp_put_kv_str(&b, "cluster", cluster);
	if (id->former_count > 0) {
		mp_put_str(&b, "former");
		mp_put_array(&b, id->former_count);
	}
	for (uint32_t i = 0; i < id->former_count; i++)
		mp_put_str(
		    &b, hex_encode(id->former[i], IDENTITY_ID_LEN, cluster));
	mp_put_kv_u64(&b, "id", id->id);
	if (st.leader != RAFT_NONE)
		mp_put_kv_u64(&b, "leader", st.leader);
	else
		mp_put_kv_nil(&b, "leader");
	mp_put_kv_u64(&b, "group", c->service->opt.group);
	mp_put_kv_u64(&b, "time", host_replicated_ms(c->service->host));
	mp_put_kv_u64(&b, "now", host_replicated_now(c->service->host));
	mp_put_kv_bool(&b, TRACE_METHOD, true);
	mp_put_kv_bool(&b, "sick", host_sheds_clients(c->service->host));
	mp_put_kv_bool(&b, "slow", host_is_slow(c->service->host));
	conn_send_answer(c, &b);
}

/* Return true if a text fits into conn.from, and needs no quotes in the log. */
static bool
is_address(struct mp_span s)
{
	for (size_t i = 0; i < s.len; i++)
		if (s.p[i] <= ' ' || s.p[i] > '~' || s.p[i] == '"')
			return false;
	return s.len < CONN_FROM_MAX;
}

/*
 * Set the name and address of the client that this connection acts for.  A
 * gateway does this for clients of other protocols.
 *
 * Return false unless the gateway runs as the same user as this server.  That
 * user is trusted because it can read the data files anyway.
 */
static bool
set_represented_client(struct conn *c, struct mp_span who, struct mp_span from)
{
	const size_t head = strlen(WIRE_SERVER_CHECKED);
	struct ucred u;
	socklen_t len = sizeof(u);

	if (!c->is_unix || !is_address(from) || who.len >= sizeof(c->who) ||
	    memchr(who.p, '\0', who.len) != NULL ||
	    getsockopt(c->fd, SOL_SOCKET, SO_PEERCRED, &u, &len) < 0 ||
	    u.uid != geteuid())
		return false;
	memcpy(c->who, who.p, who.len);
	c->who[who.len] = '\0';
	memcpy(c->from, from.p, from.len);
	c->from[from.len] = '\0';
	c->represents = true;
	c->checked_version = 0;
	if (strncmp(c->who, WIRE_SERVER_CHECKED, head) == 0 &&
	    units_u64(c->who + head, &c->checked_version) == 0)
		c->who[strlen(WIRE_SERVER)] = '\0';
	access_grants_free(c->grants);
	c->grants = NULL;
	find_sharer(c);
	accept_note_gateway(c);
	return true;
}

static void
set_error_format(struct conn *c, struct mp_span errors)
{
	c->errors_as_map = mp_span_eq(errors, "map");
	c->errors_as_string = mp_span_eq(errors, "string");
}

/* Let a blocked client choose the format that has the reason of an error. */
static void
read_error_format(struct conn *c, const struct frame *hello)
{
	struct mp_cur cur = mp_cur_span(hello->params);
	struct mp_span errors;
	struct mp_map map;
	uint32_t count;

	if (mp_read_array(&cur, &count) == 0 &&
	    mp_read_mapping(&cur, &map) == 0 &&
	    mp_get_bytes(&map, "errors", &errors, SIZE_MAX) == 0)
		set_error_format(c, errors);
}

/*
 * Handle the request "hello".  Its optional parameter is a map with the options
 * of raftrpc(5).  The name in `client` begins with "raftctl/" for raftctl and
 * its library.
 *
 * With the option `who`, a gateway acts on behalf of a client, named as in
 * raftd.access(5), whose address is `from`.  Only the server's own user can
 * send it, on a Unix socket.  An empty name is anonymous, and "raftd" has all
 * rights.  "raftd@N" is the same, but requests fail with CONDITION unless the
 * access rules have version N, which grows with each reload.
 */
static void
handle_hello(struct conn *c, const struct frame *f)
{
	struct mp_cur cur = mp_cur_span(f->params);
	struct mp_span errors = {0}, who = {0}, client = {0};
	struct mp_span from = mp_span("", 0);
	uint64_t protocol = WIRE_PROTOCOL;
	char group[GROUP_TEXT_MAX] = "";
	struct mp_map map;
	uint32_t count;

	if (mp_read_array(&cur, &count) < 0 || count > 1) {
		conn_send_error(c, f->msgid, WIRE_USAGE,
		    "the request 'hello' takes at most one parameter: a map of "
		    "options");
		return;
	}
	if (count == 1 && (mp_read_mapping(&cur, &map) < 0 ||
			      mp_opt_bytes(&map, "errors", &errors, 16) < 0 ||
			      mp_opt_u64(&map, "protocol", &protocol) < 0 ||
			      mp_opt_bytes(&map, "who", &who, SIZE_MAX) < 0 ||
			      mp_opt_bool(&map, "explain", &c->explains) < 0 ||
			      read_group(&map, group, sizeof(group)) < 0)) {
		conn_send_error(c, f->msgid, WIRE_USAGE,
		    "invalid option in the request 'hello', see raftrpc(5)");
		return;
	}
	if (count == 1 &&
	    mp_opt_bytes(&map, "client", &client, SIZE_MAX) == 0) {
		count_name_program(c, client);
		c->is_raftctl = mp_span_skip(&client, "raftctl/");
	}
	if (count == 1 &&
	    mp_get_bytes(&map, "program", &client, SIZE_MAX) == 0 &&
	    client.len > 0)
		count_name_program(c, client);
	if (count == 1)
		(void)mp_opt_bool(&map, WIRE_WAITING, &c->wants_waiting);
	if (protocol < WIRE_PROTOCOL_MIN || protocol > WIRE_PROTOCOL) {
		conn_send_error(c, f->msgid, WIRE_PROTOCOL_ERROR,
		    "protocol version %llu is not supported: use %d to %d",
		    (unsigned long long)protocol, WIRE_PROTOCOL_MIN,
		    WIRE_PROTOCOL);
		return;
	}
	if (errors.p != NULL && !mp_span_eq(errors, "map") &&
	    !mp_span_eq(errors, "text") && !mp_span_eq(errors, "string")) {
		conn_send_error(c, f->msgid, WIRE_USAGE,
		    "hello: the option 'errors' must be \"map\", \"text\" or "
		    "\"string\"");
		return;
	}
	if (who.p != NULL)
		(void)mp_opt_bytes(&map, "from", &from, SIZE_MAX);
	if (who.p != NULL && !set_represented_client(c, who, from)) {
		conn_send_error(c, f->msgid, WIRE_DENIED,
		    "hello: the option 'who' requires a valid client name and "
		    "a Unix socket connection from the user that runs the "
		    "server");
		conn_stop_reading(c);
		return;
	}
	if (errors.p != NULL)
		set_error_format(c, errors);
	if (is_own_group(&c->service->opt, group))
		answer_hello(c, f->msgid);
	else
		select_other_group(c, f, group);
}

/* ---- methods about connections ----------------------------------------- */

static void
send_nil(struct conn *c, const struct frame *f)
{
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_ok(&b, f->msgid);
	mp_put_nil(&b);
	conn_send_answer(c, &b);
}

/* Handle the request "clients.close", whose parameter is a client ID. */
static void
close_client(struct conn *c, const struct frame *f)
{
	struct mp_cur cur = mp_cur_span(f->params);
	struct conn *other = NULL;
	struct mp_span text;
	uint32_t count;
	char id[24] = "", quoted[400];

	if (mp_read_array(&cur, &count) == 0 && count == 1 &&
	    mp_read_bytes(&cur, &text) == 0 && text.len < sizeof(id)) {
		memcpy(id, text.p, text.len);
		other = conn_by_id(c->service, strtoull(id, NULL, 10));
	}
	if (other == NULL || other == c) {
		conn_send_error(
		    c, f->msgid, WIRE_ABSENT, "no other client has this ID");
		return;
	}
	log_event(HOST_INFO, "event=client.closed client=%s by=%s", id,
	    log_quote(quoted, sizeof(quoted), c->who));
	conn_kill(other);
	send_nil(c, f);
}

/* Handle "access.rules", with which a gateway applies the rules itself. */
static void
send_rules(struct conn *c, const struct frame *f)
{
	const struct service_options *opt = &c->service->opt;
	struct mp_buf b;

	if (c->service->lacks_rules) {
		conn_send_error(c, f->msgid, WIRE_BUSY,
		    "the access rules are not known yet");
		return;
	}
	mp_buf_init(&b);
	frame_put_ok(&b, f->msgid);
	access_put_rules(&b, opt->access, opt->access_version);
	conn_send_answer(c, &b);
}

/* Handle "access.denied", whose parameters are who, method and cause. */
static void
log_gateway_denial(struct conn *c, const struct frame *f)
{
	struct mp_cur cur = mp_cur_span(f->params);
	struct mp_span who, method, cause;
	uint32_t count;

	if (mp_read_array(&cur, &count) == 0 && count == 3 &&
	    mp_read_bytes(&cur, &who) == 0 &&
	    mp_read_bytes(&cur, &method) == 0 &&
	    mp_read_bytes(&cur, &cause) == 0)
		log_denial(c->service, who, method, cause);
	send_nil(c, f);
}

/* Keep the context of a notification TRACE_METHOD for the next message. */
static void
handle_trace(struct conn *c, const struct frame *f)
{
	struct mp_cur cur = mp_cur_span(f->params);
	uint32_t count;

	if (mp_read_array(&cur, &count) == 0)
		c->trace = traceparent_read(&cur);
}

/* ---- the table of methods ---------------------------------------------- */

static bool
is_request(struct conn *, const struct frame *f)
{
	return f->type == FRAME_REQUEST;
}

static bool
is_notification(struct conn *, const struct frame *f)
{
	return f->type == FRAME_NOTIFY;
}

static bool
is_unguarded(struct conn *c, const struct frame *f)
{
	return is_request(c, f) && guard_of_call(f->call, f->params).len == 0;
}

static bool
is_from_server(struct conn *c, const struct frame *f)
{
	return is_request(c, f) &&
	       decide_is_server(&(struct sender){
		   .who = c->who, .represents = c->represents});
}

/* The checks that a message has passed, in their order. */
enum stage {
	STAGE_READ,
	STAGE_ADMITTED, /* the client may use its connection */
	STAGE_HAS_ROOM, /* the server is not overloaded */
	STAGE_ALLOWED,	/* the client has the rights */
};

#define NAME(text) text, sizeof(text) - 1

/*
 * The methods that need the connection.  A message that a row does not take
 * goes on to the table in raftd/host/dispatch/method.c, like any other.  The
 * shortest names come first, so that `put` and `get` end a search at once.
 */
static const struct conn_method {
	const char *name;
	unsigned len;
	enum stage stage;
	bool (*takes)(struct conn *, const struct frame *);
	/* NULL: takes() has already answered */
	void (*handle)(struct conn *, const struct frame *);
} conn_methods[] = {
    {NAME("hello"), STAGE_ADMITTED, is_request, handle_hello},
    {NAME(TRACE_METHOD), STAGE_READ, is_notification, handle_trace},
    {NAME("clients"), STAGE_ALLOWED, is_unguarded, list_connections},
    {NAME("access.rules"), STAGE_HAS_ROOM, is_from_server, send_rules},
    {NAME("access.check"), STAGE_ALLOWED, is_unguarded, explain_decision},
    {NAME("access.rights"), STAGE_HAS_ROOM, is_request, explain_own_rights},
    {NAME("access.denied"), STAGE_HAS_ROOM, is_from_server, log_gateway_denial},
    {NAME("clients.block"), STAGE_ALLOWED, blocked_object, NULL},
    {NAME("clients.close"), STAGE_ALLOWED, is_unguarded, close_client},
    {NAME("clients.users"), STAGE_ALLOWED, is_unguarded, list_users},
    {NAME("clients.blocks"), STAGE_ALLOWED, NULL, blocked_list},
};

static inline const struct conn_method *
find_method(struct mp_span name)
{
	const struct conn_method *m = conn_methods;
	const size_t count = sizeof(conn_methods) / sizeof(conn_methods[0]);

	for (; m < conn_methods + count && m->len <= name.len; m++)
		if (m->len == name.len && memcmp(m->name, name.p, m->len) == 0)
			return m;
	return NULL;
}

/* Handle a message and return true if its row takes it at this stage. */
static inline bool
serve(const struct conn_method *m, enum stage stage, struct conn *c,
    const struct frame *f)
{
	if (m == NULL || m->stage != stage ||
	    (m->takes != NULL && !m->takes(c, f)))
		return false;
	if (m->handle != NULL)
		m->handle(c, f);
	return true;
}

/* ---- requests of the group --------------------------------------------- */

static void
pass_request(struct conn *c, const struct frame *f, unsigned flags)
{
	struct service *s = c->service;

	c->requests_total++;
	if (s->turn_ns >= c->sample_ns)
		count_sample(c, f);
	if (s->opt.log_changes)
		flags |= HOST_LOGGED;
	/* The name can differ from the first one, see decide_request(). */
	if (serve(find_method(f->method), STAGE_ALLOWED, c, f))
		return;
	c->has_notified |=
	    f->type == FRAME_NOTIFY && !mp_span_eq(f->method, "cancel");
	if (f->type == FRAME_REQUEST && ++c->requests >= s->opt.requests_max)
		conn_pause(c, PAUSE_CONN_REQUESTS);
	flags |= (c->errors_as_map ? HOST_ERRORS_AS_MAP : 0) |
		 (c->explains ? HOST_EXPLAIN : 0) |
		 (c->is_raftctl ? 0 : HOST_FOREIGN);
	if (trace_is_sampled(&c->trace))
		host_client_traced(s->host, c->id, f, flags, &c->trace);
	else
		host_client_request(s->host, c->id, f, flags);
}

static void
handle_frame(struct conn *c, struct frame *f, const struct conn_method *m)
{
	struct service *s = c->service;
	struct mp_buf room = {0};
	unsigned flags;

	if (f->type == FRAME_RESPONSE)
		return; /* ignore the response: the server sends no requests */
	s->stat.requests++;
	c->request_ns = s->turn_ns;
	if (c->sharer == NULL)
		find_sharer(c);
	if (c->block_steps > 0 && m != NULL && m->handle == handle_hello)
		read_error_format(c, f);
	if (c->block_steps > 0 && blocked_refuse(c, f))
		return;
	if (c->must_leave && f->type == FRAME_REQUEST) {
		accept_refuse_request(c, f->msgid);
		return;
	}
	if (f->has_ext) {
		if (f->type == FRAME_REQUEST)
			conn_send_error(c, f->msgid, WIRE_USAGE,
			    "MessagePack ext values, such as timestamps, are "
			    "not supported");
		return;
	}
	if (serve(m, STAGE_ADMITTED, c, f))
		return;
	count_request(c, f);
	if (c->checked_version != 0 &&
	    c->checked_version != s->opt.access_version) {
		if (f->type == FRAME_REQUEST)
			conn_send_error(c, f->msgid, WIRE_CONDITION,
			    "the access rules have changed");
		return;
	}
	if (excess_refuse(c, f))
		return;
	if (serve(m, STAGE_HAS_ROOM, c, f))
		return;
	if (is_allowed(c, f, &room, &flags))
		pass_request(c, f, flags);
	mp_buf_release(&room);
}

uint64_t
conn_get_partial_msgid(const struct frame_reader *r)
{
	struct mp_cur cur = mp_cur(r->data + r->start, r->end - r->start);
	uint64_t type, msgid;
	uint32_t count;

	if (mp_read_array(&cur, &count) < 0 || count != 4 ||
	    mp_read_u64(&cur, &type) < 0 || type != FRAME_REQUEST ||
	    mp_read_u64(&cur, &msgid) < 0)
		return 0;
	return msgid;
}

static void
refuse_malformed(struct conn *c, int err)
{
	c->service->stat.malformed++;
	log_event(HOST_DEBUG, "event=client.malformed client=%llu",
	    (unsigned long long)c->id);
	if (err == -E2BIG)
		conn_send_error(c, conn_get_partial_msgid(&c->reader),
		    WIRE_TOO_LARGE,
		    "the message is too large: the limits are %zu bytes "
		    "(setting value-max or gateway-request-max), %d objects "
		    "and %d nesting levels",
		    c->service->opt.frame_len_max, MP_OBJECTS_MAX,
		    MP_DEPTH_MAX);
	else
		conn_send_error(
		    c, 0, WIRE_PROTOCOL_ERROR, "not a MessagePack-RPC message");
	conn_stop_reading(c);
}

void
conn_read_frames(struct conn *c)
{
	const struct conn_method *m;
	struct frame f;
	int ret;

	while (
	    c->state == CONN_OPEN && c->pause == 0 && !backpressure_pause(c)) {
		const size_t start = c->reader.start;

		ret = frame_next(&c->reader, &f);
		if (ret < 0)
			refuse_malformed(c, ret);
		if (ret <= 0)
			return;
		m = find_method(f.method);
		if (serve(m, STAGE_READ, c, &f))
			continue;
		if (c->service->lacks_rules && await_rules(c, &f)) {
			c->reader.start = start;
			return;
		}
		handle_frame(c, &f, m);
		c->trace.parent = 0;
	}
}

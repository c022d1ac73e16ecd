/*
 * method.c - the table of all methods that a client may call.
 */
#include "raftd/host/dispatch/method.h"

#include "raftd/host/disk/erase_report.h"
#include "raftd/host/dispatch/found_cluster.h"
#include "raftd/host/dispatch/group_removal.h"
#include "raftd/host/records/reads/serve_backup.h"
#include "raftd/host/report/report.h"
#include "raftd/host/requests/watch/change_notice.h"
#include "raftd/host/requests/watch/watchers.h"
#include "raftd/host/snapshots/snapshots.h"

static void
put_methods(struct host *h, struct mp_buf *b)
{
	method_put_list(h->ops, b);
}

#define HOST FSM_NO_METHOD /* not handled by the state machine */
#define ANY FSM_RIGHT_ANY
#define ADMIN FSM_RIGHT_ADMIN

static const struct method own[] = {
    {{"hello", HOST, ANY, "{errors, protocol, client}",
	 "{errors: string, protocol: integer, client: string}",
	 "choose the format of errors; return versions and identity"},
	.kind = REQUEST_CONNECTION},
    {{"status", HOST, ANY, "", "", "the status of this server"},
	.kind = REQUEST_LOCAL, .always = true, .begin = notice_begin_status,
	.put = status_put, .put_limited = status_put_limited},
    {{"clients", HOST, ADMIN, "{after, load}", "{after: string, load: boolean}",
	 "the connections of clients to this group on this server"},
	.kind = REQUEST_CONNECTION},
    {{"clients.close", HOST, ADMIN, "client", "string",
	 "close a client connection and cancel its requests"},
	.kind = REQUEST_CONNECTION},
    {{"clients.blocks", HOST, ADMIN, "", "",
	 "the clients that this server shuts out"},
	.kind = REQUEST_CONNECTION},
    {{"clients.users", HOST, ADMIN, "{limit}", "{limit: integer}",
	 "the load of each user in this group on this server"},
	.kind = REQUEST_CONNECTION},
    {{"access.rights", HOST, ANY, "", "",
	 "the rights of the sender in this group"},
	.kind = REQUEST_CONNECTION},
    {{"access.check", HOST, ADMIN, "client, right, key",
	 "string, string, bytes",
	 "whether a client has a right in this group, and by which rule"},
	.kind = REQUEST_CONNECTION},
    {{"hash", HOST, FSM_RIGHT_READ_ALL, "", "",
	 "digests of this server's state, now and at earlier indexes"},
	.kind = REQUEST_LOCAL, .put = status_hash},
    {{"members", HOST, ANY, "", "",
	 "the members and their state, as known by the leader"},
	.kind = REQUEST_LEADER, .put = status_members},
    {{"members.local", HOST, ANY, "", "",
	 "the members, as known by this server"},
	.kind = REQUEST_LOCAL, .put = status_members},
    {{"snapshot", HOST, FSM_RIGHT_BACKUP, "{newest, level}",
	 "{newest: boolean, level: integer}", "take a snapshot of this server"},
	.kind = REQUEST_SNAPSHOT, .begin = snapshot_request,
	.put = snapshot_answer},
    {{"compact", HOST, ADMIN, "", "",
	 "take a snapshot and delete the log entries that it covers"},
	.kind = REQUEST_COMPACT, .begin = snapshot_request,
	.put = snapshot_answer},
    {{"erase", HOST, ADMIN, "index", "integer",
	 "remove all that was deleted up to this entry from this server's "
	 "files; return the progress"},
	.kind = REQUEST_LOCAL, .begin = erase_request},
    {{"erase.compact", HOST, ADMIN, "index", "integer",
	 "let the leader compact all records up to this entry; return the "
	 "progress"},
	.kind = REQUEST_LOCAL, .begin = erase_compact_request},
    {{"directories", HOST, ANY, "", "",
	 "the directories of other groups that have files on this server"},
	.kind = REQUEST_LOCAL, .put = erase_put_directories},
    {{"log.read", HOST, ADMIN, "from, to, {}", "integer, integer, map",
	 "entries of the log"},
	.kind = REQUEST_LOG_READ, .begin = serve_log_request},
    {{"snapshot.read", HOST, FSM_RIGHT_BACKUP, "hash, offset, {limit}",
	 "string, integer, {limit: integer}",
	 "a piece of an existing snapshot"},
	.kind = REQUEST_SNAPSHOT_READ, .begin = snapshot_download_request},
    {{"backup.hold", HOST, FSM_RIGHT_BACKUP, "{id, base_max, release}",
	 "{id: integer, base_max: integer, release: boolean}",
	 "keep the log of a stream group for a minute, and describe its start"},
	.kind = REQUEST_LOCAL, .begin = serve_backup_hold},
    {{"backup.index", HOST, FSM_RIGHT_BACKUP, "", "",
	 "an index that includes all acknowledged writes"},
	.kind = REQUEST_QUERY, .put = serve_backup_put_index},
    {{"backup.read", HOST, FSM_RIGHT_BACKUP, "from, to, {}",
	 "integer, integer, map", "entries of the log of a stream group"},
	.kind = REQUEST_LOG_READ, .begin = serve_backup_read},
    {{"init", HOST, ADMIN, "founders, {dry_run}", "array, {dry_run: boolean}",
	 "found a cluster with these empty servers; used by 'raftctl init'"},
	.kind = REQUEST_LOCAL, .begin = found_request},
    {{"member.change", HOST, ADMIN,
	 "{op, id, with, ids, learners, address, learner, name, zone, "
	 "priority, dry_run, mode, until, keep_replicas}",
	 "{op: string, id: integer, with: integer, ids: array, "
	 "learners: array, address: string, learner: boolean, name: string, "
	 "zone: string, priority: integer, dry_run: boolean, mode: string, "
	 "until: string, keep_replicas: boolean}",
	 "change the members; return when the change is committed"},
	.kind = REQUEST_CHANGE},
    {{"transfer", HOST, ADMIN, "[id]", "integer", "transfer leadership"},
	.kind = REQUEST_TRANSFER},
    {{"group.remove", HOST, ADMIN, "born", "integer",
	 "end this group permanently; the first step of 'raftctl group rm'"},
	.kind = REQUEST_REMOVAL, .always = true, .begin = removal_request},
    {{"watch", HOST, FSM_RIGHT_TOUCHED, "key, {options}",
	 "bytes, {prefix: boolean, since: integer, prev: boolean, "
	 "progress: integer, state: boolean, stale: boolean, "
	 "checkpoints: boolean, prev_optional: boolean, from: bytes, "
	 "to: bytes}",
	 "return an ID, then send a notification watch.event for each change; "
	 "options prefix, since, prev, progress, state, stale, checkpoints, "
	 "prev_optional, from, to"},
	.kind = REQUEST_SUBSCRIBE, .parsed_as = "watch.next",
	.begin = watchers_request},
    {{"watch.cancel", HOST, ANY, "id, keep", "integer, boolean",
	 "end a watch; with keep, only its events"},
	.kind = REQUEST_UNSUBSCRIBE, .begin = watchers_request},
    {{"watch.progress", HOST, ANY, "[id, ...]", "array",
	 "the progress of the listed watches; without IDs: of all watches of "
	 "the connection"},
	.kind = REQUEST_PROGRESS, .begin = watchers_request},
    {{"rpc.discover", HOST, ANY, "", "", "the list of all methods"},
	.kind = REQUEST_LOCAL, .put = put_methods},
};

#define OWN_COUNT (sizeof(own) / sizeof(own[0]))

/*
 * A notification that cancels a request.  It is not in the list of methods,
 * because it has no result.
 */
static const struct fsm_method cancel = {
    "cancel", HOST, ANY, "msgid", "integer", "cancel a request of the sender"};

const struct fsm_method *
method_at(const struct fsm_ops *ops, size_t i)
{
	size_t n = 0;

	while (ops->method(n) != NULL && n < i)
		n++;
	if (ops->method(n) != NULL)
		return ops->method(n);
	return i - n < OWN_COUNT ? &own[i - n].is : NULL;
}

const struct fsm_method *
method_find(const struct fsm_ops *ops, struct mp_span name)
{
	const struct fsm_method *m;

	if (name.len == 0)
		return NULL;
	for (size_t i = 0; (m = ops->method(i)) != NULL; i++)
		if (m->name[0] == (char)name.p[0] && mp_span_eq(name, m->name))
			return m;
	for (size_t i = 0; i < OWN_COUNT; i++)
		if (mp_span_eq(name, own[i].is.name))
			return &own[i].is;
	return mp_span_eq(name, cancel.name) ? &cancel : NULL;
}

enum wire_status
method_accept(const struct fsm_ops *ops, const struct fsm_method *m,
    struct mp_span params, struct fsm_traits *t,
    const struct fsm_report *report, struct wire_error *err)
{
	const struct method *row =
	    m->kind == FSM_NO_METHOD ? method_own(m) : NULL;
	const char *name = m->kind != FSM_NO_METHOD ? m->name
			   : row != NULL	    ? row->parsed_as
						    : NULL;
	struct fsm_command c = {.params = params};

	*t = (struct fsm_traits){0};
	/* An impossible watch is refused later, with a better text. */
	if (name == NULL || (row != NULL && ops->watch == NULL))
		return WIRE_OK;
	c.method = mp_span(name, strlen(name));
	return ops->accept(&c, t, report, err);
}

const struct method *
method_own(const struct fsm_method *m)
{
	for (size_t i = 0; i < OWN_COUNT; i++)
		if (m == &own[i].is)
			return &own[i];
	return NULL;
}

void
method_put_list(const struct fsm_ops *ops, struct mp_buf *b)
{
	const struct fsm_method *m;
	uint32_t count = 0;

	while (method_at(ops, count) != NULL)
		count++;
	mp_put_array(b, count);
	for (uint32_t i = 0; i < count; i++) {
		m = method_at(ops, i);
		mp_put_map(b, 4);
		mp_put_kv_str(b, "name", m->name);
		mp_put_kv_str(b, "params", m->params);
		mp_put_kv_str(b, "types", m->types);
		mp_put_kv_str(b, "help", m->help);
	}
}

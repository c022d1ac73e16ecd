/*
 * server_snapshot.c - read a snapshot from a running server, in pieces with
 * checksums: raftrpc(5).
 *
 * Linearizable reads first find the last write that any server has
 * acknowledged.  raftsnap then requests a new snapshot, which must include that
 * write.  With --newest, the server sends an existing snapshot instead, so no
 * leader is needed.
 */
#include "raftsnap/io/server_snapshot.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/client/servers/discover.h"
#include "raftctl/lib/client/servers/settings.h"
#include "raftctl/lib/client/tasks/await_snapshot.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/feature_level.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/io/read_ahead.h"
#include "raftwal/file/crc32c.h"

/* A backup loads its server, so a short delay must not choose another one. */
#define RACE_MS 200
#define GREET_MS_MAX 5000 /* longest wait for a server that is not chosen yet */
#define HASH_LEN 32
#define LOOKUP_MS 2000	  /* time limit for SRV records */
#define SNAPSHOT_MS 60000 /* time limit for a snapshot without progress */
#define SNAPSHOT_TRIES 60
#define SNAPSHOT_PAUSE_MS 50 /* lets a lagging server catch up */

struct download {
	struct client_sync *sync;
	const char *endpoints;
	const char *group;		/* name or number, or NULL */
	char server[ENDPOINT_TEXT_MAX]; /* set by download_stay() */
	struct mp_buf failed;		/* addresses, each between two commas */
	unsigned failures;
	char hash[HASH_LEN + 1];
	uint64_t total, offset;
	struct read_ahead ahead;
	/* last piece; `data` is its unread part */
	struct client_answer answer;
	struct mp_span data;
	int status;
	char why[WIRE_ERROR_TEXT_MAX];
};

static int
set_error(struct download *r, const struct wire_error *e)
{
	r->status = wire_status_info(e->status)->exit;
	if (wire_error_text(e, r->why)[0] == '\0')
		(void)snprintf(r->why, sizeof(r->why), "%s",
		    wire_status_info(e->status)->name);
	return -EREMOTEIO;
}

int
download_set_error(struct download *r, int status, const char *why)
{
	r->status = status;
	(void)snprintf(r->why, sizeof(r->why), "%s", why);
	return -EREMOTEIO;
}

static int
set_protocol_error(struct download *r, const char *what)
{
	return download_set_error(r, TOOL_PROTOCOL, what);
}

/* Send a request.  r->answer contains the response until the next call. */
static enum wire_status
call_server(struct download *r, const char *method, const struct mp_buf *params,
    uint64_t limit_ms)
{
	mp_buf_release(&r->answer.result);
	r->data = mp_span("", 0);
	return client_sync_call(r->sync, method,
	    params != NULL ? mp_span(params->data, params->len)
			   : mp_span("", 0),
	    CLIENT_READ, (uint32_t)limit_ms, &r->answer);
}

static int
get_answer_map(struct download *r, struct mp_map *m)
{
	struct mp_cur cur = mp_cur(r->answer.result.data, r->answer.result.len);

	return mp_read_mapping(&cur, m);
}

int
download_call(struct download *r, const char *method,
    const struct mp_buf *params, struct mp_map *m)
{
	r->status = TOOL_OK;
	if (call_server(r, method, params, snaptool.timeout_ms) != WIRE_OK)
		return set_error(r, &r->answer.error);
	return get_answer_map(r, m) < 0
		   ? set_protocol_error(r, "the response is not a map")
		   : 0;
}

int
download_index(struct download *d, uint64_t *index, uint64_t *rev)
{
	struct mp_map m;
	const int error = download_call(d, "backup.index", NULL, &m);

	if (error < 0)
		return error;
	if (mp_get_u64(&m, "index", index) < 0 ||
	    mp_get_u64(&m, "rev", rev) < 0)
		return download_set_error(
		    d, TOOL_PROTOCOL, "invalid response to 'backup.index'");
	return 0;
}

/*
 * Do a linearizable read, so that the server applies all acknowledged requests.
 * Read only raftkit's own keys, because a backup client might lack the
 * permission to read other keys.
 */
static int
catch_up(struct download *r, struct mp_buf *b)
{
	mp_put_array(b, 2);
	mp_put_str(b, REGISTRY_OURS);
	mp_put_map(b, 2);
	mp_put_kv_u64(b, "limit", 1);
	mp_put_kv_bool(b, "keys_only", true);
	if (call_server(r, "list", b, snaptool.timeout_ms) == WIRE_OK)
		return 0;
	if (r->answer.error.reason == WIRE_REASON_OTHER_KIND)
		return download_set_error(r, TOOL_USAGE,
		    "a stream group cannot be saved or read alone: save the "
		    "whole cluster with 'raftsnap save --all FILE'");
	return set_error(r, &r->answer.error);
}

/*
 * Raise *index to the last acknowledged entry.  A server can pass catch_up() on
 * to the leader, for example if its disk is full, and then still lags.
 */
static int
raise_to_acknowledged(struct download *r, uint64_t *index)
{
	uint64_t acknowledged = 0, rev;
	const int error = download_index(r, &acknowledged, &rev);

	if (acknowledged > *index)
		*index = acknowledged;
	if (r->answer.status != WIRE_DENIED)
		return error;
	r->status = TOOL_OK;
	return 0;
}

static int
get_applied(struct download *r, struct mp_buf *b, uint64_t *applied)
{
	struct mp_map m;

	mp_buf_reset(b);
	mp_put_array(b, 0);
	if (call_server(r, "status", b, snaptool.timeout_ms) != WIRE_OK)
		return set_error(r, &r->answer.error);
	if (get_answer_map(r, &m) < 0 || mp_get_u64(&m, "applied", applied) < 0)
		return set_protocol_error(r, "invalid response to 'status'");
	return 0;
}

static char pinned_cluster[CLIENT_CLUSTER_LEN_MAX + 1];

void
download_pin_cluster(struct download *r)
{
	(void)snprintf(pinned_cluster, sizeof(pinned_cluster), "%s",
	    r != NULL ? client_set_cluster(client_sync_set(r->sync)) : "");
}

/*
 * Configure a client.  While it chooses a server, it skips a silent one early
 * enough to leave time for the others.
 */
static struct client_config
configure_client(const char *endpoints, const char *group, bool is_choosing)
{
	const uint64_t share_ms = snaptool.timeout_ms / 4;
	struct client_config c = {.endpoints = endpoints,
	    .group = group,
	    .finds_replicas = is_choosing,
	    .cluster_id = pinned_cluster[0] != '\0'
			      ? pinned_cluster
			      : settings_get("RAFT_CLUSTER_ID"),
	    .stall_ms = SNAPSHOT_MS,
	    .race_ms = RACE_MS};

	if (is_choosing)
		c.greet_ms =
		    share_ms < GREET_MS_MAX ? (uint32_t)share_ms : GREET_MS_MAX;
	return c;
}

static int
use_servers(struct download *r, const char *endpoints, bool is_choosing)
{
	struct client_config c =
	    configure_client(endpoints, r->group, is_choosing);
	struct client_sync *sync;
	struct errtext et = {""};

	c.cluster = client_set_cluster(client_sync_set(r->sync));
	if (client_sync_open(&c, &sync, &et) < 0)
		return set_protocol_error(r, et.text);
	read_ahead_reset(&r->ahead);
	client_sync_close(r->sync);
	r->sync = sync;
	return 0;
}

int
download_stay(struct download *r)
{
	static_assert(sizeof(r->server) == sizeof(r->answer.endpoint),
	    "both contain an address");
	memcpy(r->server, r->answer.endpoint, sizeof(r->server));
	return use_servers(r, r->server, false);
}

static bool
has_failed(const struct download *r, const char *server, size_t len)
{
	char name[ENDPOINT_TEXT_MAX + 2];

	(void)snprintf(name, sizeof(name), ",%.*s,", (int)len, server);
	return r->failed.len > 0 && memmem(r->failed.data, r->failed.len, name,
					strlen(name)) != NULL;
}

/* Put the servers that have not failed into a list, and count them. */
static unsigned
list_usable(const struct download *r, struct mp_buf *list)
{
	struct errtext et = {""};
	char *found = NULL;
	unsigned count = 0;
	const char *at;

	if (discover(r->endpoints, LOOKUP_MS, &found, &et) < 0)
		return 0;
	at = found != NULL ? found : r->endpoints;
	do {
		size_t len;
		const char *item = units_item(&at, &len);

		if (has_failed(r, item, len))
			continue;
		if (count++ > 0)
			mp_put_raw(list, ",", 1);
		mp_put_raw(list, item, len);
	} while (*at++ != '\0');
	mp_put_raw(list, "", 1);
	free(found);
	return list->failed ? 0 : count;
}

bool
download_fail_over(struct download *r, int status)
{
	const char *server =
	    r->server[0] != '\0' ? r->server : r->answer.endpoint;
	const bool is_known = server[0] != '\0';
	struct mp_buf list;
	bool has_moved;
	unsigned count;

	/* Before download_stay(), the client skips unreachable servers. */
	if (status == TOOL_OK || status == TOOL_USAGE || status == TOOL_OS ||
	    snaptool_signal != 0 || (!is_known && status == TOOL_UNAVAILABLE) ||
	    ++r->failures == ENDPOINTS_MAX)
		return false;
	/* The search for a replica can lead to the same server again. */
	if (is_known && has_failed(r, server, strlen(server)))
		return false;
	mp_put_raw(&r->failed, ",", 1);
	mp_put_raw(&r->failed, server, strlen(server));
	mp_put_raw(&r->failed, ",", 1);
	mp_buf_init(&list);
	count = r->failed.failed ? 0 : list_usable(r, &list);
	if (is_known)
		has_moved = count > 0 &&
			    use_servers(r, (const char *)list.data, true) == 0;
	else if ((has_moved = r->failures < count))
		client_sync_leave(r->sync); /* it was busy until the timeout */
	mp_buf_release(&list);
	if (!has_moved)
		return false;
	meter_hide();
	if (is_known)
		fprintf(stderr, "raftsnap: skipping the server '%s'\n", server);
	else
		fputs("raftsnap: trying another server\n", stderr);
	r->server[0] = '\0';
	r->status = TOOL_OK;
	return true;
}

void
download_forget_failures(struct download *r)
{
	mp_buf_reset(&r->failed);
	r->failures = 0;
}

int
download_select(struct download *r, const struct mp_map *m, uint64_t *total)
{
	struct mp_span hash;

	if (mp_get_u64(m, "bytes", total) < 0 ||
	    mp_get_bytes(m, "hash", &hash, HASH_LEN) < 0 ||
	    hash.len != HASH_LEN)
		return set_protocol_error(
		    r, "invalid description of a snapshot");
	memcpy(r->hash, hash.p, HASH_LEN);
	r->total = *total;
	r->offset = 0;
	read_ahead_reset(&r->ahead);
	r->ahead = (struct read_ahead){.hash = r->hash, .total = r->total};
	return 0;
}

static int
read_snapshot_answer(struct download *r, uint64_t *index)
{
	struct mp_map m;

	if (get_answer_map(r, &m) < 0 || mp_get_u64(&m, "index", index) < 0)
		return set_protocol_error(r, "invalid response to 'snapshot'");
	return download_select(r, &m, &r->total);
}

static bool is_snapshot_shown;

/* Show the progress of the server, but only if the snapshot takes a while. */
static void
show_snapshot_cb(uint64_t bytes)
{
	if (!is_snapshot_shown)
		meter_begin("snapshot", 0);
	is_snapshot_shown = true;
	meter_add(bytes);
}

static enum wire_status
call_snapshot(struct download *r, const struct mp_buf *params)
{
	const struct snapshot_call call = {.method = "snapshot",
	    .params = mp_span(params->data, params->len),
	    .idle_ms =
		snaptool.newest ? (uint32_t)snaptool.timeout_ms : SNAPSHOT_MS,
	    .progress_cb = show_snapshot_cb,
	    .stop = &snaptool_signal};

	mp_buf_release(&r->answer.result);
	r->data = mp_span("", 0);
	is_snapshot_shown = false;
	if (await_snapshot(r->sync, &call, &r->answer) == WIRE_OK &&
	    is_snapshot_shown)
		meter_end();
	meter_hide();
	/* This program has no exit status for a time limit. */
	if (r->answer.status == WIRE_TIMEOUT)
		r->answer.error.status = WIRE_UNREACHABLE;
	return r->answer.status;
}

/* Without the option `level`, a server of version 1.16 lowers the level. */
static enum wire_status
call_with_options(struct download *r, struct mp_buf *b)
{
	mp_buf_reset(b);
	mp_put_array(b, 1);
	mp_put_map(b, 2);
	mp_put_kv_bool(b, "newest", snaptool.newest);
	mp_put_kv_u64(b, "level", FSM_LEVEL_LAST);
	return call_snapshot(r, b);
}

/*
 * Ask the server for a snapshot.  The parameter `from` is the lowest acceptable
 * snapshot index.
 */
static int
request_snapshot(struct download *r, struct mp_buf *b, uint64_t from)
{
	for (unsigned i = 0; i < SNAPSHOT_TRIES && snaptool_signal == 0; i++) {
		uint64_t index = 0;
		int error;

		if (call_with_options(r, b) != WIRE_OK)
			return set_error(r, &r->answer.error);
		error = read_snapshot_answer(r, &index);
		if (error < 0 || index >= from)
			return error;
		(void)poll(NULL, 0, SNAPSHOT_PAUSE_MS);
	}
	return set_protocol_error(
	    r, "the server did not write a new snapshot in time");
}

static int
begin_transfer(struct download *r, struct mp_buf *b, uint64_t index)
{
	uint64_t from = 0;
	int error = 0;

	if (!snaptool.newest) {
		error = catch_up(r, b);
		if (error == 0)
			error = raise_to_acknowledged(r, &index);
		if (error == 0)
			error = download_stay(r);
		if (error == 0)
			error = get_applied(r, b, &from);
		if (from < index)
			from = index;
		return error == 0 ? request_snapshot(r, b, from) : error;
	}
	error = request_snapshot(r, b, 0);
	return error == 0 ? download_stay(r) : error;
}

/*
 * Read the settings on the first call only, so that the strings from
 * settings_get() stay valid.
 */
static int
read_settings(void)
{
	static bool are_read;
	struct errtext et = {""};

	if (are_read)
		return TOOL_OK;
	if (settings_read(&et) < 0) {
		fprintf(stderr, "raftsnap: %s\n", et.text);
		return TOOL_CONFIG;
	}
	are_read = true;
	return TOOL_OK;
}

int
download_default(const char **endpoints)
{
	int status = read_settings();

	if (status == TOOL_OK)
		*endpoints = settings_get("RAFT_ENDPOINTS");
	if (*endpoints != NULL && **endpoints == '\0')
		*endpoints = NULL;
	return status;
}

int
download_default_group(const char **group)
{
	const int status = read_settings();

	if (status == TOOL_OK)
		*group = client_group(NULL);
	return status;
}

int
download_new(const char *endpoints, const char *group, struct download **out)
{
	struct download *r = calloc(1, sizeof(*r));
	struct errtext et = {""};
	int status = read_settings(), error;
	const struct client_config c = configure_client(endpoints, group, true);

	if (status != TOOL_OK || r == NULL) {
		free(r);
		return status != TOOL_OK
			   ? status
			   : snaptool_fail(-ENOMEM, endpoints, NULL);
	}
	r->endpoints = endpoints;
	r->group = group;
	mp_buf_init(&r->failed);
	mp_buf_init(&r->answer.result);
	error = client_sync_open(&c, &r->sync, &et);
	if (error < 0) {
		fprintf(stderr, "raftsnap: %s\n", et.text);
		free(r);
		return error == -EHOSTUNREACH ? TOOL_UNAVAILABLE
		       : error == -ENOKEY     ? TOOL_CONFIG
					      : TOOL_USAGE;
	}
	*out = r;
	return TOOL_OK;
}

int
download_begin(struct download *r, uint64_t index, uint64_t *total)
{
	struct mp_buf b;
	int status;

	mp_buf_init(&b);
	do {
		mp_buf_reset(&b);
		status = begin_transfer(r, &b, index) < 0 ? r->status : TOOL_OK;
		if (status != TOOL_OK)
			fprintf(stderr, "raftsnap: '%s': %s\n", r->endpoints,
			    r->why);
	} while (download_fail_over(r, status));
	mp_buf_release(&b);
	if (status == TOOL_OK)
		*total = r->total;
	return status;
}

int
download_open(const char *endpoints, const char *group, uint64_t index,
    struct download **out, uint64_t *total)
{
	struct download *r = NULL;
	int status = download_new(endpoints, group, &r);

	if (r == NULL)
		return status;
	status = download_begin(r, index, total);
	if (status == TOOL_OK)
		*out = r;
	else
		download_close(r);
	return status;
}

/* Fetch the next piece of the snapshot, starting at r->offset. */
static int
fetch_piece(struct download *r)
{
	struct mp_map m;
	uint64_t offset, total, check;

	mp_buf_release(&r->answer.result);
	r->data = mp_span("", 0);
	r->ahead.sync = r->sync;
	if (read_ahead_get(&r->ahead, r->offset, (uint32_t)snaptool.timeout_ms,
		&r->answer) != WIRE_OK)
		return set_error(r, &r->answer.error);
	if (get_answer_map(r, &m) < 0 ||
	    mp_get_u64(&m, "offset", &offset) < 0 ||
	    mp_get_u64(&m, "total", &total) < 0 ||
	    mp_get_u64(&m, "check", &check) < 0 ||
	    mp_get_bytes(&m, "data", &r->data, SIZE_MAX) < 0 ||
	    offset != r->offset || total != r->total ||
	    r->data.len > total - offset ||
	    (r->data.len == 0 && offset < total))
		return set_protocol_error(
		    r, "invalid response to 'snapshot.read'");
	/* Detect corruption in transit here, because no other check covers
	 * these bytes. */
	if (crc32c(0, r->data.p, r->data.len) != check)
		return set_protocol_error(
		    r, "checksum error in the received data");
	if (r->offset == 0)
		r->ahead.piece_len = r->data.len;
	r->offset += r->data.len;
	return 0;
}

int64_t
download_get(struct download *r, void *buf, size_t len)
{
	size_t n;

	if (r->data.len == 0 && r->offset < r->total) {
		int error = fetch_piece(r);

		if (error < 0)
			return error;
	}
	n = r->data.len < len ? r->data.len : len;
	memcpy(buf, r->data.p, n);
	r->data.p += n;
	r->data.len -= n;
	return (int64_t)n;
}

static int
list_page(struct download *r, bool is_stale, const char *after,
    struct registry_page *page)
{
	struct mp_buf b;
	struct mp_map m;
	int error;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_str(&b, REGISTRY_PREFIX);
	mp_put_map(&b, (uint32_t)is_stale + (after[0] != '\0'));
	if (is_stale)
		mp_put_kv_str(&b, "read", "stale");
	if (after[0] != '\0')
		mp_put_kv_str(&b, "after", after);
	error = download_call(r, "list", &b, &m);
	mp_buf_release(&b);
	if (error == 0 &&
	    registry_page(
		mp_span(r->answer.result.data, r->answer.result.len), page) < 0)
		return set_protocol_error(r, "invalid response to 'list'");
	return error;
}

int
download_list_groups(struct download *r, bool is_stale,
    int (*each)(const struct registry_group *, void *), void *ctx)
{
	struct registry_page page = {.more = true};
	char after[REGISTRY_NAME_MAX + sizeof(REGISTRY_PREFIX) + 20] = "";
	struct registry_group g;
	int result = 0;

	while (page.more && result == 0) {
		result = list_page(r, is_stale, after, &page);
		while (result == 0 && registry_next(&page, &g) == 1)
			result = g.removed ? 0 : each(&g, ctx);
		if (result != 0 || page.last.len == 0 ||
		    page.last.len >= sizeof(after))
			break;
		memcpy(after, page.last.p, page.last.len);
		after[page.last.len] = '\0';
	}
	return result;
}

static int
stop_at_group(const struct registry_group *g, void *ctx)
{
	(void)g, (void)ctx;
	return 1;
}

int
download_has_others(struct download *r)
{
	return download_list_groups(r, snaptool.newest, stop_at_group, NULL);
}

int
download_status(const struct download *r)
{
	return r->status;
}

const char *
download_error(const struct download *r)
{
	return r->why;
}

void
download_close(struct download *r)
{
	if (r == NULL)
		return;
	mp_buf_release(&r->failed);
	mp_buf_release(&r->answer.result);
	read_ahead_reset(&r->ahead);
	client_sync_close(r->sync);
	free(r);
}

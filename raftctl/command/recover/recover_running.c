/*
 * recover_running.c - ask a running server about its replicas.
 */
#include "raftctl/command/recover/recover_running.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A plan for one group can continue without a server. */
#define OPTIONAL_MS_MAX 2000
/* After its start, a server holds the clients of other groups for a while. */
#define ASK_MS_MAX 10000

static struct cli
select_server(const struct cli *cli, const char *address)
{
	struct cli in = *cli;

	in.endpoints = address;
	in.is_about_server = true;
	in.sync = NULL;
	cli_restart_timeout(&in);
	return in;
}

/*
 * A replica always responds with its status.  A server without one looks the
 * group up in group 1, and returns the error of that read.
 */
static bool
denies_replica(const struct client_answer *a)
{
	return a->status == WIRE_USAGE || a->status == WIRE_NO_QUORUM ||
	       (a->status == WIRE_NO_LEADER &&
		   a->error.reason != WIRE_REASON_NOT_RUNNING);
}

bool
running_ask_status(const struct cli *cli, const char *address, uint64_t group,
    struct client_answer *a)
{
	struct cli in = select_server(cli, address);
	char number[24];
	bool is_first;

	(void)snprintf(
	    number, sizeof(number), "%llu", (unsigned long long)group);
	if (group != 0)
		in.group = number;
	is_first =
	    in.group == NULL || strcmp(registry_group_text(in.group), "1") == 0;
	(void)cli_try_call(&in, "status", NULL,
	    is_first ? CLIENT_READ : CLIENT_READ | CLIENT_ONCE,
	    is_first && group == 0 ? OPTIONAL_MS_MAX : ASK_MS_MAX, a);
	client_sync_close(in.sync);
	return is_first || !denies_replica(a);
}

bool
running_add_replica(const struct cli *cli, const char *address, uint32_t group,
    const struct registry_note *note, struct replica_dirs *list)
{
	struct replica_dir *d;
	struct client_answer a;
	bool may_exist;

	for (size_t i = 0; i < list->count; i++)
		if (list->dir[i].group == group)
			return true;
	may_exist = running_ask_status(cli, address, group, &a);
	mp_buf_release(&a.result);
	if (!may_exist)
		return true;
	d = reallocarray(list->dir, list->count + 1, sizeof(*d));
	if (d == NULL)
		return false;
	list->dir = d;
	d += list->count++;
	*d = (struct replica_dir){.group = group, .note = *note};
	(void)snprintf(d->path, sizeof(d->path), "%s", address);
	return true;
}

/* Visit the records after a key.  Return 1 if more follow, 0, or -1. */
static int
read_page(
    struct cli *in, struct mp_buf *after, running_record_cb *visit, void *ctx)
{
	struct registry_page page;
	struct registry_key record;
	struct client_answer a;
	struct mp_buf b;
	int ret = -1;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_str(&b, REGISTRY_LAST);
	mp_put_map(&b, after->len > 0 ? 2 : 1);
	mp_put_kv_str(&b, "read", "stale");
	if (after->len > 0)
		mp_put_kv_bin(&b, "after", after->data, after->len);
	if (cli_try_call(in, "list", &b, CLIENT_READ, ASK_MS_MAX, &a) ==
		WIRE_OK &&
	    registry_page(mp_span(a.result.data, a.result.len), &page) == 0) {
		while ((ret = registry_next_key(&page, &record)) > 0)
			visit(record.key, record.value, ctx);
		if (ret == 0 && page.more && page.last.len > 0) {
			mp_buf_reset(after);
			mp_put_raw(after, page.last.p, page.last.len);
			ret = after->failed ? -1 : 1;
		}
	}
	mp_buf_release(&a.result);
	mp_buf_release(&b);
	return ret;
}

bool
running_read_registry(const struct cli *cli, const char *address,
    running_record_cb *visit, void *ctx)
{
	struct cli in = select_server(cli, address);
	struct mp_buf after;
	int ret;

	mp_buf_init(&after);
	while ((ret = read_page(&in, &after, visit, ctx)) > 0)
		;
	mp_buf_release(&after);
	client_sync_close(in.sync);
	return ret == 0;
}

struct search {
	const struct cli *cli;
	const char *address;
	struct replica_dirs *list;
	bool has_failed;
};

static void
search_cb(struct mp_span key, struct mp_span value, void *ctx)
{
	struct search *s = ctx;
	struct registry_note note = {0};
	struct registry_group g;

	if (registry_read(key, value, &g) < 0 || g.removed)
		return;
	note.born = g.born;
	memcpy(note.name, g.name, sizeof(note.name));
	s->has_failed |=
	    !running_add_replica(s->cli, s->address, g.id, &note, s->list);
}

bool
running_list_replicas(
    const struct cli *cli, const char *address, struct replica_dirs *list)
{
	struct search s = {.cli = cli, .address = address, .list = list};

	return running_read_registry(cli, address, search_cb, &s) &&
	       !s.has_failed;
}

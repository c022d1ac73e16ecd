/*
 * group_records.c - read and write the records of the groups in group 1.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/command/members/groups/placement.h"
#include "raftctl/lib/base/array.h"
#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/wire/feature_level.h"

/* records in one transaction; a server accepts 128 operations by default */
#define WRITES_MAX 64

/* ---- reading ------------------------------------------------------------- */

static void
copy_servers(struct placement *p)
{
	p->plan.servers = p->servers.count;
	for (unsigned i = 0; i < p->servers.count; i++) {
		const struct member *m = &p->servers.member[i];
		struct plan_server *s = &p->plan.server[i];

		s->id = m->id;
		memcpy(s->address, m->address, sizeof(s->address));
		memcpy(s->zone, m->zone, sizeof(s->zone));
		s->is_voter = m->voter || m->will_vote;
		s->is_in_sync = m->in_sync;
		s->is_leaving = m->leaving;
		s->knows_room = m->knows_room;
		s->room = m->room;
	}
}

/* Return false if memory is exhausted. */
static bool
add_key(struct placement *p, const struct registry_key *k)
{
	struct placed_group *all;

	if (plan_add_key(&p->plan, k) < 0)
		return false;
	if (p->plan.groups == p->count)
		return true;
	all = array_grow(p->group, &p->cap, p->count + 1, sizeof(*all));
	if (all == NULL)
		return false;
	p->group = all;
	memset(&all[p->count], 0, sizeof(*all));
	(void)registry_read(k->key, k->value, &all[p->count++].record);
	return true;
}

static enum wire_status
read_keys(struct cli *cli, const struct cli_read *read, struct placement *p,
    struct wire_error *e)
{
	struct registry_page page = {.more = true};
	struct registry_key k;
	struct client_answer a;
	struct mp_buf params, after;

	e->status = WIRE_OK;
	mp_buf_init(&after);
	while (e->status == WIRE_OK && page.more) {
		mp_buf_init(&params);
		mp_put_array(&params, 2);
		mp_put_str(&params, REGISTRY_PREFIX);
		mp_put_map(&params, cli_read_count(read) + (after.len > 0));
		cli_put_read(&params, read);
		if (after.len > 0)
			mp_put_kv_bin(&params, "after", after.data, after.len);
		if (cli_try_call(cli, "list", &params, CLIENT_READ, UINT32_MAX,
			&a) != WIRE_OK)
			*e = a.error;
		else if (registry_page(
			     mp_span(a.result.data, a.result.len), &page) < 0)
			*e = (struct wire_error){.status = WIRE_PROTOCOL_ERROR,
			    .message =
				"the response contains no list of groups"};
		while (e->status == WIRE_OK && registry_next_key(&page, &k) > 0)
			if (!add_key(p, &k))
				*e = (struct wire_error){.status = WIRE_BUG,
				    .message = "out of memory"};
		mp_buf_reset(&after);
		if (e->status == WIRE_OK)
			mp_put_raw(&after, page.last.p, page.last.len);
		mp_buf_release(&params);
		mp_buf_release(&a.result);
	}
	mp_buf_release(&after);
	return e->status;
}

/* Read the servers last, so that they are not older than the records. */
static enum wire_status
read_all(struct cli *cli, const struct cli_read *read, struct placement *p,
    struct wire_error *e)
{
	memset(p, 0, sizeof(*p));
	plan_reset(&p->plan);
	if (read_keys(cli, read, p, e) != WIRE_OK ||
	    read_members(cli, &p->servers, e) != WIRE_OK)
		return e->status;
	copy_servers(p);
	plan_locate(&p->plan);
	return WIRE_OK;
}

enum wire_status
placement_peek_registry(
    struct cli *cli, struct placement *p, struct wire_error *e)
{
	return read_all(cli, &(struct cli_read){.mode = "stale"}, p, e);
}

enum wire_status
placement_read_registry(
    struct cli *cli, struct placement *p, struct wire_error *e)
{
	return read_all(cli, &(struct cli_read){.mode = NULL}, p, e);
}

int
placement_load_registry(struct cli *cli, struct placement *p)
{
	struct registry_key k = {
	    .key = mp_span(REGISTRY_LAST, strlen(REGISTRY_LAST))};
	struct wire_error e = {0};
	struct client_answer a;
	struct mp_map m;
	struct mp_cur c;

	memset(p, 0, sizeof(*p));
	/* The counter comes first, so that it shows each later change. */
	if (cli_try_get(cli, REGISTRY_LAST, UINT32_MAX, &a) != WIRE_OK)
		e = a.error;
	c = mp_cur(a.result.data, a.result.len);
	if (a.status == WIRE_OK &&
	    placement_read_registry(cli, p, &e) == WIRE_OK &&
	    mp_read_mapping(&c, &m) == 0 &&
	    mp_get_u64(&m, "mod_rev", &k.rev) == 0 &&
	    mp_get_bytes(&m, "value", &k.value, SIZE_MAX) == 0)
		(void)plan_add_key(&p->plan, &k);
	mp_buf_release(&a.result);
	return e.status != WIRE_OK ? cli_error(cli, &e) : -1;
}

void
placement_read_cluster(struct placement *p, json_t *j)
{
	const char *id = json_string_value(json_object_get(j, "cluster"));

	if (id != NULL)
		(void)hex_decode(id, sizeof(p->plan.cluster), p->plan.cluster);
}

int
placement_load_records(struct cli *cli, struct placement *p)
{
	int status = placement_load_registry(cli, p);
	json_t *j = status < 0 ? cli_call_object(cli, "status", &status) : NULL;

	placement_read_cluster(p, j);
	json_decref(j);
	return status;
}

void
placement_release(struct placement *p)
{
	plan_release(&p->plan);
	free(p->group);
	p->group = NULL;
}

int
placement_update_sync(struct cli *cli, struct placement *p)
{
	struct wire_error e = {0};
	const struct member *m;
	struct members now;

	/* A failure after the time limit has passed is probably just a timeout.
	 * In that case, keep the previous in_sync values. */
	if (read_members(cli, &now, &e) != WIRE_OK)
		return cli_timed_out(cli) ? -1 : cli_error(cli, &e);
	for (unsigned i = 0; i < p->servers.count; i++) {
		m = find_member(&now, p->servers.member[i].id);
		p->servers.member[i].in_sync = m != NULL && m->in_sync;
	}
	copy_servers(p);
	return -1;
}

/* ---- writing ------------------------------------------------------------- */

/* Send a write, and release its params.  Set *succeeded for a transaction. */
static int
send_write(
    struct cli *cli, const char *method, struct mp_buf *b, bool *succeeded)
{
	struct client_answer a;
	struct mp_cur c;
	struct mp_map m;

	mp_put_map(b, 0);
	(void)cli_write(cli, method, b, NULL, &a);
	c = mp_cur(a.result.data, a.result.len);
	*succeeded = false;
	if (a.status == WIRE_OK && mp_read_mapping(&c, &m) == 0)
		(void)mp_opt_bool(&m, "succeeded", succeeded);
	mp_buf_release(b);
	mp_buf_release(&a.result);
	return a.status == WIRE_OK ? -1 : wire_status_info(a.status)->exit;
}

int
placement_put(struct cli *cli, const char *key, const char *value, size_t len)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_str(&b, key);
	mp_put_strn(&b, value, len);
	return send_write(cli, "put", &b, &(bool){false});
}

static void
begin_txn(struct mp_buf *b, uint32_t comparisons)
{
	mp_buf_init(b);
	mp_put_array(b, 2);
	mp_put_map(b, 2);
	mp_put_str(b, "if");
	mp_put_array(b, comparisons);
}

static int
write_sets(struct cli *cli, const struct replica_set *const *set,
    uint32_t count, bool *is_written)
{
	struct mp_buf b;

	*is_written = true;
	if (count == 0)
		return -1;
	begin_txn(&b, count);
	for (uint32_t i = 0; i < count; i++)
		replica_set_put_if(&b, set[i]);
	mp_put_str(&b, "then");
	mp_put_array(&b, count);
	for (uint32_t i = 0; i < count; i++)
		replica_set_put_then(&b, set[i]);
	return send_write(cli, "txn", &b, is_written);
}

int
placement_write_set(
    struct cli *cli, const struct replica_set *s, bool *is_written)
{
	return write_sets(cli, &s, 1, is_written);
}

int
placement_write(struct cli *cli, const struct placement *p, bool *is_written)
{
	const struct replica_set *set[WRITES_MAX];
	uint32_t count = 0;
	int status;

	if (p->is_first_changed)
		set[count++] = &p->plan.first;
	for (unsigned i = 0; i < p->count; i++) {
		if (p->group[i].is_changed)
			set[count++] = &p->plan.group[i].set;
		if (count < WRITES_MAX)
			continue;
		status = write_sets(cli, set, count, is_written);
		if (status >= 0 || !*is_written)
			return status;
		count = 0;
	}
	return write_sets(cli, set, count, is_written);
}

int
placement_fail_busy(struct cli *cli)
{
	return cli_fail(cli, WIRE_BUSY,
	    "other clients keep changing the groups: try again later");
}

static void
put_group(struct mp_buf *b, const struct new_group *n)
{
	const struct registry_group *g = &n->record;
	struct replica_set s = {.group = g->id,
	    .born = g->born,
	    .wanted = n->wanted,
	    .is_unnamed = n->is_unnamed,
	    .count = g->count};
	char key[48], record[REGISTRY_VALUE_MAX];
	const size_t len = registry_print(g, record);

	(void)snprintf(key, sizeof(key), REGISTRY_PREFIX "%u", g->id);
	registry_put_then(b, key, mp_span(record, len));
	for (unsigned i = 0; i < g->count; i++)
		s.replica[i] = (struct replica_place){
		    g->member[i].id, g->member[i].id, .is_voter = true};
	replica_set_put_then(b, &s);
}

int
placement_assign_number(struct cli *cli, const struct placement *p,
    struct new_group *g, uint64_t *number)
{
	struct mp_buf b;
	bool succeeded;

	*number = plan_next_number(&p->plan);
	begin_txn(&b, 1);
	registry_put_if(&b, REGISTRY_LAST, p->plan.last_rev);
	mp_put_str(&b, "then");
	mp_put_array(&b, g == NULL ? 1 : 3);
	registry_put_last(&b, *number);
	if (g != NULL) {
		g->record.id = (uint32_t)*number;
		put_group(&b, g);
	}
	cli->status = send_write(cli, "txn", &b, &succeeded);
	if (cli->status >= 0)
		return -1;
	return succeeded ? 0 : 1;
}

/*
 * blocked_clients.c - shut out the clients that an administrator has blocked.
 */
#include "raftd/server/clients/blocked_clients.h"

#include <string.h>
#include <sys/param.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/records/blocks.h"
#include "raftd/server/clients/accept.h"

static bool
is_admin(const struct service *s, const char *who)
{
	const struct access *rules = s->opt.access;

	if (rules == NULL ||
	    access_makes_admin(rules, "", HOST_GROUP_DEFAULT, NULL))
		return strcmp(who, "uid:0") == 0;
	return access_makes_admin(rules, who, HOST_GROUP_DEFAULT, NULL);
}

static const struct block *
find_block(const struct blocks *list, const struct conn *c)
{
	const struct block *b = blocks_find(list, c->who, conn_get_address(c));

	return b != NULL && !is_admin(c->service, c->who) ? b : NULL;
}

static const struct block *
find_enforced(const struct conn *c)
{
	const struct block *b = find_block(&c->service->blocks, c);

	/* Until its hello, a gateway is known only by the server's account. */
	return b != NULL && !c->represents && !accept_is_own_account(c->who)
		   ? b
		   : NULL;
}

static void
check_conn(struct conn *c, enum block_event event)
{
	c->pause &= ~(unsigned)PAUSE_CONN_BLOCK;
	if (!block_check(&c->block_steps, find_enforced(c) != NULL, event))
		conn_kill(c);
}

void
service_set_blocks(struct service *s, const struct blocks *list)
{
	struct conn *c;

	s->blocks = *list;
	for (uint32_t i = 0; i < s->slots; i++)
		if ((c = s->slot[i]) != NULL && c->is_named)
			check_conn(c, BLOCK_NEW_LIST);
}

void
service_confirm_blocks(struct service *s, uint64_t rev)
{
	s->blocks_rev = rev;
}

void
blocked_check_new(struct conn *c)
{
	struct service *s = c->service;

	c->is_named = true;
	check_conn(c, BLOCK_NAMED);
	if (c->block_steps == 0)
		return;
	conn_pause(c, PAUSE_CONN_BLOCK);
	s->block_step_ns = MIN(s->block_step_ns, boot_ns() + BLOCK_STEP_NS);
}

uint64_t
blocked_tick(struct service *s)
{
	struct conn *c;

	if (s->turn_ns < s->block_step_ns)
		return s->block_step_ns;
	s->block_step_ns = UINT64_MAX;
	for (uint32_t i = 0; i < s->slots; i++)
		if ((c = s->slot[i]) != NULL && c->block_steps > 0) {
			s->block_step_ns = s->turn_ns + BLOCK_STEP_NS;
			check_conn(c, BLOCK_STEP);
		}
	return s->turn_ns; /* the next turn resumes and frees the connections */
}

bool
blocked_refuse(struct conn *c, const struct frame *f)
{
	const struct block *b = find_enforced(c);
	struct wire_error e;

	if (b == NULL)
		return false;
	block_explain(b, &e);
	if (f->type == FRAME_REQUEST)
		conn_send_failure(c, f->msgid, &e);
	c->has_refusal = true;
	return true;
}

void
blocked_pause(struct conn *c)
{
	if (c->has_refusal && c->block_steps > 0)
		conn_pause(c, PAUSE_CONN_BLOCK);
	c->has_refusal = false;
}

/* ---- methods ------------------------------------------------------------- */

#define OTHER_GROUP "blocks apply to all groups, and group 1 stores them"

void
blocked_list(struct conn *c, const struct frame *f)
{
	const struct service *s = c->service;
	const uint64_t now_ms = host_replicated_now(s->host);
	const struct block *row;
	struct mp_buf b;

	if (f->type != FRAME_REQUEST)
		return;
	if (s->opt.group != HOST_GROUP_DEFAULT) {
		conn_send_error(c, f->msgid, WIRE_USAGE, OTHER_GROUP);
		return;
	}
	mp_buf_init(&b);
	frame_put_ok(&b, f->msgid);
	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "id", host_identity(s->host)->id);
	mp_put_kv_u64(&b, "rev", s->blocks_rev);
	mp_put_str(&b, "blocks");
	mp_put_array(&b, s->blocks.count);
	for (unsigned i = 0; i < s->blocks.count; i++) {
		row = &s->blocks.row[i];
		mp_put_map(&b, 2);
		mp_put_kv_str(&b, "client", row->client);
		mp_put_kv_u64(&b, "left_ms",
		    row->until_ms > now_ms ? row->until_ms - now_ms : 0);
	}
	conn_send_answer(c, &b);
}

/* Return why the sender may not make this clients.block, or NULL if it may. */
static const char *
find_objection(const struct conn *c, const struct frame *f)
{
	struct mp_cur cur = mp_cur_span(f->params);
	struct blocks one = {.count = 1};
	char *spelled = one.row[0].client;
	struct mp_span client;
	uint32_t count;
	uint64_t ms;

	if (c->service->opt.group != HOST_GROUP_DEFAULT)
		return OTHER_GROUP;
	if (mp_read_array(&cur, &count) < 0 ||
	    mp_read_bytes(&cur, &client) < 0 || mp_read_u64(&cur, &ms) < 0 ||
	    ms == 0)
		return NULL;
	if (!block_spell_client(client, spelled) ||
	    !mp_span_eq(client, spelled))
		return "the client must be " BLOCK_CLIENT_FORMS
		       ", in its shortest form";
	if (accept_is_own_account(spelled))
		return "the server runs under this account, so it cannot be "
		       "blocked";
	if (is_admin(c->service, spelled))
		return "this client is an administrator, so it cannot be "
		       "blocked";
	if (find_block(&one, c) != NULL)
		return "this block would shut you out, too: block another name "
		       "or address, or run the command as root on a server's "
		       "Unix socket";
	return NULL;
}

bool
blocked_object(struct conn *c, const struct frame *f)
{
	const char *why = find_objection(c, f);

	if (why != NULL && f->type == FRAME_REQUEST)
		conn_send_error(c, f->msgid, WIRE_USAGE, "%s", why);
	return why != NULL;
}

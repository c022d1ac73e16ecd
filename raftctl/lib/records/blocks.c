/*
 * blocks.c - the list of clients that an administrator has shut out.
 */
#include "raftctl/lib/records/blocks.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/text/units.h"

#define IPV4_AT 12 /* in an IPv6 address that stands for an IPv4 address */

static bool
copy_client(struct mp_span text, char client[BLOCK_CLIENT_MAX])
{
	if (text.len == 0 || text.len >= BLOCK_CLIENT_MAX ||
	    memchr(text.p, '\0', text.len) != NULL)
		return false;
	memcpy(client, text.p, text.len);
	client[text.len] = '\0';
	return true;
}

static bool
read_block(struct mp_cur *c, struct block *b)
{
	struct mp_span client;
	uint32_t count;

	return mp_read_array(c, &count) == 0 && count == 2 &&
	       mp_read_bytes(c, &client) == 0 &&
	       copy_client(client, b->client) &&
	       mp_read_u64(c, &b->until_ms) == 0 && b->until_ms > 0;
}

int
blocks_read(struct mp_span value, struct blocks *list)
{
	struct mp_cur c = mp_cur_span(value);
	uint32_t count;

	memset(list, 0, sizeof(*list));
	if (mp_read_array(&c, &count) < 0 || count > BLOCKS_MAX)
		return -EBADMSG;
	for (uint32_t i = 0; i < count; i++)
		if (!read_block(&c, &list->row[i]))
			return -EBADMSG;
	if (c.p != c.end)
		return -EBADMSG;
	list->count = count;
	return 0;
}

void
blocks_put(struct mp_buf *b, const struct blocks *list)
{
	mp_put_array(b, list->count);
	for (unsigned i = 0; i < list->count; i++) {
		mp_put_array(b, 2);
		mp_put_str(b, list->row[i].client);
		mp_put_u64(b, list->row[i].until_ms);
	}
}

uint64_t
blocks_first_end(struct mp_span value)
{
	struct blocks list;
	uint64_t first = 0;

	(void)blocks_read(value, &list);
	for (unsigned i = 0; i < list.count; i++)
		if (first == 0 || list.row[i].until_ms < first)
			first = list.row[i].until_ms;
	return first;
}

/*
 * Write an IP address in its shortest form, without a zone.  A socket for IPv6
 * also accepts clients of IPv4, so write their addresses as IPv4.
 */
static bool
spell_address(const char *text, char address[BLOCK_CLIENT_MAX])
{
	char bare[BLOCK_CLIENT_MAX];
	struct in6_addr v6;
	struct in_addr v4;

	if (inet_pton(AF_INET, text, &v4) == 1)
		return inet_ntop(AF_INET, &v4, address, BLOCK_CLIENT_MAX) !=
		       NULL;
	(void)snprintf(
	    bare, sizeof(bare), "%.*s", (int)strcspn(text, "%"), text);
	if (inet_pton(AF_INET6, bare, &v6) != 1)
		return false;
	if (IN6_IS_ADDR_V4MAPPED(&v6))
		return inet_ntop(AF_INET, &v6.s6_addr[IPV4_AT], address,
			   BLOCK_CLIENT_MAX) != NULL;
	return inet_ntop(AF_INET6, &v6, address, BLOCK_CLIENT_MAX) != NULL;
}

bool
block_spell_client(struct mp_span text, char client[BLOCK_CLIENT_MAX])
{
	char given[BLOCK_CLIENT_MAX];
	struct mp_span name = text;
	uint64_t uid;

	if (!copy_client(text, given))
		return false;
	if (mp_span_skip(&name, "cn:") || mp_span_skip(&name, "login:"))
		return name.len > 0 && copy_client(text, client);
	if (!mp_span_skip(&name, "uid:"))
		return spell_address(given, client);
	if (units_u64(given + strlen("uid:"), &uid) < 0 || uid > UINT32_MAX)
		return false;
	(void)snprintf(client, BLOCK_CLIENT_MAX, "uid:%lu", (unsigned long)uid);
	return true;
}

const struct block *
blocks_find(const struct blocks *list, const char *who, const char *address)
{
	char spelled[BLOCK_CLIENT_MAX];

	if (list->count > 0 && spell_address(address, spelled))
		address = spelled;
	for (const struct block *b = list->row; b < list->row + list->count;
	     b++)
		if (strcmp(b->client, who) == 0 ||
		    strcmp(b->client, address) == 0)
			return b;
	return NULL;
}

bool
block_check(uint8_t *steps, bool is_blocked, enum block_event event)
{
	if (!is_blocked)
		*steps = 0;
	else if (*steps == 0 && event != BLOCK_NAMED)
		return false; /* this ends its open requests and watches */
	else if (*steps == 0 || event == BLOCK_STEP)
		++*steps;
	return *steps <= BLOCK_STEPS_MAX;
}

void
block_explain(const struct block *b, struct wire_error *e)
{
	(void)wire_fail(e, WIRE_BUSY, WIRE_REASON_BLOCKED,
	    "an administrator has blocked the client '%s' for some time",
	    b->client);
}

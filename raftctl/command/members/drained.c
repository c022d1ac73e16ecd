/*
 * drained.c - remember the servers that `group drain` has emptied.
 */
#include "raftctl/command/members/drained.h"

#include <stdio.h>
#include <string.h>

#define HEAD "drained 0 "
#define LIST_MAX (sizeof(HEAD) + MEMBERS_MAX * 24)

/* Append a server's ID.  A comma before and after each ID eases the search. */
static void
append_id(char list[LIST_MAX], const struct placement *p, int server)
{
	const size_t len = strlen(list);

	(void)snprintf(list + len, LIST_MAX - len, "%lld,",
	    (long long)placement_server_id(p, server));
}

static int
read_list(struct cli *cli, struct placement *p)
{
	struct mp_span value = mp_span("", 0);
	struct client_answer a;
	struct mp_map m;
	struct mp_cur c;
	int status = -1;

	if (cli_try_get(cli, REGISTRY_DRAINED, UINT32_MAX, &a) != WIRE_OK &&
	    a.status != WIRE_ABSENT)
		status = cli_error(cli, &a.error);
	c = mp_cur(a.result.data, a.result.len);
	if (a.status == WIRE_OK && mp_read_mapping(&c, &m) == 0)
		(void)mp_get_bytes(&m, "value", &value, SIZE_MAX);
	for (int i = 0; i < (int)p->servers.count; i++) {
		char id[LIST_MAX] = ",";

		append_id(id, p, i);
		p->drained[i] =
		    p->replicas[i] == 0 &&
		    memmem(value.p, value.len, id, strlen(id)) != NULL;
	}
	mp_buf_release(&a.result);
	return status;
}

int
drained_update(struct cli *cli, struct placement *p, int server, bool dry_run)
{
	char list[LIST_MAX] = HEAD ",";
	struct client_answer a;
	struct mp_buf b;
	int status = read_list(cli, p);

	if (status >= 0 || dry_run)
		return status;
	for (int i = 0; i < (int)p->servers.count; i++)
		if (p->drained[i] || i == server)
			append_id(list, p, i);
	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_str(&b, REGISTRY_DRAINED);
	mp_put_str(&b, list);
	mp_put_map(&b, 0);
	if (cli_write(cli, "put", &b, NULL, &a) != WIRE_OK)
		status = wire_status_info(a.status)->exit;
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return status;
}

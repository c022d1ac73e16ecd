/*
 * kafka_topic.c - find the stream group that contains a partition of a Kafka
 * topic.
 */
#include "raftctl/command/topics/route/kafka_topic.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/members/groups/placement.h"
#include "raftctl/lib/records/partition_record.h"

#define READ_MS 2000 /* timeout for a server that does not respond */

/*
 * Read a key from group 1, and return true if the key exists.  The caller
 * releases *a.
 *
 * A failure of group 1 must not delay or stop commands for other groups.
 * Therefore use a stale read, which needs no leader, and do not retry.  Treat
 * an error as a missing key.
 */
static bool
read_first_group(struct cli *cli, struct mp_span key, struct client_answer *a,
    struct mp_span *value)
{
	struct cli first = placement_select_group(cli, "1");
	enum wire_status st;
	struct mp_map m;
	struct mp_buf b;
	struct mp_cur c;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, key.p, key.len);
	mp_put_map(&b, 1);
	mp_put_kv_str(&b, "read", "stale");
	st = cli_try_call(
	    &first, "get", &b, CLIENT_READ | CLIENT_ONCE, READ_MS, a);
	mp_buf_release(&b);
	client_sync_close(first.sync);
	cli_restart_timeout(cli);
	c = mp_cur(a->result.data, a->result.len);
	return st == WIRE_OK && mp_read_mapping(&c, &m) == 0 &&
	       mp_get_bytes(&m, "value", value, SIZE_MAX) == 0;
}

/* Return the group that stores a partition, or 0 if it is not listed. */
static uint32_t
find_partition_group(struct mp_span record, uint64_t partition)
{
	struct partition_record layout;
	uint32_t group = 0;

	if (partition_record_read(record, &layout) < 0)
		return 0;
	if (partition < layout.parts)
		group = partition_record_group(&layout, (uint32_t)partition);
	partition_record_release(&layout);
	return group;
}

/*
 * If the group selected with -g is a stream group, set *group to its number.
 * Otherwise set *group to 0.
 */
static int
get_stream_group(struct cli *cli, uint32_t *group)
{
	struct mp_span kind = {NULL, 0};
	struct client_answer a;
	uint64_t id = 0;
	struct mp_map m;
	struct mp_cur c;
	int ret = 0;

	*group = 0;
	if (cli_call(cli, "status", NULL, CLIENT_READ | CLIENT_ANY_SERVER,
		&a) != WIRE_OK) {
		cli->status = wire_status_info(a.status)->exit;
		ret = -1;
	}
	c = mp_cur(a.result.data, a.result.len);
	if (ret == 0 && mp_read_mapping(&c, &m) == 0 &&
	    mp_opt_bytes(&m, "kind", &kind, 32) == 0 &&
	    mp_opt_u64(&m, "group", &id) == 0 && mp_span_eq(kind, "streams"))
		*group = (uint32_t)id;
	mp_buf_release(&a.result);
	return ret;
}

int
is_in_other_group(struct cli *cli, const char *topic, uint64_t partition,
    struct registry_group *home)
{
	struct client_answer a;
	struct mp_span value;
	struct mp_buf key;
	char id[48];
	uint32_t own, group = 0;

	/* Without -g, group 1 is selected, which is not a stream group. */
	if (client_group(cli->group) == NULL)
		return 0;
	if (get_stream_group(cli, &own) < 0)
		return -1;
	if (own == 0)
		return 0;
	mp_buf_init(&key);
	mp_put_raw(&key, REGISTRY_TOPICS, strlen(REGISTRY_TOPICS));
	mp_put_raw(&key, topic, strlen(topic));
	if (read_first_group(cli, mp_span(key.data, key.len), &a, &value))
		group = find_partition_group(value, partition);
	mp_buf_release(&key);
	mp_buf_release(&a.result);
	if (group == 0 || group == own)
		return 0;
	(void)snprintf(id, sizeof(id), REGISTRY_PREFIX "%u", group);
	if (!read_first_group(cli, mp_span(id, strlen(id)), &a, &value) ||
	    registry_read(mp_span(id, strlen(id)), value, home) < 0)
		(void)snprintf(home->name, sizeof(home->name), "%u", group);
	mp_buf_release(&a.result);
	return 1;
}

int
fail_other_group(struct cli *cli, const char *topic, uint64_t partition,
    const struct registry_group *home)
{
	return cli_fail(cli, WIRE_ABSENT,
	    "partition %" PRIu64
	    " of topic '%.200s' is in group '%s': use -g %s",
	    partition, topic, home->name, home->name);
}

void
note_other_group(
    const char *topic, uint64_t partition, const struct registry_group *home)
{
	fprintf(stderr,
	    "raftctl: Kafka clients do not see these records: they read "
	    "partition %" PRIu64 " of topic '%s' from group '%s'\n",
	    partition, topic, home->name);
}

int
check_append_group(struct cli *cli, const char *topic, uint64_t partition)
{
	struct registry_group home;
	struct client_answer a;
	struct mp_buf b;
	int status = is_in_other_group(cli, topic, partition, &home);

	if (status <= 0)
		return status < 0 ? cli->status : -1;
	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_bin(&b, topic, strlen(topic));
	mp_put_u64(&b, partition);
	mp_put_u64(&b, UINT64_MAX); /* a time that needs no search */
	(void)cli_try_call(cli, "stream.find", &b, CLIENT_READ, UINT32_MAX, &a);
	status = -1;
	if (a.status == WIRE_ABSENT)
		status = fail_other_group(cli, topic, partition, &home);
	/* A client that may only write cannot find out, and appends. */
	else if (a.status == WIRE_OK || a.status == WIRE_DENIED)
		note_other_group(topic, partition, &home);
	else
		status = cli_error(cli, &a.error);
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return status;
}

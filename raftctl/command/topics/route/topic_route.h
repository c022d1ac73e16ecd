/*
 * topic_route.h - lead a command without -g to the groups of a Kafka topic.
 *
 * Without -g, a name means the entries in group 1 if there are any, and
 * otherwise the Kafka topic.  The record of that topic assigns each partition
 * to a stream group, see partition_record.h.  The meaning of a name can thus
 * change, see tail_route.h.
 *
 * A topic of a stream group without such a record is refused, not followed.  To
 * find it, all stream groups must respond.  A writer that relied on this search
 * would therefore write to group 1 during an outage, and stay there.
 *
 * A route switches its `cli` between these groups, and keeps the connections.
 * They share an event loop.  Set the first three members, and zero the rest.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_ROUTE_TOPIC_ROUTE_H
#define RAFTCTL_COMMAND_TOPICS_ROUTE_TOPIC_ROUTE_H

#include "raftctl/cli/cli.h"
#include "raftctl/lib/records/partition_record.h"

struct route_link {
	uint32_t group; /* 0: unused */
	char name[12];
	struct client_sync *sync; /* NULL while the cli has the connection */
};

struct topic_route {
	struct cli *cli;
	const char *topic;
	bool needs_keys; /* the command cannot use a stream group */
	/* It has no partitions if the command stays in the selected group. */
	struct partition_record layout;
	uint64_t layout_rev; /* of its record */
	bool is_shadowed;    /* group 1 hides a Kafka topic */
	bool is_denied;	     /* the client may not read the record */
	struct route_link link[1 + PARTITION_GROUPS_MAX]; /* 0 is group 1 */
	unsigned current;
};

/* Return true if the user has selected no group, not even group 1. */
bool route_is_open(const struct topic_route *);
/*
 * Look for the Kafka topic, if the route is open.  `flags` are added to those
 * of the reads.  After an error, fill in the answer, but print nothing.
 */
enum wire_status route_find(
    struct topic_route *, unsigned flags, struct client_answer *);
/* Like route_find(), but fill in the layout of a hidden topic, too. */
enum wire_status route_find_hidden(
    struct topic_route *, unsigned flags, struct client_answer *);
/*
 * Fail with WIRE_USAGE if the route is open, group 1 has no entries of the
 * topic, and a stream group has the topic.  Call route_find() first.
 */
enum wire_status route_check_streams(
    struct topic_route *, unsigned flags, struct client_answer *);
/*
 * Call route_find() and route_check_streams().  If group 1 has entries of the
 * topic, the check needs no round trip.
 */
enum wire_status route_find_checked(
    struct topic_route *, unsigned flags, struct client_answer *);
/* Stay in group 1, although route_find() may have found a Kafka topic. */
void route_hide(struct topic_route *);
/*
 * Try to learn of new partitions, and of entries that hide the topic.  This
 * needs no leader in group 1.
 */
void route_refresh(struct topic_route *);
/* Return the group of a partition, or 0 if the route has no such partition. */
uint32_t route_group(const struct topic_route *, uint64_t partition);
/* Send the next calls of the cli to this group.  Do nothing for 0. */
void route_select(struct topic_route *, uint32_t group);
/* Return the cli to group 1, and close the other connections. */
void route_release(struct topic_route *);
/* Ask whether the selected group was removed.  If it was, fill in the error. */
bool route_is_lost(const struct topic_route *, struct wire_error *);
/* Explain that a command needs a key-value group, and return WIRE_USAGE. */
enum wire_status route_refuse(
    const struct topic_route *, struct client_answer *);

#endif

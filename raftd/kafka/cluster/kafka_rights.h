/*
 * kafka_rights.h - check the rights that api_table requires for a request.
 *
 * A handler never chooses a right.  It passes each topic and transactional ID
 * to a function here, which applies the rights of the table.
 * partitions_look_up() does this for the topics of all requests.
 * group_rights.h has the functions for consumer groups and their members.
 *
 * The functions rights_check_*() return KAFKA_NONE or an error for the client,
 * and make raftd log the first refusal of each request.  raftd.access(5)
 * defines the rights.
 */
#ifndef RAFTD_KAFKA_CLUSTER_KAFKA_RIGHTS_H
#define RAFTD_KAFKA_CLUSTER_KAFKA_RIGHTS_H

#include <stdbool.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/kafka/protocol/kafka_errors.h"

struct kafka;
struct partition_record;
struct request;
struct streams;

/*
 * Check the right for a topic.  If `layout` is NULL because the topic was not
 * looked up yet, the right in any stream group is enough.
 */
enum kafka_error rights_check_topic(
    struct request *, struct mp_span topic, const struct partition_record *);
/* Check the right to create the topic in at least one stream group. */
enum kafka_error rights_check_new_topic(struct request *, struct mp_span topic);
/* Check the right to write every topic in every stream group. */
enum kafka_error rights_check_all_topics(struct request *);
enum kafka_error rights_check_transaction(struct request *, struct mp_span id);
/* Like rights_check_transaction(), for a list.  Log no refusal. */
bool rights_allow_transaction(const struct request *, struct mp_span id);
/* Check the right for a consumer group's name, in its coordinator's group. */
enum kafka_error rights_check_group_name(
    struct request *, struct mp_span group, const struct streams *);
/* Like rights_check_group_name(), for a list.  Log no refusal. */
bool rights_allow_group_name(
    const struct request *, struct mp_span group, const struct streams *);
/* Check the right for a request, or a part of it, that names no object. */
enum kafka_error rights_check_cluster(struct request *);

/* Return true if the client may read the topic.  `layout` can be NULL. */
bool rights_may_read(const struct request *, struct mp_span topic,
    const struct partition_record *layout);
/* Like rights_may_read(), for the client with the name `who`. */
bool rights_client_may_read(const struct kafka *, struct mp_span who,
    struct mp_span topic, const struct partition_record *layout);
/* Return true if the client may write the topic in this stream group. */
bool rights_may_write(
    const struct request *, struct mp_span topic, const struct streams *);
/*
 * Return true if the client may read the topic in this stream group.  If
 * topic.p is NULL, the right for any key is enough.
 */
bool rights_may_read_in(
    const struct request *, struct mp_span topic, const struct streams *);
/* Return true if the client may read, or write, at least one key. */
bool rights_has_any(const struct request *, bool writes);
/* Make raftd log the first refusal of a request.  `name` can be empty. */
void rights_log_refusal(
    struct request *, const char *action, struct mp_span name);

#endif

/*
 * kafka_rights.h - check the rights that api_table requires for a request.
 *
 * A handler never chooses a right.  It passes each topic, consumer group and
 * transactional ID to a function here, which applies the rights of the table.
 * partitions_look_up() does this for the topics of all requests.
 *
 * The functions rights_check_*() return KAFKA_NONE or an error for the client,
 * and make raftd log the first refusal of each request.  raftd.access(5)
 * defines the rights.
 */
#ifndef RAFTD_KAFKA_KAFKA_RIGHTS_H
#define RAFTD_KAFKA_KAFKA_RIGHTS_H

#include <stdbool.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/kafka/protocol/kafka_errors.h"

struct group;
struct join;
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
/*
 * Check that this server coordinates the consumer group, and then the right for
 * the group.
 */
enum kafka_error rights_check_group(struct request *, struct mp_span group);
enum kafka_error rights_check_transaction(struct request *, struct mp_span id);
/* Check the right for a request, or a part of it, that names no object. */
enum kafka_error rights_check_cluster(struct request *);
/* Log a refusal for a consumer group, and return its error. */
enum kafka_error rights_refuse_group(struct request *, struct mp_span group);

/* Return true if the client may read the topic.  `layout` can be NULL. */
bool rights_may_read(const struct request *, struct mp_span topic,
    const struct partition_record *layout);
/* Return true if the client may write the topic in this stream group. */
bool rights_may_write(
    const struct request *, struct mp_span topic, const struct streams *);
/* Return true if the client may join and describe a group with members. */
bool rights_may_join(const struct request *, const struct group *);
/* Return true if the client has the right for the name of a consumer group. */
bool rights_owns_group(const struct request *, struct mp_span group);
/*
 * If the first owner joins a group, remove the members that could not have
 * joined after it.  They could otherwise withhold the owner's partitions.
 */
void rights_remove_strangers(struct request *, const struct join *);

#endif

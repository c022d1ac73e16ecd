/*
 * group_rights.h - check the rights of a client for a consumer group.
 *
 * The rules of kafka_rights.h also apply to these functions.
 */
#ifndef RAFTD_KAFKA_CONSUMERS_GROUP_RIGHTS_H
#define RAFTD_KAFKA_CONSUMERS_GROUP_RIGHTS_H

#include <stdbool.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/kafka/protocol/kafka_errors.h"

struct group;
struct join;
struct request;

/*
 * Check the name of the consumer group, then that this server coordinates it,
 * and then the right for the group.
 */
enum kafka_error rights_check_group(struct request *, struct mp_span group);
/* Log a refusal for a consumer group, and return its error. */
enum kafka_error rights_refuse_group(struct request *, struct mp_span group);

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

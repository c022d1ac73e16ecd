/*
 * registry.h - the records that list the groups of a cluster.
 *
 * Group 1 always exists.  Every other group has a record in the store of group
 * 1.  raftctl(1) writes the records, and each server reads them from its own
 * store:
 *
 *	raftkit/groups		the last assigned group number, in decimal
 *	raftkit/groups/ID	NAME BORN MEMBER=ADDRESS,...
 *				or NAME BORN streams MEMBER=ADDRESS,...
 *				or NAME BORN removed
 *	raftkit/groups/ID/rev	the revision of a group before its removal
 *	raftkit/groups/ID/place	its replicas, see replica_set.h
 *	raftkit/groups/1	drained 0 ,SERVER,...,
 *
 * The word "streams" marks a stream group.  Servers without stream support
 * ignore such a record.  The word "removed" marks a removed group.  Its record
 * remains, so that the group number is never reused.
 *
 * A record lists the group's initial members.  BORN is the creation time in ms,
 * by the clock of a server; an older raftctl uses its own clock.  BORN
 * distinguishes the group from an older group with the same name and number.
 * The older group may be left over from an earlier cluster, or from a registry
 * that was lost.
 *
 * A key-value group with the name of removed groups has a "former revision",
 * above which it starts.  This is the highest of their keys ID/rev, and of the
 * revisions of their records.  The latter help if no replica could be asked,
 * because a restore moves the revisions of all groups alike.
 *
 * Each server reads its own replica of the registry, which may lag.  It serves
 * all groups whose files it has, even if their records are lost, and deletes
 * the files of a removed group.  The file "group" in a group's directory has
 * its name, BORN, the member ID, and any former revision.
 */
#ifndef RAFTCTL_LIB_RECORDS_REGISTRY_H
#define RAFTCTL_LIB_RECORDS_REGISTRY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "raftctl/lib/wire/mp.h"

/*
 * The keys of internal records begin with this prefix.  When a user requests a
 * range of keys, the server skips these keys, unless the range itself begins
 * with the prefix.
 */
#define REGISTRY_OURS "raftkit/"
#define REGISTRY_OURS_LEN (sizeof(REGISTRY_OURS) - 1)
#define REGISTRY_LAST "raftkit/groups"
#define REGISTRY_PREFIX "raftkit/groups/"
/* All releases accept a record for group 1, and do not treat it as a group. */
#define REGISTRY_DRAINED REGISTRY_PREFIX "1"
/* prefix of the records of Kafka topics, see partition_record.h */
#define REGISTRY_TOPICS REGISTRY_OURS "topics/"
/* prefix of the settings of Kafka's consumer groups */
#define REGISTRY_CONSUMERS REGISTRY_OURS "consumer-groups/"
/* users and passwords of etcd clients; all ranges and watches skip this key */
#define REGISTRY_AUTH REGISTRY_OURS "etcd/auth"
/* the clients that are shut out, see blocks.h */
#define REGISTRY_BLOCKS REGISTRY_OURS "clients/blocks"
/* the text of the stored access rules, see raftd.access(5) */
#define REGISTRY_ACCESS REGISTRY_OURS "clients/access"
#define REGISTRY_ACCESS_LEN_MAX (256u * 1024)
/* prefix of the leads of topics, see raftd/fsm/kv/entry_ids.h */
#define REGISTRY_LEADS REGISTRY_OURS "ids/"
#define REGISTRY_REV_SUFFIX "/rev"
#define REGISTRY_PLACE_SUFFIX "/place"
#define REGISTRY_REMOVED "removed"
#define REGISTRY_STREAMS "streams"
#define REGISTRY_FIRST 2 /* lowest group number to assign */
#define REGISTRY_NAME_MAX 32
#define REGISTRY_MEMBERS_MAX 16
#define REGISTRY_ADDRESS_MAX 128 /* includes the NUL */
/* Maximum size of a record, including the NUL. */
#define REGISTRY_VALUE_MAX \
	(72 + REGISTRY_MEMBERS_MAX * (REGISTRY_ADDRESS_MAX + 24))

struct registry_member {
	uint64_t id;
	char address[REGISTRY_ADDRESS_MAX];
};

struct registry_group {
	uint32_t id;
	bool removed; /* a removed group has no members */
	bool streams; /* see raftkit-streams(7); unknown for a removed group */
	char name[REGISTRY_NAME_MAX + 1];
	uint64_t born;
	uint64_t rev; /* revision of the record; set by registry_next() */
	struct registry_member member[REGISTRY_MEMBERS_MAX];
	unsigned count;
};

static inline bool
registry_is_ours(struct mp_span key)
{
	return key.len >= REGISTRY_OURS_LEN &&
	       memcmp(key.p, REGISTRY_OURS, REGISTRY_OURS_LEN) == 0;
}

static inline bool
registry_is_auth(struct mp_span key)
{
	return mp_span_eq(key, REGISTRY_AUTH);
}

static inline bool
registry_is_blocks(struct mp_span key)
{
	return mp_span_eq(key, REGISTRY_BLOCKS);
}

static inline bool
registry_is_access(struct mp_span key)
{
	return mp_span_eq(key, REGISTRY_ACCESS);
}

static inline bool
registry_is_lead(struct mp_span key)
{
	return key.len >= strlen(REGISTRY_LEADS) &&
	       memcmp(key.p, REGISTRY_LEADS, strlen(REGISTRY_LEADS)) == 0;
}

/*
 * Return true if the key begins with REGISTRY_OURS, but is not one of the keys
 * that the cluster uses.  Earlier releases let users store such keys.
 */
static inline bool
registry_is_user_key(struct mp_span key)
{
	/* NOTE: add the prefix of each new kind of internal record. */
	static const char *const used[] = {REGISTRY_PREFIX, REGISTRY_TOPICS,
	    REGISTRY_OURS "alarms/NOSPACE/", REGISTRY_OURS "kafka/",
	    REGISTRY_OURS "transactions/", REGISTRY_LEADS, REGISTRY_CONSUMERS};

	for (size_t i = 0; i < sizeof(used) / sizeof(used[0]); i++)
		if (key.len >= strlen(used[i]) &&
		    memcmp(key.p, used[i], strlen(used[i])) == 0)
			return false;
	return registry_is_ours(key) && !registry_is_auth(key) &&
	       !registry_is_blocks(key) && !registry_is_access(key) &&
	       !mp_span_eq(key, REGISTRY_LAST);
}

/* Return true for the internal keys that a client may delete by name. */
static inline bool
registry_is_disposable(struct mp_span key)
{
	return registry_is_user_key(key) || registry_is_lead(key) ||
	       registry_is_blocks(key);
}

/*
 * Return true if a watch on a prefix must skip this key, because the key is
 * internal and the prefix is shorter than REGISTRY_OURS.  Always skip
 * REGISTRY_AUTH.  The caller checks that the key begins with the prefix.
 */
static inline bool
registry_is_spared(struct mp_span key, size_t prefix_len)
{
	return prefix_len < REGISTRY_OURS_LEN ? registry_is_ours(key)
					      : registry_is_auth(key);
}

/*
 * Return true for a valid name: letters, digits, '.', '_' and '-', starting
 * with a letter.  A name therefore never looks like a number.
 */
bool registry_is_name(const char *);
/*
 * Normalize the name or number of a group for comparisons: skip the leading
 * zeros of a number, so that 01 equals 1.  The result points into the argument.
 */
const char *registry_group_text(const char *);

/*
 * Return 0, or -EBADMSG if this is not a valid record.  After an error, *out is
 * invalid.
 */
int registry_read(
    struct mp_span key, struct mp_span value, struct registry_group *out);
/* Write the value of a record and return its length. */
size_t registry_print(
    const struct registry_group *, char value[REGISTRY_VALUE_MAX]);

/*
 * Each group directory contains a file REGISTRY_NOTE with the text "NAME BORN
 * MEMBER", followed by the former revision if there is one.  The file
 * identifies the group that owns the directory.  The registry alone cannot
 * identify the owner, because the registry may have been lost or may belong to
 * a newer cluster.
 */
#define REGISTRY_NOTE "group"
#define REGISTRY_NOTE_MAX 128
struct registry_note {
	char name[REGISTRY_NAME_MAX + 1];
	uint64_t born, member, former_rev;
};
/* Return false if the text is invalid. */
bool registry_read_note(struct mp_span text, struct registry_note *);
size_t registry_print_note(
    const struct registry_note *, char text[REGISTRY_NOTE_MAX]);

/*
 * Read the groups from a response to the method `list`.  registry_page() begins
 * to read the response, and returns 0 or -EBADMSG.  registry_next() returns 1
 * and the next group, or 0 at the end.  It skips records that do not describe a
 * group.
 */
struct registry_page {
	struct mp_cur at;
	uint32_t left;
	bool more;	     /* further records follow the last key */
	struct mp_span last; /* the last key; points into the response */
};
/* Write the params of `list` for the page after a key, which can be empty. */
void registry_put_list(struct mp_buf *, struct mp_span after);
int registry_page(struct mp_span answer, struct registry_page *);
int registry_next(struct registry_page *, struct registry_group *);
/* Like registry_next(), for each key.  The spans point into the response. */
struct registry_key {
	struct mp_span key, value;
	uint64_t rev;
};
int registry_next_key(struct registry_page *, struct registry_key *);

/* Append a comparison of a key's revision, or a put, to a transaction. */
void registry_put_if(struct mp_buf *, const char *key, uint64_t rev);
void registry_put_then(struct mp_buf *, const char *key, struct mp_span value);
/* Append the put that sets the counter. */
void registry_put_last(struct mp_buf *, uint64_t number);

#endif

/*
 * access_internal.h - the form of access rules, for the files that build and
 * explain them.
 */
#ifndef RAFTD_SERVER_RULES_ACCESS_INTERNAL_H
#define RAFTD_SERVER_RULES_ACCESS_INTERNAL_H

#include "raftd/server/rules/access.h"

/*
 * Each right includes the rights before it in this list.  Exception: `read` and
 * `write` do not include `backup`.
 */
enum right { RIGHT_NONE, RIGHT_BACKUP, RIGHT_READ, RIGHT_WRITE, RIGHT_ADMIN };

#define ACCESS_RIGHT_NAMES "read, write, backup or admin"
extern const char *const access_right_name[];

struct rule {
	char *who; /* "*": any client */
	enum right right;
	unsigned line; /* 0: the rule is not from a text */
	char *group;   /* "*": any group */
	char *keys;    /* prefix of the keys; "": all keys */
	char *warning; /* or NULL */
};

struct access {
	struct rule *rule;
	size_t count;
	const struct access *also; /* see access_chain() */
	bool is_unknown;	   /* see access_new_unknown() */
	bool is_roots;		   /* see access_new_roots() */
	bool is_file;
};

struct grant {
	enum right right;
	const char *keys;
	size_t len;
	/* If true, the grant allows only one thing: reading the metadata of a
	 * Kafka topic.  TOPIC/ must begin with the prefix in `keys`. */
	bool for_topic_records;
	/* With for_topic_records: the right of a rule for all groups.  It also
	 * applies to the topic's keys in group 1, see has_topic_right(). */
	enum right everywhere;
	const struct rule *rule; /* NULL: the right of root or the server */
};

struct access_grants {
	size_t count;
	struct access_grants *also; /* from access.also, or NULL */
	bool is_unknown, is_roots;
	bool reads_all;	   /* every key, directly or in a backup */
	bool lists_groups; /* so it may check the health of each */
	char who[ACCESS_WHO_MAX];
	struct grant grant[];
};

/* Return the right with this name, or RIGHT_NONE. */
enum right access_find_right(struct mp_span name);
/*
 * Normalize a client name from the access file: replace "user:NAME" by
 * "uid:NUMBER", and remove leading zeros from a number.  If this machine has no
 * such user, return NO_CLIENT, with a warning in *et.  If the name is invalid,
 * return NULL, with the reason in *et.
 */
char *access_parse_client(const char *word, struct errtext *);
bool access_applies_to_client(const struct rule *, const char *who);
/*
 * Return true if one link of a chain allows a get or put of the key, or a
 * request that needs `backup` or `admin`.  An empty key means all keys.
 */
bool access_link_allows(
    const struct access_grants *, enum right, struct mp_span key);
/* Decide about a client that access_new_roots() does not admit. */
enum wire_status access_check_roleless(
    const char *who, struct mp_span method, struct wire_error *);

#endif

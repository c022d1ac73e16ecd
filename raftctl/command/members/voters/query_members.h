/*
 * query_members.h - query all members of a cluster in parallel.
 *
 * The leader knows the members.  Without a leader, the servers that the user
 * has named are queried instead, or the replicas that the client has found.
 */
#ifndef RAFTCTL_COMMAND_MEMBERS_VOTERS_QUERY_MEMBERS_H
#define RAFTCTL_COMMAND_MEMBERS_VOTERS_QUERY_MEMBERS_H

#include "raftctl/cli/cli.h"

/*
 * Read the arguments of a command that accepts only --all.  Return a negative
 * number if the command should continue, else the exit status.
 */
int query_parse_options(struct cli *, int argc, char **argv, bool *all);

struct member_answer_row {
	uint64_t id;	 /* 0: not known */
	uint64_t server; /* of that member; 0: not reported */
	json_t *status;	 /* response, or NULL */
	struct wire_error error;
	char endpoint[256]; /* address that responded, or that was tried last */
	int64_t ahead_ms;   /* the server's clock minus ours */
	bool is_quarantined; /* according to the leader */
	bool is_unfit;	     /* in sync, but the leader cannot count on it */
};

/* Return the number by which people know the server of a row. */
static inline unsigned long long
member_row_server(const struct member_answer_row *row)
{
	return row->server != 0 ? row->server : row->id;
}

struct member_answers {
	struct member_answer_row *rows;
	unsigned count;
	uint32_t limit_ms; /* time that each server had */
	bool members_known;
	/* why the list of members is unavailable */
	struct wire_error members_error;
	/* The user's endpoints that lead to no member, each with a text `why`
	 * and an enum wire_reason `reason`.  These endpoints have no row.
	 * NULL: there are none. */
	json_t *stray;
	/* The `id`, `server` and `cluster` at each address, or null.  This
	 * includes the user's endpoints that have no row. */
	json_t *server_at;
};

/*
 * Query all members.  `method` takes no parameters, and returns a map with an
 * `id`.  Return WIRE_OK, or the reason why no server could be queried.
 */
enum wire_status query_members(struct cli *, const char *method,
    struct member_answers *, struct wire_error *);
/*
 * Without a leader, find the IDs of the endpoints that have not responded.  Use
 * the members that one of the other servers knows.
 */
void query_name_silent(const struct cli *, struct member_answers *);
void member_answers_release(struct member_answers *);

/*
 * Read a number from the status of one server, with cli_try_call().  Leave *n
 * unchanged after an error, or if the status lacks the key.
 */
enum wire_status query_status_number(
    struct cli *, const char *key, uint64_t limit_ms, uint64_t *n);

/*
 * Find the slowest processing stage of a server's recent requests.  `kind` is
 * "write" or "read".  Return the name of the stage, and set *ms to its mean
 * time.  Return NULL if there were no such requests.
 */
const char *slowest_request_part(json_t *status, const char *kind, double *ms);

/* Like member_row_server(), for a status. */
long long status_server(json_t *status);
/* Return "server" in group 1, and "member" where the two IDs can differ. */
const char *status_member_noun(json_t *status);

/* Return true unless a status has the digest 0, which means "not allowed". */
bool status_has_digest(json_t *status);

/* Convert a row to a JSON record for output. */
json_t *member_answer_record(const struct member_answer_row *);

#endif

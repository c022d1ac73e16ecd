/*
 * find_problems.h - find the problems of a cluster, for `health`, `doctor` and
 * `wait`.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_CHECKS_FIND_PROBLEMS_H
#define RAFTCTL_COMMAND_INSPECT_CHECKS_FIND_PROBLEMS_H

#include "raftctl/cli/cli.h"
#include "raftctl/command/members/voters/query_members.h"

#define FINDING_LEN_MAX 2048 /* longer details are truncated */
/* A finding that is ok names with these words the parts that it has skipped. */
#define NOT_CHECKED "not checked: "
#define QUARANTINED                                                           \
	"it restarted with an empty or old directory, and has no vote until " \
	"it has caught up"
#define NOT_WORKING "its disk is full, or it lacks the newest configuration"
#define ENDPOINT_SOURCES "-s, RAFT_ENDPOINTS or client.conf"

struct findings {
	json_t *list;
	bool bad; /* at least one finding is not ok */
};

/* The check of a group that is down takes time, so `wait` stops early. */
enum check_extent { CHECK_ALL, CHECK_UNTIL_PROBLEM };

void add_finding(struct findings *, const char *what, bool ok, const char *fmt,
    ...) __attribute__((format(printf, 4, 5)));
/* Print the findings, and return the exit status. */
int findings_print(struct cli *, struct findings *);

/* Check that the leader serves requests and that the members follow it. */
void check_leadership(struct cli *, struct findings *, struct wire_error *);
/*
 * Add the problems that a server reports about itself.  The server's /health
 * page lists the same problems.
 */
void add_server_problems(struct findings *, const struct member_answer_row *);
/* Check that all endpoints and members belong to the same cluster. */
void check_clusters(struct findings *, const struct member_answers *);
/*
 * Add the problems of all servers that respond.  A server that does not respond
 * is only reported as not checked, because it may be unreachable only from this
 * client.  check_leadership() reports whether that server follows the leader.
 * For a server that is not ready, add the state of its connections too.  Then
 * check the other groups on these servers, see check_groups.h.
 */
void check_servers(struct cli *, struct findings *, enum check_extent);

/*
 * Call a method that returns a status or a list of members.  On error, return
 * NULL and store the reason in *e.
 */
json_t *call_for_json(struct cli *, const char *method, struct wire_error *e);
const char *error_reason(const struct wire_error *);

#endif

/*
 * leader_word.c - find the server that the word "leader" means.
 *
 * Servers that do not respond can delay the choice by about three seconds.
 */
#include "faults/lab/leader_word.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "faults/lab/spawn.h"
#include "raftctl/lib/program/program_files.h"

#define WORD "leader"
#define WORD_LEN (sizeof(WORD) - 1)
#define SEPARATORS ",|>"     /* of servers in an argument, see links.h */
#define STATUS_LEN_MAX 65536 /* a status has a few kilobytes */

/* Return the server that names a leader in the highest term, or 0. */
static unsigned
newest_report(const struct lab *lab, const struct leader_report *report)
{
	unsigned newest = 0;

	for (unsigned i = 1; i <= lab->count; i++)
		if (report[i].leader != 0 &&
		    (newest == 0 || report[i].term > report[newest].term))
			newest = i;
	return newest;
}

/* Return the server of a member, or 0 if it is not known. */
static unsigned
server_of(
    const struct lab *lab, const struct leader_report *report, uint64_t member)
{
	for (unsigned i = 1; i <= lab->count; i++)
		if (report[i].member == member)
			return i;
	/* The first members of a group have the IDs of their servers. */
	return member <= lab->count ? (unsigned)member : 0;
}

int
leader_choose(const struct lab *lab,
    const struct leader_report report[LAB_SERVERS_MAX + 1], unsigned *id,
    struct errtext *et)
{
	const struct leader_report *newest =
	    &report[newest_report(lab, report)];
	unsigned leader, ahead = 0;

	if (newest->leader == 0)
		return errtext(et, -ESRCH, "no leader is known");
	leader = server_of(lab, report, newest->leader);
	if (leader == 0)
		return errtext(et, -ESRCH,
		    "no leader is known: member %" PRIu64 " does not respond",
		    newest->leader);
	if (report[leader].member != 0 &&
	    report[leader].leader != newest->leader)
		return errtext(et, -ESRCH,
		    "no leader is known: server %u has stepped down", leader);
	for (unsigned i = 1; i <= lab->count; i++)
		ahead += report[i].term > newest->term;
	/* A single server with a higher term may be cut off from the others. */
	if (ahead * 2 > newest->members)
		return errtext(et, -ESRCH,
		    "no leader is known: server %u led term %" PRIu64
		    ", but a majority is in a later term",
		    leader, newest->term);
	*id = leader;
	return 0;
}

/* Return true if a majority of the group names the same server as leader. */
static bool
has_agreement(const struct lab *lab, const struct leader_report *report)
{
	const struct leader_report *newest =
	    &report[newest_report(lab, report)];
	unsigned count = 0;

	for (unsigned i = 1; i <= lab->count; i++)
		count += report[i].term == newest->term &&
			 report[i].leader == newest->leader;
	return newest->leader != 0 && count * 2 > newest->members &&
	       server_of(lab, report, newest->leader) != 0;
}

/*
 * Return true if the server's process can respond.  Waiting for a suspended
 * server would delay the fault.  The fault `cpu` suspends a server only
 * briefly, so ask that server if the lab has no other.
 */
static bool
can_respond(const struct lab *lab, unsigned id)
{
	uint64_t start;
	char state;
	pid_t pid;

	return lab_has(lab, id) && lab_pid(lab, id, &pid, &start) == 0 &&
	       proc_start(pid, &state, &start) == 0 &&
	       (state != 'T' || lab_size(lab) == 1);
}

static uint64_t
number_of(const json_t *status, const char *key)
{
	return (uint64_t)json_integer_value(json_object_get(status, key));
}

/* Ask one server.  If raftctl fails, put its message into `why`. */
static struct leader_report
ask_server(const struct lab *lab, const char *raftctl, unsigned id,
    const char *limit, struct errtext *why)
{
	static char out[STATUS_LEN_MAX];
	const char *argv[] = {raftctl, "-s", lab->server[id].client, "-t",
	    limit, "-j", "status", NULL};
	struct spawn with = {
	    .hold_fd = -1, .out = out, .out_size = sizeof(out)};
	struct leader_report report = {0};
	const char *message = "raftctl printed no status";
	json_t *j = NULL;

	if (spawn_wait(&with, argv) >= 0 && strchr(out, '{') != NULL)
		j = json_loads(strchr(out, '{'), JSON_DISABLE_EOF_CHECK, NULL);
	report.member = number_of(j, "id");
	if (report.member != 0) {
		report.term = number_of(j, "term");
		report.leader = number_of(j, "leader");
		report.members = number_of(j, "members");
	} else {
		(void)json_unpack(j, "{s:{s:s}}", "error", "message", &message);
		(void)errtext(why, -ESRCH, "server %u: %s", id, message);
	}
	json_decref(j);
	return report;
}

/*
 * Ask the servers that have not responded yet, until a majority agrees.  Return
 * the number of new responses.
 */
static unsigned
ask_servers(const struct lab *lab, const char *raftctl, const char *limit,
    struct leader_report *report, struct errtext *why)
{
	unsigned responses = 0;

	for (unsigned i = 1; i <= lab->count && !has_agreement(lab, report);
	     i++) {
		if (report[i].member != 0 || !can_respond(lab, i))
			continue;
		report[i] = ask_server(lab, raftctl, i, limit, why);
		responses += report[i].member != 0;
	}
	return responses;
}

int
leader_find(const struct lab *lab, const char *raftctl, unsigned *id,
    struct errtext *et)
{
	struct leader_report report[LAB_SERVERS_MAX + 1] = {0};
	struct errtext why = {"all servers are down or suspended"};
	unsigned responses, leader = 0;
	uint64_t start;
	pid_t pid;
	int ret;

	/* Wait only briefly at first, because the wait delays the fault. */
	responses = ask_servers(lab, raftctl, "200ms", report, &why);
	responses += ask_servers(lab, raftctl, "3s", report, &why);
	if (responses == 0)
		return errtext(et, -ESRCH, "no leader is known: %s", why.text);
	ret = leader_choose(lab, report, &leader, et);
	if (ret < 0)
		return ret;
	if (lab_pid(lab, leader, &pid, &start) < 0)
		return errtext(et, -ESRCH,
		    "no leader is known: server %u led, but is not running",
		    leader);
	*id = leader;
	return 0;
}

/* Return the first item of a list of servers that is the word, or NULL. */
static char *
find_word(char *list)
{
	for (char *item = list;; item++) {
		size_t len = strcspn(item, SEPARATORS);

		if (len == WORD_LEN && memcmp(item, WORD, len) == 0)
			return item;
		item += len;
		if (*item == '\0')
			return NULL;
	}
}

void
leader_replace(int argc, char *const argv[], unsigned id)
{
	for (int i = 0; i < argc; i++)
		for (char *at = find_word(argv[i]); at != NULL;
		     at = find_word(at)) {
			const char *rest = at + WORD_LEN;
			int len = snprintf(at, WORD_LEN, "%u", id);

			memmove(at + len, rest, strlen(rest) + 1);
		}
}

int
leader_resolve(const struct lab *lab, int argc, char *const argv[],
    unsigned *id, struct errtext *et)
{
	char raftctl[PATH_MAX];
	bool has_word = false;
	int ret;

	for (int i = 0; i < argc; i++)
		has_word = has_word || find_word(argv[i]) != NULL;
	if (!has_word) {
		*id = 0;
		return 0;
	}
	(void)self_program("raftctl", raftctl);
	ret = leader_find(lab, raftctl, id, et);
	if (ret == 0)
		leader_replace(argc, argv, *id);
	return ret;
}

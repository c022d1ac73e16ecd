/*
 * member_faults.c - faults that change the members of a cluster.
 *
 * These faults run raftctl(1) and raftlab(1), as an operator would.  Each
 * change, and its reversal, therefore uses a joint configuration.
 */
#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "faults/kinds/fault.h"
#include "faults/lab/spawn.h"
#include "raftctl/lib/program/program_files.h"
#include "raftctl/lib/wire/wire.h"

#define LIMIT "30s"

/*
 * Return true if a majority is running.  Without a majority, a membership
 * change would block.
 */
static bool
has_majority(const struct lab *lab)
{
	unsigned running = 0;
	uint64_t start;
	pid_t pid;

	for (unsigned id = 1; id <= lab->count; id++)
		running += lab_pid(lab, id, &pid, &start) == 0;
	return running * 2 > lab_size(lab);
}

/* Parse the error that `raftctl -j` prints after its progress messages. */
static void
read_error(const char *out, int status, struct wire_error *e)
{
	const char *at = strstr(out, "{\"error\"");
	json_t *j =
	    at == NULL ? NULL : json_loads(at, JSON_DISABLE_EOF_CHECK, NULL);
	const char *message = NULL, *reason;
	json_t *why = NULL;

	(void)json_unpack(
	    j, "{s:{s:s, s?o}}", "error", "message", &message, "reason", &why);
	reason = json_string_value(why);
	*e = (struct wire_error){.status = WIRE_BUG};
	if (message != NULL)
		(void)snprintf(e->message, sizeof(e->message), "%s", message);
	else
		(void)snprintf(e->message, sizeof(e->message),
		    "raftctl exited with status %d: %.150s", status, out);
	if (reason != NULL)
		e->reason = wire_reason_by_id(mp_span(reason, strlen(reason)));
	json_decref(j);
}

/*
 * Run "raftctl COMMAND OPTION ID" for Raft group 1.  If the change is refused,
 * set *reason, unless `reason` is NULL.
 */
static int
change_member(const struct lab_faults *s, const char *command,
    const char *option, unsigned id, enum wire_reason *reason,
    struct errtext *et)
{
	char path[PATH_MAX], number[16], at[LAB_ENDPOINTS_MAX], out[8192] = "";
	const char *argv[] = {path, "-j", "-s", at, "-g", "1", "-t", LIMIT,
	    command, option, number, NULL};
	struct spawn with = {.hold_fd = -1,
	    .is_ours = true,
	    .out = out,
	    .out_size = sizeof(out)};
	struct wire_error e;
	int status;

	if (!has_majority(&s->lab))
		return errtext(et, -EBUSY,
		    "cannot %s server %u: a majority of the servers must be "
		    "running",
		    command, id);
	lab_endpoints(&s->lab, at);
	(void)self_program("raftctl", path);
	(void)snprintf(number, sizeof(number), "%u", id);
	status = spawn_wait(&with, argv);
	if (status == 0)
		return 0;
	read_error(out, status, &e);
	if (reason != NULL)
		*reason = e.reason;
	return errtext(
	    et, -EBUSY, "cannot %s server %u: %.180s", command, id, e.message);
}

int
demote_apply(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	/* This dry run fails if the server is already a learner, for example
	 * because of another fault.  In this case, there is nothing to undo. */
	int ret = change_member(s, "demote", "-n", f->server, NULL, et);

	if (ret < 0)
		return ret;
	(void)snprintf(f->undo, sizeof(f->undo), "promote");
	if ((ret = journal_put(s, f, et)) < 0)
		return ret;
	return change_member(s, "demote", "-w", f->server, NULL, et);
}

int
demote_undo(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	enum wire_reason reason = WIRE_REASON_NONE;
	struct errtext why = {""};
	int ret;

	if (f->undo[0] == '\0')
		return 0;
	ret = change_member(s, "promote", "-w", f->server, &reason, &why);
	/* This error means that the server is still a voter.  The demotion did
	 * not take place, so there is nothing to undo. */
	if (ret < 0 && reason == WIRE_REASON_VOTES)
		return 0;
	return ret < 0 ? errtext(et, ret, "%s", why.text) : 0;
}

/* ---- add, remove and replace servers ------------------------------------ */

/* Return 1 if the server is a member, otherwise 0. */
static int
is_member(const struct lab_faults *s, unsigned id, struct errtext *et)
{
	static char out[65536];
	char path[PATH_MAX], at[LAB_ENDPOINTS_MAX], *rest, *line;
	const char *argv[] = {
	    path, "-s", at, "-g", "1", "-t", LIMIT, "members", "-j", NULL};
	struct spawn with = {.hold_fd = -1,
	    .is_ours = true,
	    .out = out,
	    .out_size = sizeof(out)};
	json_int_t number;
	int found = 0;
	json_t *j;

	lab_endpoints(&s->lab, at);
	(void)self_program("raftctl", path);
	if (!has_majority(&s->lab) || spawn_wait(&with, argv) != 0)
		return errtext(et, -EBUSY, "cannot read the list of members");
	for (line = strtok_r(out, "\n", &rest); line != NULL;
	     line = strtok_r(NULL, "\n", &rest)) {
		j = json_loads(line, 0, NULL);
		if (json_unpack(j, "{s:I}", "id", &number) == 0 &&
		    number == (json_int_t)id)
			found = 1;
		json_decref(j);
	}
	return found;
}

/* Check that a new server can be added. */
static int
check_join(const struct lab_faults *s, struct errtext *et)
{
	if (!has_majority(&s->lab))
		return errtext(
		    et, -EBUSY, "a majority of the servers must be running");
	if (s->lab.count < LAB_SERVERS_MAX)
		return 0;
	return errtext(et, -EBUSY,
	    "no server ID left: the highest is %d, and IDs are not reused",
	    LAB_SERVERS_MAX);
}

/*
 * Add a new server.  Write its ID to the journal first, so that the undo
 * function can remove the server even if this function fails halfway.
 */
static int
add_server(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	int ret = check_join(s, et);

	if (ret < 0)
		return ret;
	(void)snprintf(f->word, sizeof(f->word), "%u", s->lab.count + 1);
	ret = journal_put(s, f, et);
	if (ret == 0)
		ret = raftlab_run(s, "add", 0, et);
	return ret;
}

/* Remove the server that add_server() added, if there is one. */
static int
remove_added_server(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	unsigned id = (unsigned)strtoul(f->word, NULL, 10);
	int ret = lab_read_again(&s->lab, et);

	if (ret < 0 || id == 0 || !lab_has(&s->lab, id))
		return ret;
	if (!has_majority(&s->lab))
		return errtext(et, -EBUSY,
		    "cannot remove server %u: a majority of the servers must "
		    "be running",
		    id);
	return raftlab_run(s, "remove", id, et);
}

int
add_apply(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	int ret = add_server(s, f, et);

	if (ret < 0)
		return ret;
	f->server = (unsigned)strtoul(f->word, NULL, 10);
	(void)snprintf(f->detail, sizeof(f->detail), "%.16s", f->word);
	return lab_read_again(&s->lab, et);
}

int
add_undo(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	return remove_added_server(s, f, et);
}

int
remove_apply(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	/* ending this fault adds a new server, so check now that a server can
	 * be added */
	int ret = check_join(s, et);

	if (ret < 0)
		return ret;
	(void)snprintf(f->undo, sizeof(f->undo), "add");
	if ((ret = journal_put(s, f, et)) < 0)
		return ret;
	return raftlab_run(s, "remove", f->server, et);
}

int
remove_undo(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	int ret = lab_read_again(&s->lab, et);

	if (ret < 0 || f->undo[0] == '\0')
		return ret;
	/* If the removal was interrupted, the server still exists. */
	if (lab_has(&s->lab, f->server)) {
		ret = is_member(s, f->server, et);
		if (ret != 0)
			return ret < 0 ? ret : 0;
		ret = raftlab_run(s, "remove", f->server, et);
	}
	/* An earlier attempt to undo this fault may have added a server before
	 * it was killed.  Remove that server first. */
	if (ret == 0)
		ret = remove_added_server(s, f, et);
	return ret < 0 ? ret : add_server(s, f, et);
}

int
replace_apply(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	int ret = check_join(s, et);

	return ret < 0 ? ret : raftlab_run(s, "replace", f->server, et);
}

/* Do nothing: the replacement of a server is permanent. */
int
replace_undo(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	(void)s;
	(void)f;
	(void)et;
	return 0;
}

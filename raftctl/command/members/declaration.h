/*
 * declaration.h - the file that declares the members for `reconcile`.
 *
 * The user can change the file at any time, so the caller reads it again before
 * each decision.  raftctl-members(1) documents the format.
 */
#ifndef RAFTCTL_COMMAND_MEMBERS_DECLARATION_H
#define RAFTCTL_COMMAND_MEMBERS_DECLARATION_H

#include "raftctl/command/members/voters/member_list.h"

struct declared {
	uint64_t id, priority;
	char address[128], name[64], zone[32];
	bool voter;
	bool has_name, has_zone, has_priority; /* the key is in the file */
};

struct declaration {
	struct declared member[MEMBERS_MAX];
	unsigned count;
	uint64_t cooldown_ms; /* shortest time between two changes */
	/* allow at most `rate` changes within `rate_ms` milliseconds; a rate of
	 * 0 means no limit */
	uint64_t rate, rate_ms;
	/* largest lag, in entries, at which a learner counts as caught up */
	uint64_t lag_max;
	const char *mode; /* option of member.change, see raftrpc(5) */
};

/* Set `path`, and zero the rest. */
struct declaration_file {
	const char *path; /* "-": standard input */
	bool was_read;
	int status;		    /* result of the last read */
	struct declaration content; /* valid if `status` is negative */
	bool has_warned;	    /* of an unknown key that is still there */
};

/*
 * Read the current content.  Standard input and terminals are read only once.
 * A pipe keeps its content until a writer sends another declaration.  Return a
 * negative number on success.  Otherwise, print the error and return the exit
 * status.
 */
int declaration_read(struct cli *, struct declaration_file *);

#endif

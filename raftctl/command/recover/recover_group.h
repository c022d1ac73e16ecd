/*
 * recover_group.h - decide whether one group needs a recovery, and plan it.
 *
 * The plan names the donor, which is the survivor with the most data.  It also
 * names the lost entries, and the servers that must never start again, see
 * raftkit-recover(5).  These functions print and change nothing.
 */
#ifndef RAFTCTL_COMMAND_RECOVER_RECOVER_GROUP_H
#define RAFTCTL_COMMAND_RECOVER_RECOVER_GROUP_H

#include "raftctl/command/recover/recover_survivor.h"

#define ULL(n) ((unsigned long long)(n))

/* The voters of one configuration. */
struct quorum {
	unsigned voters;
	unsigned left;	     /* voters that can still vote */
	unsigned repairable; /* voters that can vote now or after a repair */
};

enum recovery_verdict {
	RECOVERY_POSSIBLE,
	RECOVERY_NOT_NEEDED, /* a majority has survived */
	RECOVERY_BLOCKED,    /* a repair must come first, or no log is usable */
	RECOVERY_MIXED,	     /* the survivors do not belong together */
};

struct recovery {
	struct survivor s[SURVIVORS_MAX];
	unsigned count;
	struct survivor *donor; /* NULL: no log is usable, or RECOVERY_MIXED */
	/* highest log index that is known to be committed */
	uint64_t committed;
	/* `old` is used only in a joint configuration */
	struct quorum now, old;
	enum recovery_verdict verdict;
	char refusal[256]; /* reason for any verdict but RECOVERY_POSSIBLE */
};

/* Choose the donor, and set the verdict.  Call read_survivors() first. */
void recovery_decide(struct recovery *);

/* The next functions need a donor. */

/* Return the peer address of a member in the donor's log, or "". */
const char *recovery_find_address(const struct recovery *, uint64_t id);
/* Return true if the donor's log lists a member with this ID. */
bool recovery_had_member(const struct recovery *, uint64_t id);
/*
 * Return the last index that a repair can restore.  Return 0 if the donor has
 * that entry already.
 */
uint64_t recovery_repairable_index(const struct recovery *);
/*
 * Return true if a plan from this survivor alone loses nothing: no other one
 * has more entries, and the others cannot commit any without it.
 */
bool recovery_needs_only(const struct recovery *, const struct survivor *);
/* Return the plan, or NULL if getrandom(2) fails. */
json_t *recovery_plan(const struct recovery *);

#endif

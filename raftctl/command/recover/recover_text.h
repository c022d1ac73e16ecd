/*
 * recover_text.h - the result of `recover plan`, and its description as text.
 */
#ifndef RAFTCTL_COMMAND_RECOVER_RECOVER_TEXT_H
#define RAFTCTL_COMMAND_RECOVER_RECOVER_TEXT_H

#include "raftctl/command/recover/recover_survivor.h"

#define ULL(n) ((unsigned long long)(n))

/* The voters of one configuration. */
struct quorum {
	unsigned voters;
	unsigned left;	     /* voters that can still vote */
	unsigned repairable; /* voters that can vote now or after a repair */
};

struct recovery {
	struct survivor s[SURVIVORS_MAX];
	unsigned count;
	struct survivor *donor;
	/* highest log index that is known to be committed */
	uint64_t committed;
	/* `old` is used only in a joint configuration */
	struct quorum now, old;
};

/* Print the survivors, the losses and the next steps. */
void recover_print_text(const struct recovery *, json_t *plan);

#endif

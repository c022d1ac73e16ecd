/*
 * command_form.h - the meaning of a command's operands, for completion and for
 * options that follow operands.
 */
#ifndef RAFTCTL_CLI_COMMAND_FORM_H
#define RAFTCTL_CLI_COMMAND_FORM_H

/* The objects that an operand can name. */
enum operand_kind {
	NOTHING,
	KEYS,
	MEMBERS,
	LEASES,
	LOCKS,
	GROUPS,
	TOPICS,	      /* of all groups, unless -g selects one */
	GROUP_TOPICS, /* of one group */
	QUEUES,
	JOBS,
	FAILED_JOBS,
	USERS,
	CERTIFICATES,
	STEPS, /* of `cert rotate` */
	COMMANDS
};

#define FORM_KINDS 4

/* A command has one form for each verb, and a last form without a verb. */
struct command_form {
	const char *verb; /* the first operand, as in `lease grant` */
	/* The operands after the verb.  The last kind repeats. */
	enum operand_kind kinds[FORM_KINDS];
	/* The positions below begin at 1 and count the verb; 0 means none. */
	int text_at;	 /* This operand is any text, even "-j". */
	int options_end; /* No option follows this operand. */
};

#endif

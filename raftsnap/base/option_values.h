/*
 * option_values.h - the values of the options.
 */
#ifndef RAFTSNAP_BASE_OPTION_VALUES_H
#define RAFTSNAP_BASE_OPTION_VALUES_H

#include <stdbool.h>
#include <stdint.h>

#define TOOL_MEMBERS_MAX 16
#define ADVANCE_BY_TIME UINT64_MAX

enum earlier_state_kind {
	MOMENT_NOW,    /* the current state */
	MOMENT_TIME,   /* n: ms since 1970, by the clock in the log */
	MOMENT_REV,    /* n: highest revision that the state may have */
	MOMENT_INDEX,  /* n: index of the last entry */
	MOMENT_END,    /* the end of the log, even if it is not committed */
	MOMENT_BEFORE, /* key: the entry before its last change */
};

struct moment {
	enum earlier_state_kind kind;
	uint64_t n;
	const char *key;
};

/* The values of the options. */
struct tool_options {
	const char *command; /* name of the command */
	const char *dir;     /* --dir */
	const char *server;  /* --endpoints */
	const char *group;   /* --group */
	const char *id;	     /* --id */
	const char *cluster; /* --cluster */
	const char *topic;   /* --topic */
	const char *as;	     /* --as */
	const char *into;    /* --into */
	/* arguments of --member, terminated by NULL */
	const char *member[TOOL_MEMBERS_MAX + 1];
	uint64_t advance;    /* --advance */
	uint64_t start_ms;   /* --start; 0: not set */
	uint64_t timeout_ms; /* --timeout */
	uint64_t part_len;   /* --part-size; 0: not set */
	struct moment at;    /* --at */
	bool all;	     /* --all, --streams or --no-streams */
	bool streams;	     /* --streams */
	bool no_streams;     /* --no-streams */
	bool partial;	     /* --partial */
	bool newest;	     /* --newest */
	bool skip_offsets;   /* --skip-offsets */
	bool secrets;	     /* --secrets */
	bool skip_leased;    /* --skip-leased */
	bool permanent;	     /* --permanent */
	bool reuse_offsets;  /* --reuse-offsets */
	bool json;	     /* --json */
	bool zero;	     /* --zero */
};
extern struct tool_options snaptool;

/*
 * Return true if --dir or --endpoints selects the source.  The command then has
 * no operand for the input file.
 */
bool snaptool_has_source(void);
/* Return the name of the option that has set `all`. */
const char *snaptool_all_option(void);

#endif

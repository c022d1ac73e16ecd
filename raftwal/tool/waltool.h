/*
 * waltool.h - the program raftwal: options and commands.
 */
#ifndef RAFTWAL_TOOL_WALTOOL_H
#define RAFTWAL_TOOL_WALTOOL_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/program/command_table.h"
#include "raftctl/lib/program/output/output.h"
#include "raftwal/file/disk.h"
#include "raftwal/tool/show/record_clock.h"
#include "raftwal/tool/show/show.h"

/* The options that a command accepts, as bits. */
enum tool_option {
	OPTION_RANGE = 1, /* --from --to --type */
	OPTION_FOLLOW = 2,
	OPTION_COUNT = 4,
	OPTION_ENCODING = 8,
	OPTION_RAW = 16, /* -o raw */
	OPTION_WRITE = 32,
	OPTION_PLAN = 64, /* --plan --confirm */
	OPTION_PEER = 128,
	OPTION_SERVER = 256,
	OPTION_HISTORY = 512,
	DIRS_TWO = 2048, /* takes two directories */
	OPTION_PROGRESS = 4096,
	OPTION_FORCE = 8192,
	OPTION_ALL = 16384,
	OPTION_SECRETS = 32768,
	EACH_GROUP = 65536, /* opens the directories with tool_each_group() */
};

struct tool {
	const struct tool_command *command;
	const char *dir, *dir2;
	/* "groups/NUMBER/" in a further group of tool_each_group(), or "" */
	char prefix[24];
	struct disk disk, disk2; /* with the archive of a stream group */
	struct disk files;	 /* `disk` without that archive */
	enum output_format output;
	enum output_encoding encoding;
	struct record_table *table; /* NULL: records are printed one by one */
	struct record_clock clock;
	uint64_t from, to;
	const char *group; /* name or number; NULL: that of the directory */
	const char *type;  /* NULL: any */
	uint64_t count;	   /* number of records for the `tail` command */
	const char *plan, *confirm;
	const char *peer;   /* --from-peer */
	const char *server; /* -s */
	bool is_stream;	    /* `disk` is the directory of a stream group */
	bool chose_output;  /* `output` was set by -o or -j */
	bool json_errors;
	bool follow;
	bool write; /* --write: the directory is locked */
	bool all;   /* recover all groups */
	bool history;
	bool force;
	bool secrets; /* print the entries that contain REGISTRY_AUTH */
};

struct tool_command {
	COMMAND_TEXTS;
	unsigned options; /* enum tool_option bits */
	int (*run)(struct tool *);
};

extern const struct tool_command tool_commands[];

typedef int tool_group_cb(struct tool *, void *ctx);
/*
 * Call `cb` with a tool in which the selected group is open.  Without -g,
 * continue with each further group that all directories have, even after an
 * error.  Return the first exit status other than 0.
 */
int tool_each_group(const struct tool *, tool_group_cb *cb, void *ctx);

int run_check(struct tool *);
int run_recover(struct tool *);
int run_repair(struct tool *);
int run_diff(struct tool *);
int run_compact(struct tool *);
int run_export(struct tool *);

/* Read the options, run the command and return the exit status. */
int tool_main(int argc, char **argv);

#endif

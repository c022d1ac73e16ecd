/*
 * append_state.h - the state that the files of `append`, `ask` and `job add`
 * share.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_APPEND_STATE_H
#define RAFTCTL_COMMAND_TOPICS_APPEND_STATE_H

#include "raftctl/command/keys/bulk/write_in_parts.h"
#include "raftctl/command/topics/append_entries.h"
#include "raftctl/command/topics/route/topic_route.h"

/* largest number of entries that a server accepts in a request */
#define BATCH_ENTRIES_MAX 1000
/* size of the queue; what the requests leave over must still fit a round */
#define QUEUE_REQUESTS (ROUND_WRITES_MAX - 1)

struct append {
	struct cli *cli;
	const char *topic, *request_id;
	struct topic_route route;
	bool is_routed; /* the group of the topic was chosen */
	struct cli_if_lock if_lock;
	uint64_t ttl_ms;
	bool has_partition;
	uint64_t partition;
	bool raw_value;
	bool asks;		     /* the command is `ask`, not `append` */
	const struct new_jobs *jobs; /* NULL unless the command is `job add` */
	/* For jobs: the number of blank lines before each queued entry, and
	 * after the last one. */
	uint64_t *blanks;
	char separator; /* of the entries in the input */
	uint64_t lines_read;
	bool only_checks; /* the lines, see check_file() */
	bool is_text;	  /* all of `data` has passed text_check() */
	bool has_warned;  /* of a line that is not text */
	/* queued entries, encoded as MessagePack */
	struct mp_buf values;
	uint32_t count, entries_max;
	/* limit for the size of a request; reduced when the server refuses a
	 * request as too large */
	size_t bytes_max;
	struct write_round round;
	uint64_t sent_ms; /* mono_ms() when the queue was last emptied */
	/* standard input: bytes after the last complete line */
	char *data;
	size_t len, cap;
	size_t scanned; /* length of the part of `data` without a newline */
	/* number of the next line to send; 0: the entry is an operand */
	uint64_t line;
	/* the input is a pipe or a socket, and no time limit is set */
	bool follows;
	bool has_server; /* a server has responded */
};

/* ---- append_requests.c --------------------------------------------------- */

void set_request_limits(struct append *a, bool is_stream);
/*
 * Report that the requests with the next `count` lines have failed.  Return the
 * exit status.
 */
int fail_lines(struct append *a, uint64_t count, const struct wire_error *e);
/*
 * Send all queued entries.  Return a negative number if the command should
 * continue, else the exit status.
 */
int send_queued_entries(struct append *a);
int queue_entry(struct append *a, const void *value, size_t len);

/* ---- append_input.c ------------------------------------------------------ */

/* Append each line of standard input as an entry. */
int append_lines(struct append *a);

#endif

/*
 * stream_tail.h - `tail` for stream groups, see raftkit-streams(7).
 *
 * The command prints records in offset order, from one partition or from all
 * partitions of a topic.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_TAIL_STREAM_TAIL_H
#define RAFTCTL_COMMAND_TOPICS_TAIL_STREAM_TAIL_H

#include "raftctl/cli/cli.h"
#include "raftctl/command/topics/route/topic_route.h"

struct stream_tail_options {
	struct cli *cli;
	const char *topic;
	struct topic_route *route; /* the groups to read, if -g selects none */
	/* The position is stored on the servers under the name `reader`, or in
	 * the file `cursor`.  Each is NULL if not used. */
	const char *reader, *cursor;
	const char *from; /* an offset, an age or a time; NULL: not given */
	uint64_t lines;	  /* argument of -n, or 0 if not given */
	bool only_new;	  /* skip all existing records */
	bool all;
	bool follow;	    /* wait for new records */
	bool resync;	    /* continue if unread records are lost */
	uint64_t partition; /* UINT64_MAX: all */
	/* number of records left to print, or UINT64_MAX for no limit */
	uint64_t left;
	char **handler; /* command to run for each record, or NULL */
};

/*
 * Return 1 if the selected group is a stream group, and 0 if it is a key-value
 * group.  After an error, print it, set cli->status to the exit status, and
 * return a negative number.
 */
int is_stream_group(struct cli *);
/* Print the records, and return the exit status. */
int tail_stream(const struct stream_tail_options *);

#endif

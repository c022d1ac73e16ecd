/*
 * timeline.h - the events of a cluster, sorted by time.
 *
 * A timeline is created from the logs of the servers, the faults and actions
 * (see lab_actions.h), and the results of loadgen(1).  A timeline can be saved
 * as JSON, with one event per line, and read again.  raftlab(1) documents the
 * keys.
 *
 * TIMELINE_UP to TIMELINE_DOWN are the states of a server.  Each state lasts
 * until the next state of this server begins.
 */
#ifndef FAULTS_VIEW_TIMELINE_H
#define FAULTS_VIEW_TIMELINE_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "raftctl/lib/base/errtext.h"

#define TIMELINE_OPEN INT64_MAX /* value of `until` if an event has no end */

enum timeline_what {
	TIMELINE_UP,	   /* the server started and knows no leader yet */
	TIMELINE_FOLLOWER, /* `peer` is the leader; 0: none is known */
	TIMELINE_PRECANDIDATE,
	TIMELINE_CANDIDATE,
	TIMELINE_LEADER,
	TIMELINE_DOWN,
	TIMELINE_VOTE,	 /* the server voted for `peer` */
	TIMELINE_CONFIG, /* `text`: the voters; `first`: index of the entry */
	/* the leader `peer` replaced the entries from `first` to `last` */
	TIMELINE_REPLACED,
	TIMELINE_SNAPSHOT, /* a snapshot replaced the log up to `last` */
	TIMELINE_FAULT,	   /* `text`: name of the fault */
	/* `server` lost its leadership at time `at`; `peer` became leader at
	 * time `until` */
	TIMELINE_LOST,
	TIMELINE_OUTAGE, /* no client write succeeded */
	/* timeline_omit() dropped the events that ended before `until` */
	TIMELINE_OMITTED,
	TIMELINE_END, /* the recording ends */
	TIMELINE_WHATS
};

struct timeline_moment {
	int64_t at, until; /* milliseconds since 1970 */
	enum timeline_what what;
	unsigned server, peer; /* IDs of servers, or 0 */
	uint64_t term, first, last;
	size_t order; /* position in the input, to sort equal times */
	char text[200];
};

struct timeline {
	char name[200];
	struct timeline_moment *moment; /* sorted by time */
	size_t count;
	int64_t begin, end;
	int64_t since;	  /* `begin`, or later after timeline_omit() */
	unsigned servers; /* highest ID */
};

/*
 * Read the directory of a lab, or a file that timeline_save() wrote.  `group`
 * is the Raft group whose log messages are used.  -ENOENT: the path does not
 * exist; -EBADMSG: it is neither a lab nor a timeline.
 */
int timeline_read(
    struct timeline *, const char *path, uint32_t group, struct errtext *);
/*
 * Read the results of `loadgen run`, and add the outages that began during the
 * timeline.  Return the number of results in the file, or an error.
 */
int timeline_clients(struct timeline *, const char *path, struct errtext *);
/*
 * Drop the events that ended before time `since`.  The other events keep their
 * times.  Return 0 or -ENOMEM.
 */
int timeline_omit(struct timeline *, int64_t since);
int timeline_save(const struct timeline *, FILE *);
void timeline_release(struct timeline *);

/*
 * Describe an event in a sentence without its subject, such as "became leader
 * in term 7".
 */
void timeline_describe(const struct timeline_moment *, char *text, size_t size);
/*
 * Return the end of an event, or the end of the timeline if the event has no
 * end.
 */
int64_t timeline_until(const struct timeline *, const struct timeline_moment *);

/*
 * Return the time when the leader that `elected` names was lost, or
 * TIMELINE_OPEN if it still leads.  `elected` is an event of the timeline.
 */
int64_t timeline_leader_end(
    const struct timeline *, const struct timeline_moment *elected);

/* Add an event to a new timeline. */
struct timeline_moment *timeline_add(
    struct timeline *, enum timeline_what, int64_t at, unsigned server);
void timeline_sort(struct timeline *);

#endif

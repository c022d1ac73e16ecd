/*
 * watch_changes.h - report each change of the watched keys once and in order,
 * even after switching to another server.  The commands `watch` and `tail` use
 * this module.
 *
 * The position of a watch (watch_stream.h) may be stored in a file or under a
 * key.  The position moves past a change only after the change was printed, or
 * after the handler for the change has exited with status 0.  From then until
 * the position is stored, signals that end the process are deferred
 * (defer_signals.h).
 *
 * The first line of a position file contains the revision.  The second line
 * contains the number of changes and is omitted if that number is 0.  Earlier
 * releases ignore the second line, so they handle all changes of the unfinished
 * revision again.  The file's origin (position_file.h) is the cluster's ID.
 * For a topic, a space and watch.last_sum follow, and then a space and
 * watch.checked_rev unless it is 0.
 */
#ifndef RAFTCTL_COMMAND_KEYS_WATCH_WATCH_CHANGES_H
#define RAFTCTL_COMMAND_KEYS_WATCH_WATCH_CHANGES_H

#include <time.h>

#include "raftctl/cli/cli.h"
#include "raftctl/command/keys/watch/position_file.h"
#include "raftctl/lib/client/tasks/watch_stream.h"

/* "RRRRRRRRRRRRRRRR-NNNN", see `append` in raftrpc(5) */
#define ENTRY_ID_LEN 21

/* Events that wait for the handler, see watch_batch.h. */
struct watch_batch {
	uint64_t count;
	struct mp_buf lines;	  /* the events as JSON lines */
	json_t *last;		  /* newest event; NULL: no run is due */
	struct mp_buf last_raw;	  /* newest event, as the server sent it */
	struct timespec begun_at; /* time of the first event */
};

struct watch {
	/* ---- set by the command, before watch_run() ---- */
	struct cli *cli;
	const char *key;
	bool prefix;
	const char *cursor;	  /* file that stores the position, or NULL */
	const char *position_key; /* key that stores the position, or NULL */
	/* command to run for each change, or NULL to call handle_change() */
	char **handler;
	bool initial; /* report existing keys first */
	/* Continue after a loss: report all keys again if changes were
	 * compacted, or skip the lost entries of a topic. */
	bool resync;
	bool only_existing; /* stop after the existing keys */
	/* If true, `key` is the name of a topic, followed by '/'.  In that
	 * case, only the records that `append` has written count as new
	 * entries, and the position is the ID of an entry. */
	bool is_topic;
	/* An empty topic gives the cursor a checked revision. */
	bool saves_empty;
	const char *from; /* start key if no position is stored, or NULL */
	bool needs_from;  /* the deletion of that entry is a loss */
	struct watch_stream stream; /* the command may set its `since` */
	/* changes still to report, or UINT64_MAX for no limit */
	uint64_t left;
	uint64_t stall_ms, progress_ms;
	/* If not 0, run the handler once per batch, and count batches in
	 * `left`.  Topics do not support batches. */
	uint64_t settle_ms;
	/* Process a change.  An event of type "sync", "progress" or "compacted"
	 * reports the status of the watch instead of a change.  The caller
	 * keeps ownership of `event`.  Return a negative number if the command
	 * should continue, else the exit status.  This may be NULL if there is
	 * a print_change(). */
	int (*handle_change)(struct watch *, json_t *event);
	/* Print the change in `raw` instead of handle_change(); do not flush.
	 * A listed key is a record instead of an event.  This may be NULL. */
	void (*print_change)(struct watch *, bool is_listed);
	/* Like handle_change(), but for changes in a topic that are not new
	 * entries.  If NULL, such changes are ignored. */
	int (*handle_other)(struct watch *, json_t *event);
	/* Do idle work when no notification from the server is pending.  The
	 * callback may reduce *wait_ms, the time until its next call.  This
	 * field may be NULL. */
	int (*handle_idle)(struct watch *, uint64_t *wait_ms);
	/* Write the standard input of a handler. */
	bool (*write_input)(const struct watch *, json_t *event, FILE *);
	/* The current change as the server sent it: a map with the fields "key"
	 * and "value".  `raw` is not valid during status events such as
	 * "sync". */
	struct mp_span raw;

	/* ---- internal ---- */
	struct watch_batch batch;
	struct position_draft draft;
	bool stores_position; /* in a file, under a key, or in another way */
	bool synced;	      /* "sync" was reported */
	bool has_resumed;     /* in a topic, at a stored position */
	bool has_handled;     /* a change or an entry was handled */
	/* changes were handled since the position was stored */
	bool is_unsaved;
	/* signal that ends this process, or 0 */
	int end_signal;
	bool had_terminal; /* only the handler has received that signal */
	char last_id[ENTRY_ID_LEN + 1];	  /* last handled entry, or "" */
	char stored_id[ENTRY_ID_LEN + 1]; /* in position_key, or "" */
	bool has_stored_id;		  /* that key exists */
	uint64_t last_sum;    /* its topic_entry_sum(); 0: unknown */
	uint64_t checked_rev; /* see topic_position.h; 0: there is none */
	/* subscriptions in a row whose position was not confirmed */
	unsigned doubts;
	/* The topic may have run empty: the entry at a position is gone. */
	bool was_emptied;
	bool begun;	      /* a server has accepted the watch before */
	bool outage_reported; /* no server responds, and this was reported */
	/* times of the last reported progress and of the last change */
	struct timespec progress_at, event_at;
};

/* Return the milliseconds elapsed since the given CLOCK_MONOTONIC time. */
uint64_t elapsed_ms(const struct timespec *);
/*
 * Set w->resync from the argument of --on-compacted.  Return a negative number
 * if the command should continue, else the exit status.
 */
int watch_parse_on_compacted(struct watch *, const char *);
/*
 * Report that a reader of a topic would miss entries.  With w->resync, warn and
 * return a negative number.  Otherwise, fail and return the exit status.
 */
__attribute__((format(printf, 2, 3))) int watch_report_loss(
    const struct watch *, const char *fmt, ...);
/* Report, in the same way, `count` deleted entries; UINT64_MAX: unknown. */
int watch_report_deleted(const struct watch *, struct mp_span topic,
    uint64_t count, const char *where);
/* Report that another process uses the reader, and return the exit status. */
int watch_fail_shared(const struct watch *, const char *reader);
/* Watch the changes, and return the exit status. */
int watch_run(struct watch *);
/*
 * Run the handler for an event, and retry until the handler succeeds.  Later
 * events are delayed until then.  Do not retry after exit status 126 or 127, or
 * after a signal that ends this process.  Return a negative number if the
 * command should continue, else the exit status.
 */
int watch_run_handler(struct watch *, json_t *event);
/*
 * Raise the signal that was deferred, or that arrived while a handler ran, if
 * any.  Call this after the position was stored.
 */
void watch_raise_signal(const struct watch *);
/* Return a field of the current change, such as "key", or an empty span. */
struct mp_span watch_get_bytes(const struct watch *, const char *name);
/*
 * Write the value of the current change and a newline, as the standard input of
 * a handler.
 */
bool watch_write_value(const struct watch *, json_t *event, FILE *);
/* Return the ID of the current entry, or "" if the change is not an entry. */
const char *watch_entry_id(const struct watch *, char id[ENTRY_ID_LEN + 1]);

#endif

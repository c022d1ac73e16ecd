/*
 * watches.h - streams of etcd's Watch, and the checks of their responses.
 *
 * A writer changes a few keys in three zones, often many in one revision.  An
 * administrator changes the zones that the watchers may read, and the table of
 * users, which interrupts all watches.
 *
 *	watch_workload.c	the writer, the administrator, and the committed
 *				changes
 *	watch_streams.c		clients that create and cancel watches
 *	check_watches.c		compare responses with the committed changes
 */
#ifndef TESTS_SIM_GATEWAYS_WATCHES_WATCHES_H
#define TESTS_SIM_GATEWAYS_WATCHES_WATCHES_H

#include "tests/sim/gateways/rights/rights.h"

#define ZONE_KEYS 20 /* "za/a" to "za/t" */
#define WATCHED_KEYS (ZONES * ZONE_KEYS)
#define WATCHER_NAME "cn:watcher"
/* a client that may always read, and shares sources with the other */
#define TRUSTED_NAME "cn:trusted"

/* The keys after a revision.  A set of keys has one bit for each key. */
struct revision {
	uint64_t changed;
	uint64_t mod_rev[WATCHED_KEYS]; /* 0: the key does not exist */
};

struct watch_history {
	struct world *world;
	struct fsm *store;
	struct revision *revision; /* by number, up to `rev` */
	size_t cap;
	uint64_t rev;
	unsigned readable; /* zones that the watchers may read now */
	/* for each zone: the revision when the right was last removed, and the
	 * time when it was last granted */
	uint64_t removed_rev[ZONES], granted_ns[ZONES];
	unsigned stream_count;
	bool is_writing;
};

/* A watch, as its client knows it. */
struct client_watch {
	uint64_t keys; /* the set of keys in its range */
	unsigned zone;
	uint64_t start; /* 0: only new events */
	bool wants_previous, wants_progress, omits_puts;
	uint64_t requested_ns;
	bool is_created, is_canceled; /* is_canceled: by the client */
	bool has_ended;
	uint64_t position; /* no event up to this revision may follow */
	uint64_t reported; /* revision of the last event or progress */
};

enum answer_kind { ANSWER_CREATED, ANSWER_REFUSED, ANSWER_CANCELED };

struct client_stream {
	struct watch_history *history;
	bool is_trusted;
	struct client_watch *watch; /* by ID, from 1 to `last_id` */
	size_t watch_cap, last_id;
	/* the answers that the requests must get, in order */
	struct awaited_answer {
		enum answer_kind kind;
		size_t id;
	} * answer;
	size_t answer_cap, answer_count, answered;
	uint64_t reported; /* the highest revision of an event or progress */
	uint64_t progress; /* of the last notification for all watches */
	bool has_failed;   /* the server has sent an error */
};

extern const struct workload watches_workload;

struct key_name {
	char s[ZONE_LEN + 2];
};

static inline struct key_name
watched_key(unsigned zone, unsigned i)
{
	return (struct key_name){
	    {'z', (char)('a' + zone), '/', (char)('a' + i)}};
}

/* Return the number of a key, or WATCHED_KEYS for other names. */
static inline unsigned
watched_key_number(struct mp_span name)
{
	if (name.len != ZONE_LEN + 1 || zone_of(name) == 0)
		return WATCHED_KEYS;
	return (unsigned)((name.p[1] - 'a') * ZONE_KEYS + name.p[3] - 'a');
}

void run_watch_streams(struct task *, void *history);
/* Check one line of a stream. */
void check_watch_response(struct client_stream *, const char *line, size_t len);

#endif

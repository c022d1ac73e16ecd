/*
 * wire.h - the constants of the protocol: status codes, errors, limits, and
 * versions.
 *
 * Everything here is documented in raftrpc(5). raftd/host/base/message.h
 * describes the messages between servers.
 */
#ifndef RAFTCTL_LIB_WIRE_WIRE_H
#define RAFTCTL_LIB_WIRE_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/feature_level.h"
#include "raftctl/lib/wire/mp.h"

/*
 * Thresholds for reporting a problem.  `raftctl doctor`, the status page of
 * `raftd --http` and the log use the same thresholds.
 */
#define WIRE_SLOW_MS 100  /* duration of a sync or of a round trip */
#define WIRE_CERT_DAYS 14 /* remaining validity of a certificate */

#define WIRE_PROTOCOL 1	    /* version of the client protocol */
#define WIRE_PROTOCOL_MIN 1 /* oldest version that this build supports */
/*
 * When raftd's own processes connect to a server, they send this user name in
 * the `hello` request.  This user has all rights.
 */
#define WIRE_SERVER "raftd"
/* WIRE_SERVER while the access rules have the version that follows this text */
#define WIRE_SERVER_CHECKED WIRE_SERVER "@"

/* The notification that requests wait for their turn, and its interval. */
#define WIRE_WAITING "waiting"
#define WIRE_WAITING_NS 100000000ull
/*
 * A client that closes only its sending side does so right after its last
 * request.  One that closes later than this has usually run out of time.
 */
#define WIRE_HALF_CLOSE_NS 250000000ull

/* Hard limits; raftd can be configured with lower limits. */
#define WIRE_KEY_LEN_MAX 4096
#define WIRE_VALUE_LEN_MAX (64u * 1024 * 1024)
#define WIRE_VALUE_LEN_DEFAULT (1024u * 1024)
/* Extra space that a message needs for its envelope, key and options. */
#define WIRE_OVERHEAD_MAX (64u * 1024)
/* maximum number of records in a response to `list` */
#define WIRE_LIST_LIMIT_MAX 1000
/*
 * A server stops adding records once a `list` response exceeds this length.
 */
#define WIRE_LIST_BYTES_MAX (1u << 20)
/* Limits of the options of keys.usage. */
#define WIRE_DEPTH_MAX 64
#define WIRE_SEPARATOR_LEN_MAX 16
/*
 * Maximum length of a response.  Transactions have the longest responses.  In
 * one transaction, the results for single keys can hold 64 MiB of values in
 * total, and the last record of a range can add another 64 MiB.  The second
 * term of the sum covers the keys and the remaining range records.
 */
#define WIRE_ANSWER_LEN_MAX \
	(2 * (size_t)WIRE_VALUE_LEN_MAX + 16 * (size_t)WIRE_LIST_BYTES_MAX)

/*
 * The result of a request.  Each comment below starts with the name used in the
 * protocol and in JSON, followed by raftctl's exit status.  Each result belongs
 * to exactly one class: done, not applied (safe to retry), or unknown.
 */
enum wire_status {
	WIRE_OK = 0,
	WIRE_ABSENT,	/* ABSENT 1: no such key */
	WIRE_CONDITION, /* CONDITION 1: a condition was false */
	WIRE_UNKNOWN,	/* UNKNOWN 3: may or may not have been applied */
	WIRE_SESSION,	/* SESSION 3: session expired, outcome unknown */
	WIRE_USAGE,	/* USAGE 64: bad parameters */
	WIRE_TOO_LARGE, /* TOO_LARGE 64: key, value or request too long */
	WIRE_DATA,	/* DATA 65: malformed content */
	WIRE_NO_LEADER, /* NO_LEADER 69: no known leader; not applied */
	WIRE_NO_QUORUM, /* NO_QUORUM 69: the leader has no majority */
	/* UNREACHABLE 69: no server responded; request not sent */
	WIRE_UNREACHABLE,
	WIRE_BUG,	/* BUG 70: internal error */
	WIRE_BUSY,	/* BUSY 75: queue full, not applied */
	WIRE_NOSPACE,	/* NOSPACE 75: disk full, not applied */
	WIRE_STOPPING,	/* STOPPING 75: the server is stopping */
	WIRE_COMPACTED, /* COMPACTED 75: the revision was compacted */
	/* NOT_APPLIED 75: discarded before it reached any log */
	WIRE_NOT_APPLIED,
	/* PROTOCOL 76: invalid message, or unsupported version */
	WIRE_PROTOCOL_ERROR,
	WIRE_METHOD,  /* METHOD 76: no such method */
	WIRE_DENIED,  /* DENIED 77: not allowed */
	WIRE_TIMEOUT, /* TIMEOUT 124: a wait timed out */
	WIRE_STATUS_COUNT
};

struct wire_status_info {
	const char *name; /* such as "NO_LEADER" */
	int exit;	  /* exit status of raftctl, such as 69 */
	bool retry;	  /* not applied, so a retry is safe */
};

/*
 * Return the information about a status, never NULL.  For an unknown status,
 * return the information about WIRE_BUG.
 */
const struct wire_status_info *wire_status_info(enum wire_status);
/* Return WIRE_BUG for an unknown name. */
enum wire_status wire_status_by_name(struct mp_span name);

/*
 * A reason describes an error more precisely than its status, so that programs
 * can handle specific cases.  The code that creates an error sets its reason.
 * The text is only for humans: no program may decide by it.
 */
enum wire_reason {
	WIRE_REASON_NONE,
	/* REUSED: a different request already used this sequence number */
	WIRE_REASON_REUSED,
	WIRE_REASON_BEHIND, /* BEHIND: the new voter has not caught up */
	/* UNSAFE: the change could leave no reachable majority */
	WIRE_REASON_UNSAFE,
	/* TURNED_AWAY: the server to be added refuses our connections */
	WIRE_REASON_TURNED,
	/* NOT_ADDED: the server cannot be added for another reason */
	WIRE_REASON_NOT_ADDED,
	WIRE_REASON_NO_MEMBER, /* NO_MEMBER: no such member */
	WIRE_REASON_VOTES,     /* VOTES: the member is already a voter */
	WIRE_REASON_UNKNOWN,   /* UNKNOWN_WORD: no such method or option */
	WIRE_REASON_GUARD,     /* GUARD: the users have changed, see guard.h */
	/* The others are only for raftkit's own programs. */
	/* UNKNOWN_WORD, but the other kind of group knows the word */
	WIRE_REASON_OTHER_KIND,
	WIRE_REASON_NO_KEYS,	 /* the group has no keys to watch */
	WIRE_REASON_FUTURE,	 /* the server does not have the revision yet */
	WIRE_REASON_UNCOMPACTED, /* a compaction at 0, before any other */
	WIRE_REASON_TWICE,	 /* a transaction writes a key twice */
	WIRE_REASON_OPERATIONS,	 /* too many in all lists of a transaction */
	WIRE_REASON_LEVEL,	 /* the request needs a higher feature level */
	WIRE_REASON_NOT_RUNNING, /* the process of the group is not running */
	WIRE_REASON_REMOVED,	 /* the peer was removed from the cluster */
	WIRE_REASON_FOREIGN,	 /* the peer belongs to another cluster */
	WIRE_REASON_OTHER_ID,	 /* the peer has expected another server */
	WIRE_REASON_NO_LISTENER, /* no process listens on the address */
	WIRE_REASON_NO_ROOM,	 /* the copy of a group does not fit */
	WIRE_REASON_OVERLOADED,	 /* the request has not got its turn */
	WIRE_REASON_DELETIONS,	 /* a transaction deletes too many keys */
	WIRE_REASON_BLOCKED,	 /* the client is shut out, see blocks.h */
	WIRE_REASON_COUNT
};

/*
 * An error.  wire_put_error() encodes it in the format that the client selected
 * in its `hello` request.  One format is [0, "CODE: text"].  The other is a map
 * with the keys "code", "message", "retry", "leader", "cause" and, if known,
 * "reason" and "detail".
 */
struct wire_error {
	enum wire_status status;
	char message[256];
	char leader[128]; /* client address of the leader; "" if unknown */
	/* The original cause, or "".  It is often the address of a server,
	 * followed by the error that this server has sent. */
	char cause[256 + 128];
	enum wire_reason reason;
};

/* Set all fields of an error, and return its status. */
enum wire_status wire_fail(struct wire_error *, enum wire_status,
    enum wire_reason, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));

/* Derive a reason from the text of an error that has arrived without one. */
enum wire_reason wire_reason_of_text(enum wire_status, const char *text);
/*
 * Return true if the error shows that the server runs an earlier release.  Such
 * a server rejects methods or options that were added later.
 */
bool wire_is_older(const char *method, const struct wire_error *);
/* Return the name that raftrpc(5) documents, such as "REUSED", or NULL. */
const char *wire_reason_name(enum wire_reason);
/* Return the name that only raftkit's own programs know, or NULL. */
const char *wire_reason_detail(enum wire_reason);
/* Return the word that identifies a reason: its detail, its name, or "". */
const char *wire_reason_id(enum wire_reason);
/* Return NONE for an unknown word. */
enum wire_reason wire_reason_by_id(struct mp_span id);

/*
 * Copy text to a C string of at most cap - 1 bytes.  Write '?' for each control
 * character or invalid UTF-8 byte.  The result is then safe for terminals and
 * for clients that require valid UTF-8.  Truncate the text before the first
 * character that does not fit.
 */
void wire_copy_text(char *dst, size_t cap, const uint8_t *p, size_t len);

void wire_put_error(struct mp_buf *, const struct wire_error *, bool as_map);
/*
 * Decode an error in either format of wire_put_error().  If neither format
 * matches, the status is WIRE_BUG, and the message describes the bytes.
 */
void wire_read_error(struct mp_span raw, struct wire_error *);

/*
 * Combine an error's message and cause into one text for the user.  If one
 * contains the other, write only the longer one.  Return `text`.
 */
#define WIRE_ERROR_TEXT_MAX 644
const char *wire_error_text(
    const struct wire_error *, char text[WIRE_ERROR_TEXT_MAX]);

#endif

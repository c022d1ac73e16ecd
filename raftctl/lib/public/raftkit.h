/*
 * raftkit.h - libraftkit, the client library of raftkit.
 *
 * libraftkit(3) describes these functions, and the rules for threads and
 * fork(2).  Keys and values are bytes with a length.  Arguments are borrowed
 * until the function returns.  Functions that return an int return an enum
 * raftkit_status, except those that return a descriptor for poll(2).
 */
#ifndef RAFTKIT_H
#define RAFTKIT_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/*
 * After RAFTKIT_UNKNOWN, a write may or may not have been applied.  After each
 * higher status, it was not applied.  Later versions may add higher ones.
 */
enum raftkit_status {
	RAFTKIT_OK = 0,
	RAFTKIT_NO = 1, /* no such key, a false condition, or a taken lock */
	RAFTKIT_UNKNOWN = 2,
	RAFTKIT_UNAVAILABLE = 3, /* a retry is safe, and may succeed */
	RAFTKIT_INVALID = 4,	 /* a bad argument or setting */
	RAFTKIT_DENIED = 5,
	RAFTKIT_COMPACTED = 6, /* the revision was discarded */
	RAFTKIT_TIMEOUT = 7,   /* a wait for a change or a lock has ended */
	RAFTKIT_LOST = 8,      /* a lock or an ephemeral key is lost */
	RAFTKIT_FAILED = 9,    /* out of memory, or any other error */
	RAFTKIT_CANCELLED = 10 /* see raftkit_set_cancel_fd() */
};

struct raftkit;
struct raftkit_ephemeral;
struct raftkit_lock;
struct raftkit_result;
struct raftkit_txn;
struct raftkit_watch;

/* Describe the last status other than RAFTKIT_OK in this thread. */
const char *raftkit_error(void);

/* ---- clients ---------------------------------------------------------- */

/* Create a client without settings.  Return NULL if memory runs out. */
struct raftkit *raftkit_new(void);
void raftkit_free(struct raftkit *);
/* Set endpoints, group, timeout, tls-ca, tls-cert or tls-key. */
int raftkit_set(struct raftkit *, const char *name, const char *value);
/* Read the settings files and the environment; see raftkit-client(5). */
int raftkit_load_settings(struct raftkit *);
/* Cancel the waits for changes and locks while fd is readable; -1: never. */
int raftkit_set_cancel_fd(struct raftkit *, int fd);

/* ---- results ---------------------------------------------------------- */

/*
 * A key and its value.  A NUL follows each, and is not counted in the length.
 * Later versions may add members at the end.
 */
struct raftkit_record {
	const char *key;
	size_t key_len;
	const char *value; /* NULL: the key is absent or was deleted */
	size_t value_len;
	uint64_t create_rev, mod_rev, version, lease;
};

uint64_t raftkit_result_rev(const struct raftkit_result *);
size_t raftkit_result_count(const struct raftkit_result *);
/* Return a record, which belongs to the result, or NULL after the last one. */
const struct raftkit_record *raftkit_result_record(
    const struct raftkit_result *, size_t index);
/* Return the MessagePack value of raftkit_call(). */
const void *raftkit_result_data(const struct raftkit_result *, size_t *len);
void raftkit_result_free(struct raftkit_result *);

/* ---- requests: request_id and rev can be NULL ------------------------- */

int raftkit_get(struct raftkit *, const void *key, size_t key_len,
    struct raftkit_result **);
int raftkit_list(struct raftkit *, const void *prefix, size_t prefix_len,
    struct raftkit_result **);
int raftkit_put(struct raftkit *, const void *key, size_t key_len,
    const void *value, size_t value_len, const char *request_id, uint64_t *rev);
int raftkit_delete(struct raftkit *, const void *key, size_t key_len,
    const char *request_id, uint64_t *rev);

enum raftkit_call_kind {
	RAFTKIT_CALL_READ = 1,	/* changes nothing, so retries are safe */
	RAFTKIT_CALL_WRITE = 2, /* a write that supports sessions */
	RAFTKIT_CALL_ONCE = 3	/* never resent if it may have been applied */
};

/* Call any method of raftrpc(5).  `params` is a MessagePack array. */
int raftkit_call(struct raftkit *, int kind, const char *method,
    const void *params, size_t params_len, const char *request_id,
    struct raftkit_result **);

/* ---- transactions: raftkit_txn_run() reports all errors --------------- */

struct raftkit_txn *raftkit_txn_new(void);
void raftkit_txn_free(struct raftkit_txn *);
void raftkit_txn_if_rev(
    struct raftkit_txn *, const void *key, size_t key_len, uint64_t mod_rev);
void raftkit_txn_if_value(struct raftkit_txn *, const void *key, size_t key_len,
    const void *value, size_t value_len);
void raftkit_txn_if_lock(
    struct raftkit_txn *, const char *name, uint64_t token);
void raftkit_txn_get(struct raftkit_txn *, const void *key, size_t key_len);
void raftkit_txn_put(struct raftkit_txn *, const void *key, size_t key_len,
    const void *value, size_t value_len);
void raftkit_txn_delete(struct raftkit_txn *, const void *key, size_t key_len);
/* Make the following operations run only if a condition is false. */
void raftkit_txn_else(struct raftkit_txn *);
int raftkit_txn_run(struct raftkit *, const struct raftkit_txn *,
    const char *request_id, struct raftkit_result **);

/* ---- watches ---------------------------------------------------------- */

#define RAFTKIT_WATCH_PREFIX 1u
#define RAFTKIT_NOW (~(uint64_t)0)

/* Watch the changes after the revision `since`, or after RAFTKIT_NOW. */
int raftkit_watch_open(struct raftkit *, const void *key, size_t key_len,
    unsigned flags, uint64_t since, struct raftkit_watch **);
/* Return all changes of the next revision. */
int raftkit_watch_next(
    struct raftkit_watch *, uint32_t wait_ms, struct raftkit_result **);
/* Return a descriptor that is readable while a change or an error is queued. */
int raftkit_watch_fd(const struct raftkit_watch *);
void raftkit_watch_close(struct raftkit_watch *);

/* ---- locks ------------------------------------------------------------ */

int raftkit_lock_acquire(struct raftkit *, const char *name, uint32_t ttl_ms,
    uint32_t wait_ms, struct raftkit_lock **);
uint64_t raftkit_lock_token(const struct raftkit_lock *);
/* Return RAFTKIT_OK, RAFTKIT_LOST, or RAFTKIT_NO during a campaign. */
int raftkit_lock_check(struct raftkit_lock *);
/* Return a descriptor for poll(2) that is readable once the lock is lost. */
int raftkit_lock_fd(const struct raftkit_lock *);
/* Give the lock back and free it, whatever the status. */
int raftkit_lock_release(struct raftkit_lock *);

/* ---- elections -------------------------------------------------------- */

/* Request a lock in the background.  Its holder publishes `text`. */
int raftkit_lock_campaign(struct raftkit *, const char *name, const char *text,
    uint32_t ttl_ms, struct raftkit_lock **);
/* Wait until the lock is granted.  It keeps its place in the queue. */
int raftkit_lock_wait(struct raftkit_lock *, uint32_t wait_ms);
/* Return a descriptor that is readable once the campaign has won or failed. */
int raftkit_lock_wait_fd(const struct raftkit_lock *);
/* Get the holder as a record: `value` is its text, and `mod_rev` its token. */
int raftkit_lock_holder(
    struct raftkit *, const char *name, struct raftkit_result **);

/* ---- ephemeral keys --------------------------------------------------- */

/* Set a key that expires after ttl_ms, and renew it in the background. */
int raftkit_ephemeral_put(struct raftkit *, const void *key, size_t key_len,
    const void *value, size_t value_len, uint32_t ttl_ms,
    struct raftkit_ephemeral **);
/* Return RAFTKIT_OK or RAFTKIT_LOST, without a request. */
int raftkit_ephemeral_check(struct raftkit_ephemeral *);
/* Return a descriptor that is readable once the key is lost. */
int raftkit_ephemeral_fd(const struct raftkit_ephemeral *);
/* Delete the key unless it was replaced.  Free it, whatever the status. */
int raftkit_ephemeral_release(struct raftkit_ephemeral *);

#ifdef __cplusplus
}
#endif

#endif

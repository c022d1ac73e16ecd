/*
 * probes.h - measure the latency of watches and locks during a load.
 *
 * Watchers: one client writes the same key every PROBES_EVERY_MS, even if
 * earlier puts are not complete.  All other clients watch this key.  The
 * latency starts when a put is due, and ends when a watcher receives the
 * change.  It therefore includes the duration of the write.
 *
 * Lockers: several clients compete for one lock.  Each client holds the lock
 * for PROBES_EVERY_MS, releases it, and requests it again.  The latency is the
 * time from the release until the next client learns that it holds the lock.
 *
 * All these clients share one dedicated thread.  The thread that runs the load
 * calls the functions below.
 */
#ifndef LOADGEN_LOAD_PROBES_H
#define LOADGEN_LOAD_PROBES_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/wire/mp.h"

/*
 * Maximum number of watchers, and of lockers.  The limit exists because each
 * watcher or locker needs a connection, and a process can often open only 1024
 * files.
 */
#define PROBES_CLIENTS_MAX 500
#define PROBES_EVERY_MS 10
/* a watcher connects to another server if it receives nothing for this time */
#define PROBES_SILENT_MS 1000
#define PROBES_FINISH_MS 10000 /* how long to wait for responses at the end */

struct probes;

/* Return true if a load has written this value to the key of the watchers. */
bool probes_is_own_value(struct mp_span value);

/*
 * Start the watchers and lockers.  The strings must stay valid until
 * probes_free().  Return 0, or -errno with the reason.
 */
int probes_new(const char *endpoints, const char *cluster, const char *prefix,
    unsigned watchers, unsigned lockers, struct probes **, struct errtext *);
/*
 * Wait until all watches have begun, but at most limit_ms.  Return early if
 * *stop is set.
 */
void probes_await(struct probes *, uint32_t limit_ms, const volatile int *stop);
/*
 * Begin and end the measurement.  The results cover the puts that were due
 * between these two calls, and the lock releases in the same period.
 */
void probes_begin(struct probes *);
void probes_end(struct probes *);
/*
 * Stop the thread, and add the measurements to the result.  With watchers, add
 * "watch": {"watchers", "changes", "told", "latency_ms"}.  With lockers, add
 * "lock": {"lockers", "passed", "latency_ms"}.
 */
void probes_finish(struct probes *, json_t *result);
void probes_free(struct probes *);

#endif

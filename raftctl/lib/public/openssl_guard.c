/*
 * openssl_guard.c - share OpenSSL with the program that uses libraftkit.
 */
#include "raftctl/lib/public/openssl_guard.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/*
 * Longest wait for the open guards.  A signal handler that exits or forks may
 * have interrupted one, and a file system may hang.
 */
#define PAUSE_WAIT_S 1
#define GATE_INITIALIZER PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP

/* Each open guard is a reader. */
static pthread_rwlock_t gate = GATE_INITIALIZER;
static _Thread_local bool has_paused;
static atomic_bool has_ended;

/* ---- exit and fork ---------------------------------------------------- */

static void
pause_guards(void)
{
	struct timespec end;

	(void)clock_gettime(CLOCK_REALTIME, &end);
	end.tv_sec += PAUSE_WAIT_S;
	has_paused = pthread_rwlock_timedwrlock(&gate, &end) == 0;
}

static void
resume_guards(void)
{
	if (has_paused)
		(void)pthread_rwlock_unlock(&gate);
}

/* Replace the lock, which names threads of the parent. */
static void
resume_guards_in_child(void)
{
	gate = (pthread_rwlock_t)GATE_INITIALIZER;
}

static void
end_guards(void)
{
	has_ended = true;
	pause_guards();
	resume_guards();
}

void
openssl_guard_init(void)
{
	/* This prevents the cleanup, unless the program has used OpenSSL. */
	(void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
	(void)OPENSSL_atexit(end_guards);
	(void)pthread_atfork(
	    pause_guards, resume_guards, resume_guards_in_child);
}

/* ---- errors ----------------------------------------------------------- */

/* Take the oldest error.  If memory runs out, it loses only its texts. */
static void
save_error(struct saved_error *e)
{
	const char *file = "", *function = "", *text = "";
	int flags = 0;

	e->code = ERR_get_error_all(&file, &e->line, &function, &text, &flags);
	e->file = strdup(file);
	e->function = strdup(function);
	e->text = flags & ERR_TXT_STRING ? strdup(text) : NULL;
}

static void
restore_error(struct saved_error *e)
{
	ERR_new();
	ERR_set_debug(e->file, e->line, e->function);
	ERR_set_error(ERR_GET_LIB(e->code), ERR_GET_REASON(e->code), NULL);
	if (e->text != NULL)
		ERR_add_error_data(1, e->text);
	free(e->file);
	free(e->function);
	free(e->text);
}

bool
openssl_guard_open(struct openssl_guard *g)
{
	(void)pthread_rwlock_rdlock(&gate);
	if (has_ended) {
		(void)pthread_rwlock_unlock(&gate);
		errno = ESHUTDOWN;
		return false;
	}
	g->count = 0;
	while (g->count < OPENSSL_GUARD_ERRORS_MAX && ERR_peek_error() != 0)
		save_error(&g->errors[g->count++]);
	return true;
}

void
openssl_guard_close(struct openssl_guard *g)
{
	const int error = errno;

	if (ERR_peek_error() != 0)
		ERR_clear_error();
	for (unsigned i = 0; i < g->count; i++)
		restore_error(&g->errors[i]);
	(void)pthread_rwlock_unlock(&gate);
	errno = error;
}

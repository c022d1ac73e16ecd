/*
 * neighbours.c - a program for test_library.sh that uses OpenSSL itself, and
 * defines names of libevent and libraftkit.
 */
#include <assert.h>
#include <errno.h>
#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/public/raftkit.h"

static struct raftkit *rk;
static struct raftkit_watch *watch;

int
event_add(void)
{
	abort();
}

void
raftkit_result_free(struct raftkit_result *result)
{
	(void)result;
	abort();
}

static void
expect(int status, int wanted)
{
	assert(status == wanted);
}

/* Use the library after OpenSSL's cleanup, as its threads can. */
static void
after_cleanup(void)
{
	expect(raftkit_set(rk, "timeout", "50ms"), RAFTKIT_OK);
	expect(
	    raftkit_put(rk, "o", 1, "w", 1, NULL, NULL), RAFTKIT_UNAVAILABLE);
	raftkit_watch_close(watch);
	raftkit_free(rk);
}

int
main(void)
{
	const char *file, *text;
	struct raftkit_lock *lock;
	unsigned long first, last;

	expect(atexit(after_cleanup), 0);
	ERR_raise_data(ERR_LIB_USER, 42, "our own");
	ERR_raise(ERR_LIB_SYS, ENOENT);
	first = ERR_peek_error();
	last = ERR_peek_last_error();
	rk = raftkit_new();
	expect(raftkit_load_settings(rk), RAFTKIT_OK);
	expect(
	    raftkit_watch_open(rk, "o", 1, 0, RAFTKIT_NOW, &watch), RAFTKIT_OK);
	expect(raftkit_put(rk, "o", 1, "v", 1, NULL, NULL), RAFTKIT_OK);
	expect(raftkit_lock_acquire(rk, "o", 60000, 0, &lock), RAFTKIT_OK);
	expect(raftkit_lock_release(lock), RAFTKIT_OK);
	return ERR_get_error_all(&file, NULL, NULL, &text, NULL) != first ||
	       strcmp(file, __FILE__) != 0 || strcmp(text, "our own") != 0 ||
	       ERR_get_error() != last || ERR_get_error() != 0;
}

/*
 * openssl_guard.h - share OpenSSL with the program that uses libraftkit.
 *
 * OpenSSL has one queue of errors for each thread, and TLS needs it empty.  A
 * guard sets the program's errors aside for the time of a call.
 *
 * The library's threads can be inside OpenSSL at any time.  OpenSSL's cleanup
 * at exit(3) would free their data, and the child of a fork(2) would inherit
 * their locks.  Both therefore wait until no guard is open.
 */
#ifndef RAFTCTL_LIB_PUBLIC_OPENSSL_GUARD_H
#define RAFTCTL_LIB_PUBLIC_OPENSSL_GUARD_H

#include <stdbool.h>

#define OPENSSL_GUARD_ERRORS_MAX 16 /* size of OpenSSL's queue */

struct openssl_guard {
	unsigned count;
	struct saved_error {
		unsigned long code;
		int line;
		char *file, *function, *text;
	} errors[OPENSSL_GUARD_ERRORS_MAX];
};

/* Prepare the process, once and before the first guard. */
void openssl_guard_init(void);
/*
 * Begin to use OpenSSL.  Guards do not nest.  After OpenSSL's cleanup, return
 * false and set errno.
 */
bool openssl_guard_open(struct openssl_guard *);
/* Restore the program's errors, and leave errno unchanged. */
void openssl_guard_close(struct openssl_guard *);

#endif

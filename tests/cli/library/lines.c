/*
 * lines.c - take a lock, store each line of the input under it, and print the
 * changes that a watch reports.  The program uses only RAFTKIT_1.0.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* The tests use an installation, but the linters have only the source tree. */
#if __has_include(<raftkit.h>)
#include <raftkit.h>
#else
#include "raftctl/lib/public/raftkit.h"
#endif

#define KEY "example/line"
#define LOCK "example"

/* Write the line, but only while the lock has our token. */
static int
store(struct raftkit *rk, struct raftkit_lock *lock, const char *line)
{
	struct raftkit_txn *txn = raftkit_txn_new();
	int status;

	raftkit_txn_if_lock(txn, LOCK, raftkit_lock_token(lock));
	raftkit_txn_put(txn, KEY, strlen(KEY), line, strcspn(line, "\n"));
	status = raftkit_txn_run(rk, txn, NULL, NULL);
	raftkit_txn_free(txn);
	return status;
}

static int
print_change(struct raftkit_watch *watch)
{
	const struct raftkit_record *r;
	struct raftkit_result *result;
	int status = raftkit_watch_next(watch, 60000, &result);

	for (size_t i = 0; i < raftkit_result_count(result); i++) {
		r = raftkit_result_record(result, i);
		printf("revision %" PRIu64 ": %s\n", r->mod_rev,
		    r->value != NULL ? r->value : "(deleted)");
	}
	fflush(stdout);
	raftkit_result_free(result);
	return status;
}

int
main(void)
{
	struct raftkit *rk = raftkit_new();
	struct raftkit_watch *watch = NULL;
	struct raftkit_lock *lock = NULL;
	int status = raftkit_load_settings(rk);
	char line[1024];

	if (status == RAFTKIT_OK)
		status = raftkit_lock_acquire(rk, LOCK, 60000, 10000, &lock);
	if (status == RAFTKIT_OK)
		status = raftkit_watch_open(
		    rk, KEY, strlen(KEY), 0, RAFTKIT_NOW, &watch);
	while (status == RAFTKIT_OK && fgets(line, sizeof(line), stdin)) {
		status = raftkit_lock_check(lock);
		if (status == RAFTKIT_OK)
			status = store(rk, lock, line);
		if (status == RAFTKIT_OK)
			status = print_change(watch);
	}
	if (status != RAFTKIT_OK)
		fprintf(stderr, "example: %s\n", raftkit_error());
	raftkit_watch_close(watch);
	raftkit_lock_release(lock);
	raftkit_free(rk);
	return status == RAFTKIT_OK ? 0 : 1;
}

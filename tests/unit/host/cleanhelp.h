/*
 * cleanhelp.h - observe the cleanings of a server in memory.
 */
#ifndef TESTS_UNIT_HOST_CLEANHELP_H
#define TESTS_UNIT_HOST_CLEANHELP_H

#include "tests/unit/host/quiethelp.h"

#define SECRET "a-personal-secret"
#define RECORD_HOURS (14 * 24 + 1) /* the delay in raftkit-guarantees(7) */

static uint64_t copied; /* bytes of records */

static inline void
count_copies(void *ctx, enum host_log_level severity, const char *fields)
{
	(void)ctx;
	(void)severity;
	if (strncmp(fields, "event=copy ", 11) == 0)
		copied += strtoull(strstr(fields, "bytes=") + 6, NULL, 10);
}

static inline void
start_streams(void)
{
	set_options(true);
	options.snapshot_bytes = 512 * 1024;
	options.wal_segment_size = 128 * 1024;
	event_cb = count_copies;
	copied = 0;
	start_quiet();
}

static inline void
append_kept(unsigned kilobytes)
{
	static char params[21000];

	(void)snprintf(params, sizeof(params), "[`kept`,[`%020000d`]]", 0);
	for (unsigned n = 0; n < kilobytes; n += 20)
		must(&anyone, "append", params);
}

static inline void
delete_secret_topic(void)
{
	must(&anyone, "append", "[`t`,[`" SECRET "`]]");
	must(&anyone, "stream.delete", "[`t`]");
}

/* The snapshots of a stream group contain no records. */
static inline bool
log_has_secret(void)
{
	for (unsigned i = 0; i < MEM_FILES_MAX; i++) {
		const struct mem_name *n = &mem->name[i];
		const struct mem_file *f = &mem->file[n->file];

		if (n->used && !n->is_dir && f->size > 0 &&
		    memmem(f->data, f->size, SECRET, strlen(SECRET)) != NULL)
			return true;
	}
	return false;
}

#endif

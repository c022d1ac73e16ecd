/*
 * line_file.h - append lines to a file of limited size.
 *
 * Several processes can use the same file, because each append holds a lock.
 * Each append opens the file again, so another program may rename, truncate or
 * delete the file at any time.  Nothing is synced.
 *
 * Threads: any; the functions block.
 */
#ifndef RAFTD_SERVER_MONITOR_LINE_FILE_H
#define RAFTD_SERVER_MONITOR_LINE_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

struct line_file_result {
	size_t len;	  /* bytes in the file; they end with a whole line */
	bool has_rotated; /* the full file was renamed to PATH.1 */
	int error;	  /* 0 or -errno */
};

/*
 * Append whole lines, and create the file if it is missing.  If the lines would
 * make the file longer than size_max, first rename it to PATH.1.  The error
 * -EINVAL means that the path is not a regular file.
 */
struct line_file_result line_file_append(
    const char *path, uint64_t size_max, struct mp_span lines);
/* Check that the file can be opened or created.  Return 0 or -errno. */
int line_file_check(const char *path);
/* Return the text for an error of these functions. */
const char *line_file_strerror(int error);

#endif

/*
 * log_sizes.h - estimate how much disk space a part of the log takes.
 *
 * A few samples map indexes to positions.  A position counts all bytes that the
 * log has consumed, including padding.  Only the differences between positions
 * have a meaning.  Between two samples, all entries count as equally large.
 *
 * This module does not access the host.
 */
#ifndef RAFTD_HOST_RECORDS_COPIES_LOG_SIZES_H
#define RAFTD_HOST_RECORDS_COPIES_LOG_SIZES_H

#include <stdint.h>

#define LOG_SAMPLES_MAX 128

/* The entry `index` begins at `position`. */
struct log_sample {
	uint64_t index, position;
};

/* A zeroed struct has no samples. */
struct log_sizes {
	struct log_sample sample[LOG_SAMPLES_MAX]; /* ascending */
	unsigned count;
};

/*
 * Record the end of the log, which must not move backward.  Keep samples about
 * `step` bytes apart, or further if they do not fit otherwise.
 */
void sizes_set_end(struct log_sizes *, struct log_sample, uint64_t step);
/* Replace the samples up to this one.  The end must have been recorded. */
void sizes_set_start(struct log_sizes *, struct log_sample);
/* Remove the samples that only describe entries before an index. */
void sizes_forget(struct log_sizes *, uint64_t index);
/* Return the size of the entries from `from` up to but not including `to`. */
uint64_t sizes_between(const struct log_sizes *, uint64_t from, uint64_t to);
/*
 * Return the entry that begins about `bytes` after the entry `from`.  The
 * result is greater than `from`, and at most `limit`.
 */
uint64_t sizes_advance(
    const struct log_sizes *, uint64_t from, uint64_t bytes, uint64_t limit);

#endif

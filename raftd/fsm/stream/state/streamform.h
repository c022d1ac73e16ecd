/*
 * streamform.h - write and read the items of the saved state of a stream group.
 * Only streamsave.c, streamtxnsave.c and streamids.c use these functions.
 */
#ifndef RAFTD_FSM_STREAM_STATE_STREAMFORM_H
#define RAFTD_FSM_STREAM_STATE_STREAMFORM_H

#include <errno.h>

#include "raftd/fsm/stream/state/streamstate.h"

static inline void
put_numbers(struct mp_buf *b, const uint64_t *n, size_t count)
{
	for (size_t i = 0; i < count; i++)
		mp_put_u64(b, n[i]);
}
#define PUT(b, ...)                                     \
	put_numbers(b, (const uint64_t[]){__VA_ARGS__}, \
	    sizeof((const uint64_t[]){__VA_ARGS__}) / sizeof(uint64_t))

/*
 * The saved form that is being parsed.  After the first error, the functions
 * below return only zeroes, empty strings and empty arrays.
 */
struct stream_input {
	struct mp_cur c;
	int error;
};

static inline int
set_input_error(struct stream_input *input, int error)
{
	if (input->error == 0)
		input->error = error;
	input->c.p = input->c.end;
	return input->error;
}

static inline uint64_t
get_number(struct stream_input *input)
{
	uint64_t n;

	if (mp_read_u64(&input->c, &n) < 0) {
		(void)set_input_error(input, -EBADMSG);
		return 0;
	}
	return n;
}

static inline uint64_t
get_number_to(struct stream_input *input, uint64_t max)
{
	const uint64_t n = get_number(input);

	if (n <= max)
		return n;
	(void)set_input_error(input, -EBADMSG);
	return 0;
}

static inline struct mp_span
get_bytes(struct stream_input *input, size_t max)
{
	struct mp_span s;

	if (mp_read_bytes(&input->c, &s) < 0 || s.len > max) {
		(void)set_input_error(input, -EBADMSG);
		return mp_span("", 0);
	}
	return s;
}

static inline uint32_t
get_count(struct stream_input *input, uint32_t max)
{
	uint32_t n;

	if (mp_read_array(&input->c, &n) < 0 || n > max ||
	    n > (size_t)(input->c.end - input->c.p)) {
		(void)set_input_error(input, -EBADMSG);
		return 0;
	}
	return n;
}

void streamsave_put_reader(
    struct mp_buf *, const struct fsm *, const struct stream_reader *);
/* Read a reader, which the caller must free.  Return NULL after an error. */
struct stream_reader *streamsave_get_reader(
    struct stream_input *, const struct fsm *);

#endif

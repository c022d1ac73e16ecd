/*
 * expected.h - the responses that a model expects for the committed commands.
 *
 * A model describes a result as a pattern in MessagePack.  A result matches if
 * it equals the pattern, with two exceptions.  A map can have more fields than
 * its pattern.  An integer in the pattern matches bytes that have this hash, so
 * that patterns need no copies of long values.
 *
 * A command is the payload of an entry: the method, followed by its params.  A
 * response is looked up by its command, because some commands have no room for
 * the ID of an operation, and some are in the log several times.
 *
 * A struct expected that is filled with zeroes is empty.
 */
#ifndef TESTS_SIM_EXPECTED_H
#define TESTS_SIM_EXPECTED_H

#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"

struct expected {
	struct expected_response *response; /* sorted by index */
	size_t count, cap;
	struct mp_buf patterns; /* the model writes each pattern here */
};

void expected_release(struct expected *);
/*
 * Add the response to the command at this index.  Its pattern consists of the
 * bytes that were written since the last call.  An error has no pattern.
 */
void expected_add(struct expected *, uint64_t index, struct mp_span command,
    enum wire_status);
/*
 * Find the first entry after *index that has this command and this response,
 * and set *index to it.  Return NULL, or the name of the part that is wrong.
 */
const char *expected_find(const struct expected *, struct mp_span command,
    enum wire_status, struct mp_span result, uint64_t *index);

/*
 * Return NULL if the result matches the pattern.  Otherwise return the name of
 * the field that differs, which is valid until the next call.
 */
const char *expected_compare(struct mp_span pattern, struct mp_span result);
uint64_t expected_hash(const uint8_t *, size_t len);

#endif

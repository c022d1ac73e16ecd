/*
 * fake_raftd.h - a simulated raftd for fuzzers of its clients.  It responds
 * immediately.
 */
#ifndef TESTS_FUZZ_FAKE_RAFTD_H
#define TESTS_FUZZ_FAKE_RAFTD_H

#include "raftctl/lib/wire/frame.h"

struct event_base;

/*
 * Serve clients in this event loop.  Return the path of the socket, which is
 * deleted at exit.  `put` writes the complete response to a request.
 */
const char *fake_raftd_start(
    struct event_base *, void (*put)(struct mp_buf *, const struct frame *));

#endif

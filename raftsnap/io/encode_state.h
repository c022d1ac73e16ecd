/*
 * encode_state.h - read a key-value state in memory as a snapshot.
 *
 * The encoder produces each block when it is read.  It therefore needs neither
 * a file nor a second copy of the state.
 */
#ifndef RAFTSNAP_IO_ENCODE_STATE_H
#define RAFTSNAP_IO_ENCODE_STATE_H

#include <stddef.h>
#include <stdint.h>

#include "raftd/fsm/fsm.h"
#include "raftwal/snapshot/snapshot.h"

struct encoder;

/*
 * Take ownership of the state, and copy the header.  If out of memory, return
 * NULL and leave the state to the caller.
 */
struct encoder *encoder_new(struct fsm *, const struct snap_meta *);
void encoder_free(struct encoder *);
/* Return the number of bytes read, 0 at the end, or -errno. */
int64_t encoder_get(struct encoder *, void *, size_t);
void encoder_rewind(struct encoder *);
/* Give the state to the caller, who can then only free the encoder. */
struct fsm *encoder_take_state(struct encoder *);

#endif

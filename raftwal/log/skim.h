/*
 * skim.h - list the records of a segment without reading their payloads.
 *
 * Private to raftwal/.  The head of each batch has a copy of the main fields of
 * its records, see raftwal(5).  A skim does not notice damage to the payloads.
 */
#ifndef RAFTWAL_LOG_SKIM_H
#define RAFTWAL_LOG_SKIM_H

#include "raftwal/log/scan.h"

/* Clock notes and changes of the feature level are at most this long. */
#define SKIM_COMMAND_LEN_MAX 32

/*
 * Pass each record of the segment with this index to visitor.record.  Only a
 * short command has its payload and its stamp.  A record for which
 * record_has_number() is true has only that number as its payload.
 *
 * Return 0, -errno, or the result of the callback.  -EBADMSG: the segment is
 * damaged or the next one does not continue it, so only a scan can read it.
 */
int skim_segment(
    const struct scan *, size_t index, const struct scan_visitor *, void *ctx);

#endif

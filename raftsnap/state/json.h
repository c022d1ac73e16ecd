/*
 * json.h - convert records to JSON.
 */
#ifndef RAFTSNAP_STATE_JSON_H
#define RAFTSNAP_STATE_JSON_H

#include <jansson.h>

#include "raftctl/lib/program/output/output.h"
#include "raftsnap/state/image.h"
#include "raftwal/snapshot/snapshot.h"

/*
 * Begin a line with a record, see output_begin_line().  Unless shows_secrets is
 * set, warn and replace the record of the users by a placeholder, which
 * `raftsnap import` refuses.  Its revisions are invalid, so that version 1.16
 * refuses it, too.
 */
struct jsonwriter *json_begin_record(
    const struct image_record *, bool shows_secrets);
/* Return true if output_end_line() has dropped a line for lack of memory. */
bool json_has_lost_line(void);
json_t *json_members(const struct snap_meta *);
void json_print(json_t *); /* frees the object */

#endif

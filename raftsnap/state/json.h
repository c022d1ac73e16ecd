/*
 * json.h - convert records to JSON.
 */
#ifndef RAFTSNAP_STATE_JSON_H
#define RAFTSNAP_STATE_JSON_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "raftsnap/state/image.h"
#include "raftwal/snapshot/snapshot.h"

/*
 * Add a byte string to a JSON object.  Valid UTF-8 is stored under the key
 * `name`.  Other data is encoded in base64 and stored under `name` with the
 * suffix "_b64".
 */
void json_put_bytes(json_t *, const char *name, const uint8_t *, size_t);
/*
 * Convert a record.  Unless shows_secrets is set, replace the record of the
 * users by a placeholder, which `raftsnap import` refuses.  Its revisions are
 * invalid, so that version 1.16 refuses it, too.
 */
json_t *json_record(const struct image_record *, bool shows_secrets);
json_t *json_members(const struct snap_meta *);
void json_print(json_t *); /* frees the object */

#endif

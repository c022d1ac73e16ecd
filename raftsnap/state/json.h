/*
 * json.h - convert records to JSON and back.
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
 * Read bytes that json_put_bytes() has written.  The caller must free them.
 * Return NULL if they are missing or malformed.
 */
uint8_t *json_get_bytes(const json_t *, const char *name, size_t *len);
json_t *json_record(const struct image_record *);
json_t *json_members(const struct snap_meta *);
void json_print(json_t *); /* frees the object */

#endif

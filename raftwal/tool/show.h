/*
 * show.h - print records as text and as JSON, in the formats of raftwal(8).
 */
#ifndef RAFTWAL_TOOL_SHOW_H
#define RAFTWAL_TOOL_SHOW_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftwal/log/wal.h"

enum show_encoding {
	SHOW_AUTO, /* UTF-8 unchanged, other bytes as base64 */
	SHOW_BASE64,
	SHOW_HEX,
};

/*
 * Return the name of the record's kind: "entry", "noop", "config", "state", ...
 */
const char *show_kind(const struct record *);

/*
 * Add bytes to a JSON object under `key`.  If the bytes are encoded, append
 * "_b64" or "_hex" to the key.  Return -1 if memory runs out.
 */
int show_bytes(json_t *object, const char *key, const uint8_t *, size_t len,
    enum show_encoding);
/* Convert any MessagePack value to JSON.  mp_scan() must have checked it. */
json_t *show_value(struct mp_cur *, enum show_encoding);
/*
 * Describe the operation of a record.  Return JSON null if the record is
 * damaged and only its copy in the batch's head is left.
 */
json_t *show_op(const struct record *, enum show_encoding);
/*
 * Return the object that 'raftwal dump' prints for a record.  Take
 * ownership of `time_ms`.
 */
json_t *show_record(const struct wal_place *, const struct record *,
    json_t *time_ms, enum show_encoding);
/* Describe the operation in one short line without control characters. */
void show_op_line(const struct record *, char *buf, size_t size);
/*
 * Do the same for a terminal: begin with the kind of record unless it is a
 * command, keep UTF-8, and write other bytes like \xff.
 */
void show_op_for_terminal(const struct record *, char *buf, size_t size);

#endif

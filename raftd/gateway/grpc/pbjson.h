/*
 * pbjson.h - convert between Protocol Buffers and JSON.
 *
 * The format is the official JSON mapping of Protocol Buffers: 64-bit numbers
 * are strings, bytes are base64, enums are their names, and default values are
 * omitted.  The parser also accepts 64-bit numbers without quotes, enums as
 * numbers, and field names in camelCase.  It refuses unknown fields.
 *
 * The text is parsed in one pass, with limits: at most PB_DEPTH_MAX objects are
 * nested, and the resulting message is never longer than the JSON text.
 */
#ifndef RAFTD_GATEWAY_GRPC_PBJSON_H
#define RAFTD_GATEWAY_GRPC_PBJSON_H

#include "raftctl/lib/base/errtext.h"
#include "raftd/gateway/grpc/pb.h"

/*
 * Parse a JSON object and append it as a message.  An empty text means an empty
 * object.  Return 0, -EINVAL, -E2BIG if objects are nested too deeply, or
 * -ENOMEM.  After an error, the struct errtext contains the reason.
 */
int pbjson_read(const char *text, size_t len, const struct pb_schema *,
    struct mp_buf *, struct errtext *);

/* The progress of pbjson_find_end().  The initial state is all zero. */
struct pbjson_scan {
	size_t len; /* bytes that were examined */
	uint32_t depth;
	bool is_in_string, is_escaped;
};

/*
 * Find the end of the first object in a text that arrives in parts.  Call this
 * function again with the same scan when the text has grown.  Return the length
 * up to the end of the object and reset the scan, or return 0 if the object is
 * incomplete.  If the text begins with something else, return the length up to
 * its first byte, for which pbjson_read() reports the error.
 */
size_t pbjson_find_end(struct pbjson_scan *, const char *text, size_t len);

/*
 * Append a message as JSON.  The message must have been validated, or written
 * by this program.
 */
void pbjson_write(struct pb, const struct pb_schema *, struct mp_buf *);

#endif

/*
 * json_input.h - convert JSON input to MessagePack.
 *
 * output.h converts in the opposite direction.  If the value of a field NAME is
 * not valid UTF-8, the JSON field is called NAME_b64 and contains base64.
 */
#ifndef RAFTCTL_LIB_PROGRAM_INPUT_JSON_INPUT_H
#define RAFTCTL_LIB_PROGRAM_INPUT_JSON_INPUT_H

#include <jansson.h>

#include "raftctl/lib/wire/mp.h"

/*
 * Append a JSON value.  A string becomes bytes, which can include NULs.  Return
 * 0; -EINVAL for invalid base64 or a number that is not an integer; -E2BIG if
 * the value is nested too deeply; or -ENOMEM.
 */
int json_input_put(struct mp_buf *, json_t *);
/*
 * Append the bytes of object[name], or of object[name_b64]. Return -ENOENT if
 * both are missing.
 */
int json_input_put_bytes(struct mp_buf *, json_t *object, const char *name);
/* Decode a base64 string and append it.  Return 0, -EINVAL or -ENOMEM. */
int json_input_put_base64(struct mp_buf *, json_t *text);

#endif

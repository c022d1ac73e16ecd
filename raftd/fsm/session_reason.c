/*
 * session_reason.c - the reason of an error that a session has stored.
 */
#include "raftd/fsm/session_reason.h"

#include <string.h>

/*
 * The errors with a reason that applying a command can produce.  The errors of
 * parsing and of guards are not stored.
 *
 * NOTE: saved states contain these texts.  If one changes, add a row.
 */
static const struct stored_text {
	enum wire_reason reason;
	enum wire_status status;
	const char *begin, *end;
} texts[] = {
    {WIRE_REASON_FUTURE, WIRE_USAGE, "revision ", ""},
    {WIRE_REASON_UNCOMPACTED, WIRE_COMPACTED, "", " the oldest is 0"},
    {WIRE_REASON_TWICE, WIRE_USAGE, "a key is written twice", ""},
    {WIRE_REASON_DELETIONS, WIRE_TOO_LARGE, "too many keys to delete at ", ""},
    {WIRE_REASON_DELETIONS, WIRE_TOO_LARGE, "too much deleted data for ", ""},
};

static bool
matches(const struct stored_text *t, struct mp_span text)
{
	const size_t begin_len = strlen(t->begin), end_len = strlen(t->end);

	return text.len >= begin_len + end_len &&
	       memcmp(text.p, t->begin, begin_len) == 0 &&
	       memcmp(text.p + text.len - end_len, t->end, end_len) == 0;
}

enum wire_reason
session_reason(enum wire_status status, struct mp_span text)
{
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		if (texts[i].status == status && matches(&texts[i], text))
			return texts[i].reason;
	return WIRE_REASON_NONE;
}

/*
 * old_errors.c - recognize errors that have a text but no reason.
 *
 * NOTE: servers send no reason for an unknown method, so keep these texts.  The
 * clients of version 1.16 search each text without a reason for more patterns.
 */
#include "raftctl/lib/wire/old_errors.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/wire.h"

/* Errors METHOD that servers send without a reason.  The first match wins. */
static const struct {
	enum wire_reason reason;
	const char *pattern; /* for fnmatch(3) */
} texts[] = {
    {WIRE_REASON_OTHER_KIND, "no method '*: this is a stream group*"},
    {WIRE_REASON_UNKNOWN, "no such method: '*"},
    {WIRE_REASON_UNKNOWN, "no method '*"},
};

enum wire_reason
wire_reason_of_text(enum wire_status status, const char *text)
{
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		if (status == WIRE_METHOD &&
		    fnmatch(texts[i].pattern, text, 0) == 0)
			return texts[i].reason;
	return WIRE_REASON_NONE;
}

uint64_t
wire_other_id_of_text(const char *link_error)
{
	static const char head[] = "refused: this address belongs to server ";

	return strncmp(link_error, head, strlen(head)) == 0
		   ? strtoull(link_error + strlen(head), NULL, 10)
		   : 0;
}

bool
wire_is_older(const char *method, const struct wire_error *e)
{
	if ((e->status != WIRE_USAGE && e->status != WIRE_METHOD) ||
	    e->reason != WIRE_REASON_UNKNOWN)
		return false;
	/* Users write the keywords of a transaction, and a key-value group of
	 * any release rejects the stream methods. */
	return strcmp(method, "txn") != 0 &&
	       strncmp(method, "stream.", strlen("stream.")) != 0;
}

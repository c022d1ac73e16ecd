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

#define ANY WIRE_OK

/*
 * The first row that matches is used.  In a message, the fixed part of a
 * pattern precedes any user-supplied part, such as a key.
 */
static const struct {
	enum wire_reason reason;
	enum wire_status status;
	const char *pattern; /* for fnmatch(3) */
} texts[] = {
    {WIRE_REASON_OTHER_KIND, ANY, "no such option: 'partition'"},
    {WIRE_REASON_OTHER_KIND, ANY, "no method '*: this is a stream group*"},
    {WIRE_REASON_UNKNOWN, ANY, "no such option: '*"},
    {WIRE_REASON_UNKNOWN, ANY, "no such method: '*"},
    {WIRE_REASON_UNKNOWN, ANY, "no method '*"},
    {WIRE_REASON_UNKNOWN, ANY, "a comparison has no '*"},
    {WIRE_REASON_UNKNOWN, ANY, "an operation has no '*"},
    {WIRE_REASON_UNKNOWN, ANY, "a transaction has no '*"},
    {WIRE_REASON_UNKNOWN, ANY, "put has no '*"},
    {WIRE_REASON_UNKNOWN, ANY, "del has no '*"},
    {WIRE_REASON_UNKNOWN, ANY, "get has no '*"},
    {WIRE_REASON_UNKNOWN, ANY, "range has no '*"},
    {WIRE_REASON_REUSED, ANY,
	"number [0-9]* of the session was another request*"},
    {WIRE_REASON_BEHIND, ANY, "unsafe: member [0-9]* has not caught up*"},
    {WIRE_REASON_UNSAFE, ANY, "unsafe: *"},
    {WIRE_REASON_TURNED, ANY, "server [0-9]* cannot be added: refused: *"},
    {WIRE_REASON_NOT_ADDED, ANY, "server [0-9]* cannot be added: *"},
    {WIRE_REASON_NO_MEMBER, ANY, "[0-9]* is not a member*"},
    {WIRE_REASON_VOTES, ANY, "member [0-9]* votes already*"},
    {WIRE_REASON_GUARD, ANY, "the users have changed*"},
    {WIRE_REASON_NO_KEYS, WIRE_METHOD, "a stream group has no keys"},
    {WIRE_REASON_FUTURE, WIRE_USAGE, "revision *"},
    {WIRE_REASON_FUTURE, WIRE_BUSY, "revision *"},
    {WIRE_REASON_UNCOMPACTED, WIRE_COMPACTED, "* the oldest is 0"},
    {WIRE_REASON_TWICE, WIRE_USAGE, "a key is written twice*"},
    {WIRE_REASON_OPERATIONS, WIRE_TOO_LARGE, "* operations *"},
    {WIRE_REASON_DELETIONS, WIRE_TOO_LARGE, "too many keys to delete at *"},
    {WIRE_REASON_DELETIONS, WIRE_TOO_LARGE, "too much deleted data for *"},
    {WIRE_REASON_LEVEL_GATEWAYS, WIRE_BUSY,
	"the request needs feature level 5,*"},
    {WIRE_REASON_LEVEL, WIRE_BUSY, "the request needs feature level*"},
    {WIRE_REASON_NOT_RUNNING, WIRE_NO_LEADER, "group '*' is not running*"},
    {WIRE_REASON_REMOVED, WIRE_DENIED, "removed from the cluster"},
    {WIRE_REASON_FOREIGN, WIRE_DENIED, "another cluster*"},
    /* the error of a link in the response to `status` */
    {WIRE_REASON_FOREIGN, WIRE_DENIED, "refused: another cluster*"},
};

enum wire_reason
wire_reason_of_text(enum wire_status status, const char *text)
{
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		if ((texts[i].status == ANY || texts[i].status == status) &&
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

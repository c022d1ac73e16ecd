/*
 * reason.c - derive the reason of an error from its text.
 */
#include <assert.h>
#include <string.h>

#include "raftctl/lib/wire/wire.h"

/*
 * The error texts that identify each reason.  A text starts with `begin`.  If
 * `rest` is not NULL, a number follows `begin`, and `rest` occurs somewhere
 * after the number.  Never change these texts, because all releases must agree
 * on them.  In a message, these texts precede any user-supplied part, such as a
 * key.
 */
static const struct {
	const char *name, *begin, *rest;
} reasons[] = {
    [WIRE_REASON_NONE] = {NULL, NULL, NULL},
    [WIRE_REASON_REUSED] = {"REUSED", "number ",
	" of the session was another request"},
    [WIRE_REASON_BEHIND] = {"BEHIND", "unsafe: member ", " has not caught up"},
    [WIRE_REASON_UNSAFE] = {"UNSAFE", "unsafe: ", NULL},
    [WIRE_REASON_TURNED] = {"TURNED_AWAY", "server ",
	" cannot be added: refused: "},
    [WIRE_REASON_NOT_ADDED] = {"NOT_ADDED", "server ", " cannot be added: "},
    [WIRE_REASON_NO_MEMBER] = {"NO_MEMBER", "", " is not a member"},
    [WIRE_REASON_VOTES] = {"VOTES", "member ", " votes already"},
    [WIRE_REASON_UNKNOWN] = {"UNKNOWN_WORD", "no such option: '", NULL},
    [WIRE_REASON_GUARD] = {"GUARD", "the users have changed", NULL},
};
static_assert(sizeof(reasons) / sizeof(reasons[0]) == WIRE_REASON_COUNT,
    "a row for each reason");

/* Prefixes that indicate UNKNOWN_WORD, in addition to the one in reasons[]. */
static const char *const unknown[] = {"no such method: '", "no method '",
    "a comparison has no '", "an operation has no '", "a transaction has no '",
    "put has no '", "del has no '", "get has no '", "range has no '"};

/*
 * Errors that the first release returns for transaction keywords that were
 * added later.  Later releases accept these keywords.
 */
static const char *const later[] = {"a comparison has no 'lease'",
    "a comparison has no 'prefix'", "a comparison has no 'from'",
    "a comparison has no 'to'", "a transaction has no 'txn'",
    "put has no 'ttl'", "put has no 'keep_value'", "put has no 'keep_lease'",
    "put has no 'prev'", "del has no 'prev'", "del has no 'prefix'",
    "del has no 'from'", "del has no 'to'", "range has no 'reverse'",
    "range has no 'sort'", "range has no 'min_mod_rev'",
    "range has no 'max_mod_rev'", "range has no 'min_create_rev'",
    "range has no 'max_create_rev'", "range has no 'keys_only'",
    "range has no 'count'"};

static bool
begins_with_any(const char *text, const char *const *list, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (strncmp(text, list[i], strlen(list[i])) == 0)
			return true;
	return false;
}

enum wire_reason
wire_reason_of(const struct wire_error *e)
{
	const char *at;
	size_t len, digits;

	if (begins_with_any(
		e->message, unknown, sizeof(unknown) / sizeof(unknown[0])))
		return WIRE_REASON_UNKNOWN;
	for (int i = 1; i < WIRE_REASON_COUNT; i++) {
		len = strlen(reasons[i].begin);
		if (strncmp(e->message, reasons[i].begin, len) != 0)
			continue;
		at = e->message + len;
		digits = strspn(at, "0123456789");
		if (reasons[i].rest == NULL ||
		    (digits > 0 &&
			strstr(at + digits, reasons[i].rest) != NULL))
			return (enum wire_reason)i;
	}
	return WIRE_REASON_NONE;
}

/*
 * Return true if this error message rejects a transaction keyword that was
 * added after the first release.
 */
static bool
is_later_word(const char *message)
{
	static const char first[] = "an operation", has_no[] = " has no ";
	const char *word = strstr(message, has_no);

	/* The first release writes "an operation" instead of the name of the
	 * operation.  In that case, compare only the keyword with the entries
	 * of later[]. */
	if (word == NULL || strncmp(message, first, strlen(first)) != 0)
		return begins_with_any(
		    message, later, sizeof(later) / sizeof(later[0]));
	for (size_t i = 0; i < sizeof(later) / sizeof(later[0]); i++)
		if (strcmp(word, strstr(later[i], has_no)) == 0)
			return true;
	return false;
}

bool
wire_is_older(const char *method, const struct wire_error *e)
{
	if ((e->status != WIRE_USAGE && e->status != WIRE_METHOD) ||
	    wire_reason_of(e) != WIRE_REASON_UNKNOWN)
		return false;
	if (strcmp(method, "txn") == 0)
		return is_later_word(e->message);
	/* In three cases UNKNOWN_WORD does not indicate an earlier release,
	 * because the current release returns the same errors.  A key-value
	 * group rejects the option `partition`, and it rejects the stream
	 * methods.  A stream group rejects the key-value methods. */
	return strcmp(e->message, "no such option: 'partition'") != 0 &&
	       strncmp(method, "stream.", strlen("stream.")) != 0 &&
	       strstr(e->message, ": this is a stream group") == NULL;
}

const char *
wire_reason_name(enum wire_reason reason)
{
	return (unsigned)reason < WIRE_REASON_COUNT ? reasons[reason].name
						    : NULL;
}

enum wire_reason
wire_reason_by_name(struct mp_span name)
{
	for (int i = 1; i < WIRE_REASON_COUNT; i++)
		if (mp_span_eq(name, reasons[i].name))
			return (enum wire_reason)i;
	return WIRE_REASON_NONE;
}

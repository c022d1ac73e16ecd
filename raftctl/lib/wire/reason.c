/*
 * reason.c - the names of the reasons of errors.
 *
 * An error that a program must recognize needs a reason in wire.h, and a row
 * here.  Set the reason where the error arises, and never compare its text.
 */
#include <assert.h>

#include "raftctl/lib/wire/wire.h"

/* `name` is the field "reason" of an error, and `detail` the field "detail". */
static const struct {
	const char *name, *detail;
} reasons[] = {
    [WIRE_REASON_NONE] = {NULL, NULL},
    [WIRE_REASON_REUSED] = {"REUSED", NULL},
    [WIRE_REASON_BEHIND] = {"BEHIND", NULL},
    [WIRE_REASON_UNSAFE] = {"UNSAFE", NULL},
    [WIRE_REASON_TURNED] = {"TURNED_AWAY", NULL},
    [WIRE_REASON_NOT_ADDED] = {"NOT_ADDED", NULL},
    [WIRE_REASON_NO_MEMBER] = {"NO_MEMBER", NULL},
    [WIRE_REASON_VOTES] = {"VOTES", NULL},
    [WIRE_REASON_UNKNOWN] = {"UNKNOWN_WORD", NULL},
    [WIRE_REASON_GUARD] = {"GUARD", NULL},
    [WIRE_REASON_OTHER_KIND] = {"UNKNOWN_WORD", "OTHER_KIND"},
    [WIRE_REASON_NO_KEYS] = {NULL, "NO_KEYS"},
    [WIRE_REASON_FUTURE] = {NULL, "FUTURE"},
    [WIRE_REASON_UNCOMPACTED] = {NULL, "UNCOMPACTED"},
    [WIRE_REASON_TWICE] = {NULL, "TWICE"},
    [WIRE_REASON_OPERATIONS] = {NULL, "OPERATIONS"},
    [WIRE_REASON_LEVEL] = {NULL, "LEVEL"},
    [WIRE_REASON_NOT_RUNNING] = {NULL, "NOT_RUNNING"},
    [WIRE_REASON_REMOVED] = {NULL, "REMOVED"},
    [WIRE_REASON_FOREIGN] = {NULL, "FOREIGN"},
    [WIRE_REASON_OTHER_ID] = {NULL, "OTHER_ID"},
    [WIRE_REASON_NO_LISTENER] = {NULL, "NO_LISTENER"},
    [WIRE_REASON_NO_ROOM] = {NULL, "NO_ROOM"},
    [WIRE_REASON_OVERLOADED] = {NULL, "OVERLOADED"},
    [WIRE_REASON_DELETIONS] = {NULL, "DELETIONS"},
    [WIRE_REASON_BLOCKED] = {NULL, "BLOCKED"},
};
static_assert(sizeof(reasons) / sizeof(reasons[0]) == WIRE_REASON_COUNT,
    "a row for each reason");

const char *
wire_reason_name(enum wire_reason reason)
{
	return (unsigned)reason < WIRE_REASON_COUNT ? reasons[reason].name
						    : NULL;
}

const char *
wire_reason_detail(enum wire_reason reason)
{
	return (unsigned)reason < WIRE_REASON_COUNT ? reasons[reason].detail
						    : NULL;
}

const char *
wire_reason_id(enum wire_reason reason)
{
	const char *id = wire_reason_detail(reason);

	if (id == NULL)
		id = wire_reason_name(reason);
	return id != NULL ? id : "";
}

enum wire_reason
wire_reason_by_id(struct mp_span id)
{
	for (int i = 1; i < WIRE_REASON_COUNT; i++)
		if (mp_span_eq(id, wire_reason_id((enum wire_reason)i)))
			return (enum wire_reason)i;
	return WIRE_REASON_NONE;
}

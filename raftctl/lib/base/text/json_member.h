/*
 * json_member.h - read an optional member of a JSON object.
 */
#ifndef RAFTCTL_LIB_BASE_TEXT_JSON_MEMBER_H
#define RAFTCTL_LIB_BASE_TEXT_JSON_MEMBER_H

#include <jansson.h>

/* Return a member that is a string, or else "". */
static inline const char *
json_member_text(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text != NULL ? text : "";
}

#endif

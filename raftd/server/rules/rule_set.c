/*
 * rule_set.c - the access rules that one process enforces.
 */
#include "raftd/server/rules/rule_set.h"

#include <errno.h>

#include "raftd/fsm/args.h"

int
rule_set_init(struct rule_set *s, unsigned own_uid)
{
	*s = (struct rule_set){.unknown = access_new_unknown(own_uid)};
	return s->unknown != NULL ? 0 : -ENOMEM;
}

void
rule_set_release(struct rule_set *s)
{
	access_free(s->file);
	access_free(s->stored);
	access_free(s->unknown);
	access_free(s->roots);
}

static void
note_change(struct rule_set *s)
{
	access_chain(s->unknown, s->file);
	if (s->stored != NULL)
		access_chain(s->stored, s->file);
	s->version++;
}

void
rule_set_replace_file(struct rule_set *s, struct access *file)
{
	access_free(s->file);
	s->file = file;
	note_change(s);
}

void
rule_set_replace_roots(struct rule_set *s, struct access *roots, bool is_needed)
{
	const bool has_effect =
	    s->file == NULL && s->stored == NULL &&
	    (is_needed || s->roots != NULL || s->lacks_roots);

	access_free(s->roots);
	s->roots = roots;
	s->lacks_roots = is_needed && roots == NULL;
	if (has_effect)
		note_change(s);
}

int
rule_set_adopt(struct rule_set *s, uint64_t version, struct mp_span text,
    struct errtext *et)
{
	int error = 0;

	if (version == s->stored_version)
		return 0;
	access_free(s->stored);
	s->stored = NULL;
	if (version != 0 && version != RULES_UNKNOWN)
		error = access_parse(
		    (const char *)text.p, text.len, &s->stored, et);
	s->stored_version = error == 0 ? version : RULES_UNKNOWN;
	note_change(s);
	return error;
}

const struct access *
rule_set_get(const struct rule_set *s)
{
	if (s->stored_version == RULES_UNKNOWN)
		return s->unknown;
	if (s->stored != NULL || s->file != NULL)
		return s->stored != NULL ? s->stored : s->file;
	return s->lacks_roots ? s->unknown : s->roots;
}

static enum wire_status
check_sender(
    const struct access *rules, const char *who, struct wire_error *err)
{
	struct access_grants *g =
	    access_grants_new(rules, who, HOST_GROUP_DEFAULT, NULL);
	bool is_admin;

	if (g == NULL)
		return kvargs_fail(err, WIRE_BUSY, "out of memory");
	is_admin = access_is_admin(g);
	access_grants_free(g);
	return is_admin ? WIRE_OK
			: kvargs_fail(err, WIRE_DATA,
			      "these rules would lock you out: add the line "
			      "'%s admin'",
			      who[0] != '\0' ? who : "*");
}

enum wire_status
rule_set_check_text(
    struct mp_span text, const char *who, struct wire_error *err)
{
	struct errtext et = {""};
	struct access *rules;
	const char *doubt;
	enum wire_status st;
	size_t next = 0;
	const int error =
	    access_parse((const char *)text.p, text.len, &rules, &et);

	if (error < 0)
		return kvargs_fail(err,
		    error == -ENOMEM ? WIRE_BUSY : WIRE_DATA, "%s", et.text);
	doubt = access_next_warning(rules, &next);
	if (doubt != NULL)
		st = kvargs_fail(err, WIRE_DATA, "%s", doubt);
	else if (access_is_empty(rules))
		st = kvargs_fail(err, WIRE_DATA,
		    "the text contains no rule: to allow everything, store "
		    "'* admin'");
	else
		st = check_sender(rules, who, err);
	access_free(rules);
	return st;
}

/*
 * declaration.c - read the file that declares the members for `reconcile`.
 */
#include "raftctl/command/members/declaration.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/text_file.h"

#define RATE_MAX MEMBERS_CHANGES_MAX

/* ---- content ---------------------------------------------------------- */

static int
copy_string(
    json_t *o, const char *key, char *out, size_t size, struct errtext *et)
{
	json_t *v = json_object_get(o, key);

	if (v == NULL)
		return 0;
	if (!json_is_string(v) || json_string_length(v) >= size)
		return errtext(et, -EINVAL,
		    "\"%s\" must be a string of at most %zu bytes", key,
		    size - 1);
	memcpy(out, json_string_value(v), json_string_length(v) + 1);
	return 0;
}

static int
copy_number(json_t *o, const char *key, uint64_t *out, struct errtext *et)
{
	json_t *v = json_object_get(o, key);
	double n = json_number_value(v);

	if (v == NULL)
		return 0;
	/* Accept 3.0 for 3, because some programs write integers this way. */
	if (!json_is_number(v) || n < 0 || n > (double)INT64_MAX / 2 ||
	    (json_is_real(v) && n != (double)(uint64_t)n))
		return errtext(et, -EINVAL,
		    "\"%s\" must be a whole number, 0 or more", key);
	*out =
	    json_is_integer(v) ? (uint64_t)json_integer_value(v) : (uint64_t)n;
	return 0;
}

/* Refuse unknown keys, because ignoring a setting could do harm. */
static int
check_keys(
    json_t *o, const char *what, const char *const *keys, struct errtext *et)
{
	const char *key;
	json_t *value;
	unsigned i;

	if (!json_is_object(o))
		return errtext(et, -EINVAL, "%s must be an object", what);
	json_object_foreach(o, key, value)
	{
		for (i = 0; keys[i] != NULL && strcmp(key, keys[i]) != 0; i++)
			;
		if (keys[i] == NULL)
			return errtext(
			    et, -EINVAL, "unknown key \"%.40s\"", key);
	}
	return 0;
}

static int
read_declared_member(json_t *o, struct declared *m, struct errtext *et)
{
	char role[16] = "voter";

	static const char *const keys[] = {
	    "id", "address", "role", "name", "zone", "priority", NULL};

	if (check_keys(o, "a member", keys, et) < 0 ||
	    copy_number(o, "id", &m->id, et) < 0 ||
	    copy_string(o, "address", m->address, sizeof(m->address), et) < 0 ||
	    copy_string(o, "name", m->name, sizeof(m->name), et) < 0 ||
	    copy_string(o, "zone", m->zone, sizeof(m->zone), et) < 0 ||
	    copy_number(o, "priority", &m->priority, et) < 0 ||
	    copy_string(o, "role", role, sizeof(role), et) < 0)
		return -EINVAL;
	m->has_name = json_object_get(o, "name") != NULL;
	m->has_zone = json_object_get(o, "zone") != NULL;
	m->has_priority = json_object_get(o, "priority") != NULL;
	m->voter = strcmp(role, "voter") == 0;
	if (!m->voter && strcmp(role, "learner") != 0)
		return errtext(et, -EINVAL,
		    "\"role\" must be 'voter' or 'learner', not '%s'", role);
	return m->id == 0 || m->address[0] == '\0'
		   ? errtext(et, -EINVAL, "\"id\" or \"address\" is missing")
		   : 0;
}

static int
read_rate(json_t *rate, struct declaration *d, struct errtext *et)
{
	if (rate == NULL)
		return 0;
	if (copy_number(rate, "changes", &d->rate, et) < 0 ||
	    copy_number(rate, "window_ms", &d->rate_ms, et) < 0)
		return -EINVAL;
	return d->rate == 0 || d->rate > RATE_MAX || d->rate_ms == 0
		   ? errtext(et, -EINVAL,
			 "\"rate\" must contain \"changes\" (1 to %d) and "
			 "\"window_ms\"",
			 RATE_MAX)
		   : 0;
}

static int
read_mode(json_t *policy, struct declaration *d, struct errtext *et)
{
	static const char *const modes[][2] = {{"safe", "safe"},
	    {"unsafe-early-vote", "early-vote"},
	    {"unsafe-no-joint", "no-joint"}};
	char mode[32] = "safe";

	if (copy_string(policy, "mode", mode, sizeof(mode), et) < 0)
		return -EINVAL;
	for (size_t i = 0; i < sizeof(modes) / sizeof(modes[0]); i++) {
		if (strcmp(mode, modes[i][0]) != 0)
			continue;
		d->mode = modes[i][1];
		return 0;
	}
	return errtext(et, -EINVAL,
	    "\"mode\" must be 'safe', 'unsafe-early-vote' or "
	    "'unsafe-no-joint', not '%s'",
	    mode);
}

static int
read_policy(json_t *policy, struct declaration *d, struct errtext *et)
{
	static const char *const keys[] = {
	    "cooldown_ms", "rate", "catch_up_entries", "mode", NULL};

	d->mode = "safe";
	if (policy == NULL)
		return 0;
	if (check_keys(policy, "\"policy\"", keys, et) < 0 ||
	    copy_number(policy, "cooldown_ms", &d->cooldown_ms, et) < 0 ||
	    copy_number(policy, "catch_up_entries", &d->lag_max, et) < 0 ||
	    read_rate(json_object_get(policy, "rate"), d, et) < 0 ||
	    read_mode(policy, d, et) < 0)
		return -EINVAL;
	return 0;
}

static int
read_declared_members(json_t *list, struct declaration *d, struct errtext *et)
{
	struct errtext why = {""};
	unsigned voters = 0;
	struct declared *m;

	if (!json_is_array(list) || json_array_size(list) == 0 ||
	    json_array_size(list) > MEMBERS_MAX)
		return errtext(et, -EINVAL,
		    "\"members\" must be an array of 1 to %d servers",
		    MEMBERS_MAX);
	for (; d->count < json_array_size(list); d->count++) {
		m = &d->member[d->count];
		if (read_declared_member(
			json_array_get(list, d->count), m, &why) < 0)
			return errtext(et, -EINVAL, "member %u: %.150s",
			    d->count + 1, why.text);
		for (unsigned k = 0; k < d->count; k++)
			if (d->member[k].id == m->id)
				return errtext(et, -EINVAL,
				    "server %llu is declared twice",
				    (unsigned long long)m->id);
		voters += m->voter;
	}
	return voters > 0 ? 0
			  : errtext(et, -EINVAL,
				"at least one member must be a voter");
}

/* Only warn, because files for earlier releases can have further outer keys. */
static void
check_outer_keys(struct cli *cli, struct declaration_file *f, json_t *root)
{
	static const char *const keys[] = {"members", "policy", NULL};
	struct errtext et = {""};
	const bool has_unknown =
	    check_keys(root, "the declaration", keys, &et) < 0;

	if (has_unknown && !f->has_warned)
		cli_warn(cli, "'%.100s': %.100s is ignored", f->path, et.text);
	f->has_warned = has_unknown;
}

/* Set f->content, and release `root`. */
static int
set_content(struct cli *cli, struct declaration_file *f, json_t *root)
{
	struct declaration *d = &f->content;
	struct errtext et = {""};
	int status = -1;

	memset(d, 0, sizeof(*d));
	d->lag_max = MEMBERS_LAG_MAX;
	if (read_declared_members(json_object_get(root, "members"), d, &et) <
		0 ||
	    read_policy(json_object_get(root, "policy"), d, &et) < 0)
		status =
		    cli_fail(cli, WIRE_DATA, "'%.100s': %s", f->path, et.text);
	else
		check_outer_keys(cli, f, root);
	json_decref(root);
	return status;
}

/* ---- files and pipes -------------------------------------------------- */

static int
read_file(struct cli *cli, struct declaration_file *f)
{
	json_t *root;
	int status = cli_read_json(cli, f->path, JSON_REJECT_DUPLICATES, &root);

	return status >= 0 ? status : set_content(cli, f, root);
}

/* Open a pipe for blocking reads, but do not wait for a writer. */
static FILE *
open_pipe(const char *path)
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	FILE *in = fd < 0 || fcntl(fd, F_SETFL, 0) < 0 ? NULL : fdopen(fd, "r");

	if (in == NULL && fd >= 0)
		(void)close(fd);
	return in;
}

static int
read_pipe_again(struct cli *cli, struct declaration_file *f)
{
	FILE *in = open_pipe(f->path);
	struct errtext et = {""};
	json_t *root = NULL;
	char *text;
	size_t len;
	int error;

	if (in == NULL)
		return cli_fail_file(cli, CLI_EXIT_INPUT, "open", f->path);
	text = text_read_all(in, WIRE_VALUE_LEN_MAX, &len, &error);
	(void)fclose(in);
	if (text == NULL) {
		errno = -error;
		return cli_fail_file(cli, CLI_EXIT_IO, "read", f->path);
	}
	if (len == 0) {
		free(text);
		return f->status;
	}
	if (text_clean(text, len, TEXT_PLAIN, 1, &et) == 0)
		root = jsontext_parse(
		    text, strlen(text), 1, JSON_REJECT_DUPLICATES, &et);
	free(text);
	return root != NULL
		   ? set_content(cli, f, root)
		   : cli_fail(cli, WIRE_DATA, "'%.100s' %s", f->path, et.text);
}

int
declaration_read(struct cli *cli, struct declaration_file *f)
{
	struct stat st;
	mode_t mode = stat(f->path, &st) == 0 ? st.st_mode : 0;

	if (f->was_read && (strcmp(f->path, "-") == 0 || S_ISCHR(mode)))
		return f->status;
	f->status = f->was_read && S_ISFIFO(mode) ? read_pipe_again(cli, f)
						  : read_file(cli, f);
	f->was_read = true;
	return f->status;
}

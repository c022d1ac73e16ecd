/*
 * conf_file.c - read the settings in a file, see raftd.conf(5).
 */
#include "raftd/server/conf/conf_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/text/setting_lines.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftd/server/conf/conf_check.h"
#include "raftd/server/conf/conf_mistakes.h"
#include "raftd/server/conf/parse_values.h"

struct file_reader {
	struct conf *conf;
	const char *path; /* name of the configuration file */
	struct setting_lines lines;
	const struct conf_setting *previous; /* an indented line continues it */
	bool is_in_section;
	unsigned bad_line; /* 0: no error */
	struct errtext why;
};

static void
set_error(struct file_reader *r, const char *why)
{
	if (r->bad_line != 0)
		return;
	r->bad_line = r->lines.number;
	(void)errtext(&r->why, 0, "%s", why);
}

static const struct conf_setting *
find_setting(const char *name, size_t len)
{
	for (size_t i = 0; i < conf_settings_count(); i++)
		if (strlen(conf_settings[i].name) == len &&
		    memcmp(conf_settings[i].name, name, len) == 0)
			return &conf_settings[i];
	return NULL;
}

static bool
is_list(const struct conf_setting *s)
{
	return s->type == CONF_ADDRESSES || s->type == CONF_JOIN ||
	       s->type == CONF_MEMBERS || s->type == CONF_LISTENERS;
}

/* Return whether the value is the name of a file or directory. */
static bool
is_path(const struct conf_setting *s)
{
	return s->type == CONF_TEXT && (strcmp(s->argument, "DIR") == 0 ||
					   strcmp(s->argument, "FILE") == 0);
}

/*
 * Remove a comment after the value, and quotes around the value.  Return false
 * if the value is refused.
 *
 * A path can contain '#' and quotes.  If the file or directory exists, use the
 * path unchanged.  Otherwise, refuse a path that has a comment or quotes,
 * because the path is ambiguous.  With the wrong path for its data directory,
 * the server would start without its data.
 */
static bool
strip_value(struct file_reader *r, const struct conf_setting *s, char *value)
{
	if (s->type == CONF_TEXT && (!is_path(s) || access(value, F_OK) == 0))
		return true;
	if (setting_cut_comment(value) && is_path(s))
		set_error(r,
		    "a comment after a path is ambiguous, because paths can "
		    "contain '#': put the comment on a separate line");
	if (setting_unquote(value) && is_path(s))
		set_error(
		    r, "remove the quotes: they would be part of the path");
	return r->bad_line == 0;
}

/*
 * Return a copy of a value, or NULL if memory runs out.  If the value is the
 * relative name of a file that is not in the current directory, look for the
 * file next to the configuration file.
 *
 * The service runs in the directory of its configuration file.  A check of that
 * file therefore ignores the current directory.
 */
static char *
copy_value(const struct file_reader *r, const struct conf_setting *s,
    const char *value)
{
	const char *slash = strrchr(r->path, '/');
	bool is_service;
	char *path;

	if (s == NULL || !is_path(s) || strcmp(s->argument, "FILE") != 0 ||
	    slash == NULL || value[0] == '/' || value[0] == '\0')
		return strdup(value);
	is_service = r->conf->check && conf_check_is_service(r->path);
	if (!is_service && access(value, F_OK) == 0)
		return strdup(value);
	if (asprintf(&path, "%.*s/%s", (int)(slash - r->path), r->path, value) <
	    0)
		return NULL;
	if (is_service || access(path, F_OK) == 0 || errno != ENOENT)
		return path;
	free(path);
	return strdup(value);
}

/* Return a copy of a path without its quotes if that exists, or NULL. */
static char *
copy_quoted_path(const struct file_reader *r, const struct conf_setting *s,
    const char *value)
{
	char *bare = strdup(value), *path = NULL;

	if (bare != NULL && setting_unquote(bare))
		path = copy_value(r, s, bare);
	free(bare);
	if (path != NULL && access(path, F_OK) == 0)
		return path;
	free(path);
	return NULL;
}

/* Change a setting.  Name a missing newline as the cause of a bad value. */
static void
set_value(struct file_reader *r, const char *name, const char *value)
{
	struct errtext why;
	int ret = conf_set(r->conf, name, value, CONF_FILE, &why);

	if (ret != -ENOENT && conf_check_newline(value, ret == 0, &why) < 0 &&
	    (ret < 0 || access(value, F_OK) < 0))
		ret = -EINVAL;
	if (ret < 0)
		set_error(r, why.text);
}

static void
add_setting(struct file_reader *r, const char *name, const char *value)
{
	const struct conf_setting *s = find_setting(name, strlen(name));
	char *copy = copy_value(r, s, value), *unquoted = NULL;

	if (copy != NULL && s != NULL && is_path(s) && access(copy, F_OK) < 0 &&
	    errno == ENOENT)
		unquoted = copy_quoted_path(r, s, value);
	if (copy == NULL)
		set_error(r, "out of memory");
	else if (unquoted != NULL)
		set_value(r, name, unquoted);
	else if (s == NULL || strip_value(r, s, copy))
		set_value(r, name, copy);
	free(unquoted);
	free(copy);
	r->previous = s;
}

static void
continue_list(struct file_reader *r, const char *items)
{
	struct errtext why;

	if (is_list(r->previous)) {
		add_setting(r, r->previous->name, items);
		return;
	}
	(void)errtext(&why, 0,
	    "an indented line continues a list, but the setting '%s' is not a "
	    "list",
	    r->previous->name);
	set_error(r, why.text);
}

/* The name of a setting begins a new setting, even if it is indented. */
static void
read_line(struct file_reader *r, char *line)
{
	size_t name_len;
	const char *value = setting_find_value(line, &name_len), *title;

	if (r->lines.indent > 0 && r->previous != NULL &&
	    (value == NULL || find_setting(line, name_len) == NULL)) {
		continue_list(r, line);
	} else if ((title = setting_find_title(line)) != NULL) {
		/* A section without a name or without settings is harmless. */
		r->is_in_section = title[0] != '\0';
		r->previous = NULL;
	} else if (value == NULL) {
		set_error(r, "expected 'name = value'");
	} else if (r->is_in_section) {
		set_error(r, "sections are not supported");
	} else {
		line[name_len] = '\0';
		add_setting(r, line, value);
	}
}

int
conf_parse_text(struct conf *c, const char *path, const char *text, size_t len,
    struct errtext *et)
{
	char *copy = strndup(text, len), *line;
	struct file_reader r = {
	    .conf = c, .path = path, .lines = {.rest = copy}};

	if (copy == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	while (r.bad_line == 0 && (line = setting_next_line(&r.lines)) != NULL)
		read_line(&r, line);
	free(copy);
	if (r.bad_line != 0)
		return errtext(et, -EINVAL, "%.100s:%u: %.140s", path,
		    r.bad_line, r.why.text);
	return 0;
}

int
conf_read_file(struct conf *c, const char *path, struct errtext *et)
{
	char *text;
	int ret = text_load(path, CONF_FILE_LEN_MAX, TEXT_COMMENTED, &text, et);

	if (ret < 0)
		return ret;
	ret = conf_parse_text(c, path, text, strlen(text), et);
	free(text);
	return ret;
}

/*
 * conf_file.c - read the settings in a file, see raftd.conf(5).
 */
#include "raftd/server/conf/conf_file.h"

#include <errno.h>
#include <ini.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/text_file.h"
#include "raftd/server/conf/conf_check.h"
#include "raftd/server/conf/conf_mistakes.h"
#include "raftd/server/conf/parse_values.h"

#define BLANKS " \t"

struct file_reader {
	struct conf *conf;
	const char *path; /* name of the configuration file */
	const char *p, *end;
	unsigned line;
	unsigned bad_line; /* 0: no error */
	bool indented;	   /* the line continues the previous setting */
	struct errtext why;
};

static void
set_error(struct file_reader *r, const char *why)
{
	if (r->bad_line != 0)
		return;
	r->bad_line = r->line;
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

/*
 * Return true if a line begins with the name of a setting, followed by '=' or
 * ':'.  Such a line begins a setting even if it is indented.  Any other
 * indented line continues a list.
 */
static bool
is_setting(const char *line)
{
	size_t len = strcspn(line, "=:" BLANKS "\n");
	const char *sign = line + len + strspn(line + len, BLANKS);

	return (*sign == '=' || *sign == ':') &&
	       find_setting(line, len) != NULL;
}

/* Read the next line for libinih, which calls this function like fgets(3). */
static char *
read_line(char *buf, int size, void *stream)
{
	struct file_reader *r = stream;
	const char *newline;
	size_t len, blanks;

	if (r->p == r->end || r->bad_line != 0)
		return NULL;
	r->line++;
	newline = memchr(r->p, '\n', (size_t)(r->end - r->p));
	len = (size_t)((newline != NULL ? newline : r->end) - r->p);
	if (memchr(r->p, '\0', len) != NULL) {
		set_error(r, "the line contains a NUL byte");
		return NULL;
	}
	if (len + 2 > (size_t)size) {
		set_error(r, "the line is too long: if the value is a list, "
			     "continue it on an indented line");
		return NULL;
	}
	memcpy(buf, r->p, len);
	buf[len] = '\n';
	buf[len + 1] = '\0';
	r->p += len + (newline != NULL);
	blanks = strspn(buf, BLANKS);
	if (is_setting(buf + blanks)) {
		memmove(buf, buf + blanks, len + 2 - blanks);
		blanks = 0;
	}
	r->indented = blanks > 0;
	return buf;
}

static bool
is_list(const struct conf_setting *s)
{
	return s->type == CONF_ADDRESSES || s->type == CONF_JOIN ||
	       s->type == CONF_MEMBERS;
}

/* Return whether the value is the name of a file or directory. */
static bool
is_path(const struct conf_setting *s)
{
	return s->type == CONF_TEXT && (strcmp(s->argument, "DIR") == 0 ||
					   strcmp(s->argument, "FILE") == 0);
}

/* Return the first '#' that follows a space or tab, or NULL. */
static char *
find_comment(char *value)
{
	for (char *p = value; (p = strchr(p, '#')) != NULL; p++)
		if (p > value && strchr(BLANKS, p[-1]) != NULL)
			return p;
	return NULL;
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
	char *comment = find_comment(value);
	size_t len;

	if (s->type == CONF_TEXT && (!is_path(s) || access(value, F_OK) == 0))
		return true;
	if (is_path(s) && comment != NULL)
		set_error(r,
		    "a comment after a path is ambiguous, because paths can "
		    "contain '#': put the comment on a separate line");
	if (comment != NULL)
		*comment = '\0';
	for (len = strlen(value); len > 0 && strchr(BLANKS, value[len - 1]);)
		value[--len] = '\0';
	if (len < 2 || (value[0] != '"' && value[0] != '\'') ||
	    value[len - 1] != value[0])
		return r->bad_line == 0;
	if (is_path(s))
		set_error(
		    r, "remove the quotes: they would be part of the path");
	memmove(value, value + 1, len - 2);
	value[len - 2] = '\0';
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

static int
add_setting(
    void *user, const char *section, const char *name, const char *value)
{
	const struct conf_setting *s = find_setting(name, strlen(name));
	struct file_reader *r = user;
	struct errtext why;
	char *copy;

	if (section[0] != '\0') {
		set_error(r, "sections are not supported");
		return 0;
	}
	if (r->indented && s != NULL && !is_list(s)) {
		(void)errtext(&why, 0,
		    "an indented line continues a list, but the setting '%s' "
		    "is not a list",
		    name);
		set_error(r, why.text);
		return 0;
	}
	copy = copy_value(r, s, value);
	if (copy == NULL)
		set_error(r, "out of memory");
	else if (s == NULL || strip_value(r, s, copy))
		set_value(r, name, copy);
	free(copy);
	return r->bad_line == 0;
}

int
conf_parse_text(struct conf *c, const char *path, const char *text, size_t len,
    struct errtext *et)
{
	struct file_reader r = {
	    .conf = c, .path = path, .p = text, .end = text + len};
	int line;

	line = ini_parse_stream(read_line, &r, add_setting, &r);
	if (r.bad_line != 0)
		return errtext(et, -EINVAL, "%.100s:%u: %.140s", path,
		    r.bad_line, r.why.text);
	if (line > 0)
		return errtext(et, -EINVAL,
		    "%.100s:%d: expected 'name = value'", path, line);
	return line < 0 ? errtext(et, -ENOMEM, "out of memory") : 0;
}

int
conf_read_file(struct conf *c, const char *path, struct errtext *et)
{
	char *text;
	size_t len;
	int ret = text_load(path, CONF_FILE_LEN_MAX, &text, &len, et);

	if (ret < 0)
		return ret;
	ret = conf_parse_text(c, path, text, len, et);
	free(text);
	return ret;
}

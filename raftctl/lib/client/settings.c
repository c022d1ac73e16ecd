/*
 * settings.c - read the client settings; see raftkit-client(5).
 */
#include "raftctl/lib/client/settings.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text_file.h"
#include "raftctl/lib/base/units.h"
#include "raftctl/lib/client/endpoint.h"
#include "raftctl/lib/wire/registry.h"

#define FILE_LEN_MAX 65536
#define BLANKS " \t"
#define DNS_PREFIX "srv:" /* discover.h resolves entries with this prefix */

typedef int check_fn(const char *value, struct errtext *);

static check_fn check_endpoints, check_group, check_output, check_time,
    check_path;

static struct setting {
	const char *name, *variable;
	check_fn *check;
	char *value;   /* value from a file; NULL: no file sets it */
	unsigned file; /* number of the file that sets the value */
} settings[] = {
    {"endpoints", "RAFT_ENDPOINTS", check_endpoints, NULL, 0},
    {"group", "RAFT_GROUP", check_group, NULL, 0},
    {"output", "RAFT_OUTPUT", check_output, NULL, 0},
    {"timeout", "RAFT_TIMEOUT", check_time, NULL, 0},
    {"tls-ca", "RAFT_TLS_CA", check_path, NULL, 0},
    {"tls-cert", "RAFT_TLS_CERT", check_path, NULL, 0},
    {"tls-key", "RAFT_TLS_KEY", check_path, NULL, 0},
};
#define SETTINGS (sizeof(settings) / sizeof(settings[0]))

static unsigned files; /* number of files read */

/* ---- values ------------------------------------------------------------ */

static int
check_endpoints(const char *value, struct errtext *et)
{
	struct endpoint e;
	const char *item;
	size_t len;
	int error = 0;

	do {
		item = units_item(&value, &len);
		if (strncmp(item, DNS_PREFIX, strlen(DNS_PREFIX)) != 0)
			error = endpoint_parse(item, len, &e, et);
	} while (error == 0 && *value++ == ',');
	return error;
}

static int
check_group(const char *value, struct errtext *et)
{
	uint64_t id;

	return registry_is_name(value) || (units_u64(value, &id) == 0 &&
					      id > 0 && id <= UINT32_MAX)
		   ? 0
		   : errtext(et, -EINVAL,
			 "'%.64s' is not a valid group name or number", value);
}

static int
check_output(const char *value, struct errtext *et)
{
	static const char *const words[] = {"text", "json", "raw", "fields"};

	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
		if (strcmp(value, words[i]) == 0)
			return 0;
	return errtext(et, -EINVAL,
	    "'output' must be text, json, raw or fields, not '%.32s'", value);
}

static int
check_time(const char *value, struct errtext *et)
{
	uint64_t ms;

	return units_duration_ms(value, &ms) == 0 && ms > 0 && ms <= UINT32_MAX
		   ? 0
		   : errtext(et, -EINVAL,
			 "'timeout' must be a time such as 250ms, 5s or 2m, "
			 "not '%.32s'",
			 value);
}

static int
check_path(const char *value, struct errtext *et)
{
	(void)value;
	(void)et;
	return 0;
}

/*
 * Return a copy of the value.  Resolve a relative path against the directory of
 * the settings file.
 */
static char *
copy_value(const struct setting *s, const char *file, const char *value)
{
	const char *slash = strrchr(file, '/');
	char *path;

	if (s->check != check_path || value[0] == '/' || slash == NULL)
		return strdup(value);
	return asprintf(&path, "%.*s/%s", (int)(slash - file), file, value) < 0
		   ? NULL
		   : path;
}

/* ---- lines ------------------------------------------------------------- */

static struct setting *
find_setting(const char *name)
{
	for (size_t i = 0; i < SETTINGS; i++)
		if (strcmp(settings[i].name, name) == 0)
			return &settings[i];
	return NULL;
}

/* Remove surrounding whitespace and a trailing comment. */
static char *
trim_line(char *text)
{
	char *end;

	text += strspn(text, BLANKS);
	for (end = text; *end != '\0'; end++)
		if ((*end == '#' || *end == ';') &&
		    (end == text || strchr(BLANKS, end[-1]) != NULL))
			break;
	while (end > text && strchr(BLANKS, end[-1]) != NULL)
		end--;
	*end = '\0';
	return text;
}

static int
read_line(const char *file, char *line, struct errtext *et)
{
	char *name = trim_line(line), *equals = strchr(name, '='), *value;
	struct setting *s;
	int error;

	if (name[0] == '\0')
		return 0;
	if (equals == NULL)
		return errtext(et, -EINVAL,
		    "'%.64s' must have the form NAME = VALUE", name);
	*equals = '\0';
	value = equals + 1 + strspn(equals + 1, BLANKS);
	name = trim_line(name);
	s = find_setting(name);
	if (s == NULL)
		return errtext(et, -EINVAL,
		    "unknown setting '%.64s': use endpoints, group, output, "
		    "timeout, tls-ca, tls-cert or tls-key",
		    name);
	if (s->value != NULL && s->file == files)
		return errtext(et, -EINVAL, "'%s' is set twice", name);
	if (value[0] == '\0')
		return errtext(et, -EINVAL, "'%s' has no value", name);
	error = s->check(value, et);
	if (error < 0)
		return error;
	free(s->value);
	s->value = copy_value(s, file, value);
	s->file = files;
	return s->value != NULL ? 0 : errtext(et, -ENOMEM, "out of memory");
}

int
settings_text(
    const char *name, const char *text, size_t len, struct errtext *et)
{
	char *copy = strndup(text, len), *rest = copy, *line;
	struct errtext why = {""};
	int error = copy != NULL ? 0 : -ENOMEM;

	files++;
	for (unsigned n = 1; error == 0 && (line = strsep(&rest, "\n")) != NULL;
	     n++) {
		error = read_line(name, line, &why);
		if (error < 0)
			(void)errtext(et, 0, "'%.80s': line %u: %.150s", name,
			    n, why.text);
	}
	free(copy);
	return error;
}

/* ---- files ------------------------------------------------------------- */

/*
 * Read one settings file.  Ignore a missing file or a permission error, unless
 * the user named the file explicitly.
 */
static int
read_settings_file(const char *path, bool is_named, struct errtext *et)
{
	struct errtext why = {""};
	char *text;
	size_t len;
	int error = text_load(path, FILE_LEN_MAX, &text, &len, &why);

	if (!is_named &&
	    (error == -ENOENT || error == -ENOTDIR || error == -EACCES))
		return 0;
	if (error < 0)
		return errtext(et, error, "%s", why.text);
	error = settings_text(path, text, len, et);
	free(text);
	return error;
}

static int
read_user_file(struct errtext *et)
{
	const char *config = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
	char path[4096];
	int len;

	if (config != NULL && config[0] == '/')
		len = snprintf(path, sizeof(path), "%s/" SETTINGS_USER, config);
	else if (home != NULL && home[0] == '/')
		len = snprintf(
		    path, sizeof(path), "%s/.config/" SETTINGS_USER, home);
	else
		return 0;
	return (size_t)len < sizeof(path) ? read_settings_file(path, false, et)
					  : 0;
}

int
settings_read(struct errtext *et)
{
	const char *only = getenv(SETTINGS_VARIABLE);
	int error;

	settings_reset();
	if (only != NULL)
		return only[0] != '\0' ? read_settings_file(only, true, et) : 0;
	error = read_settings_file(SETTINGS_SYSTEM, false, et);
	return error == 0 ? read_user_file(et) : error;
}

void
settings_reset(void)
{
	for (size_t i = 0; i < SETTINGS; i++) {
		free(settings[i].value);
		settings[i].value = NULL;
	}
	files = 0;
}

const char *
settings_get(const char *variable)
{
	const char *value = getenv(variable);

	for (size_t i = 0; i < SETTINGS && value == NULL; i++)
		if (strcmp(settings[i].variable, variable) == 0)
			value = settings[i].value;
	return value;
}

/*
 * settings.c - read the client settings; see raftkit-client(5).
 */
#include "raftctl/lib/client/servers/settings.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/text/setting_lines.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/client/servers/endpoint.h"
#include "raftctl/lib/records/registry.h"

#define FILE_LEN_MAX 65536
#define CLUSTER_ID_LEN 32
#define DNS_PREFIX "srv:" /* discover.h resolves entries with this prefix */

typedef int check_fn(const char *value, struct errtext *);

static check_fn check_endpoints, check_group, check_output, check_time,
    check_path;

static const struct setting {
	const char *name, *variable;
	check_fn *check;
} known[SETTINGS_COUNT] = {
    {"endpoints", "RAFT_ENDPOINTS", check_endpoints},
    {"cluster-id", "RAFT_CLUSTER_ID", settings_check_cluster_id},
    {"group", "RAFT_GROUP", check_group},
    {"output", "RAFT_OUTPUT", check_output},
    {"timeout", "RAFT_TIMEOUT", check_time},
    {"tls-ca", "RAFT_TLS_CA", check_path},
    {"tls-cert", "RAFT_TLS_CERT", check_path},
    {"tls-key", "RAFT_TLS_KEY", check_path},
};

static struct settings of_process; /* from the files of settings_read() */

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

int
settings_check_cluster_id(const char *value, struct errtext *et)
{
	return strlen(value) == CLUSTER_ID_LEN &&
		       strspn(value, "0123456789abcdef") == CLUSTER_ID_LEN
		   ? 0
		   : errtext(et, -EINVAL,
			 "'cluster-id' must be 32 hexadecimal digits in lower "
			 "case, not '%.40s'",
			 value);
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

/* Replace a value, and take ownership of `copy`, which is NULL after ENOMEM. */
static int
store_value(struct settings *to, const struct setting *s, char *copy,
    struct errtext *et)
{
	if (copy == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	free(to->value[s - known]);
	to->value[s - known] = copy;
	return 0;
}

/* ---- lines ------------------------------------------------------------- */

static const struct setting *
find_setting(const char *name)
{
	for (size_t i = 0; i < SETTINGS_COUNT; i++)
		if (strcmp(known[i].name, name) == 0)
			return &known[i];
	return NULL;
}

/* Return true if the value, with any quotes in it, names an existing file. */
static bool
is_existing_path(const struct setting *s, const char *file, const char *value)
{
	char *path = s->check == check_path ? copy_value(s, file, value) : NULL;
	const bool exists = path != NULL && access(path, F_OK) == 0;

	free(path);
	return exists;
}

/* Store the setting of one line.  is_set marks the settings of this file. */
static int
read_line(struct settings *to, bool is_set[SETTINGS_COUNT], const char *file,
    char *line, struct errtext *et)
{
	const char *name = line;
	const struct setting *s;
	size_t name_len;
	char *value;
	int error;

	(void)setting_cut_comment(line);
	value = setting_find_value(line, &name_len);
	if (value == NULL)
		return errtext(et, -EINVAL,
		    "'%.64s' must have the form NAME = VALUE", line);
	line[name_len] = '\0';
	s = find_setting(name);
	if (s == NULL)
		return errtext(et, -EINVAL,
		    "unknown setting '%.64s': use endpoints, cluster-id, "
		    "group, output, timeout, tls-ca, tls-cert or tls-key",
		    name);
	if (is_set[s - known])
		return errtext(et, -EINVAL, "'%s' is set twice", name);
	if (!is_existing_path(s, file, value))
		(void)setting_unquote(value);
	if (value[0] == '\0')
		return errtext(et, -EINVAL, "'%s' has no value", name);
	error = s->check(value, et);
	if (error < 0)
		return error;
	is_set[s - known] = true;
	return store_value(to, s, copy_value(s, file, value), et);
}

/* ---- files ------------------------------------------------------------- */

/*
 * Read one settings file.  Ignore a missing file or a permission error, unless
 * the user named the file explicitly.
 */
static int
read_settings_file(
    struct settings *to, const char *path, bool is_named, struct errtext *et)
{
	bool is_set[SETTINGS_COUNT] = {false};
	struct setting_lines lines = {};
	struct errtext why = {""};
	char *text, *line;
	int error = text_load(path, FILE_LEN_MAX, TEXT_COMMENTED, &text, &why);

	if (!is_named &&
	    (error == -ENOENT || error == -ENOTDIR || error == -EACCES))
		return 0;
	if (error < 0)
		return errtext(et, error, "%s", why.text);
	lines.rest = text;
	while (error == 0 && (line = setting_next_line(&lines)) != NULL)
		error = read_line(to, is_set, path, line, &why);
	if (error < 0)
		(void)errtext(et, 0, "'%.80s': line %u: %.150s", path,
		    lines.number, why.text);
	free(text);
	return error;
}

static int
read_user_file(struct settings *to, struct errtext *et)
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
	return (size_t)len < sizeof(path)
		   ? read_settings_file(to, path, false, et)
		   : 0;
}

static int
read_files(struct settings *to, struct errtext *et)
{
	const char *only = getenv(SETTINGS_VARIABLE);
	int error;

	if (only != NULL)
		return only[0] != '\0' ? read_settings_file(to, only, true, et)
				       : 0;
	error = read_settings_file(to, SETTINGS_SYSTEM, false, et);
	return error == 0 ? read_user_file(to, et) : error;
}

/* ---- separate settings ------------------------------------------------- */

int
settings_set(struct settings *to, const char *name, const char *value,
    struct errtext *et)
{
	const struct setting *s = find_setting(name);
	int error;

	if (s == NULL || s->check == check_output)
		return errtext(et, -EINVAL,
		    "unknown setting '%.64s': use endpoints, cluster-id, "
		    "group, timeout, tls-ca, tls-cert or tls-key",
		    name);
	if (value == NULL || value[0] == '\0') {
		free(to->value[s - known]);
		to->value[s - known] = NULL;
		return 0;
	}
	error = s->check(value, et);
	return error < 0 ? error : store_value(to, s, strdup(value), et);
}

int
settings_load(struct settings *to, struct errtext *et)
{
	int error = read_files(to, et);

	for (size_t i = 0; i < SETTINGS_COUNT && error == 0; i++) {
		const char *value = getenv(known[i].variable);
		struct errtext why = {""};

		if (value == NULL || known[i].check == check_output)
			continue;
		error = settings_set(to, known[i].name, value, &why);
		if (error < 0)
			(void)errtext(
			    et, 0, "%s: %.200s", known[i].variable, why.text);
	}
	return error;
}

int
settings_copy(struct settings *to, const struct settings *from)
{
	int error = 0;

	*to = (struct settings){0};
	for (size_t i = 0; i < SETTINGS_COUNT && error == 0; i++)
		if (from->value[i] != NULL)
			error = store_value(
			    to, &known[i], strdup(from->value[i]), NULL);
	if (error < 0)
		settings_release(to);
	return error;
}

void
settings_release(struct settings *s)
{
	for (size_t i = 0; i < SETTINGS_COUNT; i++)
		free(s->value[i]);
	*s = (struct settings){0};
}

const char *
settings_value(const struct settings *s, const char *variable)
{
	for (size_t i = 0; i < SETTINGS_COUNT; i++)
		if (strcmp(known[i].variable, variable) == 0)
			return s->value[i];
	return NULL;
}

/* ---- the settings of the process --------------------------------------- */

int
settings_read(struct errtext *et)
{
	settings_reset();
	return read_files(&of_process, et);
}

void
settings_reset(void)
{
	settings_release(&of_process);
}

const char *
settings_get(const char *variable)
{
	const char *value = getenv(variable);

	return value != NULL ? value : settings_value(&of_process, variable);
}

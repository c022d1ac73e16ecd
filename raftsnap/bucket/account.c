/*
 * account.c - find the credentials, the region and the URL of an object store.
 */
#include "raftsnap/bucket/account.h"

#include <errno.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "raftctl/lib/base/text/setting_lines.h"
#include "raftctl/lib/base/text/text_file.h"

#define FILE_LEN_MAX (16u << 20)
#define BLANKS " \t"

/* The settings of one section of a file.  A missing setting is NULL. */
struct section {
	bool exists;
	const char *key, *secret, *token, *region, *endpoint, *services;
	const char *s3_endpoint; /* nested below "s3 =" */
};

struct aws_file {
	char path[PATH_MAX];
	char *text;
	struct errtext why_missing;
};

/* Return the first string, or the second if the first is NULL or empty. */
static const char *
first_of(const char *a, const char *b)
{
	if (a != NULL && a[0] != '\0')
		return a;
	return b != NULL && b[0] != '\0' ? b : NULL;
}

static const char *
get_variable(const char *name)
{
	return first_of(getenv(name), NULL);
}

/* ---- the format of the files --------------------------------------------- */

/* Return true if a title is "KIND NAME".  The kind can be empty. */
static bool
is_title(const char *title, const char *kind, const char *name)
{
	const size_t len = strlen(kind);

	if (strcmp(kind, "profile") == 0 && strcmp(title, "default") == 0)
		return strcmp(name, "default") == 0;
	if (strncmp(title, kind, len) != 0 ||
	    (len > 0 && strspn(title + len, BLANKS) == 0))
		return false;
	return strcmp(title + len + strspn(title + len, BLANKS), name) == 0;
}

static void
set_value(struct section *s, const char *name, const char *value)
{
	const struct {
		const char *name, **value;
	} settings[] = {{"aws_access_key_id", &s->key},
	    {"aws_secret_access_key", &s->secret},
	    {"aws_session_token", &s->token}, {"region", &s->region},
	    {"endpoint_url", &s->endpoint}, {"services", &s->services}};

	for (size_t i = 0; i < sizeof(settings) / sizeof(settings[0]); i++)
		if (strcasecmp(name, settings[i].name) == 0)
			*settings[i].value = first_of(value, NULL);
}

/*
 * Find the section "[KIND NAME]" in a file.  This splits `text` into strings,
 * and the section points to them.  An error never quotes the line, which may
 * contain a secret.
 */
static int
parse_section(const char *path, char *text, const char *kind, const char *name,
    struct section *s, struct errtext *et)
{
	struct setting_lines lines = {.rest = text};
	const char *parent = NULL; /* the last setting that was not nested */
	size_t parent_indent = 0, len;
	bool is_inside = false;
	char *line;

	while ((line = setting_next_line(&lines)) != NULL) {
		const bool is_nested =
		    parent != NULL && lines.indent > parent_indent;
		const char *title, *value;

		(void)setting_cut_comment(line);
		title = setting_find_title(line);
		if (title != NULL) {
			is_inside = is_title(title, kind, name);
			s->exists |= is_inside;
			parent = NULL;
			continue;
		}
		if (!is_nested &&
		    (line[0] == '[' || strpbrk(line, "=:") == NULL))
			return errtext(et, -EINVAL,
			    "%.180s:%u: expected '[profile]' or 'name = value'",
			    path, lines.number);
		value = setting_find_value(line, &len);
		line[len] = '\0';
		if (!is_nested) {
			parent = line;
			parent_indent = lines.indent;
			if (is_inside && value != NULL)
				set_value(s, line, value);
		} else if (is_inside && strcasecmp(parent, "s3") == 0 &&
			   strcasecmp(line, "endpoint_url") == 0) {
			s->s3_endpoint = value;
		}
	}
	return 0;
}

/* ---- profiles ------------------------------------------------------------ */

static const char *
get_home(void)
{
	const char *home = get_variable("HOME");
	const struct passwd *user;

	/* A system service has no HOME. */
	if (home == NULL && (user = getpwuid(geteuid())) != NULL)
		home = user->pw_dir;
	return home != NULL ? home : "";
}

/* Read the file that a variable names.  A file that does not open is empty. */
static int
load_file(struct aws_file *f, const char *variable, const char *otherwise,
    struct errtext *et)
{
	const char *path = first_of(getenv(variable), otherwise);
	const bool is_in_home = strncmp(path, "~/", 2) == 0;
	int error;

	(void)snprintf(f->path, sizeof(f->path), "%s%s",
	    is_in_home ? get_home() : "", is_in_home ? path + 1 : path);
	error = text_load(
	    f->path, FILE_LEN_MAX, TEXT_COMMENTED, &f->text, &f->why_missing);
	if (error == 0 || error == -ENOENT || error == -ENOTDIR ||
	    error == -EACCES)
		return 0;
	return errtext(et, error, "%s", f->why_missing.text);
}

/* Read a profile of ~/.aws/config, and the services that it names. */
static int
parse_config(struct account *a, const struct aws_file *f, const char *profile,
    struct section *s, struct errtext *et)
{
	struct section services = {0};
	int error;

	a->services_text = strdup(f->text);
	if (a->services_text == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	error = parse_section(f->path, f->text, "profile", profile, s, et);
	if (error < 0 || s->services == NULL)
		return error;
	error = parse_section(
	    f->path, a->services_text, "services", s->services, &services, et);
	if (error == 0 && !services.exists)
		return errtext(et, -EINVAL,
		    "'%.140s' has no section [services %.50s]", f->path,
		    s->services);
	s->s3_endpoint = services.s3_endpoint;
	return error;
}

static int
use_keys(struct account *a, const struct aws_file *f, const char *profile,
    const struct section *s, struct errtext *et)
{
	if (a->signer.key != NULL || (s->key == NULL && s->secret == NULL))
		return 0;
	if (s->key == NULL || s->secret == NULL)
		return errtext(et, -EINVAL,
		    "profile '%.50s' in '%.140s' has no %s", profile, f->path,
		    s->key == NULL ? "aws_access_key_id"
				   : "aws_secret_access_key");
	a->signer.key = s->key;
	a->signer.secret = s->secret;
	a->signer.token = s->token;
	return 0;
}

/* Fill in the settings that the environment has left out. */
static int
load_profile(struct account *a, struct errtext *et)
{
	const char *profile = first_of(getenv("AWS_PROFILE"), "default");
	struct aws_file credentials = {0}, config = {0};
	struct section first = {0}, second = {0};
	int error = load_file(&credentials, "AWS_SHARED_CREDENTIALS_FILE",
	    "~/.aws/credentials", et);

	if (error == 0)
		error =
		    load_file(&config, "AWS_CONFIG_FILE", "~/.aws/config", et);
	a->credentials_text = credentials.text;
	a->config_text = config.text;
	if (error == 0)
		error = parse_section(credentials.path, credentials.text, "",
		    profile, &first, et);
	if (error == 0 && config.text != NULL)
		error = parse_config(a, &config, profile, &second, et);
	if (error == 0)
		error = use_keys(a, &credentials, profile, &first, et);
	if (error == 0)
		error = use_keys(a, &config, profile, &second, et);
	if (error < 0)
		return error;
	a->why_no_key = credentials.why_missing;
	if (credentials.text != NULL)
		(void)errtext(&a->why_no_key, 0,
		    "'%.140s' has no access key for profile '%.50s'",
		    credentials.path, profile);
	if (!first.exists && !second.exists && strcmp(profile, "default") != 0)
		return errtext(et, -ENOENT, "unknown AWS_PROFILE: %.230s",
		    a->why_no_key.text);
	a->signer.region =
	    first_of(a->signer.region, first_of(first.region, second.region));
	a->endpoint = first_of(first_of(a->endpoint, second.s3_endpoint),
	    first_of(first.endpoint, second.endpoint));
	return 0;
}

int
account_load(struct account *out, struct errtext *et)
{
	const char *key = get_variable("AWS_ACCESS_KEY_ID");
	const char *secret = get_variable("AWS_SECRET_ACCESS_KEY");
	struct account a = {.signer.region = first_of(getenv("AWS_REGION"),
				getenv("AWS_DEFAULT_REGION")),
	    .endpoint = first_of(
		getenv("AWS_ENDPOINT_URL_S3"), getenv("AWS_ENDPOINT_URL"))};
	int error = 0;

	if (key != NULL && secret != NULL) {
		a.signer.key = key;
		a.signer.secret = secret;
		a.signer.token = get_variable("AWS_SESSION_TOKEN");
	} else {
		error = load_profile(&a, et);
	}
	if (error < 0) {
		account_release(&a);
		return error;
	}
	a.signer.region = first_of(a.signer.region, "us-east-1");
	if (a.endpoint == NULL)
		a.endpoint = "";
	*out = a;
	return 0;
}

void
account_release(struct account *a)
{
	free(a->credentials_text);
	free(a->config_text);
	free(a->services_text);
}

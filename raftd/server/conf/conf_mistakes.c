/*
 * conf_mistakes.c - recognize common typing errors in settings.
 */
#include "raftd/server/conf/conf_mistakes.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/text/address.h"
#include "raftctl/lib/base/text/setting_lines.h"
#include "raftd/server/os/net.h"

#define DIGITS "0123456789"
/* Shorter names of settings, such as "name", are often the end of a word. */
#define DISTINCT_NAME_LEN 5

/* Return true if the address is followed by another address or member. */
static bool
has_second_item(const char *address)
{
	const char *colon = strchr(address, ':');

	if (address_path(address) == NULL)
		return colon != NULL && strpbrk(colon, "=; \t") != NULL &&
		       strchr(strpbrk(colon, "=; \t"), ':') != NULL;
	/* A path can contain any character, so look for more evidence. */
	for (const char *p = address + 1; *p != '\0'; p++) {
		size_t digits = strspn(p, DIGITS);

		if (strncmp(p, "unix:", 5) == 0 && strchr(" =", p[-1]) != NULL)
			return true;
		if (p[-1] == ' ' && digits > 0 &&
		    strncmp(p + digits, "=/", 2) == 0)
			return true;
	}
	return false;
}

int
conf_check_comma(const char *item, struct errtext *et)
{
	size_t digits = strspn(item, DIGITS);
	bool is_member = digits > 0 && item[digits] == '=';

	if (!has_second_item(is_member ? item + digits + 1 : item))
		return 0;
	return errtext(et, -EINVAL, "a comma is missing in '%.90s'", item);
}

/* Return the setting with the longest name that ends at `end`, or NULL. */
static const char *
find_name_before(const char *value, const char *end)
{
	const char *found = NULL;

	for (size_t i = 0; i < conf_settings_count(); i++) {
		const char *name = conf_settings[i].name;
		size_t len = strlen(name);

		if (!conf_settings[i].flag_only &&
		    len < (size_t)(end - value) &&
		    memcmp(end - len, name, len) == 0 &&
		    (found == NULL || len > strlen(found)))
			found = name;
	}
	return found;
}

int
conf_check_newline(const char *value, bool is_valid, struct errtext *et)
{
	const char *end, *name;
	size_t len;

	for (const char *p = value; *p != '\0' && *p != '#'; p++) {
		if (*p != '=')
			continue;
		for (end = p; end > value && isblank((unsigned char)end[-1]);)
			end--;
		name = find_name_before(value, end);
		if (name == NULL)
			continue;
		len = strlen(name);
		if (is_valid && end == p &&
		    (len < DISTINCT_NAME_LEN ||
			!isalnum((unsigned char)*(end - len - 1))))
			continue;
		return errtext(et, -EINVAL,
		    "the line contains two settings: a newline is missing "
		    "before '%s'",
		    name);
	}
	return 0;
}

/* Return true if '#' begins a word other than a number, as in "rack #2". */
static bool
has_comment(const char *value)
{
	for (const char *p = value; (p = strchr(p, '#')) != NULL; p++)
		if ((p == value || isblank((unsigned char)p[-1])) &&
		    !isdigit((unsigned char)p[1]))
			return true;
	return false;
}

const char *
conf_find_stray_text(const struct conf *c, const struct conf_setting *s)
{
	const char *value = (const char *)c + s->offset;
	const enum conf_source source = c->source[s - conf_settings];

	/* A file of systemd's EnvironmentFile= keeps such a comment, too. */
	if (s->type != CONF_TEXT || strcmp(s->argument, "NAME") != 0 ||
	    (source != CONF_FILE && source != CONF_ENVIRONMENT))
		return NULL;
	if (has_comment(value))
		return "a comment";
	return setting_is_quoted(value) ? "quotes" : NULL;
}

static bool
is_same_address(const char *x, const char *y)
{
	struct net_addr a, b;

	if (net_addr_parse(x, &a, NULL) < 0 || net_addr_parse(y, &b, NULL) < 0)
		return false;
	if (a.is_unix || b.is_unix)
		return strcmp(a.path, b.path) == 0;
	return a.port != 0 && a.port == b.port &&
	       strcasecmp(a.host, b.host) == 0;
}

int
conf_check_members(const struct conf *c, struct errtext *et)
{
	const struct host_member *m = c->bootstrap;
	char identity[sizeof(c->dir) + 16];

	(void)snprintf(identity, sizeof(identity), "%s/identity", c->dir);
	for (unsigned i = 0; i < c->bootstrap_count; i++)
		for (unsigned j = 0; j < i; j++)
			if (is_same_address(m[i].address, m[j].address) &&
			    access(identity, F_OK) < 0)
				return errtext(et, -EINVAL,
				    "bootstrap: servers %llu and %llu have the "
				    "same address, '%s'",
				    (unsigned long long)m[j].id,
				    (unsigned long long)m[i].id, m[i].address);
	return 0;
}

/*
 * parse_values.c - set the settings of raftd from text.
 */
#include "raftd/server/conf/parse_values.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "raftctl/lib/base/text/format_units.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/base/time_units.h"
#include "raftctl/lib/program/options.h"
#include "raftd/server/conf/conf_mistakes.h"
#include "raftd/server/os/net.h"

/* ---- values ----------------------------------------------------------- */

const char *
conf_format_quantity(
    char text[FORMAT_UNITS_MAX], enum conf_type type, uint64_t n)
{
	static const struct unit sizes[] = {
	    {"G", 1 << 30}, {"M", 1 << 20}, {"K", 1 << 10}, {"", 1}};
	static const struct unit times[] = {{"h", 3600 * SECOND_NS},
	    {"m", 60 * SECOND_NS}, {"s", SECOND_NS}, {"ms", MS_NS},
	    {"us", 1000}};
	const struct unit plain = {type == CONF_DURATION ? "s" : "", 1};

	if (n == 0 || (type != CONF_DURATION && type != CONF_SIZE))
		return format_exact(n, &plain, text);
	return type == CONF_SIZE ? format_exact(n, sizes, text)
				 : format_exact(n - n % 1000, times, text);
}

static int
fail_range(const struct conf_setting *s, const char *value, struct errtext *et)
{
	char low[FORMAT_UNITS_MAX], high[FORMAT_UNITS_MAX];

	return errtext(et, -EINVAL, "'%.64s' is out of range: use %s to %s",
	    value, conf_format_quantity(low, s->type, s->min),
	    conf_format_quantity(high, s->type, s->max));
}

static int
parse_duration(const struct conf_setting *s, const char *value, uint64_t *out,
    struct errtext *et)
{
	uint64_t ns;
	const int error = units_duration_ns(value, &ns);

	if (error == -EINVAL)
		return errtext(et, -EINVAL,
		    "invalid duration '%.64s': each number needs a unit, "
		    "the largest first, as in 250ms or 1h30m",
		    value);
	if (error < 0 || ns < s->min || ns > s->max)
		return fail_range(s, value, et);
	*out = ns;
	return 0;
}

static int
parse_quantity(const struct conf_setting *s, const char *value, uint64_t *out,
    struct errtext *et)
{
	uint64_t v;

	if (s->type == CONF_SIZE) {
		if (units_size(value, &v) < 0)
			return errtext(et, -EINVAL,
			    "invalid size '%.64s': use for example 4096, 64K, "
			    "16M or 2G",
			    value);
	} else if (units_u64(value, &v) < 0) {
		return errtext(et, -EINVAL, "'%.64s' is not a number", value);
	}
	if (v < s->min && s->offset == offsetof(struct conf, host.level_max))
		return errtext(et, -EINVAL,
		    "%.8s is below %d, the lowest feature level that this "
		    "release serves: remove the setting, and see "
		    "raftkit-upgrades(7)",
		    value, FSM_LEVEL_FLOOR);
	if (v < s->min || v > s->max)
		return fail_range(s, value, et);
	*out = v;
	return 0;
}

static int
parse_bool(const char *value, bool *out, struct errtext *et)
{
	if (strcasecmp(value, "yes") == 0 || strcasecmp(value, "true") == 0 ||
	    strcmp(value, "1") == 0)
		*out = true;
	else if (strcasecmp(value, "no") == 0 ||
		 strcasecmp(value, "false") == 0 || strcmp(value, "0") == 0)
		*out = false;
	else
		return errtext(
		    et, -EINVAL, "'%.64s' is neither yes nor no", value);
	return 0;
}

static int
parse_word(const struct conf_setting *s, const char *value, uint64_t *out,
    struct errtext *et)
{
	char list[64]; /* large enough for the words of any setting */
	size_t len = 0, i;

	for (i = 0; s->words[i] != NULL; i++)
		if (strcmp(value, s->words[i]) == 0) {
			*out = i;
			return 0;
		}
	for (i = 0; s->words[i] != NULL; i++)
		len += (size_t)snprintf(
		    list + len, sizeof(list) - len, " %s", s->words[i]);
	return errtext(et, -EINVAL, "'%.64s' is not one of:%s", value, list);
}

static int
check_address(
    const struct conf_setting *s, const char *text, struct errtext *et)
{
	const char *rest = listener_skip_https(text);
	struct net_addr addr;

	if (s->offset != offsetof(struct conf, gateway_advertise) ||
	    rest == text)
		return net_addr_parse(text, &addr, et);
	if (strpbrk(rest, "/@?# ") != NULL ||
	    net_addr_parse(rest, &addr, NULL) < 0 || addr.is_unix)
		return errtext(et, -EINVAL,
		    "invalid URL '%.64s': write https://host:port, without a "
		    "path",
		    text);
	return 0;
}

static int
parse_text(const struct conf_setting *s, const char *value, char *out,
    struct errtext *et)
{
	size_t len = strlen(value);

	if (len == 0)
		return errtext(et, -EINVAL, "the value is empty");
	if (len >= s->size)
		return errtext(et, -EINVAL,
		    "the value is longer than %zu bytes", s->size - 1);
	if (s->type == CONF_ADDRESS && check_address(s, value, et) < 0)
		return -EINVAL;
	memcpy(out, value, len + 1);
	return 0;
}

/* Copy the next item of a list.  Return 0 or -EINVAL. */
static int
next_item(const char **list, char *item, size_t size, struct errtext *et)
{
	size_t len;
	const char *text = units_item(list, &len);

	if (len == 0)
		return errtext(et, -EINVAL, "the list has an empty item");
	(void)snprintf(
	    item, size, "%.*s", (int)(len < size ? len : size), text);
	if (conf_check_comma(item, et) < 0)
		return -EINVAL;
	if (len >= size)
		return errtext(
		    et, -EINVAL, "the item '%.40s...' is too long", text);
	if (**list == ',') {
		(*list)++;
		if (**list == '\0')
			return errtext(
			    et, -EINVAL, "the list ends with a comma");
	}
	return 0;
}

static int
add_addresses(char (*list)[HOST_ADDR_MAX], unsigned *count, unsigned max,
    const char *value, struct errtext *et)
{
	char item[HOST_ADDR_MAX];
	struct net_addr addr;

	do {
		if (next_item(&value, item, sizeof(item), et) < 0 ||
		    net_addr_parse(item, &addr, et) < 0)
			return -EINVAL;
		if (*count == max)
			return errtext(et, -EINVAL,
			    "the list has more than %u addresses", max);
		memcpy(list[(*count)++], addr.text, sizeof(addr.text));
	} while (*value != '\0');
	return 0;
}

static int
add_member(struct conf *c, char *item, struct errtext *et)
{
	struct host_member *m;
	struct net_addr addr;
	char *end;
	unsigned i;
	uint64_t id;

	errno = 0;
	id = strtoull(item, &end, 10);
	if (item[0] < '0' || item[0] > '9' || errno != 0 || *end != '=' ||
	    id == 0 || id > INT64_MAX)
		return errtext(et, -EINVAL,
		    "invalid member '%.64s': use ID=ADDRESS", item);
	if (net_addr_parse(end + 1, &addr, et) < 0)
		return -EINVAL;
	for (i = 0; i < c->bootstrap_count; i++)
		if (c->bootstrap[i].id == id)
			return errtext(et, -EINVAL,
			    "server %llu is listed twice",
			    (unsigned long long)id);
	if (c->bootstrap_count == HOST_MEMBERS_MAX)
		return errtext(et, -EINVAL, "the list has more than %d members",
		    HOST_MEMBERS_MAX);
	m = &c->bootstrap[c->bootstrap_count++];
	m->id = id;
	memcpy(m->address, addr.text, sizeof(m->address));
	return 0;
}

static int
add_members(struct conf *c, const char *value, struct errtext *et)
{
	char item[HOST_ADDR_MAX + 24];

	do {
		if (next_item(&value, item, sizeof(item), et) < 0 ||
		    add_member(c, item, et) < 0)
			return -EINVAL;
	} while (*value != '\0');
	return 0;
}

static int
parse_tcp_address(const char *text, char out[HOST_ADDR_MAX], struct errtext *et)
{
	struct net_addr addr;

	if (strncmp(text, "unix:", strlen("unix:")) == 0)
		return errtext(et, -EINVAL,
		    "Kafka clients support only TCP, not Unix sockets");
	if (net_addr_parse(text, &addr, et) < 0)
		return -EINVAL;
	memcpy(out, addr.text, strlen(addr.text) + 1);
	return 0;
}

static int
add_listener(struct conf *c, char *item, struct errtext *et)
{
	const size_t len =
	    strspn(item, "abcdefghijklmnopqrstuvwxyz0123456789-_");
	char *advertised = strchr(item, '/');
	struct conf_listener l = {.name = ""};

	if (len == 0 || len >= sizeof(l.name) || item[len] != '=')
		return errtext(et, -EINVAL,
		    "invalid listener '%.64s': use NAME=ADDRESS[/ADVERTISED], "
		    "with a name of up to %zu lower-case letters, digits, '-' "
		    "and '_'",
		    item, sizeof(l.name) - 1);
	memcpy(l.name, item, len);
	if (advertised != NULL)
		*advertised++ = '\0';
	if (parse_tcp_address(item + len + 1, l.address, et) < 0 ||
	    (advertised != NULL &&
		parse_tcp_address(advertised, l.advertise, et) < 0))
		return -EINVAL;
	for (unsigned i = 0; i < c->kafka_listener_count; i++)
		if (strcmp(c->kafka_listener[i].name, l.name) == 0)
			return errtext(et, -EINVAL,
			    "the listener '%s' is listed twice", l.name);
	if (c->kafka_listener_count == KAFKA_LISTENERS_MAX)
		return errtext(et, -EINVAL,
		    "the list has more than %d listeners", KAFKA_LISTENERS_MAX);
	c->kafka_listener[c->kafka_listener_count++] = l;
	return 0;
}

static int
add_listeners(struct conf *c, const char *value, struct errtext *et)
{
	char item[sizeof(struct conf_listener)];

	do {
		if (next_item(&value, item, sizeof(item), et) < 0 ||
		    add_listener(c, item, et) < 0)
			return -EINVAL;
	} while (*value != '\0');
	return 0;
}

static int
parse_value(struct conf *c, const struct conf_setting *s, const char *value,
    struct errtext *et)
{
	void *field = (char *)c + s->offset;

	switch (s->type) {
	case CONF_TEXT:
	case CONF_ADDRESS:
		return parse_text(s, value, field, et);
	case CONF_ADDRESSES:
		return add_addresses(
		    c->client, &c->client_count, CONF_CLIENTS_MAX, value, et);
	case CONF_MEMBERS:
		return add_members(c, value, et);
	case CONF_JOIN:
		return add_addresses(
		    c->join, &c->join_count, HOST_MEMBERS_MAX, value, et);
	case CONF_LISTENERS:
		return add_listeners(c, value, et);
	case CONF_DURATION:
		return parse_duration(s, value, field, et);
	case CONF_NUMBER:
	case CONF_SIZE:
		return parse_quantity(s, value, field, et);
	case CONF_WORD:
		return parse_word(s, value, field, et);
	case CONF_BOOL:
		return parse_bool(value, field, et);
	}
	return -EINVAL;
}

static void
clear_list(struct conf *c, const struct conf_setting *s)
{
	if (s->type == CONF_ADDRESSES)
		c->client_count = 0;
	if (s->type == CONF_MEMBERS)
		c->bootstrap_count = 0;
	if (s->type == CONF_JOIN)
		c->join_count = 0;
	if (s->type == CONF_LISTENERS)
		c->kafka_listener_count = 0;
}

static int
set_setting(struct conf *c, size_t i, const char *value,
    enum conf_source source, struct errtext *et)
{
	const struct conf_setting *s = &conf_settings[i];
	struct conf other;
	int ret;

	if (source < c->source[i]) {
		/* A source with a higher priority overrides this value, so only
		 * validate it. */
		other = *c;
		clear_list(&other, s);
		return parse_value(&other, s, value, et);
	}
	other = *c;
	if (source > c->source[i])
		clear_list(&other, s);
	ret = parse_value(&other, s, value, et);
	if (ret < 0)
		return ret;
	other.source[i] = (uint8_t)source;
	*c = other;
	return 0;
}

int
conf_set(struct conf *c, const char *name, const char *value,
    enum conf_source source, struct errtext *et)
{
	struct errtext why = {""};
	size_t i;

	for (i = 0; i < conf_settings_count(); i++)
		if (strcmp(name, conf_settings[i].name) == 0)
			break;
	if (i == conf_settings_count() ||
	    (source == CONF_FILE && conf_settings[i].flag_only))
		return errtext(et, -ENOENT, "no such setting '%.64s'", name);
	if (set_setting(c, i, value, source, &why) < 0)
		return errtext(et, -EINVAL, "%s: %.200s", name, why.text);
	return 0;
}

void
conf_init(struct conf *c)
{
	struct errtext et;
	size_t i;

	memset(c, 0, sizeof(*c));
	c->ready_fd = UINT64_MAX;
	for (i = 0; i < conf_settings_count(); i++)
		if (conf_settings[i].value != NULL) {
			int ret = set_setting(
			    c, i, conf_settings[i].value, CONF_DEFAULT, &et);

			assert(ret == 0);
			(void)ret;
		}
}

/* ---- sources ---------------------------------------------------------- */

int
conf_parse_options(struct conf *c, int argc, char **argv, struct errtext *et)
{
	struct program_option option[CONF_SETTINGS_MAX + 1] = {{.name = NULL}};
	const struct conf_setting *s = conf_settings;
	char error[OPTIONS_ERROR_MAX];
	int i;

	for (i = 0; i < (int)conf_settings_count(); i++)
		option[i] = (struct program_option){
		    s[i].name, s[i].letter, s[i].argument, s[i].help};
	optind = 0; /* restart getopt(3) for a reload */
	while ((i = options_next(option, NULL, true, argc, argv, error)) >= 0)
		if (conf_set(c, s[i].name,
			s[i].type == CONF_BOOL ? "yes" : optarg, CONF_FLAG,
			et) < 0)
			return -EINVAL;
	if (i == OPTIONS_ERROR)
		return errtext(et, -EINVAL, "%s", error);
	if (optind < argc && strcmp(argv[optind], "help") == 0)
		return conf_set(c, "help", "yes", CONF_FLAG, et);
	if (optind < argc)
		return errtext(et, -EINVAL,
		    "unexpected argument '%.64s': raftd takes only options, "
		    "and raftctl has the commands",
		    argv[optind]);
	return 0;
}

int
conf_read_environment(struct conf *c, struct errtext *et)
{
	const char *value;
	struct errtext why;
	size_t i;

	for (i = 0; i < conf_settings_count(); i++) {
		if (conf_settings[i].env == NULL)
			continue;
		value = getenv(conf_settings[i].env);
		if (value == NULL || value[0] == '\0')
			continue;
		if (set_setting(c, i, value, CONF_ENVIRONMENT, &why) < 0)
			return errtext(et, -EINVAL,
			    "environment variable %s: %.200s",
			    conf_settings[i].env, why.text);
	}
	return 0;
}

/*
 * conf_print.c - print the effective settings, for --print-config.
 */
#include "raftd/server/conf/conf_print.h"

#include "raftd/server/conf/parse_values.h"

static void
print_line(FILE *f, const struct conf_setting *s, const char *value)
{
	if (value[0] == '\0')
		(void)fprintf(f, "# %s is not set\n", s->name);
	else
		(void)fprintf(f, "%s = %s\n", s->name, value);
}

/* Print one line per item, because the length of a line is limited. */
static void
print_addresses(FILE *f, const struct conf_setting *s,
    const char (*address)[HOST_ADDR_MAX], unsigned count)
{
	if (count == 0)
		print_line(f, s, "");
	for (unsigned i = 0; i < count; i++)
		print_line(f, s, address[i]);
}

static void
print_members(FILE *f, const struct conf_setting *s, const struct conf *c)
{
	if (c->bootstrap_count == 0)
		print_line(f, s, "");
	for (unsigned i = 0; i < c->bootstrap_count; i++)
		(void)fprintf(f, "%s = %llu=%s\n", s->name,
		    (unsigned long long)c->bootstrap[i].id,
		    c->bootstrap[i].address);
}

static void
print_listeners(FILE *f, const struct conf_setting *s, const struct conf *c)
{
	if (c->kafka_listener_count == 0)
		print_line(f, s, "");
	for (unsigned i = 0; i < c->kafka_listener_count; i++) {
		const struct conf_listener *l = &c->kafka_listener[i];

		(void)fprintf(f, "%s = %s=%s%s%s\n", s->name, l->name,
		    l->address, l->advertise[0] != '\0' ? "/" : "",
		    l->advertise);
	}
}

static void
print_quantity(FILE *f, const struct conf_setting *s, uint64_t n)
{
	char text[FORMAT_UNITS_MAX];

	/* The running server derives such a value from its memory. */
	if (n < s->min)
		(void)fprintf(f, "# %s is automatic\n", s->name);
	else
		print_line(f, s, conf_format_quantity(text, s->type, n));
}

static void
print_setting(FILE *f, const struct conf_setting *s, const struct conf *c)
{
	const void *field = (const char *)c + s->offset;

	switch (s->type) {
	case CONF_TEXT:
	case CONF_ADDRESS:
		print_line(f, s, field);
		break;
	case CONF_ADDRESSES:
		print_addresses(f, s, c->client, c->client_count);
		break;
	case CONF_JOIN:
		print_addresses(f, s, c->join, c->join_count);
		break;
	case CONF_MEMBERS:
		print_members(f, s, c);
		break;
	case CONF_LISTENERS:
		print_listeners(f, s, c);
		break;
	case CONF_NUMBER:
	case CONF_DURATION:
	case CONF_SIZE:
		print_quantity(f, s, *(const uint64_t *)field);
		break;
	case CONF_WORD:
		print_line(f, s, s->words[*(const uint64_t *)field]);
		break;
	case CONF_BOOL:
		print_line(f, s, *(const bool *)field ? "yes" : "no");
		break;
	}
}

void
conf_print(const struct conf *c, FILE *f)
{
	static const char *const title[] = {
	    [CONF_DEFAULT] = "defaults",
	    [CONF_FILE] = "from the configuration file",
	    [CONF_ENVIRONMENT] = "from the environment",
	    [CONF_FLAG] = "from the command line",
	};
	int previous = -1;

	for (int source = CONF_FLAG; source >= CONF_DEFAULT; source--)
		for (size_t i = 0; i < conf_settings_count(); i++) {
			if (c->source[i] != source ||
			    conf_settings[i].flag_only)
				continue;
			if (source != previous)
				(void)fprintf(f, "%s# %s\n",
				    previous < 0 ? "" : "\n", title[source]);
			previous = source;
			print_setting(f, &conf_settings[i], c);
		}
}

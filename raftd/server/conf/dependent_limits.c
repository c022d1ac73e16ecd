/*
 * dependent_limits.c - the settings that must have room for the largest value
 * or request.
 */
#include "raftd/server/conf/dependent_limits.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/wire/wire.h"
#include "raftd/server/conf/parse_values.h"

uint64_t
conf_needed_size(const struct conf *c, const struct conf_setting *s)
{
	switch (s->offset) {
	case offsetof(struct conf, host.uncommitted_bytes_max):
		return host_request_len_max(&c->host);
	case offsetof(struct conf, client_output_max):
		return c->host.value_len_max + WIRE_OVERHEAD_MAX;
	case offsetof(struct conf, peer_backlog_max):
		return 2 * host_request_len_max(&c->host);
	default:
		return 0;
	}
}

static void
add_need(char *list, size_t size, const char *name, uint64_t needed)
{
	size_t len = strlen(list);
	char text[FORMAT_UNITS_MAX];

	(void)snprintf(list + len, size - len, "%s'%s' needs at least %s",
	    len > 0 ? ", " : "", name,
	    conf_format_quantity(text, CONF_SIZE, needed));
}

int
conf_fit_limits(struct conf *c, struct errtext *et)
{
	char needs[sizeof(et->text)] = "";

	for (size_t i = 0; i < conf_settings_count(); i++) {
		const struct conf_setting *s = &conf_settings[i];
		uint64_t needed = conf_needed_size(c, s), size;
		char *field = (char *)c + s->offset;

		if (needed == 0)
			continue;
		memcpy(&size, field, sizeof(size));
		if (size >= needed)
			continue;
		if (c->source[i] == CONF_DEFAULT)
			memcpy(field, &needed, sizeof(needed));
		else
			add_need(needs, sizeof(needs), s->name, needed);
	}
	if (needs[0] == '\0')
		return 0;
	return errtext(et, -EINVAL,
	    "too small for 'value-max'%s: %s; the defaults are always large "
	    "enough",
	    c->host.request_len_max > c->host.value_len_max
		? " and 'gateway-request-max'"
		: "",
	    needs);
}

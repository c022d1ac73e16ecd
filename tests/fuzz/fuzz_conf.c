/*
 * fuzz_conf.c - parse arbitrary bytes as a configuration file or a command
 * line.
 *
 * If the first byte is 'a', the rest is a command line whose arguments end with
 * NUL. If conf_validate() accepts the settings, they are within the limits in
 * the table, and all addresses are valid.
 */
#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/server/conf/conf.h"
#include "raftd/server/conf/conf_file.h"
#include "raftd/server/conf/parse_values.h"
#include "raftd/server/os/net.h"

#define WORDS_MAX 24

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
check_address(const char *text)
{
	struct net_addr addr;

	assert(net_addr_parse(text, &addr, NULL) == 0);
	assert(strcmp(addr.text, text) == 0);
}

static void
check_settings(const struct conf *c)
{
	assert(c->id >= 1 && c->id <= INT64_MAX);
	assert(c->dir[0] != '\0' && memchr(c->dir, '\0', sizeof(c->dir)));
	assert(c->name[0] != '\0' && memchr(c->name, '\0', sizeof(c->name)));
	assert(memchr(c->cluster, '\0', sizeof(c->cluster)));
	if (c->is_single)
		assert(c->peer[0] == '\0' && c->join_count == 0 &&
		       c->bootstrap_count == 0);
	else
		check_address(c->peer);
	assert(c->client_count >= 1 && c->client_count <= CONF_CLIENTS_MAX);
	for (unsigned i = 0; i < c->client_count; i++)
		check_address(c->client[i]);
	assert(c->bootstrap_count <= HOST_MEMBERS_MAX);
	for (unsigned i = 0; i < c->bootstrap_count; i++) {
		assert(c->bootstrap[i].id != 0);
		check_address(c->bootstrap[i].address);
		for (unsigned k = 0; k < i; k++)
			assert(c->bootstrap[k].id != c->bootstrap[i].id);
	}
	for (size_t i = 0; i < conf_settings_count(); i++) {
		const struct conf_setting *s = &conf_settings[i];
		uint64_t n;

		if ((s->type != CONF_NUMBER && s->type != CONF_DURATION &&
			s->type != CONF_SIZE) ||
		    c->source[i] == CONF_DEFAULT)
			continue;
		memcpy(&n, (const char *)c + s->offset, sizeof(n));
		assert(n >= s->min && n <= s->max);
	}
	assert(c->host.election_ns >= 2 * c->host.heartbeat_ns);
}

static int
parse_command_line(struct conf *c, char *text, size_t len, struct errtext *et)
{
	char *argv[WORDS_MAX + 2], name[] = "raftd";
	int argc = 0;

	argv[argc++] = name;
	for (size_t at = 0; at < len && argc <= WORDS_MAX;
	     at += strlen(text + at) + 1)
		argv[argc++] = text + at;
	argv[argc] = NULL;
	return conf_parse_options(c, argc, argv, et);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct errtext et = {""};
	struct conf c;
	char *text;
	int ret;

	if (size == 0)
		return 0;
	text = malloc(size);
	assert(text != NULL);
	memcpy(text, data + 1, size - 1);
	text[size - 1] = '\0';
	conf_init(&c);
	if (data[0] == 'a')
		ret = parse_command_line(&c, text, size - 1, &et);
	else
		ret = conf_parse_text(&c, "f", text, size - 1, &et);
	assert(ret == 0 || et.text[0] != '\0');
	if (ret == 0 && conf_validate(&c, &et) == 0)
		check_settings(&c);
	free(text);
	return 0;
}

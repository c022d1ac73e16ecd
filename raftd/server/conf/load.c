/*
 * load.c - load the configuration from all sources, at startup and after
 * SIGHUP.
 */
#include "raftd/server/conf/load.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/program/output/flush_output.h"
#include "raftctl/lib/program/version.h"
#include "raftd/server/conf/conf_check.h"
#include "raftd/server/conf/conf_file.h"
#include "raftd/server/conf/conf_mistakes.h"
#include "raftd/server/conf/conf_print.h"
#include "raftd/server/conf/conf_usage.h"
#include "raftd/server/conf/dependent_limits.h"
#include "raftd/server/conf/parse_values.h"
#include "raftd/server/conf/single_server.h"
#include "raftd/server/rules/access.h"

static int
check_tls_files(const struct tls_files *files, struct errtext *et)
{
	struct tls *tls = NULL;
	int ret = files->authority != NULL ? tls_new(files, &tls, et) : 0;

	tls_free(tls);
	return ret;
}

static int
check_all_tls_files(const struct conf *c, struct errtext *et)
{
	struct tls_files client, peer;
	int ret;

	conf_tls(c, &client, &peer);
	ret = check_tls_files(&client, et);
	return ret == 0 ? check_tls_files(&peer, et) : ret;
}

static int
check_access_rules(const struct conf *c, struct errtext *et)
{
	struct access *a;
	int ret = access_read_file(c->access, &a, et);

	if (ret == 0)
		access_free(a);
	return ret;
}

static bool
has_same_tls_files(const struct conf_tls *a, const struct conf_tls *b)
{
	return strcmp(a->ca, b->ca) == 0 && strcmp(a->cert, b->cert) == 0 &&
	       strcmp(a->key, b->key) == 0;
}

/*
 * Do not check the files that the `running` server uses.  It reads them later,
 * so that an error in them does not hold back the earlier parts of a reload.
 */
static int
check_files(
    const struct conf *c, const struct conf *running, struct errtext *et)
{
	int ret = 0;

	if (running == NULL ||
	    !has_same_tls_files(&c->client_tls, &running->client_tls) ||
	    !has_same_tls_files(&c->peer_tls, &running->peer_tls))
		ret = check_all_tls_files(c, et);
	if (ret == 0 && c->access[0] != '\0' &&
	    (running == NULL || strcmp(c->access, running->access) != 0))
		ret = check_access_rules(c, et);
	return ret;
}

/* `running` is NULL at startup. */
static int
read_sources(struct conf *c, const struct conf *running, struct errtext *et)
{
	int ret;

	ret = c->check ? conf_check_switch_user(c->file, et) : 0;
	if (ret == 0)
		ret = conf_read_environment(c, et);
	if (ret == 0 && c->file[0] != '\0')
		ret = conf_read_file(c, c->file, et);
	if (ret == 0)
		ret = conf_validate(c, et);
	if (ret == 0)
		ret = conf_check_members(c, et);
	if (ret == 0)
		ret = check_files(c, running, et);
	if (ret < 0)
		conf_check_name_user(et);
	return ret;
}

static int
print_settings(const struct conf *c)
{
	int error;

	conf_print(c, stdout);
	error = flush_output();
	if (error == 0)
		return EXIT_OK;
	(void)fprintf(
	    stderr, "raftd: cannot print the settings: %s\n", strerror(-error));
	return EXIT_IO;
}

int
conf_load(struct conf *c, int argc, char **argv)
{
	struct errtext et = {""};
	bool is_usable;
	int status;

	conf_init(c);
	if (conf_parse_options(c, argc, argv, &et) < 0) {
		(void)fprintf(
		    stderr, "raftd: %s\nTry 'raftd --help'.\n", et.text);
		return EXIT_USAGE;
	}
	if (c->help) {
		conf_usage(stdout);
		return EXIT_OK;
	}
	if (c->version) {
		(void)printf("raftd %s\n", raftkit_version);
		return EXIT_OK;
	}
	c->check |= c->print;
	if (read_sources(c, NULL, &et) < 0 ||
	    single_check_directory(c, &et) < 0) {
		(void)fprintf(stderr, "raftd: %s\n", et.text);
		return EXIT_CONFIG;
	}
	if (!c->check)
		return -1;
	is_usable = conf_check_print(c, stderr);
	status = c->print ? print_settings(c) : EXIT_OK;
	return is_usable ? status : EXIT_CONFIG;
}

static bool
are_equal(const char (*a)[HOST_ADDR_MAX], const char (*b)[HOST_ADDR_MAX],
    unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		if (strcmp(a[i], b[i]) != 0)
			return false;
	return true;
}

static bool
is_equal(
    const struct conf *a, const struct conf *b, const struct conf_setting *s)
{
	const char *x = (const char *)a + s->offset;
	const char *y = (const char *)b + s->offset;

	switch (s->type) {
	case CONF_TEXT:
	case CONF_ADDRESS:
		return strcmp(x, y) == 0;
	case CONF_ADDRESSES:
		return a->client_count == b->client_count &&
		       are_equal(a->client, b->client, a->client_count);
	case CONF_MEMBERS:
		if (a->bootstrap_count != b->bootstrap_count)
			return false;
		for (unsigned i = 0; i < a->bootstrap_count; i++)
			if (a->bootstrap[i].id != b->bootstrap[i].id ||
			    strcmp(a->bootstrap[i].address,
				b->bootstrap[i].address) != 0 ||
			    strcmp(a->bootstrap[i].other,
				b->bootstrap[i].other) != 0)
				return false;
		return true;
	case CONF_JOIN:
		return a->join_count == b->join_count &&
		       are_equal(a->join, b->join, a->join_count);
	case CONF_LISTENERS:
		return a->kafka_listener_count == b->kafka_listener_count &&
		       memcmp(x, y,
			   a->kafka_listener_count *
			       sizeof(a->kafka_listener[0])) == 0;
	case CONF_BOOL:
		return *(const bool *)x == *(const bool *)y;
	default:
		return memcmp(x, y, sizeof(uint64_t)) == 0;
	}
}

/* Append a name to a list, unless the list is full. */
static void
add_name(char *list, size_t size, const char *name)
{
	size_t len = strlen(list);

	if (len + strlen(name) + 2 <= size)
		(void)snprintf(
		    list + len, size - len, "%s%s", len > 0 ? "," : "", name);
}

/*
 * Return true if the new value of setting `s` is too low for the largest values
 * and requests that the running server accepts.
 */
static bool
is_too_low(const struct conf *running, const struct conf *new,
    const struct conf_setting *s)
{
	uint64_t needed = conf_needed_size(running, s), size;

	if (needed == 0)
		return false;
	memcpy(&size, (const char *)new + s->offset, sizeof(size));
	return size < needed;
}

int
conf_reload(struct conf *running, int argc, char **argv, char *restart_for,
    size_t size, struct errtext *et)
{
	const struct conf_setting *s;
	struct conf c;
	size_t i;
	int ret;

	conf_init(&c);
	ret = conf_parse_options(&c, argc, argv, et);
	if (ret == 0)
		ret = read_sources(&c, running, et);
	if (ret < 0)
		return ret;
	restart_for[0] = '\0';
	for (i = 0; i < conf_settings_count(); i++) {
		s = &conf_settings[i];
		/* Such a default follows settings that need a restart. */
		if (conf_needed_size(running, s) != 0 &&
		    running->source[i] == CONF_DEFAULT &&
		    c.source[i] == CONF_DEFAULT)
			continue;
		if (is_too_low(running, &c, s) ||
		    (!s->reload && !s->flag_only &&
			!is_equal(running, &c, s))) {
			add_name(restart_for, size, s->name);
			continue;
		}
		if (!s->reload)
			continue;
		/* Strings and lists cannot be reloaded, because the running
		 * server holds pointers to them. */
		assert(s->type == CONF_BOOL ||
		       (s->type >= CONF_NUMBER && s->type <= CONF_WORD));
		memcpy((char *)running + s->offset,
		    (const char *)&c + s->offset,
		    s->type == CONF_BOOL ? sizeof(bool) : sizeof(uint64_t));
		running->source[i] = c.source[i];
	}
	return 0;
}

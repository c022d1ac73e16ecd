/*
 * tls_environment.c - set up TLS from environment variables.
 */
#include "raftctl/lib/client/servers/tls_environment.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <unistd.h>

static bool
has_tcp(const struct endpoint *e, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		if (e[i].port[0] != '\0')
			return true;
	return false;
}

/*
 * Get the TLS file names from the RAFT_TLS_* variables.  Return the number of
 * unset variables, and store the name of the first unset one in *first.
 */
static unsigned
find_tls_files(
    const struct settings *s, struct tls_files *files, const char **first)
{
	static const char *const name[] = {
	    "RAFT_TLS_CA", "RAFT_TLS_CERT", "RAFT_TLS_KEY"};
	const char *value[3];
	unsigned missing = 0;

	for (unsigned i = 3; i-- > 0;) {
		value[i] = s != NULL ? settings_value(s, name[i])
				     : settings_get(name[i]);
		if (value[i] == NULL || value[i][0] == '\0') {
			missing++;
			*first = name[i];
		}
	}
	*files = (struct tls_files){.authority = value[0],
	    .certificate = value[1],
	    .key = value[2],
	    .never_prompts = s != NULL};
	return missing;
}

/* Return 1 if the endpoints need TLS, 0 if not, or -EINVAL. */
static int
needs_tls(const struct settings *s, const struct endpoint *endpoints,
    unsigned count, struct tls_files *files, struct errtext *et)
{
	const char *first = "";
	unsigned missing = find_tls_files(s, files, &first);

	if (missing == 3 || !has_tcp(endpoints, count))
		return 0;
	if (missing > 0)
		return errtext(et, -EINVAL,
		    "%s is not set: TLS requires RAFT_TLS_CA, RAFT_TLS_CERT "
		    "and RAFT_TLS_KEY",
		    first);
	return 1;
}

/* Read the files into *tls, which can be NULL.  Return 0 or -errno. */
static int
read_files(const struct settings *s, struct tls **tls)
{
	struct tls_files files;
	struct errtext et;
	const char *first;

	if (find_tls_files(s, &files, &first) > 0)
		return -EINVAL;
	return *tls != NULL ? tls_renew(*tls, &files, &et)
			    : tls_new(&files, tls, &et);
}

int
tls_from_environment(const struct endpoint *endpoints, unsigned count,
    struct tls **out, struct errtext *et)
{
	struct tls_files files;
	int r = needs_tls(NULL, endpoints, count, &files, et);

	*out = NULL;
	return r > 0 ? tls_new(&files, out, et) : r;
}

void
tls_environment_renew(struct tls *tls)
{
	(void)read_files(NULL, &tls);
}

int
client_tls_init(struct client_tls *t, const struct client_config *config,
    const struct endpoint *endpoints, unsigned count, struct errtext *et)
{
	struct tls_files files;
	int r = needs_tls(config->settings, endpoints, count, &files, et);

	*t = (struct client_tls){.is_on = r > 0, .settings = config->settings};
	t->used = config->shared_tls != NULL ? config->shared_tls : &t->own;
	if (r <= 0)
		return r;
	if (*t->used != NULL)
		return 0;
	if (config->tls_agent == NULL || !config->tls_agent->find(&files))
		return tls_new(&files, t->used, et);
	t->agent = config->tls_agent;
	return 0;
}

void
client_tls_allow_tcp(struct client_tls *t)
{
	struct tls_files files;
	const char *first;

	t->is_on = find_tls_files(t->settings, &files, &first) < 3;
}

int
client_tls_begin(struct client_tls *t, int *fd, const struct tls_target *to,
    struct tls_conn **out)
{
	int plain = t->agent != NULL ? t->agent->wrap(*fd, to) : -1;

	if (plain >= 0) {
		(void)close(*fd);
		*fd = plain;
		return 0;
	}
	t->agent = NULL;
	if (*t->used == NULL && read_files(t->settings, t->used) < 0)
		return -ENOKEY;
	*out = tls_conn_new(*t->used, *fd, to);
	return *out != NULL ? 0 : -ENOMEM;
}

void
client_tls_renew(struct client_tls *t)
{
	t->agent = NULL;
	if (*t->used != NULL)
		(void)read_files(t->settings, t->used);
}

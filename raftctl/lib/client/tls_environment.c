/*
 * tls_environment.c - set up TLS from environment variables.
 */
#include "raftctl/lib/client/tls_environment.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>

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

int
tls_from_settings(const struct settings *s, const struct endpoint *endpoints,
    unsigned count, struct tls **out, struct errtext *et)
{
	struct tls_files files;
	const char *first = "";
	unsigned missing = find_tls_files(s, &files, &first);

	*out = NULL;
	if (missing == 3 || !has_tcp(endpoints, count))
		return 0;
	if (missing > 0)
		return errtext(et, -EINVAL,
		    "%s is not set: TLS requires RAFT_TLS_CA, RAFT_TLS_CERT "
		    "and RAFT_TLS_KEY",
		    first);
	return tls_new(&files, out, et);
}

void
tls_settings_renew(const struct settings *s, struct tls *tls)
{
	struct tls_files files;
	struct errtext et;
	const char *first;

	if (find_tls_files(s, &files, &first) == 0)
		(void)tls_renew(tls, &files, &et);
}

int
tls_from_environment(const struct endpoint *endpoints, unsigned count,
    struct tls **out, struct errtext *et)
{
	return tls_from_settings(NULL, endpoints, count, out, et);
}

void
tls_environment_renew(struct tls *tls)
{
	tls_settings_renew(NULL, tls);
}

/*
 * conf_check.c - check the configuration for --check-config.
 */
#include "raftd/server/conf/conf_check.h"

#include <errno.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftd/server/clients/access.h"
#include "raftd/server/conf/certificates.h"
#include "raftd/server/conf/setup_hints.h"

bool
conf_check_is_service(const char *file)
{
	const size_t len = sizeof(CONF_CHECK_DIR) - 1;
	char path[PATH_MAX];

	return realpath(file, path) != NULL &&
	       strncmp(path, CONF_CHECK_DIR "/", len + 1) == 0 &&
	       strchr(path + len + 1, '/') == NULL;
}

int
conf_check_switch_user(const char *file, struct errtext *et)
{
	const struct passwd *user;

	if (geteuid() != 0 || !conf_check_is_service(file) ||
	    (user = getpwnam(CONF_CHECK_USER)) == NULL)
		return 0;
	if (initgroups(user->pw_name, user->pw_gid) < 0 ||
	    setresgid(user->pw_gid, user->pw_gid, user->pw_gid) < 0 ||
	    setresuid(user->pw_uid, user->pw_uid, user->pw_uid) < 0)
		return errtext(et, -errno, "cannot switch to the user '%s': %s",
		    CONF_CHECK_USER, strerror(errno));
	return 0;
}

void
conf_check_name_user(struct errtext *et)
{
	const struct passwd *user;
	char name[40];
	size_t len;

	if (et == NULL || strstr(et->text, strerror(EACCES)) == NULL)
		return;
	user = getpwuid(geteuid());
	if (user != NULL)
		(void)snprintf(name, sizeof(name), "'%.32s'", user->pw_name);
	else
		(void)snprintf(name, sizeof(name), "%u", (unsigned)geteuid());
	len = strlen(et->text);
	(void)snprintf(et->text + len, sizeof(et->text) - len,
	    "; raftd runs as the user %s: let this user read the file", name);
}

/* Print how long a certificate is valid.  Return its context, or NULL. */
static struct tls *
print_certificate(
    const struct tls_files *files, enum certificate_for whom, FILE *to)
{
	struct tls *tls = NULL;
	struct errtext et;
	char text[CERTIFICATE_TEXT_MAX];

	if (files->authority == NULL || tls_new(files, &tls, &et) < 0)
		return NULL;
	certificate_describe(tls, whom, text);
	(void)fprintf(to, "%s: %s\n", files->certificate, text);
	return tls;
}

static void
print_access_warnings(const char *path, FILE *to)
{
	const char *warning;
	struct access *a;
	size_t next = 0;

	if (path[0] == '\0' || access_read_file(path, &a, NULL) < 0)
		return;
	while ((warning = access_next_warning(a, &next)) != NULL)
		(void)fprintf(to, "raftd: warning: '%s': %s\n", path, warning);
	access_free(a);
}

void
conf_check_print(const struct conf *c, FILE *to)
{
	struct tls_files client, peer;
	struct tls *tls;

	conf_tls(c, &client, &peer);
	tls_free(print_certificate(&client, CERTIFICATE_CLIENTS, to));
	tls = print_certificate(&peer, CERTIFICATE_PEERS, to);
	setup_print_hints(c, tls, to);
	tls_free(tls);
	print_access_warnings(c->access, to);
}

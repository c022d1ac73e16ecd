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

#include "raftd/server/conf/certificates.h"
#include "raftd/server/conf/setup_hints.h"
#include "raftd/server/rules/access.h"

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

/*
 * Print how long a certificate is valid, or its flaw.  Return false if it is
 * unusable.  Set *tls to its context, or to NULL.
 */
static bool
print_certificate(const struct conf *c, const struct tls_files *files,
    enum certificate_for whom, struct tls **tls, FILE *to)
{
	struct certificate_verdict v;

	*tls = NULL;
	if (files->authority == NULL || tls_new(files, tls, NULL) < 0)
		return true;
	certificate_judge(c, *tls, whom, &v);
	(void)fprintf(to, "%s: %s\n", files->certificate, v.text);
	return !v.is_unusable;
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

bool
conf_check_print(const struct conf *c, FILE *to)
{
	const bool has_peers = c->bootstrap_count > 1 || c->join_count > 0;
	struct tls_files client, peer;
	bool serves_clients, serves_peers;
	struct tls *tls;

	conf_tls(c, &client, &peer);
	serves_clients =
	    print_certificate(c, &client, CERTIFICATE_CLIENTS, &tls, to);
	tls_free(tls);
	serves_peers = print_certificate(c, &peer, CERTIFICATE_PEERS, &tls, to);
	setup_print_hints(c, tls, to);
	tls_free(tls);
	print_access_warnings(c->access, to);
	return (serves_clients || !certificate_has_clients(c)) &&
	       (serves_peers || !has_peers);
}

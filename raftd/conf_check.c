/*
 * conf_check.c - check the configuration for --check-config.
 */
#include "raftd/conf_check.h"

#include <errno.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftd/certificates.h"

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

static void
print_certificate(
    const struct tls_files *files, enum certificate_for whom, FILE *to)
{
	struct tls *tls = NULL;
	struct errtext et;
	char text[CERTIFICATE_TEXT_MAX];

	if (files->authority == NULL || tls_new(files, &tls, &et) < 0)
		return;
	certificate_describe(tls, whom, text);
	(void)fprintf(to, "%s: %s\n", files->certificate, text);
	tls_free(tls);
}

void
conf_check_print(const struct conf *c, FILE *to)
{
	struct tls_files client, peer;

	conf_tls(c, &client, &peer);
	print_certificate(&client, CERTIFICATE_CLIENTS, to);
	print_certificate(&peer, CERTIFICATE_PEERS, to);
}

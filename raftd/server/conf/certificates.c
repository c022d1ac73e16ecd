/*
 * certificates.c - check the server's own certificates, and log problems.
 */
#include "raftd/server/conf/certificates.h"

#include <stdio.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/server/os/log.h"

#define DAY_S (24 * 60 * 60)

static void
log_problem(enum certificate_for whom, const char *file, const char *cause)
{
	char quoted[400];

	log_event(HOST_WARN, "event=certificate for=%s file=%s cause=\"%s\"",
	    whom == CERTIFICATE_CLIENTS ? "clients" : "peers",
	    log_quote(quoted, sizeof(quoted), file), cause);
}

bool
certificate_describe(const struct tls *tls, enum certificate_for whom,
    char text[CERTIFICATE_TEXT_MAX])
{
	int64_t now_s = (int64_t)(wall_ms() / 1000), days;
	struct tls_about about;
	const char *cause = NULL;

	tls_about(tls, &about);
	days = (about.until - now_s) / DAY_S;
	if (about.until <= now_s)
		cause = "the certificate has expired";
	else if (about.from > now_s)
		cause = "the certificate is not valid yet: check the clock of "
			"this machine";
	else if (whom == CERTIFICATE_PEERS && about.is_foreign)
		cause = "other servers refuse the certificate: no CA in "
			"'peer-tls-ca' signed it";
	if (cause != NULL)
		(void)snprintf(text, CERTIFICATE_TEXT_MAX, "%s", cause);
	else
		(void)snprintf(text, CERTIFICATE_TEXT_MAX,
		    "the certificate expires in %lld days", (long long)days);
	return cause != NULL || days < WIRE_CERT_DAYS;
}

uint64_t
certificate_check(
    const struct tls *tls, enum certificate_for whom, const char *file)
{
	char text[CERTIFICATE_TEXT_MAX];
	struct tls_about about;

	if (tls == NULL)
		return 0;
	if (certificate_describe(tls, whom, text))
		log_problem(whom, file, text);
	tls_about(tls, &about);
	return about.until > 0 ? (uint64_t)about.until * 1000 : 1;
}

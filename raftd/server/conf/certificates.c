/*
 * certificates.c - judge the server's own certificates.
 */
#include "raftd/server/conf/certificates.h"

#include <errno.h>
#include <stdio.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/net.h"

#define DAY_S (24 * 60 * 60)
/* Some issuers do not backdate, and our clock can be behind theirs. */
#define EARLY_S_MAX (15 * 60)

static const char *
get_file(const struct conf *c, enum certificate_for whom)
{
	return whom == CERTIFICATE_PEERS ? c->peer_tls.cert
					 : c->client_tls.cert;
}

bool
certificate_has_clients(const struct conf *c)
{
	struct net_addr a;

	for (unsigned i = 0; i < c->client_count; i++)
		if (net_addr_parse(c->client[i], &a, NULL) == 0 && !a.is_unix)
			return true;
	return c->gateway[0] != '\0' || c->kafka[0] != '\0';
}

/* Convert a time.  The result is never 0, which means no certificate. */
static uint64_t
to_ms(int64_t time_s)
{
	return time_s > 0 ? (uint64_t)time_s * 1000 : 1;
}

static void
describe(
    const struct tls_about *a, int64_t now_s, struct certificate_verdict *v)
{
	const struct tls_period *p = &a->period;
	const char *with = p->ends_with_authority ? " with its CA" : "";

	if (p->until <= now_s)
		(void)snprintf(v->text, sizeof(v->text),
		    "the certificate has expired%s", with);
	else if (a->defect[0] != '\0')
		(void)snprintf(v->text, sizeof(v->text),
		    "the certificate is invalid: %s", a->defect);
	else if (p->from > now_s)
		(void)snprintf(v->text, sizeof(v->text),
		    "the certificate is not valid yet: check the clock of "
		    "this machine");
	else if (v->is_foreign)
		(void)snprintf(v->text, sizeof(v->text),
		    "other servers refuse the certificate: no CA in "
		    "'peer-tls-ca' signed it");
	else
		(void)snprintf(v->text, sizeof(v->text),
		    "the certificate expires in %lld days%s",
		    (long long)((p->until - now_s) / DAY_S), with);
}

void
certificate_judge(const struct conf *c, const struct tls *tls,
    enum certificate_for whom, struct certificate_verdict *v)
{
	const int64_t now_s = (int64_t)(wall_ms() / 1000);
	const bool is_peer = whom == CERTIFICATE_PEERS;
	struct tls_about a;
	struct tls_period *p = &a.period;

	tls_about(tls, is_peer, now_s, &a);
	/* Clients that log in need no CA of ours. */
	if (is_peer || !(c->gateway_login || c->kafka_login))
		tls_period_limit(p, a.trust);
	*v = (struct certificate_verdict){
	    .facts = {.start_ms = to_ms(p->from - EARLY_S_MAX),
		.renew_ms = to_ms(p->renew),
		.end_ms = to_ms(p->until),
		.ends_with_ca = p->ends_with_authority},
	    .is_unusable = a.defect[0] != '\0' || p->until <= now_s ||
			   p->from - EARLY_S_MAX > now_s,
	    .is_revoked = a.is_revoked,
	    .is_foreign = is_peer && a.is_foreign};
	v->needs_warning = v->is_unusable || v->is_foreign || p->from > now_s ||
			   p->renew <= now_s;
	if (a.defect[0] != '\0')
		(void)snprintf(v->facts.defect, sizeof(v->facts.defect),
		    "the certificate for %s is invalid: %s",
		    is_peer ? "other servers" : "clients", a.defect);
	describe(&a, now_s, v);
}

struct host_certificate
certificate_check(
    const struct conf *c, const struct tls *tls, enum certificate_for whom)
{
	struct certificate_verdict v = {};
	char quoted[400];

	if (tls != NULL)
		certificate_judge(c, tls, whom, &v);
	if (v.needs_warning)
		log_event(HOST_WARN,
		    "event=certificate for=%s file=%s cause=\"%s\" "
		    "advice=\"renew it, unless the clock is wrong\"",
		    whom == CERTIFICATE_CLIENTS ? "clients" : "peers",
		    log_quote(quoted, sizeof(quoted), get_file(c, whom)),
		    v.text);
	return v.facts;
}

int
certificate_check_renewal(const struct conf *c, enum certificate_for whom,
    const struct tls *old, const struct tls *new, const char *address,
    struct errtext *et)
{
	struct certificate_verdict before, after;
	char names[TLS_NAMES_MAX];
	struct net_addr self;

	certificate_judge(c, old, whom, &before);
	certificate_judge(c, new, whom, &after);
	/* A revocation must take effect, even if it hits this server. */
	if (before.is_unusable || after.is_revoked)
		return 0;
	if (after.is_unusable || (after.is_foreign && !before.is_foreign))
		return errtext(
		    et, -EINVAL, "'%.100s': %s", get_file(c, whom), after.text);
	if (address != NULL && net_addr_parse(address, &self, NULL) == 0 &&
	    !self.is_unix && tls_is_for(old, self.host, names) &&
	    !tls_is_for(new, self.host, names))
		return errtext(et, -EINVAL,
		    "'%.60s': the certificate is for %.80s, but other servers "
		    "connect to %.60s",
		    get_file(c, whom), names, self.host);
	return 0;
}

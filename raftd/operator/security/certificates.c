/*
 * certificates.c - create and renew the Secrets with a cluster's certificates.
 */
#include "raftd/operator/security/certificates.h"

#include <errno.h>
#include <resolv.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/base64.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftd/operator/manifests.h"
#include "raftd/operator/objects.h"
#include "raftd/operator/run_raftctl.h"

#define FILE_LEN_MAX 65536
#define USUAL_DOMAIN "svc.cluster.local"
#define NOTE_SOURCE "raftkit.io/issued-by"
#define NOTE_RENEW "raftkit.io/renew-at" /* seconds since 1970 */

struct secret {
	const char *suffix;
	const char *client; /* the common name in a client's certificate */
	int (*issue)(const struct cluster *, const struct secret *,
	    json_t *data, struct errtext *);
	/* a hash of the authority, lifetime and names; NULL: never renew */
	const char *source;
	char name[128];
	json_t *actual;
};

/* ---- files --------------------------------------------------------------- */

static int
pack_file(json_t *data, const char *key, const char *path, struct errtext *et)
{
	char *text;
	const int error = text_load(path, FILE_LEN_MAX, TEXT_BYTES, &text, et);

	if (error < 0)
		return error;
	(void)json_object_set_new(
	    data, key, jsontext_base64((const uint8_t *)text, strlen(text)));
	free(text);
	return 0;
}

static int
unpack_file(
    const json_t *secret, const char *key, const char *path, struct errtext *et)
{
	static uint8_t bytes[FILE_LEN_MAX];
	const json_t *text = json_object_get(doc_get(secret, "data"), key);
	size_t len = json_string_length(text);
	bool is_written;
	FILE *f;

	if (len == 0 || len > FILE_LEN_MAX ||
	    base64_decode(json_string_value(text), len, bytes, &len) < 0)
		return errtext(et, -EBADMSG, "the Secret '%s' has no valid %s",
		    doc_text(secret, "metadata.name"), key);
	f = fopen(path, "we");
	is_written = f != NULL && fwrite(bytes, 1, len, f) == len;
	if (f == NULL || fclose(f) != 0 || !is_written)
		return errtext(
		    et, -EIO, "cannot write '%s': %s", path, strerror(errno));
	return 0;
}

/* ---- the names of the servers -------------------------------------------- */

/* Append a space and a name to a string. */
static void
append_name(json_t *names, const char *name)
{
	json_t *longer = json_sprintf("%s %s", json_string_value(names), name);

	(void)json_string_set(names, json_string_value(longer));
	json_decref(longer);
}

/*
 * Return "svc.DOMAIN" for the domain of this Kubernetes cluster, which the
 * kubelet puts into the search list of each pod.
 */
static const char *
get_service_domain(void)
{
	static char domain[256];
	struct __res_state resolver = {0};

	if (domain[0] == '\0' && res_ninit(&resolver) == 0) {
		for (int i = 0; i < MAXDNSRCH && resolver.dnsrch[i] != NULL;
		     i++)
			if (domain[0] == '\0' &&
			    strncmp(resolver.dnsrch[i], "svc.", 4) == 0)
				(void)snprintf(domain, sizeof(domain), "%s",
				    resolver.dnsrch[i]);
		res_nclose(&resolver);
	}
	return domain[0] != '\0' ? domain : USUAL_DOMAIN;
}

/* Append all forms of the name of a pod or a Service. */
static void
append_forms(const struct cluster *c, json_t *names, const char *host)
{
	const char *const suffixes[] = {
	    "svc", USUAL_DOMAIN, get_service_domain()};
	const int count = strcmp(suffixes[1], suffixes[2]) == 0 ? 2 : 3;
	char name[512];

	for (int i = 0; i < count; i++) {
		(void)snprintf(name, sizeof(name), "%s.%s.%s", host, c->space,
		    suffixes[i]);
		append_name(names, name);
	}
	(void)snprintf(name, sizeof(name), "%s.%s", host, c->space);
	append_name(names, name);
	append_name(names, host);
}

/* Append the host of a pod's external Kafka address, if it has one. */
static void
append_external_host(const struct cluster *c, json_t *names, int pod)
{
	const char *address = json_string_value(json_array_get(
	    doc_get(c->resource, "spec.kafkaExternalAddresses"), (size_t)pod));
	char host[128];

	if (address != NULL && (sscanf(address, "[%127[^]]", host) == 1 ||
				   sscanf(address, "%127[^:]", host) == 1))
		append_name(names, host);
}

/* Return a new string with the names of a server, each after a space. */
static json_t *
make_names(const struct cluster *c, int pod)
{
	const json_t *extra = doc_get(c->resource, "spec.tls.extraNames");
	json_t *names = json_string("");
	char host[128];

	(void)snprintf(host, sizeof(host), "%s-%d.%s", c->name, pod, c->name);
	append_forms(c, names, host);
	append_forms(c, names, c->name);
	(void)snprintf(host, sizeof(host), "%s-client", c->name);
	append_forms(c, names, host);
	append_name(names, "localhost");
	append_name(names, "127.0.0.1");
	append_external_host(c, names, pod);
	for (size_t i = 0; i < json_array_size(extra); i++)
		append_name(names, json_string_value(json_array_get(extra, i)));
	return names;
}

/* ---- the content of the Secrets ------------------------------------------ */

static const char *
get_validity(const struct cluster *c)
{
	return doc_text(c->resource, "spec.tls.validity");
}

static int
issue_authority(const struct cluster *, const struct secret *, json_t *data,
    struct errtext *et)
{
	struct raftctl r;

	raftctl_start(&r, NULL, "cert init -d new --valid 36500d");
	return raftctl_finish(&r, NULL, et) != 0
		   ? -EIO
		   : pack_file(data, "authority.pem", "new/authority.pem", et);
}

static int
issue_server(const struct cluster *c, int pod, json_t *data, struct errtext *et)
{
	static const char *const kinds[] = {"peer", "server"};
	json_t *names = make_names(c, pod);
	char key[32], path[64];
	struct raftctl r;
	int error;

	raftctl_start(&r, NULL, "cert server --valid %s pod%d%s",
	    get_validity(c), pod, json_string_value(names));
	json_decref(names);
	error = raftctl_finish(&r, NULL, et) != 0 ? -EIO : 0;
	for (int i = 0; i < 2 && error == 0; i++) {
		(void)snprintf(key, sizeof(key), "%d-%s.pem", pod, kinds[i]);
		(void)snprintf(
		    path, sizeof(path), "certs/pod%d/%s.pem", pod, kinds[i]);
		error = pack_file(data, key, path, et);
	}
	return error;
}

/* Include pods that do not exist yet, because a Secret reaches pods slowly. */
static int
issue_servers(const struct cluster *c, const struct secret *, json_t *data,
    struct errtext *et)
{
	int error = 0;

	for (int pod = 0; pod < PODS_MAX && error == 0; pod++)
		error = issue_server(c, pod, data, et);
	if (error == 0)
		error = pack_file(
		    data, "peer-ca.pem", "certs/pod0/peer-ca.pem", et);
	if (error == 0)
		error = pack_file(
		    data, "client-ca.pem", "certs/pod0/client-ca.pem", et);
	return error;
}

static int
issue_client(const struct cluster *c, const struct secret *s, json_t *data,
    struct errtext *et)
{
	static const char *const keys[] = {"client.pem", "client-ca.pem"};
	struct raftctl r;
	char path[128];
	int error;

	raftctl_start(
	    &r, NULL, "cert client --valid %s %s", get_validity(c), s->client);
	error = raftctl_finish(&r, NULL, et) != 0 ? -EIO : 0;
	for (int i = 0; i < 2 && error == 0; i++) {
		(void)snprintf(
		    path, sizeof(path), "certs/%s/%s", s->client, keys[i]);
		error = pack_file(data, keys[i], path, et);
	}
	return error;
}

/* ---- the Secrets --------------------------------------------------------- */

static bool
is_due(const struct secret *s)
{
	const char *renew = doc_annotation(s->actual, NOTE_RENEW);

	return s->actual == NULL ||
	       (s->source != NULL &&
		   (strcmp(doc_annotation(s->actual, NOTE_SOURCE), s->source) !=
			   0 ||
		       strtoull(renew, NULL, 10) <= wall_ms() / 1000));
}

static int
find_secret(const struct cluster *c, struct secret *s, struct errtext *et)
{
	int error;

	(void)snprintf(s->name, sizeof(s->name), "%s-%s", c->name, s->suffix);
	error = objects_find(c, KUBE_SECRET, s->name, &s->actual, et);
	if (error < 0 || s->actual == NULL || c->view.is_paused ||
	    cluster_owns(c, s->actual))
		return error;
	return kube_patch(KUBE_SECRET, s->actual,
	    json_pack(
		"{s:{s:o}}", "metadata", "ownerReferences", cluster_owners(c)),
	    et);
}

static int
update_secret(const struct cluster *c, struct secret *s, struct errtext *et)
{
	const uint64_t renew_ms =
	    wall_ms() + cluster_duration_ms(c, "spec.tls.validity") / 3 * 2;
	json_t *wanted;
	int error;

	if (!is_due(s))
		return 0;
	wanted = manifest_object(c, "secret");
	doc_set(wanted, "metadata.name", json_string(s->name));
	doc_set(wanted, "data", json_object());
	if (s->source != NULL)
		doc_set(wanted, "metadata.annotations",
		    json_pack("{s:s, s:o}", NOTE_SOURCE, s->source, NOTE_RENEW,
			json_sprintf(
			    "%llu", (unsigned long long)renew_ms / 1000)));
	error = s->issue(c, s, doc_get(wanted, "data"), et);
	if (error == 0)
		error = objects_apply(
		    c, KUBE_SECRET, json_incref(wanted), &s->actual, et);
	json_decref(wanted);
	return error;
}

static int
use_client(const json_t *secret, struct errtext *et)
{
	if (unpack_file(secret, "client.pem", "client.pem", et) < 0 ||
	    unpack_file(secret, "client-ca.pem", "client-ca.pem", et) < 0)
		return -EIO;
	if (setenv("RAFT_TLS_CA", "client-ca.pem", 1) < 0 ||
	    setenv("RAFT_TLS_CERT", "client.pem", 1) < 0 ||
	    setenv("RAFT_TLS_KEY", "client.pem", 1) < 0)
		return errtext(et, -ENOMEM, "out of memory");
	return 0;
}

static int
renew(struct cluster *c, struct secret *servers, struct secret *client,
    struct errtext *et)
{
	struct secret authority = {
	    .suffix = "authority", .issue = issue_authority};
	json_t *source, *client_hash, *servers_hash;
	int error = find_secret(c, &authority, et);

	if (error < 0)
		return error;
	/* A new authority would lock out all clients that have a copy. */
	if (authority.actual == NULL && servers->actual != NULL)
		return errtext(et, -ENOENT,
		    "the Secret '%s' is missing: restore it, or delete the "
		    "Secret '%s' to replace all certificates",
		    authority.name, servers->name);
	error = update_secret(c, &authority, et);
	source = json_pack(
	    "[O?, s]", doc_get(authority.actual, "data"), get_validity(c));
	client_hash = doc_hash(source);
	(void)json_array_append_new(source, make_names(c, 0));
	servers_hash = doc_hash(source);
	client->source = json_string_value(client_hash);
	servers->source = json_string_value(servers_hash);
	if (error == 0 && mkdir("certs", 0700) < 0)
		error = errtext(
		    et, -EIO, "cannot create 'certs': %s", strerror(errno));
	if (error == 0)
		error = unpack_file(authority.actual, "authority.pem",
		    "certs/authority.pem", et);
	if (error == 0)
		c->issuer = json_incref(client_hash);
	if (error == 0)
		error = update_secret(c, servers, et);
	if (error == 0)
		error = update_secret(c, client, et);
	json_decref(source);
	json_decref(client_hash);
	json_decref(servers_hash);
	json_decref(authority.actual);
	return error;
}

int
certificates_update(struct cluster *c, struct errtext *et)
{
	struct secret servers = {.suffix = "servers", .issue = issue_servers};
	struct secret client = {
	    .suffix = "client", .client = "admin", .issue = issue_client};
	int error = find_secret(c, &servers, et);

	if (error == 0)
		error = find_secret(c, &client, et);
	if (error == 0 && !c->view.is_paused &&
	    renew(c, &servers, &client, et) < 0) {
		/* Continue with the current certificates, if they exist. */
		cluster_note_problem(c, et);
		error = servers.actual && client.actual ? 0 : -EIO;
	}
	if (error == 0 && client.actual != NULL)
		error = use_client(client.actual, et);
	json_decref(servers.actual);
	json_decref(client.actual);
	return error;
}

void
certificates_update_clients(struct cluster *c, bool may_create)
{
	const json_t *names = doc_get(c->resource, "spec.tls.clients");

	for (size_t i = 0; c->issuer != NULL && i < json_array_size(names);
	     i++) {
		char suffix[80];
		struct secret s = {.suffix = suffix,
		    .client = json_string_value(json_array_get(names, i)),
		    .issue = issue_client,
		    .source = json_string_value(c->issuer)};
		struct errtext et;

		(void)snprintf(suffix, sizeof(suffix), "client-%s", s.client);
		if (find_secret(c, &s, &et) < 0 ||
		    ((may_create || s.actual != NULL) &&
			update_secret(c, &s, &et) < 0))
			cluster_note_problem(c, &et);
		json_decref(s.actual);
	}
}

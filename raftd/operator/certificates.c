/*
 * certificates.c - create and renew the Secrets with a cluster's certificates.
 */
#include "raftd/operator/certificates.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "raftctl/lib/base/base64.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/jsontext.h"
#include "raftctl/lib/base/text_file.h"
#include "raftd/operator/manifests.h"
#include "raftd/operator/objects.h"
#include "raftd/operator/run_raftctl.h"

#define FILE_LEN_MAX 65536
#define NOTE_SOURCE "raftkit.io/issued-by"
#define NOTE_RENEW "raftkit.io/renew-at" /* seconds since 1970 */

/* ---- files --------------------------------------------------------------- */

static int
pack_file(json_t *data, const char *key, const char *path, struct errtext *et)
{
	size_t len;
	char *text;
	const int error = text_load(path, FILE_LEN_MAX, &text, &len, et);

	if (error < 0)
		return error;
	(void)json_object_set_new(
	    data, key, jsontext_base64((const uint8_t *)text, len));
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

/* ---- the content of the Secrets ------------------------------------------ */

static const char *
get_validity(const struct cluster *c)
{
	return doc_text(c->resource, "spec.tls.validity");
}

static int
issue_authority(const struct cluster *c, json_t *data, struct errtext *et)
{
	struct raftctl r;

	(void)c;
	raftctl_start(&r, NULL, "cert init -d new --valid 36500d");
	return raftctl_finish(&r, NULL, et) != 0
		   ? -EIO
		   : pack_file(data, "authority.pem", "new/authority.pem", et);
}

static int
issue_server(const struct cluster *c, int pod, json_t *data, struct errtext *et)
{
	static const char *const kinds[] = {"peer", "server"};
	const char *n = c->name, *s = c->space;
	char key[32], path[64];
	struct raftctl r;
	int error;

	raftctl_start(&r, NULL,
	    "cert server --valid %s pod%d %s-%d.%s.%s.svc %s-%d.%s localhost "
	    "127.0.0.1 %s %s.%s.svc %s.%s.svc.cluster.local %s-client "
	    "%s-client.%s %s-client.%s.svc %s-client.%s.svc.cluster.local",
	    get_validity(c), pod, n, pod, n, s, n, pod, n, n, n, s, n, s, n, n,
	    s, n, s, n, s);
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
issue_servers(const struct cluster *c, json_t *data, struct errtext *et)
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
issue_client(const struct cluster *c, json_t *data, struct errtext *et)
{
	struct raftctl r;

	raftctl_start(
	    &r, NULL, "cert client --valid %s admin", get_validity(c));
	if (raftctl_finish(&r, NULL, et) != 0 ||
	    pack_file(data, "client.pem", "certs/admin/client.pem", et) < 0)
		return -EIO;
	return pack_file(
	    data, "client-ca.pem", "certs/admin/client-ca.pem", et);
}

/* ---- the Secrets --------------------------------------------------------- */

struct secret {
	const char *suffix;
	int (*issue)(const struct cluster *, json_t *data, struct errtext *);
	/* a hash of the authority and the lifetime; NULL: never renew */
	const char *source;
	char name[80];
	json_t *actual;
};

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
	error = s->issue(c, doc_get(wanted, "data"), et);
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
renew(const struct cluster *c, struct secret *servers, struct secret *client,
    struct errtext *et)
{
	struct secret authority = {
	    .suffix = "authority", .issue = issue_authority};
	json_t *source, *hash;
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
	hash = doc_hash(source);
	servers->source = client->source = json_string_value(hash);
	if (error == 0 && mkdir("certs", 0700) < 0)
		error = errtext(
		    et, -EIO, "cannot create 'certs': %s", strerror(errno));
	if (error == 0)
		error = unpack_file(authority.actual, "authority.pem",
		    "certs/authority.pem", et);
	if (error == 0)
		error = update_secret(c, servers, et);
	if (error == 0)
		error = update_secret(c, client, et);
	json_decref(source);
	json_decref(hash);
	json_decref(authority.actual);
	return error;
}

int
certificates_update(struct cluster *c, struct errtext *et)
{
	struct secret servers = {.suffix = "servers", .issue = issue_servers};
	struct secret client = {.suffix = "client", .issue = issue_client};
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

/*
 * cert_holder.c - the servers and clients of `raftctl cert`.
 */
#include "raftctl/command/cert/cert_holder.h"

#include <ctype.h>
#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftctl/command/cert/cert_record.h"
#include "raftctl/lib/base/text/units.h"

#define PATH_LEN_MAX (TLS_NAME_MAX + 16) /* NAME/client-ca.pem */

/*
 * The certificates of holders.  The first one of a holder defines its hosts and
 * its lifetime, and is written before all its other files.
 */
static const struct kind {
	const char *name; /* the file is NAME.pem */
	bool is_server;
	enum issue_role role;
	enum cert_side side;
} kinds[] = {
    {"server", true, ISSUE_SERVER, CERT_CLIENTS},
    {"peer", true, ISSUE_PEER, CERT_PEERS},
    {"client", false, ISSUE_CLIENT, CERT_CLIENTS},
    {0},
};

static const char *const ca_names[] = {
    [CERT_PEERS] = "peer-ca", [CERT_CLIENTS] = "client-ca"};

static const char *
path_of(const char *holder, const char *file, char path[PATH_LEN_MAX])
{
	(void)snprintf(path, PATH_LEN_MAX, "%.64s/%s.pem", holder, file);
	return path;
}

static bool
has_file(const struct cert_directory *d, const char *holder, const char *file)
{
	char path[PATH_LEN_MAX];

	return cert_exists(d, path_of(holder, file, path));
}

/* ---- reading ----------------------------------------------------------- */

bool
cert_is_name(const char *name)
{
	if (!isalnum((unsigned char)name[0]) || strlen(name) >= TLS_NAME_MAX)
		return false;
	for (const char *p = name; *p != '\0'; p++)
		if (!isalnum((unsigned char)*p) && strchr("._-@", *p) == NULL)
			return false;
	for (int step = 0; step < CERT_STEPS; step++)
		if (strcmp(name, cert_authority_file[step]) == 0)
			return false;
	return true;
}

bool
cert_holder_is(const struct cert_directory *d, const char *name, bool server)
{
	return server ? has_file(d, name, "server") || has_file(d, name, "peer")
		      : has_file(d, name, "client");
}

/* Return true for a holder, even if its certificates are missing. */
static bool
is_holder(const struct cert_directory *d, const char *name)
{
	return cert_is_name(name) &&
	       (cert_holder_is(d, name, true) ||
		   cert_holder_is(d, name, false) ||
		   has_file(d, name, ca_names[CERT_CLIENTS]));
}

static int
fail_unknown(struct cert_directory *d, const char *name)
{
	return cli_fail(d->cli, WIRE_ABSENT, "no server or client '%s' in '%s'",
	    name, d->name);
}

int
cert_holder_read(
    struct cert_directory *d, const char *name, struct cert_holder *h)
{
	struct issue_about about;
	char path[PATH_LEN_MAX];
	int status;

	if (!is_holder(d, name))
		return fail_unknown(d, name);
	h->is_server = cert_holder_is(d, name, true);
	status = cert_describe(
	    d, path_of(name, h->is_server ? "server" : "client", path), &about);
	if (status >= 0)
		return status;
	if (strcmp(about.subject.name, name) != 0)
		return cli_fail(d->cli, WIRE_DATA,
		    "'%s/%s' belongs to '%s': rename or delete its directory",
		    d->name, path, about.subject.name);
	h->subject = about.subject;
	h->valid_s = about.subject.until - about.subject.from - CERT_BACKDATE_S;
	return -1;
}

int
cert_each_holder(struct cert_directory *d, cert_holder_cb *cb, void *ctx)
{
	struct dirent **entry;
	int count = scandir(d->name, &entry, NULL, versionsort), status = -1;

	if (count < 0)
		return cli_fail_file(d->cli, CLI_EXIT_INPUT, "read", d->name);
	for (int i = 0; i < count; i++) {
		if (status < 0 && is_holder(d, entry[i]->d_name))
			status = cb(d, entry[i]->d_name, ctx);
		free(entry[i]);
	}
	free(entry);
	return status;
}

/* ---- the record -------------------------------------------------------- */

/* Describe a certificate.  Return false if it is missing or damaged. */
static bool
try_describe(const struct cert_directory *d, const char *name,
    const struct kind *k, struct issue_about *about)
{
	char path[PATH_LEN_MAX];
	char *text = cert_try_read(d, path_of(name, k->name, path));
	struct errtext et;
	const bool ok =
	    text != NULL && d->issue->describe(text, about, &et) == 0;

	free(text);
	return ok;
}

/*
 * Read the record of a name, and bring it up to date in memory.  An earlier
 * release records nothing.  A certificate that the record lacks can therefore
 * have predecessors that it lacks, too.
 */
static int
load_record(struct cert_directory *d, const char *name, struct cert_record *r)
{
	int status = cert_record_read(d, name, r);
	const bool is_unrecorded =
	    !cert_record_has_serials(r) && is_holder(d, name);
	struct issue_about about;

	for (const struct kind *k = kinds; status < 0 && k->name != NULL; k++) {
		if (!try_describe(d, name, k, &about)) {
			if (is_unrecorded &&
			    k->is_server == cert_holder_is(d, name, true))
				status =
				    cert_record_add_gap(d, r, k->side, NULL);
		} else if (!cert_record_has(r, &about)) {
			status =
			    cert_record_add_gap(d, r, k->side, about.issuer);
		}
	}
	cert_record_prune(d, r);
	/* Keep the current certificates even if they have expired. */
	for (const struct kind *k = kinds; status < 0 && k->name != NULL; k++)
		if (try_describe(d, name, k, &about))
			status = cert_record_add(d, r, &about);
	return status;
}

/* Write the record before the certificate, so that a crash leaves no gap. */
static int
write_recorded(struct cert_directory *d, const char *name, const char *path,
    const char *identity)
{
	struct issue_about about;
	struct cert_record r;
	struct errtext et;
	int status;

	if (d->issue->describe(identity, &about, &et) < 0)
		return cli_fail(d->cli, WIRE_BUG, "%s", et.text);
	status = load_record(d, name, &r);
	if (status < 0)
		status = cert_record_add(d, &r, &about);
	if (status < 0)
		status = cert_record_write(d, &r);
	if (status < 0 && (status = cert_write(d, path, identity, 0600)) >= 0) {
		r.count--; /* a failed command changes nothing */
		(void)cert_record_write(d, &r);
	}
	cert_record_release(&r);
	return status;
}

/* ---- writing ----------------------------------------------------------- */

enum action { CHECK, UPDATE, RENEW };

static int
fail_outdated(struct cert_directory *d, const char *path)
{
	return cli_fail(d->cli, WIRE_CONDITION,
	    "'%s/%s' is out of date: run 'raftctl cert rotate %s' again, and "
	    "copy the files",
	    d->name, path, cert_step_name[d->step]);
}

/* Replace a certificate and its key. */
static int
issue(struct cert_directory *d, const struct cert_holder *h,
    const struct kind *k, const char *path)
{
	const struct cert_ca *ca = cert_signer(d, k->side);
	struct issue_subject s = h->subject;
	struct errtext et;
	char *text;
	int status;

	if (ca->about.expires <= d->now_s)
		return cli_fail(d->cli, WIRE_CONDITION,
		    "the authority in '%s' has expired: replace it with "
		    "'raftctl cert rotate'",
		    d->name);
	s.from = d->now_s - CERT_BACKDATE_S;
	s.until = d->now_s + h->valid_s;
	text = d->issue->create(k->role, &s, ca->identity, &et);
	if (text == NULL)
		return cli_fail(d->cli, WIRE_BUG, "cannot create '%s/%s': %s",
		    d->name, path, et.text);
	status = write_recorded(d, s.name, path, text);
	free(text);
	if (status < 0 && k->role != ISSUE_PEER && ca->about.expires < s.until)
		fprintf(stderr,
		    "raftctl: the certificate of '%s' expires with the "
		    "authority, in %lld days\n",
		    s.name,
		    (long long)((ca->about.expires - d->now_s) / CERT_DAY_S));
	return status;
}

static int
update_certificate(struct cert_directory *d, const struct cert_holder *h,
    const struct kind *k, enum action action)
{
	const char *signer = cert_signer(d, k->side)->about.subject.name;
	struct issue_about about;
	char path[PATH_LEN_MAX];
	int status;

	(void)path_of(h->subject.name, k->name, path);
	if (action != RENEW && cert_exists(d, path)) {
		status = cert_describe(d, path, &about);
		if (status >= 0 ||
		    (strcmp(about.issuer, signer) == 0 &&
			strcmp(about.subject.hosts, h->subject.hosts) == 0))
			return status;
	}
	return action == CHECK ? fail_outdated(d, path) : issue(d, h, k, path);
}

static int
update_trusted(struct cert_directory *d, const struct cert_holder *h,
    const struct kind *k, enum action action)
{
	char path[PATH_LEN_MAX], *text;
	char *old =
	    cert_try_read(d, path_of(h->subject.name, ca_names[k->side], path));
	int status = -1;

	/* The next step replaces an outdated list, so accept it. */
	if (action == CHECK) {
		if (old == NULL || !cert_has_trusted(d, k->side, old))
			status = fail_outdated(d, path);
	} else if ((status = cert_trusted(d, k->side, &text)) < 0) {
		if (old == NULL || strcmp(old, text) != 0)
			status = cert_write(d, path, text, 0644);
		free(text);
	}
	free(old);
	return status;
}

static int
update(
    struct cert_directory *d, const struct cert_holder *h, enum action action)
{
	int status = -1;

	for (const struct kind *k = kinds; status < 0 && k->name != NULL; k++) {
		if (k->is_server != h->is_server)
			continue;
		status = update_certificate(d, h, k, action);
		if (status < 0)
			status = update_trusted(d, h, k, action);
	}
	return status;
}

int
cert_holder_write(
    struct cert_directory *d, const struct cert_holder *h, bool renew)
{
	int status = cert_make_directory(d, h->subject.name);

	return status < 0 ? update(d, h, renew ? RENEW : UPDATE) : status;
}

int
cert_holder_check(struct cert_directory *d, const struct cert_holder *h)
{
	return update(d, h, CHECK);
}

/* ---- revoking ---------------------------------------------------------- */

/* Fail unless a list of our CAs can revoke the holder's certificates. */
static int
check_revocable(struct cert_directory *d, const char *name)
{
	struct issue_about about;
	struct cert_holder h;
	char path[PATH_LEN_MAX];
	int status = cert_holder_read(d, name, &h);

	for (const struct kind *k = kinds; status < 0 && k->name != NULL; k++) {
		if (!cert_exists(d, path_of(name, k->name, path)))
			continue;
		status = cert_describe(d, path, &about);
		if (status < 0 && !cert_is_trusted(d, about.issuer))
			status = cli_fail(d->cli, WIRE_DATA,
			    "cannot revoke '%s/%s': another authority has "
			    "signed it",
			    d->name, path);
	}
	return status;
}

int
cert_holder_revoke(struct cert_directory *d, const char *name, bool *has_gap)
{
	struct cert_record r;
	int status;

	if (!cert_is_name(name))
		return fail_unknown(d, name);
	status = load_record(d, name, &r);
	if (status < 0 && (is_holder(d, name) || !cert_record_has_serials(&r)))
		status = check_revocable(d, name);
	if (status < 0)
		status = cert_record_revoke(d, &r);
	/* Keep a gap for the next holder of this name. */
	if (status < 0)
		status = cert_record_write(d, &r);
	*has_gap = status < 0 && cert_record_has_gap(&r);
	cert_record_release(&r);
	return status;
}

int
cert_holder_remove(struct cert_directory *d, const char *name)
{
	/* A repeated command needs the certificate that defines the holder. */
	const char *const files[] = {ca_names[CERT_PEERS],
	    ca_names[CERT_CLIENTS], "peer", "server", "client", NULL};
	char path[PATH_LEN_MAX];
	struct cert_record r;
	int status = cert_record_read(d, name, &r);

	for (size_t i = 0; status < 0 && files[i] != NULL; i++)
		status = cert_remove(d, path_of(name, files[i], path));
	if (status < 0)
		status = cert_remove(d, name);
	cert_record_drop_serials(&r);
	if (status < 0)
		status = cert_record_write(d, &r);
	cert_record_release(&r);
	return status;
}

/* ---- listing ----------------------------------------------------------- */

static const struct output_column columns[] = {
    {"NAME", "name"},
    {"KIND", "kind"},
    {"EXPIRES", "expires"},
    {"DAYS", "days"},
    {"HOSTS", "hosts"},
    {"ROTATION", "rotation"},
    {0},
};

struct listing {
	struct output_table table;
	int status; /* of the last unreadable file, or -1 */
};

static json_t *
hosts_json(const char *hosts)
{
	json_t *list = json_array();
	const char *host;
	size_t len;

	while (*hosts != '\0') {
		host = units_item(&hosts, &len);
		(void)json_array_append_new(list, json_stringn(host, len));
		hosts += *hosts == ',';
	}
	return list;
}

static void
list_record(struct cert_directory *d, struct listing *l, const char *kind,
    const char *path, const struct issue_about *a, const char *rotation)
{
	const int64_t left_s = a->expires - d->now_s;
	/* Round down, so that an expired certificate has a negative number. */
	const json_int_t days = left_s / CERT_DAY_S - (left_s % CERT_DAY_S < 0);
	const time_t expires = (time_t)a->expires;
	char date[32] = "";
	struct tm tm;

	if (gmtime_r(&expires, &tm) != NULL)
		(void)strftime(date, sizeof(date), "%FT%TZ", &tm);
	output_record(&l->table,
	    json_pack("{s:o?, s:s, s:s, s:I, s:o, s:o?, s:s?, s:s}", "name",
		json_string(a->subject.name), "kind", kind, "expires", date,
		"days", days, "hosts", hosts_json(a->subject.hosts), "issuer",
		json_string(a->issuer), "rotation", rotation, "file", path));
}

static int
list_holder_cb(struct cert_directory *d, const char *name, void *ctx)
{
	const bool server = cert_holder_is(d, name, true);
	struct listing *l = ctx;
	struct issue_about about;
	char path[PATH_LEN_MAX];
	int status;

	for (const struct kind *k = kinds; k->name != NULL; k++) {
		if (k->is_server != server)
			continue;
		status = cert_describe(d, path_of(name, k->name, path), &about);
		if (status < 0)
			list_record(d, l, k->name, path, &about, NULL);
		else
			l->status = status;
	}
	return -1;
}

int
cert_list(struct cert_directory *d)
{
	struct listing l = {.status = -1};
	int status;

	output_begin(&l.table, d->cli->format, columns);
	for (int side = 0; side < CERT_SIDES; side++) {
		list_record(d, &l, ca_names[side],
		    cert_authority_file[CERT_STABLE], &d->current[side].about,
		    NULL);
		if (d->step != CERT_STABLE)
			list_record(d, &l, ca_names[side],
			    cert_authority_file[d->step], &d->next[side].about,
			    cert_step_name[d->step]);
	}
	status = cert_each_holder(d, list_holder_cb, &l);
	output_end(&l.table);
	return status < 0 ? l.status : status;
}

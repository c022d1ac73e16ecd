/*
 * cert_record.c - the record of the certificates that a name has had.
 */
#include "raftctl/command/cert/cert_record.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define GAP "unknown" /* in place of a serial number */
#define LINE_LEN_MAX (TLS_NAME_MAX + ISSUE_SERIAL_MAX + 24)

static bool
is_gap(const struct cert_entry *e)
{
	return strcmp(e->serial, GAP) == 0;
}

static bool
has_entry(const struct cert_record *r, const char *issuer, const char *serial)
{
	for (size_t i = 0; i < r->count; i++)
		if (strcmp(r->entry[i].serial, serial) == 0 &&
		    strcmp(r->entry[i].issuer, issuer) == 0)
			return true;
	return false;
}

bool
cert_record_has(const struct cert_record *r, const struct issue_about *a)
{
	return has_entry(r, a->issuer, a->serial);
}

static size_t
count_gaps(const struct cert_record *r)
{
	size_t count = 0;

	for (size_t i = 0; i < r->count; i++)
		count += is_gap(&r->entry[i]);
	return count;
}

bool
cert_record_has_serials(const struct cert_record *r)
{
	return count_gaps(r) < r->count;
}

bool
cert_record_has_gap(const struct cert_record *r)
{
	return count_gaps(r) > 0;
}

/* ---- changing ---------------------------------------------------------- */

static int
append_entry(struct cert_directory *d, struct cert_record *r,
    const char *issuer, const char *serial, int64_t expires)
{
	struct cert_entry *e = reallocarray(r->entry, r->count + 1, sizeof(*e));

	if (e == NULL)
		return cli_fail(d->cli, WIRE_BUG, "out of memory");
	r->entry = e;
	e += r->count++;
	(void)snprintf(e->issuer, sizeof(e->issuer), "%s", issuer);
	(void)snprintf(e->serial, sizeof(e->serial), "%s", serial);
	e->expires = expires;
	return -1;
}

int
cert_record_add(struct cert_directory *d, struct cert_record *r,
    const struct issue_about *a)
{
	return cert_record_has(r, a)
		   ? -1
		   : append_entry(d, r, a->issuer, a->serial, a->expires);
}

/* An unknown certificate can be valid as long as its CA. */
static int
add_gap(
    struct cert_directory *d, struct cert_record *r, const struct cert_ca *ca)
{
	const char *name = ca->about.subject.name;

	return has_entry(r, name, GAP)
		   ? -1
		   : append_entry(d, r, name, GAP, ca->about.expires);
}

int
cert_record_add_gap(struct cert_directory *d, struct cert_record *r,
    enum cert_side side, const char *issuer)
{
	const struct cert_ca *signer = cert_signer(d, side);
	int status = add_gap(d, r, &d->current[side]);

	if (status < 0 &&
	    (issuer == NULL || strcmp(issuer, signer->about.subject.name) == 0))
		status = add_gap(d, r, signer);
	return status;
}

void
cert_record_prune(const struct cert_directory *d, struct cert_record *r)
{
	size_t kept = 0;

	/* A machine with a slow clock accepts a certificate for longer. */
	for (size_t i = 0; i < r->count; i++)
		if (r->entry[i].expires > d->now_s - CERT_BACKDATE_S &&
		    cert_is_trusted(d, r->entry[i].issuer))
			r->entry[kept++] = r->entry[i];
	r->count = kept;
}

void
cert_record_drop_serials(struct cert_record *r)
{
	size_t kept = 0;

	for (size_t i = 0; i < r->count; i++)
		if (is_gap(&r->entry[i]))
			r->entry[kept++] = r->entry[i];
	r->count = kept;
}

/* ---- the file ---------------------------------------------------------- */

static bool
is_serial(const char *word)
{
	const size_t len = strspn(word, "0123456789ABCDEF");

	return len > 0 && len < ISSUE_SERIAL_MAX && word[len] == '\0';
}

static int
parse_line(struct cert_directory *d, struct cert_record *r, char *line)
{
	const char *issuer = strsep(&line, " "), *serial = strsep(&line, " ");
	char *end = NULL;
	const int64_t expires = line != NULL ? strtoll(line, &end, 10) : 0;
	int status = -1;

	if (expires > 0 && *end == '\0' &&
	    (is_serial(serial) || strcmp(serial, GAP) == 0))
		return append_entry(d, r, issuer, serial, expires);
	for (int side = 0; status < 0 && side < CERT_SIDES; side++)
		status = cert_record_add_gap(d, r, side, NULL);
	return status;
}

int
cert_record_read(
    struct cert_directory *d, const char *name, struct cert_record *r)
{
	char *text = NULL, *rest;
	int status;

	*r = (struct cert_record){.count = 0};
	(void)snprintf(r->path, sizeof(r->path), ".%.64s.issued", name);
	status = cert_exists(d, r->path) ? cert_read(d, r->path, &text) : -1;
	for (rest = text; status < 0 && rest != NULL && *rest != '\0';)
		status = parse_line(d, r, strsep(&rest, "\n"));
	free(text);
	return status;
}

void
cert_record_release(struct cert_record *r)
{
	free(r->entry);
}

int
cert_record_write(struct cert_directory *d, const struct cert_record *r)
{
	char *text, *end;
	int status;

	if (r->count == 0)
		return cert_remove(d, r->path);
	end = text = calloc(r->count, LINE_LEN_MAX);
	if (text == NULL)
		return cli_fail(d->cli, WIRE_BUG, "out of memory");
	for (size_t i = 0; i < r->count; i++)
		end += snprintf(end, LINE_LEN_MAX, "%s %s %" PRId64 "\n",
		    r->entry[i].issuer, r->entry[i].serial,
		    r->entry[i].expires);
	status = cert_write(d, r->path, text, 0644);
	free(text);
	return status;
}

/* ---- revoking ---------------------------------------------------------- */

static int
revoke_at(struct cert_directory *d, const struct cert_record *r,
    enum cert_side side, const struct cert_ca *ca)
{
	const char **serial = calloc(r->count + 1, sizeof(*serial));
	size_t count = 0;
	int status;

	if (serial == NULL)
		return cli_fail(d->cli, WIRE_BUG, "out of memory");
	for (size_t i = 0; i < r->count; i++)
		if (!is_gap(&r->entry[i]) &&
		    strcmp(r->entry[i].issuer, ca->about.subject.name) == 0)
			serial[count++] = r->entry[i].serial;
	status = count > 0 ? cert_revoke(d, side, ca, serial) : -1;
	free(serial);
	return status;
}

int
cert_record_revoke(struct cert_directory *d, const struct cert_record *r)
{
	int status = -1;

	for (int side = 0; status < 0 && side < CERT_SIDES; side++) {
		status = revoke_at(d, r, side, &d->current[side]);
		if (status < 0 && d->step != CERT_STABLE)
			status = revoke_at(d, r, side, &d->next[side]);
	}
	return status;
}

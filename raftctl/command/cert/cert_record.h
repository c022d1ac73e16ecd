/*
 * cert_record.h - the record of the certificates that a name has had.
 *
 * A replaced certificate stays valid, so `cert revoke` needs its serial number.
 * raftctl-cert(1) describes the file.  An entry without a serial number is a
 * gap: that CA may have signed certificates that the record lacks.
 *
 * Functions that return int follow the convention of cert_directory.h.
 */
#ifndef RAFTCTL_COMMAND_CERT_CERT_RECORD_H
#define RAFTCTL_COMMAND_CERT_CERT_RECORD_H

#include "raftctl/command/cert/cert_directory.h"

struct cert_entry {
	char issuer[TLS_NAME_MAX];
	char serial[ISSUE_SERIAL_MAX];
	int64_t expires;
};

struct cert_record {
	char path[TLS_NAME_MAX + 16];
	struct cert_entry *entry;
	size_t count;
};

/*
 * Read the record of a name.  A missing file is an empty record, and a damaged
 * line is a gap.  Always call cert_record_release() afterwards.
 */
int cert_record_read(
    struct cert_directory *, const char *name, struct cert_record *);
void cert_record_release(struct cert_record *);
int cert_record_write(struct cert_directory *, const struct cert_record *);

bool cert_record_has(const struct cert_record *, const struct issue_about *);
bool cert_record_has_serials(const struct cert_record *);
bool cert_record_has_gap(const struct cert_record *);

/* Add a certificate, unless the record has it. */
int cert_record_add(
    struct cert_directory *, struct cert_record *, const struct issue_about *);
/*
 * Add a gap before a certificate of `issuer`.  If that is NULL, the gap extends
 * to the present.
 */
int cert_record_add_gap(struct cert_directory *, struct cert_record *,
    enum cert_side, const char *issuer);
/* Drop the entries that have expired, or whose CA was replaced. */
void cert_record_prune(const struct cert_directory *, struct cert_record *);
/* Drop all entries except the gaps. */
void cert_record_drop_serials(struct cert_record *);

/* Add all recorded certificates to the revocation lists of their CAs. */
int cert_record_revoke(struct cert_directory *, const struct cert_record *);

#endif

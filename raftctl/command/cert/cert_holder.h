/*
 * cert_holder.h - the servers and clients of `raftctl cert`.
 *
 * A holder is a server or a client.  Its subdirectory contains all files that
 * its machine needs.  Functions that return int follow the convention of
 * cert_directory.h.
 */
#ifndef RAFTCTL_COMMAND_CERT_CERT_HOLDER_H
#define RAFTCTL_COMMAND_CERT_CERT_HOLDER_H

#include "raftctl/command/cert/cert_directory.h"

struct cert_holder {
	bool is_server;
	struct issue_subject subject; /* only the name and the hosts are used */
	int64_t valid_s;	      /* lifetime of a new certificate */
};

/* Return true if `name` can be the name of a holder. */
bool cert_is_name(const char *name);
/* Return true if `name` has a certificate of a server, or else of a client. */
bool cert_holder_is(
    const struct cert_directory *, const char *name, bool server);
/* Read the kind, the hosts and the lifetime from a holder's certificate. */
int cert_holder_read(
    struct cert_directory *, const char *name, struct cert_holder *);

/*
 * Write the holder's files that are missing or do not match the authorities.
 * With `renew`, replace all its certificates.
 */
int cert_holder_write(
    struct cert_directory *, const struct cert_holder *, bool renew);
/* Fail if cert_holder_write() would change a file. */
int cert_holder_check(struct cert_directory *, const struct cert_holder *);
/*
 * Add all certificates that the name has had to the lists, even if its files
 * were deleted.  Set *has_gap if some may be unknown.  This changes no CA
 * file.
 */
int cert_holder_revoke(
    struct cert_directory *, const char *name, bool *has_gap);
/* Delete a revoked holder's files, and its directory unless that has others. */
int cert_holder_remove(struct cert_directory *, const char *name);

/*
 * Call a function for each holder, sorted by name, until the function returns
 * an exit status.
 */
typedef int cert_holder_cb(struct cert_directory *, const char *name, void *);
int cert_each_holder(struct cert_directory *, cert_holder_cb *, void *ctx);

/* Print a record for each CA and each certificate. */
int cert_list(struct cert_directory *);

#endif

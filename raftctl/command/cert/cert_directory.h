/*
 * cert_directory.h - the directory that `raftctl cert` manages: its files and
 * its authorities.
 *
 * raftctl-cert(1) describes the files.  The name of the new authority's file
 * records the last step of a rotation, so each step is one rename(2).  The
 * directory is locked while it is open.
 *
 * Functions that return int print their errors.  They return a negative number
 * if the command should continue, else the exit status.  All paths are relative
 * to the directory.
 */
#ifndef RAFTCTL_COMMAND_CERT_CERT_DIRECTORY_H
#define RAFTCTL_COMMAND_CERT_CERT_DIRECTORY_H

#include <sys/types.h>

#include "raftctl/cli/cli.h"
#include "raftctl/lib/tls/issue.h"

#define CERT_DAY_S INT64_C(86400)
/* Validity starts in the past, for machines with a slow clock. */
#define CERT_BACKDATE_S CERT_DAY_S

/* raftd requires separate CAs for servers and for clients. */
enum cert_side { CERT_PEERS, CERT_CLIENTS, CERT_SIDES };

/* The last step of a rotation.  CERT_STABLE: no rotation is in progress. */
enum cert_step { CERT_STABLE, CERT_BEGUN, CERT_SWITCHED, CERT_STEPS };

struct cert_ca {
	char *identity;
	struct issue_about about;
};

struct cert_directory {
	struct cli *cli;
	const struct issue_calls *issue;
	const char *name;
	int fd;
	int64_t now_s;
	enum cert_step step;
	struct cert_ca current[CERT_SIDES];
	struct cert_ca next[CERT_SIDES]; /* unused if step is CERT_STABLE */
};

/* The operand of `cert rotate` that leads to each step. */
extern const char *const cert_step_name[CERT_STEPS];
/* The file of the newest authority after each step. */
extern const char *const cert_authority_file[CERT_STEPS];

/*
 * Lock the directory, and read its authorities.  With `create`, create the
 * directory if necessary, and require that it is empty.  Always call
 * cert_directory_close() afterwards.
 */
int cert_directory_open(
    struct cert_directory *, struct cli *, const char *name, bool create);
void cert_directory_close(struct cert_directory *);

bool cert_exists(const struct cert_directory *, const char *path);
int cert_make_directory(struct cert_directory *, const char *path);
/* Read a file.  The caller frees *text. */
int cert_read(struct cert_directory *, const char *path, char **text);
/* Like cert_read(), but return the text, or NULL without a message. */
char *cert_try_read(const struct cert_directory *, const char *path);
/* Replace a file atomically, and sync it.  An old file keeps its owner. */
int cert_write(
    struct cert_directory *, const char *path, const char *text, mode_t);
/* Delete a file or an empty directory.  Ignore a missing or nonempty one. */
int cert_remove(struct cert_directory *, const char *path);
/* Read a file with a certificate and its key, and describe the certificate. */
int cert_describe(
    struct cert_directory *, const char *path, struct issue_about *);

/* Create the first authority, or the new one for a rotation. */
int cert_authority_create(
    struct cert_directory *, enum cert_step, int64_t valid_s);
/* Advance the rotation by one step, from CERT_BEGUN or CERT_SWITCHED. */
int cert_authority_advance(struct cert_directory *);
/* Return the CA that signs new certificates. */
const struct cert_ca *cert_signer(
    const struct cert_directory *, enum cert_side);
/* Return true if the CA with this name is part of an authority in use. */
bool cert_is_trusted(const struct cert_directory *, const char *ca_name);

/*
 * Get the text of a CA file: the certificates of the trusted CAs, without keys,
 * and their revocation lists.  The caller frees *text.
 */
int cert_trusted(struct cert_directory *, enum cert_side, char **text);
/* Return true if a CA file has exactly the trusted CAs.  Ignore its lists. */
bool cert_has_trusted(
    const struct cert_directory *, enum cert_side, const char *text);
/* Add serial numbers to the list of a CA.  The array ends with NULL. */
int cert_revoke(struct cert_directory *, enum cert_side, const struct cert_ca *,
    const char *const *serials);

#endif

/*
 * cert_directory.c - the directory that `raftctl cert` manages: its files and
 * its authorities.
 */
#include "raftctl/command/cert/cert_directory.h"

#include <bsd/stdlib.h> /* arc4random() before glibc 2.36 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/program/module.h"
#include "raftctl/lib/program/replace_target.h"
#include "raftctl/lib/tls/indented_list.h"

#define FILE_LEN_MAX (16u << 20) /* a revocation takes about 50 bytes */
#define LIST_PATH_MAX (TLS_NAME_MAX + 16) /* CA.server.crl */
/* Use one name for all temporary files: the directory is locked. */
#define TEMPORARY ".new"

const char *const cert_step_name[] = {
    [CERT_STABLE] = "finish",
    [CERT_BEGUN] = "begin",
    [CERT_SWITCHED] = "switch",
};

const char *const cert_authority_file[] = {
    [CERT_STABLE] = "authority.pem",
    [CERT_BEGUN] = "authority-trusted.pem",
    [CERT_SWITCHED] = "authority-signing.pem",
};

/* ---- files ------------------------------------------------------------- */

static const char *
full_path(const struct cert_directory *d, const char *path, char out[PATH_MAX])
{
	(void)snprintf(out, PATH_MAX, "%s/%s", d->name, path);
	return out;
}

/* Print the error in errno for a file, and return `status`. */
static int
fail_file(
    struct cert_directory *d, int status, const char *verb, const char *path)
{
	char full[PATH_MAX];

	return cli_fail_file(d->cli, status, verb, full_path(d, path, full));
}

static int
fail_damaged(struct cert_directory *d, const char *path, const char *cause)
{
	return cli_fail(
	    d->cli, WIRE_DATA, "'%s/%s' is damaged: %s", d->name, path, cause);
}

bool
cert_exists(const struct cert_directory *d, const char *path)
{
	/* After other errors, the attempt to read the file reports them. */
	return faccessat(d->fd, path, F_OK, 0) == 0 ||
	       (errno != ENOENT && errno != ENOTDIR);
}

int
cert_read(struct cert_directory *d, const char *path, char **text)
{
	char full[PATH_MAX];
	int r = text_load(
	    full_path(d, path, full), FILE_LEN_MAX, TEXT_BYTES, text, NULL);

	if (r == -EBADMSG || r == -EFBIG)
		return fail_damaged(d, path, "not a PEM file");
	errno = -r;
	return r < 0 ? fail_file(d, CLI_EXIT_INPUT, "read", path) : -1;
}

char *
cert_try_read(const struct cert_directory *d, const char *path)
{
	char full[PATH_MAX], *text;

	return text_load(full_path(d, path, full), FILE_LEN_MAX, TEXT_BYTES,
		   &text, NULL) < 0
		   ? NULL
		   : text;
}

/* Sync a subdirectory, "." or "..".  Return 0, or -1 with errno. */
static int
sync_directory(const struct cert_directory *d, const char *path)
{
	int fd = openat(d->fd, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int r = fd < 0 ? -1 : fsync(fd), error = errno;

	if (fd >= 0)
		(void)close(fd);
	errno = error;
	return r;
}

/* Rename a file, and sync its new directory.  Return 0, or -1 with errno. */
static int
rename_synced(const struct cert_directory *d, const char *from, const char *to)
{
	const char *slash = strrchr(to, '/');
	char parent[PATH_MAX];

	(void)snprintf(parent, sizeof(parent), "./%.*s",
	    slash == NULL ? 0 : (int)(slash - to), to);
	return renameat(d->fd, from, d->fd, to) < 0 ? -1
						    : sync_directory(d, parent);
}

int
cert_make_directory(struct cert_directory *d, const char *path)
{
	if ((mkdirat(d->fd, path, 0755) < 0 && errno != EEXIST) ||
	    fsync(d->fd) < 0)
		return fail_file(d, CLI_EXIT_IO, "create", path);
	return -1;
}

int
cert_write(
    struct cert_directory *d, const char *path, const char *text, mode_t mode)
{
	char full[PATH_MAX];
	int fd, status = -1;

	(void)unlinkat(
	    d->fd, TEMPORARY, 0); /* left by an interrupted command */
	fd = openat(
	    d->fd, TEMPORARY, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return fail_file(d, CLI_EXIT_IO, "write", path);
	target_inherit(fd, full_path(d, path, full));
	if (fchmod(fd, mode) < 0 || dprintf(fd, "%s", text) < 0 ||
	    fsync(fd) < 0 || rename_synced(d, TEMPORARY, path) < 0) {
		status = fail_file(d, CLI_EXIT_IO, "write", path);
		(void)unlinkat(d->fd, TEMPORARY, 0);
	}
	(void)close(fd);
	return status;
}

int
cert_remove(struct cert_directory *d, const char *path)
{
	char full[PATH_MAX];

	if (remove(full_path(d, path, full)) < 0 && errno != ENOENT &&
	    errno != ENOTEMPTY)
		return fail_file(d, CLI_EXIT_IO, "delete", path);
	return -1;
}

int
cert_describe(
    struct cert_directory *d, const char *path, struct issue_about *about)
{
	struct errtext et;
	char *text;
	int status = cert_read(d, path, &text);

	if (status >= 0)
		return status;
	if (d->issue->describe(text, about, &et) < 0)
		status = fail_damaged(d, path, et.text);
	free(text);
	return status;
}

/* ---- authorities ------------------------------------------------------- */

static void
release_authority(struct cert_ca ca[CERT_SIDES])
{
	for (int side = 0; side < CERT_SIDES; side++) {
		free(ca[side].identity);
		ca[side].identity = NULL;
	}
}

/* Read a file that contains the identity of each CA, in the order of sides. */
static int
read_authority(
    struct cert_directory *d, const char *path, struct cert_ca ca[CERT_SIDES])
{
	const char *rest, *end;
	struct errtext et;
	char *text;
	int status = cert_read(d, path, &text);

	if (status >= 0)
		return status;
	rest = text;
	for (int side = 0; status < 0 && side < CERT_SIDES; side++) {
		end = strstr(rest, ISSUE_KEY_END);
		end = end == NULL ? strchr(rest, '\0')
				  : end + strlen(ISSUE_KEY_END);
		ca[side].identity = strndup(rest, (size_t)(end - rest));
		rest = end;
		if (ca[side].identity == NULL)
			status = cli_fail(d->cli, WIRE_BUG, "out of memory");
		else if (d->issue->describe(
			     ca[side].identity, &ca[side].about, &et) < 0)
			status = fail_damaged(d, path, et.text);
		else if (strstr(ca[side].identity, ISSUE_KEY_BEGIN) == NULL)
			status = fail_damaged(d, path, "unknown key format");
	}
	free(text);
	return status;
}

static int
read_authorities(struct cert_directory *d)
{
	int status;

	release_authority(d->current);
	release_authority(d->next);
	d->step =
	    cert_exists(d, cert_authority_file[CERT_SWITCHED]) ? CERT_SWITCHED
	    : cert_exists(d, cert_authority_file[CERT_BEGUN])  ? CERT_BEGUN
							       : CERT_STABLE;
	status =
	    read_authority(d, cert_authority_file[CERT_STABLE], d->current);
	if (status >= 0 || d->step == CERT_STABLE)
		return status;
	return read_authority(d, cert_authority_file[d->step], d->next);
}

int
cert_authority_create(
    struct cert_directory *d, enum cert_step step, int64_t valid_s)
{
	struct issue_subject s = {
	    .from = d->now_s - CERT_BACKDATE_S, .until = d->now_s + valid_s};
	/* The old and the new CA need different names. */
	const uint32_t id = arc4random();
	char *ca[CERT_SIDES], *text = NULL;
	struct errtext et = {"out of memory"};
	int status;

	for (int side = 0; side < CERT_SIDES; side++) {
		(void)snprintf(s.name, sizeof(s.name), "raftkit-%s-%08x",
		    side == CERT_PEERS ? "peer" : "client", id);
		ca[side] = d->issue->create(ISSUE_AUTHORITY, &s, NULL, &et);
	}
	if (ca[CERT_PEERS] == NULL || ca[CERT_CLIENTS] == NULL ||
	    asprintf(&text, "%s%s", ca[CERT_PEERS], ca[CERT_CLIENTS]) < 0) {
		status = cli_fail(d->cli, WIRE_BUG,
		    "cannot create the authority: %s", et.text);
	} else {
		status = cert_write(d, cert_authority_file[step], text, 0600);
		free(text);
	}
	free(ca[CERT_PEERS]);
	free(ca[CERT_CLIENTS]);
	return status < 0 ? read_authorities(d) : status;
}

int
cert_authority_advance(struct cert_directory *d)
{
	const char *from = cert_authority_file[d->step];
	enum cert_step to = d->step == CERT_BEGUN ? CERT_SWITCHED : CERT_STABLE;

	if (rename_synced(d, from, cert_authority_file[to]) < 0)
		return fail_file(d, CLI_EXIT_IO, "rename", from);
	return read_authorities(d);
}

const struct cert_ca *
cert_signer(const struct cert_directory *d, enum cert_side side)
{
	return d->step == CERT_SWITCHED ? &d->next[side] : &d->current[side];
}

bool
cert_is_trusted(const struct cert_directory *d, const char *ca_name)
{
	for (int side = 0; side < CERT_SIDES; side++)
		if (strcmp(ca_name, d->current[side].about.subject.name) == 0 ||
		    (d->step != CERT_STABLE &&
			strcmp(ca_name, d->next[side].about.subject.name) == 0))
			return true;
	return false;
}

/* ---- revocation lists -------------------------------------------------- */

/*
 * A CA has one list, with a copy for each kind of its certificates.  Earlier
 * releases read and extend only the file of one kind, so the copies can differ.
 */
#define LIST_COPIES 2
static const char *const list_kinds[CERT_SIDES][LIST_COPIES] = {
    [CERT_PEERS] = {"peer"}, [CERT_CLIENTS] = {"client", "server"}};

static const char *
list_path(const struct cert_ca *ca, const char *kind, char path[LIST_PATH_MAX])
{
	(void)snprintf(
	    path, LIST_PATH_MAX, "%s.%s.crl", ca->about.subject.name, kind);
	return path;
}

static bool
is_list(const char *text)
{
	const char *end = strstr(text, "\n" INDENTED_LIST_END "\n");

	return strncmp(text, INDENTED_LIST_BEGIN "\n",
		   strlen(INDENTED_LIST_BEGIN) + 1) == 0 &&
	       end != NULL && end > strchr(text, '\n');
}

/* Read a revocation list, if it exists.  Free *text even after an error. */
static int
read_list(struct cert_directory *d, const char *path, char **text)
{
	int status = cert_exists(d, path) ? cert_read(d, path, text) : -1;

	if (*text != NULL && !is_list(*text))
		status = fail_damaged(d, path, "no revocation list found");
	return status;
}

static const char *
or_empty(const char *text)
{
	return text != NULL ? text : "";
}

/*
 * Get the list of a CA, if it has one.  First add the serial numbers, and merge
 * copies that differ.  Free *text even after an error.
 */
static int
update_list(struct cert_directory *d, enum cert_side side,
    const struct cert_ca *ca, const char *const *serials, char **text)
{
	const char *const *kind = list_kinds[side];
	char path[LIST_PATH_MAX], *other = NULL, *both = NULL;
	struct errtext et = {"out of memory"};
	int status = read_list(d, list_path(ca, kind[0], path), text);
	bool differs = false;

	if (status < 0 && kind[1] != NULL) {
		status = read_list(d, list_path(ca, kind[1], path), &other);
		differs = strcmp(or_empty(*text), or_empty(other)) != 0;
	}
	if (status >= 0 || (serials[0] == NULL && !differs))
		goto out;
	if (asprintf(&both, "%s%s", or_empty(*text), or_empty(other)) < 0)
		both = NULL;
	free(*text);
	*text = NULL;
	if (both != NULL)
		*text = d->issue->revoke(both, serials,
		    d->now_s - CERT_BACKDATE_S, ca->identity, &et);
	if (*text == NULL) {
		status = cli_fail(d->cli, WIRE_DATA,
		    "cannot extend '%s/%s': %s", d->name,
		    list_path(ca, kind[1] != NULL ? "*" : kind[0], path),
		    et.text);
		goto out;
	}
	for (int i = 0; status < 0 && i < LIST_COPIES && kind[i] != NULL; i++)
		status =
		    cert_write(d, list_path(ca, kind[i], path), *text, 0644);
out:
	free(other);
	free(both);
	return status;
}

int
cert_revoke(struct cert_directory *d, enum cert_side side,
    const struct cert_ca *ca, const char *const *serials)
{
	char *text = NULL;
	int status = update_list(d, side, ca, serials, &text);

	free(text);
	return status;
}

/* ---- CA files ---------------------------------------------------------- */

/* Return the length of the certificate, which precedes the key. */
static size_t
public_len(const char *identity)
{
	const char *key = strstr(identity, ISSUE_KEY_BEGIN);

	return key == NULL ? 0 : (size_t)(key - identity);
}

/* Print a list that is_list() accepts in the form of indented_list.h. */
static void
print_indented(FILE *out, const char *list)
{
	const char *end = strstr(list, "\n" INDENTED_LIST_END);
	const char *last =
	    (const char *)memrchr(list, '\n', (size_t)(end - list)) + 1;

	fprintf(out, "%-*s%.*s%-*.*s%s", INDENTED_LIST_COLUMN,
	    INDENTED_LIST_NOTE, (int)(last - list), list, INDENTED_LIST_COLUMN,
	    (int)(end - last), last, end + 1);
}

static int
print_list(struct cert_directory *d, enum cert_side side,
    const struct cert_ca *ca, FILE *out)
{
	static const char *const no_serials[] = {NULL};
	char *list = NULL;
	int status = update_list(d, side, ca, no_serials, &list);

	if (status < 0 && list != NULL)
		print_indented(out, list);
	free(list);
	return status;
}

int
cert_trusted(struct cert_directory *d, enum cert_side side, char **text)
{
	const char *current = d->current[side].identity;
	const char *next = d->step == CERT_STABLE ? "" : d->next[side].identity;
	size_t len;
	FILE *out = open_memstream(text, &len);
	int status;
	bool has_failed;

	if (out == NULL)
		return cli_fail(d->cli, WIRE_BUG, "out of memory");
	fprintf(out, "%.*s%.*s", (int)public_len(current), current,
	    (int)public_len(next), next);
	status = print_list(d, side, &d->current[side], out);
	if (status < 0 && d->step != CERT_STABLE)
		status = print_list(d, side, &d->next[side], out);
	has_failed = ferror(out);
	if ((fclose(out) != 0 || has_failed) && status < 0)
		status = cli_fail(d->cli, WIRE_BUG, "out of memory");
	if (status >= 0)
		free(*text);
	return status;
}

bool
cert_has_trusted(
    const struct cert_directory *d, enum cert_side side, const char *text)
{
	const char *current = d->current[side].identity;
	const char *next = d->step == CERT_STABLE ? "" : d->next[side].identity;

	return strncmp(text, current, public_len(current)) == 0 &&
	       strncmp(text + public_len(current), next, public_len(next)) ==
		   0 &&
	       strstr(text + public_len(current) + public_len(next),
		   "CERTIFICATE-----") == NULL;
}

/* ---- the directory ----------------------------------------------------- */

static int
check_empty(struct cert_directory *d)
{
	DIR *dir = opendir(d->name);
	const struct dirent *e;
	int status = -1;

	if (dir == NULL)
		return cli_fail_file(d->cli, CLI_EXIT_INPUT, "read", d->name);
	while (status < 0 && (e = readdir(dir)) != NULL)
		if (e->d_name[0] != '.' && strcmp(e->d_name, "lost+found") != 0)
			status = cli_fail(d->cli, WIRE_CONDITION,
			    "'%s' is not empty: name a new directory with -d",
			    d->name);
	(void)closedir(dir);
	return status;
}

int
cert_directory_open(
    struct cert_directory *d, struct cli *cli, const char *name, bool create)
{
	struct errtext et;
	bool has_authority;

	*d = (struct cert_directory){.cli = cli, .name = name, .fd = -1};
	d->issue = module_load("tls.so", ISSUE_CALLS, &et);
	if (d->issue == NULL)
		return cli_fail(
		    cli, WIRE_BUG, "TLS is not available: %s", et.text);
	if (create && mkdir(name, 0700) < 0 && errno != EEXIST)
		return cli_fail_file(cli, CLI_EXIT_IO, "create", name);
	d->fd = open(name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (d->fd < 0 && errno != ENOENT)
		return cli_fail_file(cli, CLI_EXIT_INPUT, "open", name);
	if (d->fd >= 0 && flock(d->fd, LOCK_EX) < 0)
		return cli_fail_file(cli, CLI_EXIT_IO, "lock", name);
	d->now_s = time(NULL);
	has_authority =
	    d->fd >= 0 && cert_exists(d, cert_authority_file[CERT_STABLE]);
	if (create && has_authority)
		return cli_fail(cli, WIRE_CONDITION,
		    "'%s' already has an authority: replace it with 'raftctl "
		    "cert rotate'",
		    name);
	if (create) {
		/* The parent can be unreadable, so ignore an error. */
		(void)sync_directory(d, "..");
		return check_empty(d);
	}
	if (!has_authority)
		return cli_fail(cli, WIRE_ABSENT,
		    "no authority in '%s': run 'raftctl cert init', or name "
		    "another directory with -d",
		    name);
	return read_authorities(d);
}

void
cert_directory_close(struct cert_directory *d)
{
	release_authority(d->current);
	release_authority(d->next);
	if (d->fd >= 0)
		(void)close(d->fd);
}

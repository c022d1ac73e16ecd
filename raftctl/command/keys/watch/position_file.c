/*
 * position_file.c - store the position of a reader in a file.
 */
#include "raftctl/command/keys/watch/position_file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/replace_target.h"

#define ATTRIBUTE "user.raftkit.origin"
#define ORIGIN ".origin"
#define NEW_ORIGIN ".origin.new"
#define ORIGIN_FLAGS (O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
#define SUM_LEN 17		 /* with the newline */
#define TEXT_LEN_MAX (16u << 20) /* far more than all partitions need */
#define LOCK_PAUSE_MS 20	 /* shortest pause between attempts */
#define DRAFT_DIGITS 4

#define FNV_BASIS UINT64_C(0xcbf29ce484222325)
#define FNV_PRIME UINT64_C(0x100000001b3)

/* Continue the hash FNV-1a. */
static uint64_t
add_to_sum(uint64_t sum, struct mp_span bytes)
{
	for (size_t i = 0; i < bytes.len; i++)
		sum = (sum ^ bytes.p[i]) * FNV_PRIME;
	return sum;
}

uint64_t
position_hash(struct mp_span bytes)
{
	return add_to_sum(FNV_BASIS, bytes);
}

static void
print_sum(char sum[SUM_LEN + 1], struct mp_span text, struct mp_span origin)
{
	(void)snprintf(sum, SUM_LEN + 1, "%016llx\n",
	    (unsigned long long)add_to_sum(position_hash(text), origin));
}

/* Return the length of the part of a line that a draft keeps. */
static size_t
fixed_len(size_t len)
{
	return len - MIN(len, DRAFT_DIGITS + 1);
}

/* Convert a line to the text for the hash of a draft. */
static void
hide_digits(char *line, size_t len)
{
	for (size_t i = fixed_len(len); i + 1 < len; i++)
		line[i] = '?';
}

/* Append a suffix to a path.  Return false if the result is too long. */
static bool
add_suffix(char path[PATH_MAX], const char *file, const char *suffix)
{
	return (size_t)snprintf(path, PATH_MAX, "%s%s", file, suffix) <
	       PATH_MAX;
}

/* ---- locking ------------------------------------------------------------- */

/*
 * Return false if another process has locked this byte, too.  A directory only
 * accepts shared locks.  A file system without locks does not stop the reader.
 */
static bool
try_lock(int fd, off_t byte)
{
	struct flock own = {.l_type = F_RDLCK, .l_start = byte, .l_len = 1};
	struct flock other = own;

	other.l_type = F_WRLCK;
	if (fcntl(fd, F_SETLK, &own) < 0 || fcntl(fd, F_GETLK, &other) < 0 ||
	    other.l_type == F_UNLCK)
		return true;
	own.l_type = F_UNLCK;
	(void)fcntl(fd, F_SETLK, &own);
	return false;
}

/* Lock a mounted file itself, because each container has its own directory. */
static bool
try_lock_mounted(int fd)
{
	return flock(fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK;
}

/*
 * Lock the byte of the directory that the file's name selects, because the file
 * may be missing, and each write replaces it.  Unlike a lock of flock(2), this
 * one ends with the process, even if a child still has the descriptor.
 */
int
lock_cursor_file(struct cli *cli, const char *path, int *lock)
{
	char file[PATH_MAX], *name;
	bool is_mounted;
	off_t byte;

	*lock = -1;
	if (path == NULL || !target_file(path, file))
		return -1;
	is_mounted = target_is_mounted(file);
	name = strrchr(file, '/');
	name = name != NULL ? name + 1 : file;
	byte = (off_t)(position_hash(mp_span(name, strlen(name))) >>
		       (sizeof(byte) == 8 ? 2 : 34));
	*name = '\0';
	*lock = is_mounted ? open(path, O_RDWR | O_CLOEXEC)
			   : open(name == file ? "." : file,
				 O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	while (*lock >= 0 && !(is_mounted ? try_lock_mounted(*lock)
					  : try_lock(*lock, byte))) {
		if (cli_timed_out(cli))
			return cli_fail(cli, WIRE_BUSY,
			    "another process uses the cursor file '%.100s': "
			    "give each process its own file",
			    path);
		/* Vary the pause, so that two waiting processes take turns. */
		cli_sleep(LOCK_PAUSE_MS + boot_ns() / 1000 % LOCK_PAUSE_MS);
	}
	cli_restart_timeout(cli);
	return -1;
}

void
unlock_cursor_file(int lock)
{
	if (lock >= 0)
		(void)close(lock);
}

/* ---- reading ------------------------------------------------------------- */

FILE *
open_position_file(const char *path)
{
	struct stat st;

	if (target_is_mounted(path) && stat(path, &st) == 0 &&
	    st.st_size == 0) {
		errno = ENOENT;
		return NULL;
	}
	return fopen(path, "re");
}

/* Return the content of a regular file as a string, or NULL. */
static char *
read_whole(int fd)
{
	struct stat st;
	char *text;

	if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode) ||
	    st.st_size > TEXT_LEN_MAX)
		return NULL;
	text = calloc(1, (size_t)st.st_size + 1);
	if (text != NULL && pread(fd, text, (size_t)st.st_size, 0) < 0)
		text[0] = '\0';
	return text;
}

/* Like read_whole(), for the attribute. */
static char *
read_attribute(int fd)
{
	const ssize_t len = fgetxattr(fd, ATTRIBUTE, NULL, 0);
	char *stored = len >= 0 ? calloc(1, (size_t)len + 1) : NULL;

	if (stored != NULL)
		(void)fgetxattr(fd, ATTRIBUTE, stored, (size_t)len);
	return stored;
}

/* Like read_whole(), for a file beside the position. */
static char *
read_origin_file(const char *path, const char *suffix)
{
	char file[PATH_MAX], name[PATH_MAX], *stored;
	int fd;

	if (!target_file(path, file) || !add_suffix(name, file, suffix) ||
	    (fd = open(name, O_RDONLY | ORIGIN_FLAGS)) < 0)
		return NULL;
	stored = read_whole(fd);
	(void)close(fd);
	return stored;
}

/* Free `stored`.  Return its origin if that belongs to the text, else NULL. */
static char *
take_origin(char *stored, const char *text)
{
	char sum[SUM_LEN + 1], *origin = NULL;

	if (stored != NULL && strlen(stored) > SUM_LEN) {
		print_sum(sum, mp_span(text, strlen(text)),
		    mp_span(stored + SUM_LEN, strlen(stored + SUM_LEN)));
		if (memcmp(sum, stored, SUM_LEN) == 0)
			origin = strdup(stored + SUM_LEN);
	}
	free(stored);
	return origin;
}

static char *
find_origin(const char *path, int fd, const char *text)
{
	char *origin = take_origin(read_attribute(fd), text);

	if (origin == NULL)
		origin = take_origin(read_origin_file(path, ORIGIN), text);
	if (origin == NULL) /* the writer has stopped between its renames */
		origin = take_origin(read_origin_file(path, NEW_ORIGIN), text);
	return origin;
}

char *
read_position_origin(const char *path, int fd)
{
	char *text = read_whole(fd), *origin;

	if (text == NULL)
		return NULL;
	origin = find_origin(path, fd, text);
	if (origin == NULL) {
		hide_digits(text, strlen(text));
		origin = find_origin(path, fd, text);
	}
	free(text);
	return origin;
}

/* ---- writing ------------------------------------------------------------- */

/*
 * Write the text and close the file.  Return false and set errno after an
 * error.
 */
static bool
write_whole(int fd, const void *text, size_t len, bool is_file)
{
	ssize_t n = write(fd, text, len);
	int error = n < 0 ? errno : n != (ssize_t)len ? ENOSPC : 0;

	if (error == 0 && is_file && fsync(fd) < 0)
		error = errno;
	if (close(fd) < 0 && error == 0)
		error = errno;
	errno = error;
	return error == 0;
}

static bool
set_attribute(int fd, const struct mp_buf *stored)
{
	return fsetxattr(fd, ATTRIBUTE, stored->data, stored->len, 0) == 0;
}

/* Create the file `name` for the next origin.  Return false after an error. */
static bool
write_new_origin(
    char name[PATH_MAX], const char *file, const struct mp_buf *stored)
{
	int fd;

	if (!add_suffix(name, file, NEW_ORIGIN) ||
	    (fd = open(
		 name, O_WRONLY | O_CREAT | O_TRUNC | ORIGIN_FLAGS, 0666)) < 0)
		return false;
	target_inherit(fd, file);
	return write_whole(fd, stored->data, stored->len, true);
}

static void
rename_origin(const char *new_origin, const char *file)
{
	char origin[PATH_MAX];

	if (add_suffix(origin, file, ORIGIN))
		(void)rename(new_origin, origin);
}

/*
 * Overwrite a regular file with one write.  Cover the rest of a longer text
 * with empty lines, which readers ignore, in case the truncation never happens.
 */
static bool
overwrite_text(int fd, struct mp_span text)
{
	struct stat st;
	char *padded;
	size_t len;
	bool is_written;

	if (fstat(fd, &st) < 0)
		return false;
	len = MAX(text.len, (size_t)MIN(st.st_size, TEXT_LEN_MAX));
	padded = malloc(len);
	if (padded == NULL)
		return false;
	memset(mempcpy(padded, text.p, text.len), '\n', len - text.len);
	errno = ENOSPC; /* for a short write */
	is_written = write(fd, padded, len) == (ssize_t)len;
	free(padded);
	return is_written && ftruncate(fd, (off_t)text.len) == 0 &&
	       fsync(fd) == 0;
}

static int
write_mounted(struct cli *cli, const char *file, struct mp_span text,
    const struct mp_buf *stored)
{
	const int fd = open(file, O_WRONLY | O_CLOEXEC);
	char new_origin[PATH_MAX];
	bool has_origin_file;
	int status = -1;

	if (fd < 0)
		return cli_fail_file(cli, CLI_EXIT_IO, "write", file);
	has_origin_file = !set_attribute(fd, stored) &&
			  write_new_origin(new_origin, file, stored);
	if (!overwrite_text(fd, text))
		status = cli_fail_file(cli, CLI_EXIT_IO, "write", file);
	else if (has_origin_file)
		rename_origin(new_origin, file);
	(void)close(fd);
	return status;
}

static int
write_in_place(struct cli *cli, const char *path, struct mp_span text,
    const struct mp_buf *stored)
{
	const int fd = open(path, O_WRONLY | O_CLOEXEC);

	if (fd >= 0)
		(void)set_attribute(fd, stored);
	if (fd >= 0 && write_whole(fd, text.p, text.len, false))
		return -1;
	return cli_fail_file(cli, CLI_EXIT_IO, "write", path);
}

static int
replace_file(struct cli *cli, const char *file, struct mp_span text,
    const struct mp_buf *stored)
{
	char new_file[PATH_MAX], new_origin[PATH_MAX];
	bool has_origin_file;
	int fd, status;

	if (!add_suffix(new_file, file, ".new"))
		return cli_usage(
		    cli, "the file name given with --cursor is too long");
	fd = open(new_file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
	if (fd < 0)
		return cli_fail_file(cli, CLI_EXIT_IO, "create", new_file);
	has_origin_file = !set_attribute(fd, stored) &&
			  write_new_origin(new_origin, file, stored);
	target_inherit(fd, file);
	if (write_whole(fd, text.p, text.len, true) &&
	    rename(new_file, file) == 0) {
		if (has_origin_file)
			rename_origin(new_origin, file);
		return -1;
	}
	status = cli_fail_file(cli, CLI_EXIT_IO, "write", file);
	(void)unlink(new_file);
	return status;
}

/* Write the text.  Its origin is valid for the text `hashed`. */
static int
write_with_origin(struct cli *cli, const char *path, struct mp_span text,
    struct mp_span hashed, struct mp_span origin)
{
	char file[PATH_MAX], sum[SUM_LEN + 1];
	struct mp_buf stored = {0};
	int status;

	print_sum(sum, hashed, origin);
	mp_put_raw(&stored, sum, SUM_LEN);
	mp_put_raw(&stored, origin.p, origin.len);
	if (!target_file(path, file))
		status = write_in_place(cli, path, text, &stored);
	else if (target_is_mounted(file))
		status = write_mounted(cli, file, text, &stored);
	else
		status = replace_file(cli, file, text, &stored);
	mp_buf_release(&stored);
	return status;
}

int
write_position_text(struct cli *cli, const char *path, struct mp_span text,
    struct mp_span origin)
{
	return write_with_origin(cli, path, text, text, origin);
}

/* ---- drafts -------------------------------------------------------------- */

void
drop_position_draft(struct position_draft *d)
{
	if (d->is_open)
		(void)close(d->fd);
	d->is_open = false;
}

static int
write_finished(struct cli *cli, const char *path, struct position_draft *d)
{
	drop_position_draft(d);
	return write_position_text(cli, path, mp_span(d->text, d->len),
	    mp_span(d->origin, strlen(d->origin)));
}

static int
begin_draft(struct cli *cli, const char *path, struct position_draft *d)
{
	char hashed[sizeof(d->text)], file[PATH_MAX];
	int status;

	if (!target_file(path, file) || access(file, W_OK) < 0)
		return write_finished(cli, path, d);
	drop_position_draft(d);
	memcpy(hashed, d->text, d->len);
	hide_digits(hashed, d->len);
	status = write_with_origin(cli, path, mp_span(d->text, d->len),
	    mp_span(hashed, d->len), mp_span(d->origin, strlen(d->origin)));
	if (status >= 0)
		return status;
	d->fd = open(file, O_WRONLY | O_CLOEXEC);
	d->is_open = d->fd >= 0;
	return d->is_open ? -1 : write_finished(cli, path, d);
}

int
write_position_revision(struct cli *cli, const char *path,
    struct position_draft *d, struct mp_span text, const char *origin)
{
	const uint64_t now_ms = mono_ms();
	const bool is_busy =
	    d->len > 0 && now_ms - d->written_ms < POSITION_SYNC_MS;
	const bool fits = d->is_open && text.len == d->len &&
			  memcmp(text.p, d->text, fixed_len(d->len)) == 0 &&
			  strcmp(origin, d->origin) == 0;
	int status;

	assert(text.len <= sizeof(d->text));
	memcpy(d->text, text.p, text.len);
	d->len = text.len;
	d->written_ms = now_ms;
	if (fits && now_ms - d->replaced_ms < POSITION_SYNC_MS &&
	    pwrite(d->fd, text.p, text.len, 0) == (ssize_t)text.len)
		return -1;
	(void)snprintf(d->origin, sizeof(d->origin), "%s", origin);
	status =
	    is_busy ? begin_draft(cli, path, d) : write_finished(cli, path, d);
	/* A slow sync is no pause between the changes. */
	d->written_ms = d->replaced_ms = mono_ms();
	return status;
}

int
finish_position(struct cli *cli, const char *path, struct position_draft *d)
{
	return d->is_open ? write_finished(cli, path, d) : -1;
}

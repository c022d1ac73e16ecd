/*
 * test_replay.c - logs of every feature level yield the same digests, replies
 * and snapshots as in the release that wrote them.
 *
 * tests/release/replay/record describes the archives.  Each file KIND.expected
 * belongs to one log, and has these lines in the order of the log:
 *
 *	INDEX digest HEX WHAT	the digest of the state after this entry
 *	INDEX tail HEX WHAT	the same, but the entry is not committed
 *	INDEX reply HEX WHAT	the reply to this entry
 *
 * WHAT names the scenario in tests/release/replay/scenarios.py.
 */
#include <check.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>
#include <zstd.h>

#include "raftd/fsm/kv/kv.h"
#include "raftd/fsm/stream/stream.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/snapshot/snapshot.h"
#include "tests/common/hex.h"
#include "tests/common/suite.h"

#define ARCHIVES "tests/release/replay/*.tar.zst"
#define CHECKS_MAX 1024 /* lines of one file */

static char corpus[] = "/tmp/raftkit-replay.XXXXXX";
static glob_t files;

struct check {
	uint64_t index;
	char kind[8], hex[256], what[80];
	bool is_done;
};

/* The log of one group, and its expected results. */
struct log {
	const char *name;
	const struct fsm_ops *ops;
	uint32_t group;
	struct archive_view view;
	struct disk disk; /* includes the archived files */
	struct check check[CHECKS_MAX];
	unsigned checks;
	struct snap_file snapshot[SNAP_FILES_MAX];
	int snapshots;
};

struct replay {
	struct log *log;
	struct fsm *fsm;
	uint64_t base; /* index of the snapshot at which it began, or 0 */
};

/* ---- the archives -------------------------------------------------------- */

/* Start tar for the files of server 1, and return its input. */
static FILE *
start_tar(pid_t *pid)
{
	int fd[2];

	if (pipe2(fd, O_CLOEXEC) < 0 || (*pid = fork()) < 0)
		err(1, "cannot start tar");
	if (*pid == 0) {
		dup2(fd[0], STDIN_FILENO);
		execlp("tar", "tar", "-x", "-C", corpus, "--anchored",
		    "--no-wildcards-match-slash", "--exclude=*/[23]",
		    "--ignore-zeros", nullptr);
		_exit(127);
	}
	close(fd[0]);
	return fdopen(fd[1], "w");
}

/* Extract an archive.  The program zstd may not be installed. */
static void
extract(const char *path)
{
	static uint8_t packed[1 << 20]; /* the limit for a tracked file */
	static uint8_t plain[1 << 17];
	ZSTD_DCtx *z = ZSTD_createDCtx();
	ZSTD_inBuffer from = {packed, 0, 0};
	pid_t pid;
	FILE *tar = start_tar(&pid), *in = fopen(path, "r");
	int status;

	if (z == nullptr || in == nullptr || tar == nullptr)
		err(1, "cannot extract '%s'", path);
	from.size = fread(packed, 1, sizeof(packed), in);
	fclose(in);
	while (from.pos < from.size) {
		ZSTD_outBuffer to = {plain, sizeof(plain), 0};

		if (ZSTD_isError(ZSTD_decompressStream(z, &to, &from)) ||
		    fwrite(plain, 1, to.pos, tar) != to.pos)
			errx(1, "cannot decompress '%s'", path);
	}
	if (fclose(tar) != 0 || waitpid(pid, &status, 0) < 0 || status != 0)
		errx(1, "tar cannot extract '%s'", path);
	ZSTD_freeDCtx(z);
}

static int
remove_cb(const char *path, const struct stat *, int, struct FTW *)
{
	return remove(path);
}

static void
read_checks(struct log *l, const char *path)
{
	FILE *in = fopen(path, "r");

	ck_assert_ptr_nonnull(in);
	for (struct check *c = l->check;
	     fscanf(in, "%" SCNu64 " %7s %255s %79[^\n]", &c->index, c->kind,
		 c->hex, c->what) == 4;
	     c++)
		ck_assert_uint_lt(++l->checks, CHECKS_MAX);
	ck_assert_msg(feof(in) && l->checks > 0, "%s is invalid", l->name);
	fclose(in);
}

static void
open_log(struct log *l, const char *expected)
{
	const char *file = strrchr(expected, '/');
	const bool has_keys = strcmp(file, "/keys.expected") == 0;
	struct errtext et = {""};
	char dir[PATH_MAX];

	*l = (struct log){.name = expected + sizeof(corpus),
	    .ops = has_keys ? &kv_ops : &stream_ops,
	    .group = has_keys ? 1 : 2,
	    .view = {.last = UINT64_MAX, .includes_open = true}};
	snprintf(dir, sizeof(dir), "%.*s/1%s", (int)(file - expected), expected,
	    has_keys ? "" : "/groups/2");
	ck_assert_msg(
	    disk_real_open(dir, false, false, &l->view.under, &et) == 0, "%s",
	    et.text);
	l->disk = archive_view_disk(&l->view);
	l->snapshots =
	    snap_list(&l->disk, l->group, l->snapshot, SNAP_FILES_MAX);
	ck_assert_int_ge(l->snapshots, 0);
	read_checks(l, expected);
}

/* ---- comparisons --------------------------------------------------------- */

static void
check_digest(const struct replay *rp, const struct check *c)
{
	const struct fsm_digest d = rp->log->ops->digest(rp->fsm);
	const bool is_tail = rp->log->view.open_index != 0;
	char hex[33];

	snprintf(hex, sizeof(hex), "%016" PRIx64 "%016" PRIx64, d.hi, d.lo);
	ck_assert_msg(strcmp(hex, c->hex) == 0,
	    "%s, replayed after entry %" PRIu64 ": the digest of entry %" PRIu64
	    " differs: %s",
	    rp->log->name, rp->base, c->index, c->what);
	if (strcmp(c->kind, "tail") == 0)
		ck_assert_msg(is_tail, "%s has no tail", rp->log->name);
}

static void
check_reply(
    const struct replay *rp, const struct check *c, const struct mp_buf *reply)
{
	struct mp_buf want;

	mp_buf_init(&want);
	hex_set(&want, c->hex);
	ck_assert_msg(reply->len == want.len &&
			  memcmp(reply->data, want.data, want.len) == 0,
	    "%s: the reply to entry %" PRIu64 " differs: %s", rp->log->name,
	    c->index, c->what);
	mp_buf_release(&want);
}

static int
compare_bytes_cb(void *reader, const void *data, size_t len)
{
	uint8_t *stored = malloc(len + 1);
	const bool is_same = stored != nullptr &&
			     snap_read(reader, stored, len) == 0 &&
			     memcmp(stored, data, len) == 0;

	free(stored);
	return is_same ? 0 : -EBADMSG;
}

static int
compare_snapshot_cb(void *ctx, struct snap_reader *reader)
{
	const struct replay *rp = ctx;

	return rp->log->ops->save(rp->fsm, compare_bytes_cb, reader);
}

/* A replica can take a snapshot among old entries, and needs the old form. */
static void
check_saved_form(struct replay *rp, const struct snap_file *s)
{
	ck_assert_msg(snap_load(&rp->log->disk, s->path, compare_snapshot_cb,
			  rp, nullptr, nullptr, nullptr) == 0,
	    "%s, replayed after entry %" PRIu64 ": the state differs from %s",
	    rp->log->name, rp->base, s->path);
}

/* ---- replay -------------------------------------------------------------- */

static bool
is_reply(const struct check *c)
{
	return strcmp(c->kind, "reply") == 0;
}

/* Check the results of an entry. */
static void
check_entry(struct replay *rp, uint64_t index, const struct mp_buf *reply)
{
	struct log *l = rp->log;

	for (struct check *c = l->check; c < l->check + l->checks; c++) {
		if (c->index != index)
			continue;
		if (is_reply(c))
			check_reply(rp, c, reply);
		else
			check_digest(rp, c);
		c->is_done = true;
	}
	for (int i = 0; i < l->snapshots; i++)
		if (l->snapshot[i].index == index)
			check_saved_form(rp, &l->snapshot[i]);
}

static bool
expects_reply(const struct log *l, uint64_t index)
{
	for (unsigned i = 0; i < l->checks; i++)
		if (l->check[i].index == index && is_reply(&l->check[i]))
			return true;
	return false;
}

static int
apply_cb(const struct record *r, void *ctx)
{
	struct replay *rp = ctx;
	struct fsm_command c = {
	    .index = r->index, .term = r->term, .stamp = r->stamp};
	const struct mp_span payload = r->kind == RECORD_COMMAND
					   ? mp_span(r->payload, r->len)
					   : mp_span(nullptr, 0);
	struct wire_error why = {0};
	struct mp_buf reply;
	enum wire_status st;

	mp_buf_init(&reply);
	st = fsm_run(rp->log->ops, rp->fsm, &c, payload,
	    expects_reply(rp->log, r->index) ? &reply : nullptr, &why);
	ck_assert_msg(st != WIRE_BUG, "%s, entry %" PRIu64 ": %s",
	    rp->log->name, r->index, why.message);
	check_entry(rp, r->index, &reply);
	mp_buf_release(&reply);
	return 0;
}

static int
load_cb(void *ctx, struct snap_reader *reader)
{
	const struct replay *rp = ctx;

	return rp->log->ops->load(rp->fsm, snap_read, reader);
}

/* Replay the log after a snapshot, or from its start if `from` is null. */
static void
replay(struct log *l, const struct snap_file *from)
{
	struct replay rp = {.log = l, .fsm = l->ops->new (l->group)};
	struct errtext et = {""};
	int error = 0;

	ck_assert_ptr_nonnull(rp.fsm);
	if (from != nullptr) {
		rp.base = from->index;
		error = snap_load(
		    &l->disk, from->path, load_cb, &rp, nullptr, nullptr, &et);
		ck_assert_msg(error == 0, "%s: %s", l->name, et.text);
		check_saved_form(&rp, from);
	}
	l->view.open_index = 0;
	error = archive_view_replay(
	    &l->view, l->group, rp.base + 1, apply_cb, &rp, &et);
	/* The log of a restored cluster begins after a snapshot. */
	ck_assert_msg(error == 0 || (error == -ENOENT && from == nullptr),
	    "%s: %s", l->name, et.text);
	l->ops->free(rp.fsm);
}

START_TEST(test_log_yields_recorded_results)
{
	static struct log l;

	open_log(&l, files.gl_pathv[_i]);
	replay(&l, nullptr);
	for (int i = 0; i < l.snapshots; i++)
		replay(&l, &l.snapshot[i]);
	for (unsigned i = 0; i < l.checks; i++)
		ck_assert_msg(l.check[i].is_done, "%s lacks entry %" PRIu64,
		    l.name, l.check[i].index);
	disk_real_close(&l.view.under);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("replay");
	TCase *t = tcase_create("replay");
	char pattern[PATH_MAX];
	glob_t archives;
	int status;

	if (glob(ARCHIVES, 0, nullptr, &archives) != 0)
		errx(1, "no file matches '%s'", ARCHIVES);
	if (mkdtemp(corpus) == nullptr)
		err(1, "cannot create '%s'", corpus);
	for (size_t i = 0; i < archives.gl_pathc; i++)
		extract(archives.gl_pathv[i]);
	globfree(&archives);
	snprintf(pattern, sizeof(pattern), "%s/*/*.expected", corpus);
	if (glob(pattern, 0, nullptr, &files) != 0)
		errx(1, "no file matches '%s'", pattern);
	tcase_add_loop_test(
	    t, test_log_yields_recorded_results, 0, (int)files.gl_pathc);
	suite_add_tcase(s, t);
	status = run_suite(s);
	globfree(&files);
	(void)nftw(corpus, remove_cb, 16, FTW_DEPTH | FTW_PHYS);
	return status;
}

/*
 * test_snaptool.c - the commands of raftsnap: their results and their errors.
 */
#include <check.h>
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/fsm/kv/store/kvstore.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/io/output.h"
#include "raftsnap/io/read_source.h"
#include "raftsnap/restore/create_directories.h"
#include "raftsnap/save/save.h"
#include "raftsnap/snaptool.h"
#include "raftsnap/state/open_snapshot.h"
#include "raftsnap/state/state.h"
#include "raftwal/directory/identity.h"
#include "tests/common/suite.h"

#define ARGS_MAX 16

static char dir[32];

static void
setup(void)
{
	(void)snprintf(dir, sizeof(dir), "/tmp/rksnap.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	ck_assert_int_eq(chdir(dir), 0);
	ck_assert_ptr_nonnull(freopen("out", "w", stdout));
	ck_assert_ptr_nonnull(freopen("err", "w", stderr));
}

static void
remove_all(const char *path)
{
	struct dirent *e;
	DIR *d = opendir(path);
	char sub[512];

	while (d != NULL && (e = readdir(d)) != NULL) {
		if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0)
			continue;
		(void)snprintf(sub, sizeof(sub), "%s/%s", path, e->d_name);
		if (unlink(sub) < 0)
			remove_all(sub);
	}
	if (d != NULL)
		(void)closedir(d);
	(void)rmdir(path);
}

static void
teardown(void)
{
	remove_all(dir);
}

/* Run raftsnap with these arguments, and return the exit status. */
static int
run(const char *line)
{
	static char text[1024];
	char *argv[ARGS_MAX + 1] = {(char[]){"raftsnap"}}, *rest;
	int argc = 1;

	(void)snprintf(text, sizeof(text), "%s", line);
	for (char *w = strtok_r(text, " ", &rest); w != NULL;
	     w = strtok_r(NULL, " ", &rest)) {
		ck_assert_int_lt(argc, ARGS_MAX);
		argv[argc++] = w;
	}
	argv[argc] = NULL;
	(void)ftruncate(STDOUT_FILENO, 0);
	rewind(stdout);
	return snaptool_main(argc, argv);
}

static const char *
text_of(const char *name)
{
	static char text[65536];
	FILE *f = fopen(name, "r");
	size_t n;

	ck_assert_ptr_nonnull(f);
	n = fread(text, 1, sizeof(text) - 1, f);
	text[n] = '\0';
	(void)fclose(f);
	return text;
}

/* Return the output of the last command. */
static const char *
output(void)
{
	return text_of("out");
}

static void
write_file(const char *name, const char *text)
{
	FILE *f = fopen(name, "w");

	ck_assert_ptr_nonnull(f);
	ck_assert_int_ge(fputs(text, f), 0);
	ck_assert_int_eq(fclose(f), 0);
}

static void
import_some(const char *to)
{
	char line[64];

	write_file("some",
	    "{\"key\":\"a\",\"value\":\"1\"}\n\n"
	    "{\"key_b64\":\"/wA=\",\"value_b64\":\"AAEC\"}\n"
	    "{\"key\":\"b\",\"value\":\"\",\"create_rev\":5,\"mod_rev\":70,"
	    "\"version\":3,\"other\":[]}");
	(void)snprintf(line, sizeof(line), "import some %s", to);
	ck_assert_int_eq(run(line), TOOL_OK);
}

/* Write the state, followed by a surplus byte. */
static int
fill_more(void *ctx, struct snap_writer *w)
{
	int error = state_fill(ctx, w);

	return error < 0 ? error : snap_write(w, "x", 1);
}

static void
write_snap(struct state *s, snap_fill fill)
{
	struct disk disk;

	ck_assert_int_eq(disk_real_open("made", true, true, &disk, NULL), 0);
	ck_assert_int_eq(snap_save(&disk, &s->meta, 0, fill, s, NULL), 0);
	disk_real_close(&disk);
}

static bool
is_there(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0;
}

static void
load_restored(const char *path, struct state *s, uint8_t cluster[SNAP_ID_LEN])
{
	struct identity who;
	struct errtext et;
	struct disk disk;

	ck_assert_int_eq(state_load(path, s), TOOL_OK);
	ck_assert_int_eq(disk_real_open(path, false, false, &disk, &et), 0);
	ck_assert_int_eq(identity_read(&disk, &who, &et), 0);
	memcpy(cluster, who.cluster, SNAP_ID_LEN);
	disk_real_close(&disk);
	ck_assert_mem_eq(s->meta.cluster, cluster, SNAP_ID_LEN);
}

START_TEST(test_exported_records_can_be_imported)
{
	char first[4096];

	import_some("a.snap");
	ck_assert_int_eq(run("export a.snap"), TOOL_OK);
	(void)snprintf(first, sizeof(first), "%s", output());
	ck_assert_ptr_nonnull(strstr(first,
	    "{\"key\":\"b\",\"value\":\"\",\"create_rev\":5,\"mod_rev\":70,"
	    "\"version\":3,\"lease\":null,\"remaining_ms\":null}"));
	ck_assert_ptr_nonnull(strstr(first, "\"key_b64\":\"/wA=\""));
	write_file("again", first);
	ck_assert_int_eq(run("import again b.snap"), TOOL_OK);
	ck_assert_int_eq(run("export b.snap"), TOOL_OK);
	ck_assert_str_eq(output(), first);
	ck_assert_int_eq(run("verify b.snap"), TOOL_OK);
}
END_TEST

START_TEST(test_import_continues_after_given_revisions)
{
	struct state s;

	import_some("a.snap");
	ck_assert_int_eq(state_load("a.snap", &s), TOOL_OK);
	ck_assert_uint_eq(s.meta.rev, 70);
	ck_assert(kvstore_check(s.fsm));
	state_release(&s);
}
END_TEST

START_TEST(test_import_refuses_invalid_records)
{
	static const char *const bad[] = {
	    "no json\n",
	    "[1]\n",
	    "{\"key\":\"a\"}\n",
	    "{\"value\":\"a\"}\n",
	    "{\"key\":\"\",\"value\":\"a\"}\n",
	    "{\"key\":1,\"value\":\"a\"}\n",
	    "{\"key\":\"a\",\"key_b64\":\"YQ==\",\"value\":\"a\"}\n",
	    "{\"key_b64\":\"Y\",\"value\":\"a\"}\n",
	    "{\"key_b64\":\"Y=Q=\",\"value\":\"a\"}\n",
	    "{\"key_b64\":\"YQ==YQ==\",\"value\":\"a\"}\n",
	    "{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"a\",\"value\":\"2\"}",
	    "{\"key\":\"a\",\"value\":\"1\",\"mod_rev\":3}\n",
	    "{\"key\":\"a\",\"value\":\"1\",\"mod_rev\":3,\"create_rev\":4,"
	    "\"version\":1}\n",
	    "{\"key\":\"a\",\"value\":\"1\",\"mod_rev\":9007199254740993,"
	    "\"create_rev\":4,\"version\":1}\n",
	    "{\"key\":\"a\",\"value\":\"1\",\"mod_rev\":-1,\"create_rev\":-1,"
	    "\"version\":1}\n",
	};

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		write_file("bad", bad[i]);
		ck_assert_int_eq(run("import bad c.snap"), TOOL_DATA);
		ck_assert(!is_there("c.snap") && !is_there("c.snap.tmp"));
	}
}
END_TEST

START_TEST(test_restore_creates_a_complete_cluster)
{
	uint8_t cluster[3][SNAP_ID_LEN];
	struct state from, s[3];
	char path[16];

	import_some("a.snap");
	ck_assert_int_eq(state_load("a.snap", &from), TOOL_OK);
	ck_assert_int_eq(
	    run("restore a.snap all -m 2=h:2 -m 1=h:1 -m 3=h:3"), TOOL_OK);
	for (int i = 0; i < 3; i++) {
		(void)snprintf(path, sizeof(path), "all/%d", i + 1);
		load_restored(path, &s[i], cluster[i]);
		ck_assert_mem_eq(cluster[i], cluster[0], sizeof(cluster[i]));
		ck_assert_mem_eq(s[i].meta.digest, s[0].meta.digest,
		    sizeof(s[i].meta.digest));
		ck_assert_uint_gt(s[i].meta.config_len, 30);
		ck_assert_ptr_nonnull(
		    memmem(s[i].meta.config, s[i].meta.config_len, "h:3", 3));
		ck_assert(kvstore_check(s[i].fsm));
	}
	ck_assert_mem_ne(cluster[0], from.meta.cluster, SNAP_ID_LEN);
	/* Watchers of the old cluster must not see a lower revision. */
	ck_assert_uint_gt(s[0].meta.rev, from.meta.rev);
	ck_assert_uint_eq(s[0].fsm->floor, s[0].meta.rev);
	ck_assert_int_eq(run("diff a.snap all/2"), TOOL_OK);
	ck_assert_str_eq(output(), "");
	/* Another restore creates another cluster. */
	ck_assert_int_eq(
	    run("restore a.snap more -m 2=h:2 -m 1=h:1 -m 3=h:3"), TOOL_OK);
	for (int i = 0; i < 3; i++)
		state_release(&s[i]);
	load_restored("more/1", &s[0], cluster[1]);
	ck_assert_mem_ne(cluster[0], cluster[1], SNAP_ID_LEN);
	state_release(&s[0]);
	state_release(&from);
}
END_TEST

static uint64_t
restored_rev(const char *line, const char *path, uint8_t cluster[SNAP_ID_LEN])
{
	struct state s;
	uint64_t rev;

	ck_assert_int_eq(run(line), TOOL_OK);
	load_restored(path, &s, cluster);
	rev = s.meta.rev;
	state_release(&s);
	return rev;
}

/*
 * A client that continues with a revision of the first cluster must not treat
 * new writes of the second cluster as known.
 */
START_TEST(test_later_restore_has_higher_revisions)
{
	uint64_t rev[3], before = wall_ms();
	uint8_t cluster[3][SNAP_ID_LEN];

	import_some("a.snap");
	rev[0] = restored_rev(
	    "restore a.snap one -m 1=h:1 -m 2=h:2", "one/2", cluster[0]);
	ck_assert_uint_ge(rev[0], (before - 1672531200000) * 100);
	ck_assert_uint_le(rev[0], (wall_ms() - 1672531200000) * 100);
	(void)usleep(2000);
	rev[1] =
	    restored_rev("restore a.snap two -n 1 -m 1=h:1", "two", cluster[1]);
	ck_assert_uint_ge(rev[1], rev[0] + 100);
	(void)usleep(2000);
	rev[2] = restored_rev(
	    "restore a.snap three -n 1 -m 1=h:1", "three", cluster[2]);
	ck_assert_uint_ge(rev[2], rev[1] + 100);
	ck_assert_mem_ne(cluster[1], cluster[2], SNAP_ID_LEN);
	/* A revision that is ahead of the clock stays ahead. */
	ck_assert_int_eq(
	    run("restore a.snap x -m 1=h:1 --advance 5000000000000000"),
	    TOOL_OK);
	rev[0] = restored_rev("restore x/1 y -m 1=h:1", "y/1", cluster[0]);
	ck_assert_uint_gt(rev[0], 5000000000000070);
	(void)usleep(2000);
	rev[1] = restored_rev("restore x/1 z -m 1=h:1", "z/1", cluster[0]);
	ck_assert_uint_ge(rev[1], rev[0] + 1000);
}
END_TEST

START_TEST(test_separate_restores_with_the_same_start_agree)
{
	uint8_t cluster[3][SNAP_ID_LEN];
	uint64_t rev[3];

	import_some("a.snap");
	rev[0] = restored_rev("restore a.snap one -n 1 -m 1=h:1 -m 2=h:2 "
			      "--start 2026-12-20T07:00:00Z",
	    "one", cluster[0]);
	rev[1] = restored_rev("restore a.snap two -n 2 -m 1=h:1 -m 2=h:2 "
			      "--start 2026-12-20T08:00:00+01:00",
	    "two", cluster[1]);
	rev[2] = restored_rev("restore a.snap three -n 2 -m 1=h:1 -m 2=h:2 "
			      "--start 2026-12-20T07:00:01Z",
	    "three", cluster[2]);
	ck_assert_uint_eq(rev[0], rev[1]);
	ck_assert_mem_eq(cluster[0], cluster[1], SNAP_ID_LEN);
	ck_assert_uint_eq(rev[2], rev[1] + 100000);
	ck_assert_mem_ne(cluster[2], cluster[1], SNAP_ID_LEN);
	ck_assert_int_eq(
	    run("restore a.snap four -m 1=h:1 --start rev:5"), TOOL_USAGE);
	/* The error must not suggest a revision, which --start refuses. */
	ck_assert_int_eq(
	    run("restore a.snap four -m 1=h:1 --start soon"), TOOL_USAGE);
	ck_assert_int_eq(fflush(stderr), 0);
	ck_assert_ptr_nonnull(
	    strstr(text_of("err"), "such as 10m or 2026-12-20T07:00:00Z\n"));
}
END_TEST

/*
 * Without --start, the servers have no common start time.  So the first leader
 * advances the revision.
 */
START_TEST(test_separate_restores_without_a_start_wait_for_it)
{
	uint8_t cluster[2][SNAP_ID_LEN];
	struct state s[2];

	import_some("a.snap");
	ck_assert_int_eq(
	    run("restore a.snap one -n 1 -m 1=h:1 -m 2=h:2"), TOOL_OK);
	ck_assert_int_eq(
	    run("restore a.snap two -n 2 -m 1=h:1 -m 2=h:2"), TOOL_OK);
	load_restored("one", &s[0], cluster[0]);
	load_restored("two", &s[1], cluster[1]);
	ck_assert(s[0].fsm->rules.unstarted && s[1].fsm->rules.unstarted);
	ck_assert_mem_eq(cluster[0], cluster[1], SNAP_ID_LEN);
	ck_assert_mem_eq(
	    s[0].meta.digest, s[1].meta.digest, sizeof(s[0].meta.digest));
	state_release(&s[0]);
	state_release(&s[1]);
	/* A restored directory that was never started can be restored again,
	 * with a start. */
	ck_assert_int_eq(run("restore one three -m 1=h:1"), TOOL_OK);
	load_restored("three/1", &s[0], cluster[0]);
	ck_assert(!s[0].fsm->rules.unstarted);
	ck_assert_uint_gt(s[0].meta.rev, 70);
	state_release(&s[0]);
}
END_TEST

START_TEST(test_separate_restores_can_form_one_cluster)
{
	uint8_t cluster[3][SNAP_ID_LEN];
	struct state s;

	import_some("a.snap");
	ck_assert_int_eq(run("restore a.snap one -n 1 -m 1=h:1 -m 2=h:2 "
			     "--cluster x --advance 0"),
	    TOOL_OK);
	ck_assert_int_eq(run("restore a.snap two -m 2=h:2 --id 2 -m 1=h:1 "
			     "--cluster x --advance 0"),
	    TOOL_OK);
	ck_assert_int_eq(run("restore a.snap three -m 2=h:2 --id 2 -m 1=h:1 "
			     "--cluster y"),
	    TOOL_OK);
	load_restored("one", &s, cluster[0]);
	ck_assert_uint_eq(s.meta.rev, 70);
	state_release(&s);
	load_restored("two", &s, cluster[1]);
	state_release(&s);
	load_restored("three", &s, cluster[2]);
	state_release(&s);
	ck_assert_mem_eq(cluster[0], cluster[1], SNAP_ID_LEN);
	ck_assert_mem_ne(cluster[0], cluster[2], SNAP_ID_LEN);
}
END_TEST

/*
 * Otherwise the servers of one cluster would have different revisions
 * permanently.
 */
START_TEST(test_restores_with_other_options_are_another_cluster)
{
	static const char *const options[] = {
	    "", "--advance 0", "--advance 5", "--start @5"};
	uint8_t cluster[4][SNAP_ID_LEN];
	char line[128], path[16];

	import_some("a.snap");
	for (int i = 0; i < 4; i++) {
		(void)snprintf(path, sizeof(path), "d%d", i);
		(void)snprintf(line, sizeof(line),
		    "restore a.snap %s -n %d -m 1=h:1 -m 2=h:2 %s", path,
		    1 + i % 2, options[i]);
		(void)restored_rev(line, path, cluster[i]);
		for (int k = 0; k < i; k++)
			ck_assert_mem_ne(cluster[i], cluster[k], SNAP_ID_LEN);
	}
}
END_TEST

START_TEST(test_restore_refuses_invalid_options_and_used_directories)
{
	import_some("a.snap");
	ck_assert_int_eq(run("restore a.snap new"), TOOL_USAGE);
	ck_assert_int_eq(run("restore a.snap new -m 1"), TOOL_USAGE);
	ck_assert_int_eq(run("restore a.snap new -m 0=h:1"), TOOL_USAGE);
	ck_assert_int_eq(run("restore a.snap new -m 1="), TOOL_USAGE);
	ck_assert_int_eq(
	    run("restore a.snap new -m 1=h:1 -m 1=h:2"), TOOL_USAGE);
	ck_assert_int_eq(run("restore a.snap new -m 1=h:1 -n 2"), TOOL_USAGE);
	ck_assert_int_eq(
	    run("restore a.snap new -m 1=h:1 --advance 18446744073709551615"),
	    TOOL_USAGE);
	ck_assert_int_eq(run("restore none new -m 1=h:1"), TOOL_INPUT);
	ck_assert_int_eq(
	    run("restore a.snap new -m 1=h:1 --advance 9007199254740992"),
	    TOOL_DATA);
	ck_assert(!is_there("new"));
	ck_assert_int_eq(mkdir("used", 0700), 0);
	write_file("used/file", "x");
	ck_assert_int_eq(run("restore a.snap used -m 1=h:1"), TOOL_CREATE);
	ck_assert(!is_there("used/1") && is_there("used/file"));
	ck_assert_int_eq(run("restore a.snap a.snap -m 1=h:1"), TOOL_CREATE);
	ck_assert_int_eq(mkdir("empty", 0700), 0);
	ck_assert_int_eq(run("restore a.snap empty -m 1=h:1 -n 1"), TOOL_OK);
	ck_assert_int_eq(
	    run("restore a.snap empty -m 1=h:1 -n 1"), TOOL_CREATE);
}
END_TEST

/* A new file system contains the directory lost+found. */
START_TEST(test_restore_accepts_an_empty_volume)
{
	import_some("a.snap");
	ck_assert_int_eq(mkdir("volume", 0700), 0);
	ck_assert_int_eq(mkdir("volume/lost+found", 0700), 0);
	ck_assert_int_eq(run("restore a.snap volume -m 1=h:1 -n 1"), TOOL_OK);
	ck_assert(is_there("volume/identity"));
	ck_assert(is_there("volume/lost+found"));
}
END_TEST

static int
make_directories(const char *where, const struct state *s, const uint64_t *ids,
    unsigned count, bool below)
{
	struct new_directories *ds = NULL;
	int status = directories_open(where, ids, count, below, &ds);

	if (status == TOOL_OK)
		status = directories_write(ds, s);
	directories_close(ds, status);
	return status;
}

/* A server was started in the directory while the snapshot was read. */
START_TEST(test_restore_keeps_the_directory_of_a_started_server)
{
	const uint64_t ids[] = {1, 2, 3};
	struct state s;
	struct disk disk;

	import_some("a.snap");
	ck_assert_int_eq(state_load("a.snap", &s), TOOL_OK);
	ck_assert_int_eq(mkdir("all", 0700), 0);
	ck_assert_int_eq(disk_real_open("all/3", true, true, &disk, NULL), 0);
	write_file("all/3/identity", "x");
	/* Restore fails while the server runs and after it exited. */
	ck_assert_int_eq(
	    make_directories("all", &s, ids, 3, true), TOOL_CREATE);
	ck_assert(is_there("all/3/identity") && is_there("all/3/LOCK"));
	disk_real_close(&disk);
	ck_assert_int_eq(
	    make_directories("all", &s, ids, 3, true), TOOL_CREATE);
	ck_assert(is_there("all/3/identity") && is_there("all/3/LOCK"));
	/* No part of the cluster remains. */
	ck_assert(!is_there("all/1") && !is_there("all/2"));
	ck_assert_int_eq(
	    make_directories("all/3", &s, ids, 1, false), TOOL_CREATE);
	ck_assert(is_there("all/3/identity"));
	state_release(&s);
}
END_TEST

/* Directories that were synced. */
static struct stat synced[64];
static unsigned synced_count;

int
fsync(int fd)
{
	if (synced_count < sizeof(synced) / sizeof(synced[0]))
		(void)fstat(fd, &synced[synced_count++]);
	return fdatasync(fd);
}

static bool
was_synced(const char *path)
{
	struct stat st;

	ck_assert_int_eq(stat(path, &st), 0);
	for (unsigned i = 0; i < synced_count; i++)
		if (synced[i].st_ino == st.st_ino &&
		    synced[i].st_dev == st.st_dev)
			return true;
	return false;
}

START_TEST(test_restored_directories_are_synced)
{
	import_some("a.snap");
	ck_assert_int_eq(mkdir("in", 0700), 0);
	synced_count = 0;
	ck_assert_int_eq(run("restore a.snap in/all -m 1=h:1"), TOOL_OK);
	ck_assert(was_synced("in/all") && was_synced("in"));
	/* The creator of the directory may not have synced its parent. */
	ck_assert_int_eq(mkdir("in/one", 0700), 0);
	synced_count = 0;
	ck_assert_int_eq(run("restore a.snap in/one -m 1=h:1 -n 1"), TOOL_OK);
	ck_assert(was_synced("in"));
}
END_TEST

/* Servers at the same addresses would serve these groups as empty. */
START_TEST(test_restore_reports_groups_that_are_missing)
{
	const uint8_t key[] = "raftkit/groups/2";
	struct tree_path path;
	struct state s;
	uint8_t cluster[SNAP_ID_LEN];
	const struct record *r;

	write_file("some",
	    "{\"key\":\"raftkit/groups\",\"value\":\"3\"}\n"
	    "{\"key\":\"raftkit/groups/2\",\"value\":\"orders 7 "
	    "1=h:1,2=h:2\"}\n"
	    "{\"key\":\"raftkit/groups/3\",\"value\":\"old 7 removed\"}\n");
	ck_assert_int_eq(run("import some a.snap"), TOOL_OK);
	ck_assert_int_eq(run("restore a.snap new -m 1=h:1 -m 2=h:2"), TOOL_OK);
	load_restored("new/1", &s, cluster);
	ck_assert(kvstore_check(s.fsm));
	tree_find(&s.fsm->tree, key, sizeof(key) - 1, &path);
	ck_assert(path.found);
	r = tree_record(&s.fsm->tree, &path);
	ck_assert_uint_eq(
	    record_value_len(r), strlen("orders 7 1=lost,2=lost"));
	ck_assert_mem_eq(
	    record_value(r), "orders 7 1=lost,2=lost", record_value_len(r));
	state_release(&s);
	ck_assert_int_eq(fflush(stderr), 0);
	ck_assert_ptr_nonnull(strstr(text_of("err"), "'orders'"));
	ck_assert_ptr_null(strstr(text_of("err"), "'old'"));
}
END_TEST

static void
must_refuse_made(void)
{
	ck_assert_int_eq(run("verify made"), TOOL_DATA);
	ck_assert_int_eq(run("restore made new -m 1=h:1"), TOOL_DATA);
}

START_TEST(test_verify_refuses_a_revision_that_restore_cannot_raise)
{
	write_file("high", "{\"key\":\"a\",\"value\":\"\",\"create_rev\":1,"
			   "\"mod_rev\":9007199254740000,\"version\":1}");
	ck_assert_int_eq(run("import high made"), TOOL_OK);
	must_refuse_made();
	ck_assert_int_eq(run("verify --advance 1 made"), TOOL_OK);
}
END_TEST

START_TEST(test_restore_takes_a_list_of_members)
{
	char listed[4096];

	import_some("a.snap");
	ck_assert_int_eq(
	    run("restore a.snap one --cluster c -m 3=h:3,1=/p -m 2=[::1]:2"),
	    TOOL_OK);
	ck_assert_int_eq(run("info one/3"), TOOL_OK);
	(void)snprintf(
	    listed, sizeof(listed), "%.4000s", strstr(output(), "\"cluster\""));
	ck_assert_int_eq(run("restore a.snap two --cluster c -m 1=/p "
			     "-m 2=[::1]:2 -m 3=h:3"),
	    TOOL_OK);
	ck_assert_int_eq(run("info two/3"), TOOL_OK);
	ck_assert_str_eq(strstr(output(), "\"cluster\""), listed);
}
END_TEST

static const char *const invalid_members[] = {"1=10.0.0.1", "1=h:99999",
    "1=http://h:1", "1=a b", "1=h:1,", ",1=h:1", "1=h:1,h:2", "1=h:1,2=h",
    "1=/p 2=/q", "1=h:1,1=h:2", "1=h:1,2=h:1",
    ("1=/1,2=/2,3=/3,4=/4,5=/5,6=/6,7=/7,8=/8,9=/9,10=/a,11=/b,12=/c,13=/d,"
     "14=/e,15=/f,16=/g,17=/h")};

START_TEST(test_restore_refuses_invalid_members)
{
	char list[128];
	char *argv[] = {(char[]){"raftsnap"}, (char[]){"restore"},
	    (char[]){"-m"}, list, (char[]){"a.snap"}, (char[]){"new"}, NULL};

	import_some("a.snap");
	(void)snprintf(list, sizeof(list), "%s", invalid_members[_i]);
	ck_assert_int_eq(snaptool_main(6, argv), TOOL_USAGE);
	ck_assert(!is_there("new"));
}
END_TEST

/* All checksums are correct, but the state does not match its digest. */
START_TEST(test_restore_verifies_the_digest_of_the_state)
{
	struct state s;

	import_some("a.snap");
	ck_assert_int_eq(state_load("a.snap", &s), TOOL_OK);
	s.meta.digest[3] ^= 1;
	write_snap(&s, state_fill);
	must_refuse_made();
	state_update_meta(&s);
	write_snap(&s, fill_more);
	must_refuse_made();
	s.meta.rev++;
	write_snap(&s, state_fill);
	must_refuse_made();
	s.meta.rev--;
	write_snap(&s, state_fill);
	ck_assert(!is_there("new"));
	ck_assert_int_eq(run("restore made new -m 1=h:1"), TOOL_OK);
	state_release(&s);
}
END_TEST

START_TEST(test_diff_compares_records_and_tables)
{
	struct session *entered;
	struct state s;

	import_some("a.snap");
	write_file("other", "{\"key\":\"a\",\"value\":\"2\"}\n"
			    "{\"key\":\"c\",\"value\":\"1\"}\n");
	ck_assert_int_eq(run("import other b.snap"), TOOL_OK);
	ck_assert_int_eq(run("diff a.snap a.snap"), TOOL_OK);
	ck_assert_str_eq(output(), "");
	ck_assert_int_eq(run("diff a.snap b.snap"), TOOL_NO);
	ck_assert_str_eq(output(),
	    "{\"change\":\"changed\",\"key\":\"a\"}\n"
	    "{\"change\":\"removed\",\"key\":\"b\"}\n"
	    "{\"change\":\"added\",\"key\":\"c\"}\n"
	    "{\"change\":\"removed\",\"key_b64\":\"/wA=\"}\n");
	/* Both have the same records, but only one has a session. */
	ck_assert_int_eq(state_load("a.snap", &s), TOOL_OK);
	entered = session_add(&s.fsm->sessions, SESSION_TIMED, mp_span("me", 2),
	    s.fsm->time, s.fsm->time, 1);
	ck_assert_ptr_nonnull(entered);
	state_update_meta(&s);
	write_snap(&s, state_fill);
	state_release(&s);
	ck_assert_int_eq(run("diff a.snap made"), TOOL_NO);
	ck_assert_str_eq(
	    output(), "{\"change\":\"changed\",\"table\":\"sessions\"}\n");
	/* A restored cluster keeps the session. */
	ck_assert_int_eq(run("restore made new -m 1=h:1 -n 1"), TOOL_OK);
	ck_assert_int_eq(run("diff made new"), TOOL_OK);
}
END_TEST

/* The ID of a lease is never used again. */
START_TEST(test_restore_keeps_leases_and_advances_their_ids)
{
	struct state s;

	import_some("a.snap");
	ck_assert_int_eq(state_load("a.snap", &s), TOOL_OK);
	s.fsm->leases.last_id = 7;
	ck_assert_ptr_nonnull(lease_add(&s.fsm->leases, LEASE_OF_CLIENT, 5,
	    1000, s.fsm->time + 900, false));
	state_update_meta(&s);
	write_snap(&s, state_fill);
	state_release(&s);
	ck_assert_int_eq(run("diff a.snap made"), TOOL_NO);
	ck_assert_str_eq(
	    output(), "{\"change\":\"changed\",\"table\":\"leases\"}\n");
	ck_assert_int_eq(run("info made"), TOOL_OK);
	ck_assert_ptr_nonnull(
	    strstr(output(), "\"sessions\":0,\"leases\":1,\"locks\":0"));
	ck_assert_int_eq(run("restore made new -m 1=h:1 -n 1"), TOOL_OK);
	ck_assert_int_eq(run("diff made new"), TOOL_OK);
	ck_assert_int_eq(state_load("new", &s), TOOL_OK);
	ck_assert_uint_eq(s.fsm->leases.count, 1);
	ck_assert_uint_gt(s.fsm->leases.last_id, 7);
	ck_assert(kvstore_check(s.fsm));
	state_release(&s);
}
END_TEST

/* Start another save to the same file when half of the own data is written. */
static int
save_twice(void *depth, struct tool_output *out)
{
	struct state s;
	int *left = depth, status = TOOL_OK;

	ck_assert_int_eq(state_load("a.snap", &s), TOOL_OK);
	if (--*left > 0)
		status = snaptool_save("same.snap", save_twice, depth);
	if (status == TOOL_OK)
		status = state_write(&s, out);
	state_release(&s);
	return status;
}

START_TEST(test_concurrent_saves_to_one_file_do_not_mix)
{
	int depth = 3;

	import_some("a.snap");
	ck_assert_int_eq(
	    snaptool_save("same.snap", save_twice, &depth), TOOL_OK);
	ck_assert_int_eq(run("verify same.snap"), TOOL_OK);
}
END_TEST

/* The server deletes the snapshot in pieces while it is read. */
START_TEST(test_snapshot_deleted_while_reading_is_read_completely)
{
	struct tool_input in;
	struct snap_reader *r;
	struct state s;
	struct disk disk;
	uint64_t left;

	import_some("a.snap");
	ck_assert_int_eq(state_load("a.snap", &s), TOOL_OK);
	write_snap(&s, state_fill);
	state_release(&s);
	ck_assert_int_eq(snaptool_open("made", &in), TOOL_OK);
	ck_assert_int_eq(disk_real_open("made", false, false, &disk, NULL), 0);
	ck_assert_int_eq(
	    disk.ops->rename(disk.ctx, "snap/1-1-1.snap", "snap/x.tmp"), 0);
	ck_assert_int_eq(disk_shorten(&disk, "snap/x.tmp", 100, &left), 0);
	disk_real_close(&disk);
	ck_assert(!is_there("made/snap/x.tmp"));
	ck_assert_int_eq(snap_reader_new(snaptool_get, &in, &r, NULL), 0);
	ck_assert_int_eq(snap_reader_finish(r, NULL, NULL), 0);
	snap_reader_free(r);
	snaptool_close(&in);
}
END_TEST

START_TEST(test_save_uses_the_newest_valid_snapshot)
{
	struct state s;
	FILE *f;

	import_some("a.snap");
	ck_assert_int_eq(state_load("a.snap", &s), TOOL_OK);
	s.meta.index = 7;
	write_snap(&s, state_fill);
	s.meta.index = 9;
	write_snap(&s, state_fill);
	state_release(&s);
	ck_assert_int_eq(run("save -d made b.snap"), TOOL_OK);
	ck_assert_int_eq(run("info b.snap"), TOOL_OK);
	ck_assert_ptr_nonnull(strstr(output(), "\"index\":9,"));
	f = fopen("made/snap/1-1-9.snap", "r+");
	ck_assert_ptr_nonnull(f);
	ck_assert_int_eq(fseek(f, 200, SEEK_SET), 0);
	ck_assert_int_ne(fputs("damage", f), EOF);
	ck_assert_int_eq(fclose(f), 0);
	ck_assert_int_eq(run("save -d made b.snap"), TOOL_OK);
	ck_assert_int_eq(run("info b.snap"), TOOL_OK);
	ck_assert_ptr_nonnull(strstr(output(), "\"index\":7,"));
	ck_assert_int_eq(run("save -d none b.snap"), TOOL_INPUT);
	ck_assert_int_eq(run("save -d made none/b.snap"), TOOL_CREATE);
	ck_assert_int_eq(run("save -d made -s h:1 b.snap"), TOOL_USAGE);
	ck_assert_int_eq(run("save -d made /dev/full"), TOOL_IO);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("snaptool");
	TCase *tc = tcase_create("snaptool");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_set_timeout(tc, 60);
	tcase_add_test(tc, test_exported_records_can_be_imported);
	tcase_add_test(tc, test_import_continues_after_given_revisions);
	tcase_add_test(tc, test_import_refuses_invalid_records);
	tcase_add_test(tc, test_restore_creates_a_complete_cluster);
	tcase_add_test(tc, test_separate_restores_can_form_one_cluster);
	tcase_add_test(tc, test_later_restore_has_higher_revisions);
	tcase_add_test(tc, test_separate_restores_without_a_start_wait_for_it);
	tcase_add_test(tc, test_separate_restores_with_the_same_start_agree);
	tcase_add_test(tc, test_restore_accepts_an_empty_volume);
	tcase_add_test(
	    tc, test_restore_keeps_the_directory_of_a_started_server);
	tcase_add_test(tc, test_restored_directories_are_synced);
	tcase_add_test(tc, test_restore_reports_groups_that_are_missing);
	tcase_add_test(tc, test_concurrent_saves_to_one_file_do_not_mix);
	tcase_add_test(
	    tc, test_snapshot_deleted_while_reading_is_read_completely);
	tcase_add_test(
	    tc, test_restores_with_other_options_are_another_cluster);
	tcase_add_test(
	    tc, test_restore_refuses_invalid_options_and_used_directories);
	tcase_add_test(
	    tc, test_verify_refuses_a_revision_that_restore_cannot_raise);
	tcase_add_test(tc, test_restore_takes_a_list_of_members);
	tcase_add_loop_test(tc, test_restore_refuses_invalid_members, 0,
	    sizeof(invalid_members) / sizeof(invalid_members[0]));
	tcase_add_test(tc, test_restore_verifies_the_digest_of_the_state);
	tcase_add_test(tc, test_diff_compares_records_and_tables);
	tcase_add_test(tc, test_restore_keeps_leases_and_advances_their_ids);
	tcase_add_test(tc, test_save_uses_the_newest_valid_snapshot);
	suite_add_tcase(s, tc);
	return run_suite(s);
}

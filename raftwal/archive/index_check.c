/*
 * index_check.c - compare the index files of a stream group with its segments.
 */
#include "raftwal/archive/index_check.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/archive/index_build.h"
#include "raftwal/archive/index_file.h"
#include "raftwal/archive/segment_file.h"

#define AHEAD_LEN (1u << 20)

enum verdict { MATCHES, UNREADABLE, DIFFERS };

struct check {
	struct segment_file segment;
	wal_problem_cb cb;
	void *ctx;
	uint64_t damaged;
};

/* Read all rows.  Return 0, or an error such as -EBADMSG. */
static int
read_rows(struct index_file *f)
{
	struct index_extent extent;
	struct index_run run;
	uint64_t key;
	int error = 0;

	for (uint32_t i = 0; i < f->runs && error == 0; i++)
		error = index_file_run(f, i, &run);
	for (uint32_t i = 0; i < f->extents && error == 0; i++)
		error = index_file_extent(f, i, &key, &extent);
	return error;
}

/* Compare a file with `len` bytes.  Return an enum verdict or -errno. */
static int
compare_bytes(struct index_file *f, const uint8_t *want, size_t len)
{
	uint8_t *have = malloc(len);
	int64_t n;
	bool is_same;

	if (have == NULL)
		return -ENOMEM;
	n = f->disk.ops->read(f->disk.ctx, f->file, have, len, 0);
	is_same = n == (int64_t)len && memcmp(have, want, len) == 0;
	free(have);
	return n < 0 ? (int)n : is_same ? MATCHES : DIFFERS;
}

/*
 * Build the index again, and compare it with the file.  Return an enum verdict
 * or -errno.  A damaged segment proves nothing about its index.  If the segment
 * continues after the anchor, the file is only incomplete.
 */
static int
compare_with_segment(struct segment_file *s, struct index_file *f)
{
	struct index_build b;
	uint8_t *want = NULL;
	size_t len = 0;
	int result = index_build_init(&b, INDEX_FIRST_GROUP, s->number);

	while (result >= 0 && (result = index_build_step(&b, s)) > 0)
		;
	if (result == -EBADMSG || b.has_damage) {
		result = MATCHES;
	} else if (result == 0 && b.index->anchor.offset > f->anchor.offset) {
		result = UNREADABLE;
	} else if (result == 0) {
		result = index_file_encode(b.index, s->nonce, &want, &len);
		if (result == 0)
			result = compare_bytes(f, want, len);
	}
	free(want);
	entry_index_free(b.index);
	return result;
}

static int
report(struct check *c, uint64_t number, enum verdict verdict)
{
	struct wal_problem p = {
	    .problem = verdict == DIFFERS ? "damaged" : "index"};
	char path[INDEX_PATH_LEN];

	index_file_path(number, path);
	(void)snprintf(
	    p.file, sizeof(p.file), "%s", path + sizeof(ARCHIVE_VIEW_DIR));
	(void)snprintf(p.detail, sizeof(p.detail),
	    verdict == DIFFERS
		? "the index does not match its segment; delete '%s'"
		: "'%s' is damaged or incomplete; no data is lost, and the "
		  "server rebuilds the file when a read needs it",
	    path);
	c->damaged += verdict == DIFFERS;
	return c->cb(&p, c->ctx);
}

static int
check_file(void *arg, uint64_t number)
{
	struct check *c = arg;
	struct segment_file *s = &c->segment;
	struct index_file f;
	int result = segment_file_open(s, number);

	/* wal_check() reports missing and damaged segments. */
	if (result < 0)
		return result == -ENOENT || result == -EBADMSG ? 0 : result;
	result = index_file_open_for(&f, s);
	if (result == 0) {
		result = read_rows(&f);
		if (result == 0)
			result = compare_with_segment(s, &f);
		index_file_close(&f);
	}
	if (result == -ENOENT || result == MATCHES)
		return 0;
	if (result == -EBADMSG)
		result = UNREADABLE;
	return result < 0 ? result : report(c, number, (enum verdict)result);
}

int
index_check(
    const struct disk *d, wal_problem_cb cb, void *ctx, uint64_t *damaged)
{
	struct check c = {.segment = {.disk = *d, .ahead_len = AHEAD_LEN},
	    .cb = cb,
	    .ctx = ctx};
	int error = index_file_list(d, check_file, &c);

	segment_file_release(&c.segment);
	*damaged = c.damaged;
	return error;
}

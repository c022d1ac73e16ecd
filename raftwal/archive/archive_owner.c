/*
 * archive_owner.c - recognize the archive of another replica.
 */
#include "raftwal/archive/archive_owner.h"

#include "raftwal/archive/archive_view.h"
#include "raftwal/log/scan.h"

struct ends {
	uint64_t oldest, newest;
};

static int
note_segment(void *arg, const char *name)
{
	struct ends *e = arg;
	uint64_t number;

	if (!segment_name_parse(name, &number))
		return 0;
	if (e->oldest == 0)
		e->oldest = number;
	e->newest = number;
	return 0;
}

static bool
has_other_member(struct disk *disk, uint64_t segment, uint64_t member)
{
	char path[SEGMENT_PATH_LEN];
	struct segment_header header;
	uint8_t block[BLOCK];
	struct disk_file *f;
	unsigned copies;
	int64_t n;

	segment_path(segment, path);
	if (disk->ops->open(disk->ctx, path, DISK_READ, &f) < 0)
		return false;
	n = disk->ops->read(disk->ctx, f, block, BLOCK, 0);
	disk->ops->close(disk->ctx, f);
	return n == BLOCK &&
	       segment_header_read(block, &header, &copies) == 0 &&
	       header.server_id != member;
}

static int
note_group(void *ctx, const struct record *r, uint64_t pos,
    const struct scan_batch *b, bool ok)
{
	(void)pos, (void)b, (void)ok;
	if (!record_is_entry(r->kind))
		return 0;
	*(uint32_t *)ctx = r->group;
	return 1;
}

static bool
is_foreign(
    struct archive_view view, uint64_t segment, uint64_t member, uint32_t group)
{
	static const struct scan_visitor visitor = {.record = note_group};
	struct disk disk = archive_view_disk(&view);
	uint32_t found = group;
	struct scan scan;

	view.first = view.last = segment;
	if (scan_init(&scan, &disk, NULL) == 0) {
		scan.live = true;
		(void)scan_run(&scan, &visitor, &found, NULL);
		scan_release(&scan);
	}
	return found != group || has_other_member(&disk, segment, member);
}

static int
count_foreign_ends(const struct disk *under, uint64_t member, uint32_t group)
{
	struct archive_view view = {
	    .under = *under, .archived_only = true, .last = UINT64_MAX};
	struct disk disk = archive_view_disk(&view);
	struct ends e = {0};

	(void)disk.ops->list(disk.ctx, "wal", note_segment, &e);
	if (e.oldest == 0)
		return 0;
	return is_foreign(view, e.oldest, member, group) +
	       is_foreign(view, e.newest, member, group);
}

bool
archive_is_foreign(const struct disk *disk, uint64_t member, uint32_t group)
{
	return count_foreign_ends(disk, member, group) > 0;
}

bool
archive_is_all_foreign(const struct disk *disk, uint64_t member, uint32_t group)
{
	return count_foreign_ends(disk, member, group) == 2;
}

/*
 * fuzz_index.c - read arbitrary bytes as an index file, with corrected
 * checksums, and as the payload of an entry.
 *
 * A search returns only ascending extents in the requested range.
 */
#include "raftwal/archive/index_file.h"
#include "raftwal/archive/index_key.h"
#include "raftwal/file/bytes.h"
#include "raftwal/file/crc32c.h"
#include "tests/crash/memdisk.h"

#define FOUND_MAX 32

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

/* Make the blocks valid for segment 1 with nonce 0.  Keep the counts small. */
static void
seal_blocks(uint8_t *data, size_t len)
{
	put_le64(data, get_le64((const uint8_t *)"raftidx1"));
	put_le64(data + 8, 1);
	put_le64(data + 16, 0);
	put_le32(data + 32, data[32]);
	put_le32(data + 36, data[37] == 255 ? UINT32_MAX : data[36]);
	for (uint32_t i = 0; i < len / INDEX_BLOCK_LEN; i++) {
		uint8_t *block = data + (size_t)i * INDEX_BLOCK_LEN;

		put_le64(block + 240, 0);
		put_le32(block + 248, i);
		put_le32(block + 252, crc32c(0, block, 252));
	}
}

static void
search(struct index_file *f, uint64_t key, uint64_t from, uint64_t to)
{
	struct index_extent e[FOUND_MAX];
	int count = index_file_find(f, key, from, to, e, FOUND_MAX);

	for (int i = 0; i < count; i++) {
		assert(e[i].count > 0 && e[i].first + e[i].count > from);
		assert(e[i].first <= to);
		assert(i == 0 || e[i].first >= e[i - 1].first + e[i - 1].count);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char path[INDEX_PATH_LEN];
	struct index_extent e;
	struct index_run run;
	struct index_file f;
	struct disk_file *file;
	struct memdisk *m;
	struct disk disk;
	uint64_t key;

	(void)index_key(&(struct record){
	    .kind = RECORD_COMMAND, .payload = data, .len = (uint32_t)size});
	if (size < INDEX_BLOCK_LEN)
		return 0;
	m = mem_new();
	disk = mem_disk(m);
	index_file_path(1, path);
	if (mem_mkdir(m, ARCHIVE_VIEW_DIR) != 0 ||
	    mem_mkdir(m, INDEX_DIR) != 0 ||
	    mem_open(m, path, DISK_WRITE | DISK_CREATE, &file) != 0 ||
	    mem_write(m, file, data, size, 0) != 0)
		abort();
	if (data[0] != 0)
		seal_blocks(m->file[file->file].data, size);
	mem_close(m, file);
	if (index_file_open(&f, &disk, 1, 0) == 0) {
		for (uint32_t i = 0; i < f.runs; i++)
			if (index_file_run(&f, i, &run) < 0)
				break;
		search(&f, 0, 1, UINT64_MAX);
		for (uint32_t i = 0;
		     i < f.extents && index_file_extent(&f, i, &key, &e) == 0;
		     i++)
			search(&f, key, e.first, e.first + 1000);
		index_file_close(&f);
	}
	mem_free(m);
	return 0;
}

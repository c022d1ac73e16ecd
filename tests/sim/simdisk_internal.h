/*
 * simdisk_internal.h - data structures of the simulated disk, used only by its
 * own files.
 *
 * simdisk_page.c contains the file data: which part is durable, and what
 * remains after a crash. simdisk_name.c does the same for file names. simdisk.c
 * contains the disk operations and the faults.
 */
#ifndef TESTS_SIM_SIMDISK_INTERNAL_H
#define TESTS_SIM_SIMDISK_INTERNAL_H

#include "tests/sim/alloc.h"
#include "tests/sim/simdisk.h"

#define PAGE_SECTORS (SIMDISK_PAGE / SIMDISK_SECTOR)
#define NEVER UINT64_MAX

/*
 * The content of a page, without the lines that contain only zeroes.  A typical
 * batch of the log uses 8 of the 64 lines.  Small pages make the simulator
 * faster, because more of them fit into the processor's caches.
 */
struct packed_page {
	uint64_t lines; /* the stored lines, one bit each */
	uint8_t *data;	/* their bytes; NULL if there are none */
};

/*
 * A page of a file.  `dirty` and `lost` have one bit per sector.  The sync of a
 * lost sector has failed: the sector stays readable, no later sync makes it
 * durable, and a power failure reverts it.
 */
struct page {
	struct packed_page now; /* the version that reads return */
	struct packed_page old; /* the durable version, if dirty is not 0 */
	uint8_t dirty, lost;
	bool used; /* bytes other than zero were written here */
};

struct inode {
	struct page *page;
	size_t pages; /* allocated size of page[] */
	uint64_t size, durable_size;
	uint32_t *dirty; /* numbers of the dirty pages */
	size_t dirty_count, dirty_cap;
	unsigned refs; /* from names, unsynced operations, open files */
};

struct dir_entry {
	char path[SIMDISK_PATH_MAX];
	struct inode *inode; /* NULL: a directory */
};

/* A list of names sorted by path. */
struct names {
	struct dir_entry *entry;
	size_t count, cap;
};

enum name_op_kind {
	OP_CREATE,
	OP_MKDIR,
	OP_RENAME,
	OP_UNLINK,
};

struct name_op {
	enum name_op_kind kind;
	char path[SIMDISK_PATH_MAX];
	char to[SIMDISK_PATH_MAX];
	struct inode *inode; /* for OP_CREATE and OP_RENAME */
};

struct disk_file {
	struct simdisk *disk;
	struct inode *inode;
	int flags;
	struct disk_file *next, **prev;
};

struct simdisk {
	struct disk disk;
	struct prng prng;
	struct names now, durable;
	struct name_op *op; /* unsynced operations on names, in order */
	size_t op_count;
	struct disk_file *files; /* open files */
	size_t memory;
	bool frozen;
	uint64_t freeze_in; /* number of changes until it freezes */
	uint64_t write_fails_in, sync_fails_in, read_fails_in;
	uint64_t space;
	struct simdisk_volume volume;
	struct simdisk_stat stat;
};

/* Replace the content of `to` by these SIMDISK_PAGE bytes. */
void page_pack(struct simdisk *d, struct packed_page *to, const uint8_t *bytes);
/* Write the SIMDISK_PAGE bytes of a page to `bytes`. */
void page_unpack(const struct packed_page *from, uint8_t *bytes);
struct page *page_at(struct inode *n, size_t i);
void inode_sync(struct simdisk *d, struct inode *n, bool fails);
void inode_truncate(struct simdisk *d, struct inode *n, uint64_t size);
void inode_crash(struct simdisk *d, struct inode *n);
struct inode *inode_ref(struct inode *n);
void inode_unref(struct simdisk *d, struct inode *n);
void page_write(struct simdisk *d, struct inode *n, size_t i, size_t at,
    const uint8_t *src, size_t len);
void page_read(
    const struct inode *n, size_t i, size_t at, uint8_t *dst, size_t len);

struct dir_entry *names_get(const struct names *t, const char *path);
void names_set(
    struct simdisk *d, struct names *t, const char *path, struct inode *inode);
void names_remove(struct simdisk *d, struct names *t, const char *path);
void names_clear(struct simdisk *d, struct names *t);
void names_copy(struct simdisk *d, struct names *to, const struct names *from);
bool in_dir(const char *path, const char *dir);
bool dir_exists(const struct names *t, const char *dir);
bool parent_exists(const struct names *t, const char *path);
void op_apply(struct simdisk *d, struct names *t, const struct name_op *op);
bool op_in_dir(const struct name_op *op, const char *dir);
void op_add(struct simdisk *d, enum name_op_kind kind, const char *path,
    const char *to, struct inode *inode);
void ops_crash(struct simdisk *d);

#endif

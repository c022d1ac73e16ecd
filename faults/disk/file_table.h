/*
 * file_table.h - files and directories, with their state at the last sync.
 *
 * The underlying file system contains the current state, which programs see.  A
 * struct node contains the state that a simulated power loss restores.  For a
 * file, this is the synced size, and the synced content of all blocks that
 * changed after the last fsync(2).  For a directory, the node lists each
 * changed name and the file that the name referred to at the last sync.  If the
 * last link to a file was removed and the removal is not synced yet, a link in
 * the directory KEPT preserves the file.
 *
 * These functions are not thread-safe: the caller must hold a lock.  Functions
 * return 0 or -errno.
 */
#ifndef FAULTS_DISK_FILE_TABLE_H
#define FAULTS_DISK_FILE_TABLE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

#include "faults/disk/disk_orders.h"

/*
 * Directory for deleted files that a power loss can restore.  This directory is
 * in the root of the underlying file system, hidden from programs.
 */
#define KEPT ".unsynced"
#define NODE_BUCKETS 1024u

struct node {
	struct node *next; /* in the same bucket */
	ino_t ino;
	int path_fd;	  /* O_PATH, valid after renames */
	int data_fd;	  /* for reading and writing; -1: not open */
	uint64_t lookups; /* references that the kernel holds */
	/* number of removed names that a power loss can restore */
	unsigned kept;
	bool is_dir;
	/* for files */
	bool is_changed;
	uint64_t size; /* size at the last sync, valid if is_changed */
	void *blocks;  /* tree of struct block, see tsearch(3) */
	/* for directories */
	struct name *names;
};

struct disk {
	int kept_fd;
	dev_t dev;
	struct node *root;
	struct node *node[NODE_BUCKETS];
	uint64_t blocks; /* number of saved blocks of all files */
};

/*
 * Set up a disk with the root directory root_fd.  The disk then owns this
 * descriptor.
 */
int disk_open(struct disk *, int root_fd);

/* ---- nodes: file_table.c ------------------------------------------------ */

/*
 * Find the node of a name, or create the node.  If the kernel gets a reference
 * to the node, the caller must increment `lookups`.  st can be NULL.
 */
int node_find(struct disk *, struct node *dir, const char *name, struct node **,
    struct stat *);
int node_stat(const struct node *, struct stat *);
/* Open data_fd if it is not open yet. */
int node_open(struct node *);
/*
 * Free the node, unless the kernel references it or a power loss could restore
 * it.
 */
void node_drop(struct disk *, struct node *);

/* ---- content: synced_data.c --------------------------------------------- */

/*
 * Save the bytes between `from` and `to`.  The caller must do this before
 * changing them.
 */
int data_save(struct disk *, struct node *, uint64_t from, uint64_t to);
void data_synced(struct disk *, struct node *);
/*
 * Restore the synced content of a file.  The disk_order determines which
 * unsynced parts are kept.
 */
int data_lose(struct disk *, struct node *, struct disk_order *);

/* ---- names: synced_names.c ---------------------------------------------- */

/*
 * Record which files the names `a` and `b` refer to.  The caller must do this
 * before changing the names.  A power loss then restores both names or neither.
 * `b` can be NULL.
 */
int names_save(struct disk *, struct node *dir_a, const char *a,
    struct node *dir_b, const char *b);
/* Delete a directory.  Return -ENOTEMPTY if it is not empty. */
int names_rmdir(struct disk *, struct node *dir, const char *name);
void names_synced(struct disk *, struct node *dir);
/* Restore the synced names of all directories. */
int names_lose(struct disk *, struct disk_order *);

#endif

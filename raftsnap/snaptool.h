/*
 * snaptool.h - declarations shared by the files of raftsnap(8).
 *
 *	snaptool.c		options and table of commands
 *	option_values.c		values of the options
 *	errors.c		error messages and exit statuses
 *	write_file.c		temporary files and writes
 *	read_source.c		read from a source of snapshots
 *	open_snapshot.c		open a source of snapshots
 *	server_snapshot.c	snapshots of a running server
 *	s3.c			snapshots in a bucket
 *	bucket.c		URL and signature of a request to a bucket
 *	image.c			records of a snapshot, one by one
 *	json.c			records as JSON
 *	group_directory.c	-g: the directory of a group
 *	backup_groups.c		backups: all groups in one file
 *	snapshot_commands.c	commands verify, info, ls, cat, export, diff
 *	save.c			command save
 *	state.c			the state of a snapshot in memory
 *	earlier_state.c		the state at an earlier moment
 *	restore.c		command restore
 *	regroup.c		restore: members of the other groups
 *	create_directories.c	restore: the new data directories
 *	import.c		command import
 */
#ifndef RAFTSNAP_SNAPTOOL_H
#define RAFTSNAP_SNAPTOOL_H

#include <jansson.h>
#include <signal.h>
#include <stdio.h>

#include "raftctl/lib/program/progress_meter.h"
#include "raftctl/lib/wire/mp.h"
#include "raftsnap/earlier_state.h"
#include "raftsnap/image.h"
#include "raftwal/snapshot/backup_format.h"
#include "raftwal/snapshot/snapshot.h"

enum {
	TOOL_OK = 0,
	TOOL_NO = 1,
	TOOL_USAGE = 64,
	TOOL_DATA = 65,
	TOOL_INPUT = 66,
	TOOL_UNAVAILABLE = 69,
	TOOL_OS = 71,
	TOOL_CREATE = 73,
	TOOL_IO = 74,
	TOOL_BUSY = 75,
	TOOL_DENIED = 77,
	TOOL_CONFIG = 78,
};

#define TOOL_MEMBERS_MAX 16
#define ADVANCE_BY_TIME UINT64_MAX

int snaptool_main(int argc, char **argv);

/* ---- option_values.c ----------------------------------------------------- */

/* The values of the options. */
struct tool_options {
	const char *command; /* name of the command */
	const char *dir;     /* --dir */
	const char *server;  /* --endpoints */
	const char *group;   /* --group */
	const char *id;	     /* --id */
	const char *cluster; /* --cluster */
	/* arguments of --member, terminated by NULL */
	const char *member[TOOL_MEMBERS_MAX + 1];
	uint64_t advance;    /* --advance */
	uint64_t start_ms;   /* --start; 0: not set */
	uint64_t timeout_ms; /* --timeout */
	struct moment at;    /* --at */
	bool all;	     /* --all */
	bool newest;	     /* --newest */
	bool json;	     /* --json */
	bool zero;	     /* --zero */
};
extern struct tool_options snaptool;

/*
 * Return true if --dir or --endpoints selects the source.  The command then has
 * no operand for the input file.
 */
bool snaptool_has_source(void);

/* ---- errors.c ------------------------------------------------------------ */

/* signal that has interrupted the program, or 0 */
extern volatile sig_atomic_t snaptool_signal;

/* Print an error and return the exit status for it. */
int snaptool_fail(int error, const char *name, const char *why);

/* ---- write_file.c -------------------------------------------------------- */

/*
 * Create an unnamed temporary file, which is deleted when its descriptor is
 * closed.  Return the descriptor or -errno.
 */
int snaptool_temp_file(void);
/* Write all bytes to a descriptor. */
int snaptool_write(int fd, const void *, size_t);
int snaptool_put(void *fd, const void *, size_t);

/* ---- read_source.c ------------------------------------------------------- */

/*
 * A source of snapshots: a file, standard input, the newest snapshot in a data
 * directory, a server, or an object in a bucket.
 */
struct download;
struct tool_input {
	const char *name; /* name in messages */
	char path[4096];  /* path of the file in a data directory */
	int fd;
	struct download *remote;
	uint64_t total; /* length in bytes; 0: unknown */
	int copy;	/* descriptor to copy all input to, or -1 */
	int copy_error; /* 0 or -errno of the last write to `copy` */
	/* first block of the file, which shows whether it is a backup */
	uint8_t head[BACKUP_BLOCK_LEN];
	size_t head_len, head_at;
	bool is_backup;		   /* false: a single snapshot */
	struct backup_entry entry; /* current entry of a backup */
	uint64_t left;		   /* unread bytes of the current entry */
};

void snaptool_close(struct tool_input *);
/*
 * Copy a snapshot from a pipe or a server to a temporary file, so that it can
 * be read twice.  Return 0, or an exit status after the error was printed.
 */
int snaptool_make_seekable(struct tool_input *);
/* Read from the snapshot, or from the current snapshot of a backup. */
int64_t snaptool_get(void *input, void *, size_t);
/*
 * Create a reader for this snapshot, and read its header.  Return 0 or -errno.
 */
int snaptool_reader(
    struct tool_input *, struct snap_reader **, struct errtext *);
/* Read the next bytes of the file, including the headers of a backup. */
int64_t snaptool_get_raw(struct tool_input *, void *, size_t);
/*
 * Print an error about the source, and return the matching exit status.  `why`
 * can be NULL or empty.
 */
int snaptool_input_fail(const struct tool_input *, int error, const char *why);

/* ---- open_snapshot.c ----------------------------------------------------- */

/*
 * Open a source.  `name` is a file, "-", s3://BUCKET/KEY, or a data directory.
 * From a data directory, the newest valid snapshot is used.  If `name` is NULL,
 * the source is set by --dir (and --at) or by --endpoints.  Return 0, or an
 * exit status after the error was printed.
 */
int snaptool_open(const char *name, struct tool_input *);
/*
 * Like snaptool_open(), but do not select a group of a backup unless --group is
 * set.  The caller can then read all groups with backup_walk().
 */
int snaptool_open_whole(const char *name, struct tool_input *);
struct state;
/* Open the source `name` and call state_read(). */
int state_load(const char *name, struct state *);

/* ---- server_snapshot.c -------------------------------------------------- */

/*
 * Set *endpoints to the default servers from the environment or from the client
 * settings.  Set it to NULL if there are none.  Return an exit status.
 */
int download_default(const char **endpoints);
/*
 * Request a snapshot of a group from a server.  If `group` is NULL, use
 * RAFT_GROUP or the first group.  With --newest, the server sends an existing
 * snapshot, otherwise a new one.  Return 0, or an exit status after the error
 * was printed.
 */
int download_open(const char *endpoints, const char *group, struct download **,
    uint64_t *total);
int64_t download_get(struct download *, void *, size_t);
/*
 * Return true if the cluster has groups other than group 1.  The remote must
 * have been opened for group 1.
 */
bool download_has_others(struct download *);
int download_status(const struct download *); /* exit status after an error */
const char *download_error(const struct download *);
void download_close(struct download *);

/* ---- group_directory.c -------------------------------------------------- */

/*
 * Find the directory of the group that --group selects, in the data directory
 * of a server.  Write its path to `path`.  Return an exit status.
 */
int groups_dir(const char *dir, char *path, size_t size);

/* ---- backup_groups.c ---------------------------------------------------- */

/*
 * A callback that reads the whole snapshot of one group from a backup.  It
 * reads with snaptool_get() and returns an exit status.
 */
typedef int (*backup_each)(void *ctx, struct tool_input *, struct snap_sum *);
/*
 * Run the callback on each group of a backup, then check that the backup is
 * complete.  Return an exit status.
 */
int backup_walk(struct tool_input *, backup_each, void *ctx);
/*
 * In a backup, skip to the group that --group selects.  Without this option,
 * skip to the first group.  Return an exit status.
 */
int backup_find_group(struct tool_input *);
/* Save all key-value groups at --endpoints.  Return an exit status. */
int backup_save(int fd);

/* ---- s3.c -------------------------------------------------------------- */

bool s3_is(const char *name); /* s3://... */
/*
 * s3_get() downloads an object to the empty file `fd`, and does not change the
 * file offset.  s3_put() uploads the whole file `fd`, and never creates a
 * partial object.  Both return 0, or an exit status after the error was
 * printed.
 */
int s3_get(const char *name, int fd);
int s3_put(const char *name, int fd);

/* ---- json.c ------------------------------------------------------------ */

/*
 * Add a byte string to a JSON object.  Valid UTF-8 is stored under the key
 * `name`.  Other data is encoded in base64 and stored under `name` with the
 * suffix "_b64".
 */
void json_put_bytes(json_t *, const char *name, const uint8_t *, size_t);
/*
 * Read bytes that json_put_bytes() has written.  The caller must free them.
 * Return NULL if they are missing or malformed.
 */
uint8_t *json_get_bytes(const json_t *, const char *name, size_t *len);
json_t *json_record(const struct image_record *);
void json_print(json_t *); /* frees the object */

/* ---- state.c ----------------------------------------------------------- */

struct fsm;
struct state {
	struct fsm *fsm;
	struct snap_meta meta;
	struct snap_sum sum;
	uint8_t *config; /* memory for meta.config */
};

/*
 * Load a whole snapshot from an open source and verify it.  Return 0 or an exit
 * status.
 */
int state_read(struct tool_input *, struct state *);
/* Create an empty state with the current time. */
int state_new(struct state *);
void state_release(struct state *);
/* Update `meta` after the state was changed. */
void state_update_meta(struct state *);
/*
 * Write the state.  This is a callback for snap_save(); ctx is a struct state.
 */
int state_fill(void *ctx, struct snap_writer *);
/*
 * Write the state as a complete snapshot.  Return 0, or an exit status after
 * the error was printed.
 */
int state_write(struct state *, int fd);

/* A member in the configuration of a snapshot. */
#define TOOL_OLD_MEMBERS_MAX 64
struct tool_member {
	uint64_t id;
	bool voter;
	struct mp_span address; /* points into the configuration */
};
unsigned tool_members(
    const struct snap_meta *, struct tool_member[TOOL_OLD_MEMBERS_MAX]);

/* ---- create_directories.c ----------------------------------------------- */

/*
 * Check that a directory is empty or does not exist.  Ignore lost+found and
 * LOCK.  Return 0 or -errno.
 */
int directories_check(const char *dir);
/*
 * The data directories of the new members.  If `below` is set, each member gets
 * the directory `dir`/ID.  Otherwise there is only one member, and its
 * directory is `dir`.  Either all directories are created or none.  Each
 * function returns an exit status, and prints the error if it fails.
 */
struct new_directories;
int directories_open(const char *dir, const uint64_t *ids, unsigned count,
    bool below, struct new_directories **);
/*
 * Write a group other than group 1.  has[i] is true if the member ids[i] gets a
 * replica of the group.
 */
int directories_write_group(struct new_directories *, const struct state *,
    const struct registry_group *, const bool *has);
/*
 * Write group 1.  Call this after writing all other groups, because a server
 * can start as soon as group 1 exists.
 */
int directories_write(struct new_directories *, const struct state *);
/*
 * Print a report for each new directory.  If `status` is an error, remove the
 * directories instead.
 */
void directories_close(struct new_directories *, int status);

/* ---- regroup.c --------------------------------------------------------- */

struct new_member {
	uint64_t id;
	const char *address;
};
/*
 * Choose the members that get a replica of a group.  Separate runs of raftsnap
 * make the same choices if they call regroup_choose() for all groups in the
 * same order.
 */
struct regroup {
	const struct new_member *member;
	unsigned count;
	unsigned replicas[TOOL_MEMBERS_MAX]; /* replicas per member so far */
};
void regroup_choose(struct regroup *, const struct snap_meta *first,
    const struct snap_meta *group, bool has[TOOL_MEMBERS_MAX]);
/*
 * Read the record of a group from the store of the first group.  Return -ENOENT
 * if the group does not exist.
 */
int regroup_find(const struct fsm *, uint32_t group, struct registry_group *);
int regroup_rewrite(struct fsm *, const struct registry_group *);
/*
 * Mark the groups that were not restored: replace the addresses in their
 * records, so that these groups are unreachable.  The array `restored` lists
 * the other groups.  Add the number of marked groups to *lost.
 */
int regroup_mark_lost(
    struct fsm *, const uint32_t *restored, unsigned count, unsigned *lost);

/* ---- commands ---------------------------------------------------------- */

int snapcmd_verify(int argc, char **argv);
int snapcmd_info(int argc, char **argv);
int snapcmd_save(int argc, char **argv);
int snapcmd_ls(int argc, char **argv);
int snapcmd_cat(int argc, char **argv);
int snapcmd_export(int argc, char **argv);
int snapcmd_diff(int argc, char **argv);
int snapcmd_restore(int argc, char **argv);
int snapcmd_import(int argc, char **argv);

/* A callback that writes the content of a file and returns an exit status. */
typedef int (*save_fill)(void *ctx, int fd);
/* Write a file atomically.  Return an exit status. */
int snaptool_save(const char *to, save_fill, void *ctx);

#endif

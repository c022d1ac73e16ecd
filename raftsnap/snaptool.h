/*
 * snaptool.h - declarations shared by the files of raftsnap(8).
 *
 *	snaptool.c		options and table of commands
 *	option_values.c		values of the options
 *	errors.c		error messages and exit statuses
 *	write_file.c		temporary files and writes
 *	output.c		write to a descriptor or a bucket
 *	read_source.c		read from a source of snapshots
 *	open_snapshot.c		open a source of snapshots
 *	server_snapshot.c	snapshots of a running server
 *	s3_download.c		read an object in a bucket
 *	s3_upload.c		write an object in a bucket
 *	s3.c			send a request to a bucket
 *	bucket.c		URL and signature of a request to a bucket
 *	image.c			records of a snapshot, one by one
 *	json.c			records as JSON
 *	group_directory.c	-g: the directory of a group
 *	backup_groups.c		read a backup: all groups in one file
 *	backup_writer.c		write the entries of a backup
 *	save_groups.c		save --all
 *	save_stream.c		save --streams: copy a group from a server
 *	stream_cut.c		save --streams: make the groups consistent
 *	stream_backup.c		read a stream group in a backup
 *	snapshot_commands.c	commands verify, info, ls, cat, export, diff
 *	save.c			command save
 *	state.c			the state of a snapshot in memory
 *	earlier_state.c		the state at an earlier moment
 *	restore.c		command restore
 *	restore_stream.c	restore: the log of a stream group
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
	TOOL_PROTOCOL = 76,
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
	bool streams;	     /* --streams */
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

/* ---- output.c ------------------------------------------------------------ */

struct s3_upload;
/* The file that a command writes. */
struct tool_output {
	int fd;
	struct s3_upload *upload; /* if not NULL, replaces `fd` */
	int status; /* exit status after a failed write, which was reported */
	/* called before each write, unless it is NULL */
	void (*write_cb)(void *ctx);
	void *ctx;
};

/* Write all bytes.  Return 0, or an exit status after the error was printed. */
int output_write(struct tool_output *, const void *, size_t);
/* Call output_write() as a snap_put, and return 0 or -EIO. */
int output_put(void *output, const void *, size_t);
/* Announce records of streams, which may be too large for a temporary file. */
void output_expect_streams(struct tool_output *);

/* ---- read_source.c ------------------------------------------------------- */

/*
 * A source of snapshots: a file, standard input, the newest snapshot in a data
 * directory, a server, or an object in a bucket.
 */
struct download;
struct s3_download;
struct tool_input {
	const char *name; /* name in messages */
	char path[4096];  /* path of the file in a data directory */
	int fd;
	struct download *remote;
	struct s3_download *object;
	uint64_t total;		  /* length in bytes; 0: unknown */
	struct tool_output *copy; /* gets a copy of all input, or NULL */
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
/* Read the bytes after `head`, without a copy or a retry. */
int64_t snaptool_get_source(struct tool_input *, void *, size_t);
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
 * snapshot, otherwise a new one that includes the entry `index`.  Return 0, or
 * an exit status after the error was printed.
 */
int download_open(const char *endpoints, const char *group, uint64_t index,
    struct download **, uint64_t *total);
/* Like download_open(), but send no request.  `group` must stay valid. */
int download_new(const char *endpoints, const char *group, struct download **);
/*
 * The next five functions return 0, or -errno after they have set
 * download_status() and download_error().
 *
 * Send a read.  Its result must be a map, which is valid until the next call.
 * `params` can be NULL.
 */
int download_call(struct download *, const char *method,
    const struct mp_buf *params, struct mp_map *);
/* Send all further requests to the server that sent the last response. */
int download_stay(struct download *);
/* Let download_get() read the snapshot that a result describes. */
int download_select(struct download *, const struct mp_map *, uint64_t *total);
/* Call `each` for all groups except group 1, until it returns other than 0. */
int download_list_groups(struct download *, bool is_stale,
    int (*each)(const struct registry_group *, void *ctx), void *ctx);
int download_set_error(struct download *, int status, const char *why);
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
 * A callback that reads one group from a backup, and returns an exit status.
 * It reads a snapshot with snaptool_get(), and a stream group as described in
 * stream_backup.h.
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
/*
 * Go to the next entry of the current stream group, or read the whole content
 * of the current entry.  Return an exit status.
 */
int backup_next_part(struct tool_input *);
int backup_read_content(struct tool_input *, size_t len_max, struct mp_buf *);
/* Print an error that occurred in a backup, and return the exit status. */
int backup_fail(const struct tool_input *, int error);

static inline bool
backup_at_stream(const struct tool_input *in)
{
	return in->entry.part == BACKUP_HEAD;
}

/* ---- save_groups.c ------------------------------------------------------ */

/*
 * Save all key-value groups at --endpoints, and with --streams also the stream
 * groups.  Return an exit status.
 */
int backup_save(struct tool_output *);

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
json_t *json_members(const struct snap_meta *);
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
int state_write(struct state *, struct tool_output *);
/* Convert the digest of a state to the form in the header of a snapshot. */
struct fsm_ops;
void state_digest(const struct fsm_ops *, const struct fsm *, uint8_t out[16]);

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
/* The directory of a group other than group 1, on one member. */
struct new_replica {
	char path[4096 + 32];
	uint64_t id;
	struct disk disk;
};
/*
 * Create and open the directories of a group, as for directories_write_group().
 * Even after an error, the caller must close the disks of *count replicas.
 */
int directories_open_replicas(struct new_directories *,
    const struct registry_group *, const bool *has,
    struct new_replica[TOOL_MEMBERS_MAX], unsigned *count);
/*
 * Complete the replica of a stream group.  `base` describes the snapshot before
 * its log, and `last` the newest one.
 */
int directories_finish_stream(struct new_directories *, struct new_replica *,
    const struct snap_meta *base, const struct snap_meta *last);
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

/* ---- restore_stream.c ---------------------------------------------------- */

struct stream_backup;
/*
 * Read the log of a stream group from the backup, and write it to the members
 * for which has[i] is true.  The caller has put the new cluster ID and members
 * into the backup's `meta`.  Return an exit status.
 */
int restore_stream(struct new_directories *, struct stream_backup *,
    const struct registry_group *, const bool *has);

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
typedef int (*save_fill)(void *ctx, struct tool_output *);
/* Write a file atomically.  Return an exit status. */
int snaptool_save(const char *to, save_fill, void *ctx);

#endif

/*
 * identity.h - the identity of a data directory.
 *
 * The file DIR/identity contains two copies, in blocks of IDENTITY_BLOCK_LEN
 * bytes.  Each copy has a checksum and a sequence number, and readers use the
 * valid copy with the higher number.  An update overwrites the older copy and
 * syncs it.  If both copies are damaged, the server does not start, and must be
 * replaced by a server with a new id.  The format is described in raftwal(5).
 *
 * A server increments its boot counter and syncs it before it sends its first
 * message.  Identifiers that contain the boot counter are therefore unique.
 */
#ifndef RAFTWAL_DIRECTORY_IDENTITY_H
#define RAFTWAL_DIRECTORY_IDENTITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftwal/file/disk.h"

#define IDENTITY_PATH "identity"
#define IDENTITY_ID_LEN 16
#define IDENTITY_BLOCK_LEN 4096
#define IDENTITY_FORMAT 1
#define IDENTITY_FORMAT_RECOVERED 2 /* set by 'raftwal recover' */
#define IDENTITY_FORMAT_STARTED 3   /* after a server has run */
#define IDENTITY_FORMAT_STREAMS 4   /* for a stream group */
#define IDENTITY_FORMAT_MAX IDENTITY_FORMAT_STREAMS
#define IDENTITY_FORMERS_MAX 16
#define IDENTITY_NONCES_MAX 16

struct identity {
	uint8_t cluster[IDENTITY_ID_LEN];
	uint8_t uuid[IDENTITY_ID_LEN]; /* of this directory */
	uint64_t id;
	uint64_t boot;
	uint64_t format; /* of the whole directory */
	/* 1 if the other copy of the identity is damaged, otherwise 0.  The
	 * damaged copy may have been newer, and other servers may know its boot
	 * number.  This field is not stored. */
	uint64_t boots_missed;
	/* `epoch` counts how often 'raftwal recover' has recreated the cluster.
	 * `former` lists the previous cluster ids, oldest first.  See
	 * raftkit-recover(5). */
	uint64_t epoch;
	uint32_t former_count;
	uint8_t former[IDENTITY_FORMERS_MAX][IDENTITY_ID_LEN];
	/* The next fields help to detect that the directory was replaced,
	 * or restored from an old copy: see raftd/host/members/data_loss.c. */
	/* After a possible loss of data, a server is quarantined until a leader
	 * trusts it again.  `life` is the commit index at which the last
	 * quarantine ended, or 0 if there was none.  State from before this
	 * index may be lost. */
	uint64_t life;
	uint64_t life_boot; /* boot number at which `life` was set */
	bool forgetful;	    /* the server may have lost more state since then */
	/* The directory was created empty, to join a group, and no server has
	 * trusted it yet.  Older raftkit versions clear this flag. */
	bool joining;
	/* Group 1 of the same server has lost data, and this directory was not
	 * checked since.  Older raftkit versions clear this flag. */
	bool suspect;
	/* The server had read the current registry when it learned of its
	 * removal.  Older raftkit versions clear this flag. */
	bool has_left;
	/* The last index of a directory that raftsnap has restored.  0: it was
	 * not restored, or has been quarantined since. */
	uint64_t restored;
	/* The log may contain entries that no other server has, so the next
	 * start moves the log to quarantine/.  Older raftkit versions do not
	 * know this flag and clear it. */
	bool has_own_entries;
	/* The directory belongs to a stream group, and its log is the only copy
	 * of the records.  Older raftkit versions would mistake this log for
	 * the log of a key-value group. */
	bool streams;
	/* For a stream group: all entries after index `kept` are stored.  The
	 * entry at `kept` has term kept_term. */
	uint64_t kept, kept_term;
	/* A server promises its leader not to vote for another server for some
	 * time.  This field says how long such a promise can remain valid after
	 * the next start.  raftd stores the duration before it gives the
	 * promise.  0: no promise, or not stored. */
	uint64_t promise_ns;
	/* Lower bound, in bytes, for the default size limit of the key-value
	 * store: see raftd/host/disk/store_limit.c.  0: not stored. */
	uint64_t store_room;
	/* The nonce of boot number b is at index b % IDENTITY_NONCES_MAX.  An
	 * unused slot contains 0. */
	uint64_t nonce[IDENTITY_NONCES_MAX];
};

/* Return true if the cluster had this id before a recovery. */
bool identity_had_cluster(const struct identity *, const uint8_t *cluster);
/*
 * Set a new cluster id and remember the previous one.  If the list is full,
 * forget the oldest.
 */
void identity_set_cluster(
    struct identity *, const uint8_t *cluster, uint64_t epoch);

/*
 * Read the identity.  -ENOENT: the directory is new.  -EBADMSG: both copies are
 * damaged, or their format is newer than this program.
 */
int identity_read(struct disk *, struct identity *, struct errtext *);
/* Write and sync the identity.  Create the file if necessary. */
int identity_write(struct disk *, const struct identity *, struct errtext *);

#endif

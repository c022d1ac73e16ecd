/*
 * repair.h - repair the log of a stopped server.
 *
 * The checksums of a batch prove that the repaired batch is identical to the
 * original.  There are three sources for a repair: redundant copies within the
 * batch, checksums (which can locate one flipped bit in a sector), and the
 * entries of a peer.  A peer's entry must have the same index, term and
 * checksum as the damaged entry.  A batch that cannot be repaired remains
 * damaged.  In that case, the repair appends the peer's committed entries,
 * provided that they follow the last intact entry.
 *
 * Unreadable disk blocks are overwritten first.  All further steps treat them
 * like damaged blocks.
 *
 * Before readable bytes are overwritten, they are copied to quarantine/ and the
 * copy is synced.  A crash during the repair destroys nothing, and the next run
 * completes the repair.
 */
#ifndef RAFTWAL_REPAIR_REPAIR_H
#define RAFTWAL_REPAIR_REPAIR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftwal/file/disk.h"
#include "raftwal/log/wal.h"
#include "raftwal/repair/badblocks.h"

struct repair_entries {
	const uint8_t *records; /* valid until the next fetch */
	size_t len;
	uint64_t from, to;
	uint64_t prev_term; /* term of the previous entry; 0: unknown */
	uint64_t commit;
};

/*
 * Fetch committed entries from a peer: at least the entry at index `from`.
 * Return -ENOENT if the peer does not have this entry, -EPROTO if its response
 * is invalid, or -errno for other errors.
 */
typedef int (*repair_fetch)(void *ctx, uint32_t group, uint64_t from,
    uint64_t to, struct repair_entries *, struct errtext *);

struct repair_sink {
	/* Take the next sealed entries.  The last of them has this term. */
	int (*put)(void *ctx, const uint8_t *, size_t len, uint64_t term);
	void *ctx;
	uint64_t segment; /* first segment that put() writes to */
};

struct repair_step {
	/* name of the file, or "" if the step appends entries */
	char file[BADBLOCK_PATH_LEN];
	uint64_t offset, len;
	uint32_t group;	   /* set if the step is about entries */
	uint64_t from, to; /* range of entries */
	/* "overwrite", "restore", "cut", "append", "whole", "rebuild" or
	 * "leave" */
	const char *action;
	char detail[192];
};

struct repair_options {
	struct wal_options wal;
	bool write;
	/* overwrite unreadable blocks even if the error looks temporary */
	bool force;
	repair_fetch fetch; /* NULL: no peer */
	void *fetch_ctx;
	/* Called before each step.  A nonzero result stops the repair. */
	int (*step)(const struct repair_step *, void *);
	void *step_ctx;
	/* NULL, or called for a segment whose damage cannot be repaired in
	 * place.  Returns 1 if the caller will rebuild the segment, 0 to report
	 * the damage as "leave", or -errno. */
	int (*defer)(uint64_t segment, void *);
	void *defer_ctx;
	/* NULL, or called before entry `from` is appended.  Finds the entries,
	 * possibly none, that must all be appended, and passes them to the sink
	 * unless that is NULL.  Describes them without `records` and `len`;
	 * `commit` is the last entry that the state includes.  Returns -ENOENT
	 * if some are unavailable; the repair then appends nothing.  After any
	 * other error of the repair, the caller must call undo_append(). */
	int (*collect)(void *, uint64_t from, const struct repair_sink *,
	    struct repair_entries *, struct errtext *);
	void *collect_ctx;
};

struct repair_result {
	uint64_t steps; /* number of steps, not counting "leave" */
	uint64_t left;	/* number of places and groups that remain damaged */
	/* True if no group lacks entries after the repair.  A dry run predicts
	 * this value.  Entries before the start of the log do not count. */
	bool whole;
	/* A log has all known entries again, but stays marked as damaged. */
	bool awaits_leader;
};

int repair_run(struct disk *, const struct repair_options *,
    struct repair_result *, struct errtext *);

#endif

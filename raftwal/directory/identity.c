/*
 * identity.c - the file DIR/identity: two copies with checksums.
 *
 * Each copy is a block of IDENTITY_BLOCK_LEN bytes, little-endian, with zeroes
 * after the last field:
 *
 *	offset size
 *	     0    8 "raftkid1"
 *	     8    4 crc	     crc32c of bytes 12..IDENTITY_BLOCK_LEN
 *	    12    4 format
 *	    16    8 sequence
 *	    24   16 cluster
 *	    40   16 uuid
 *	    56    8 id
 *	    64    8 boot
 *	    72    8 epoch	     first field of format 2
 *	    80    4 former ids
 *	    84    4 zero
 *	    88  256 former ids, 16 bytes each
 *	   344    8 life	     first field of format 3
 *	   352    4 flags	     1: forgetful, 2: streams (format 4),
 *				     4: entries that no other server has,
 *				     8: joining, 16: suspect, 32: left
 *	   356    4 zero
 *	   360  128 nonces, 8 bytes each
 *	   488    8 boot in which the life began
 *	   496    8 promise, ns	     0: not stored
 *	   504    8 kept	     first field of format 4
 *	   512    8 term of entry kept
 *	   520    8 store room	     part of format 3; 0: not stored
 *	   528    8 restored index   part of format 3; 0: none
 *
 * Copy 0 is at offset 0, copy 1 at offset IDENTITY_BLOCK_LEN.  An update
 * overwrites the older copy, so that a crash during the write leaves the newer
 * copy intact.  Before it overwrites the older copy, the update writes the
 * newer copy again and syncs it.  This is necessary because the sync of the
 * last update may have failed: the newer copy may then exist only in the cache,
 * not on the disk.
 */
#include "raftwal/directory/identity.h"

#include <errno.h>
#include <string.h>

#include "raftwal/file/bytes.h"
#include "raftwal/file/crc32c.h"

#define PATH IDENTITY_PATH
#define MAGIC "raftkid1"
#define COPIES 2

struct copy {
	bool valid;
	uint64_t sequence;
	uint32_t format;
	struct identity id;
	uint8_t block[IDENTITY_BLOCK_LEN]; /* as read from disk */
};

/*
 * Return the lowest format version that supports all fields in use.  An older
 * release that does not know these fields then refuses the file.  This is
 * intended, because that release would clear the fields in its next update.
 */
static uint32_t
format_of(const struct identity *id)
{
	if (id->streams)
		return IDENTITY_FORMAT_STREAMS;
	for (int i = 0; i < IDENTITY_NONCES_MAX; i++)
		if (id->nonce[i] != 0)
			return IDENTITY_FORMAT_STARTED;
	return id->epoch > 0 ? IDENTITY_FORMAT_RECOVERED : (uint32_t)id->format;
}

static void
block_put(uint8_t *b, uint64_t sequence, const struct identity *id)
{
	memset(b, 0, IDENTITY_BLOCK_LEN);
	memcpy(b, MAGIC, 8);
	put_le32(b + 12, format_of(id));
	put_le64(b + 16, sequence);
	memcpy(b + 24, id->cluster, IDENTITY_ID_LEN);
	memcpy(b + 40, id->uuid, IDENTITY_ID_LEN);
	put_le64(b + 56, id->id);
	put_le64(b + 64, id->boot);
	put_le64(b + 72, id->epoch);
	put_le32(b + 80, id->former_count);
	memcpy(b + 88, id->former, sizeof(id->former));
	put_le64(b + 344, id->life);
	put_le32(b + 352, id->forgetful | (uint32_t)id->streams << 1 |
			      (uint32_t)id->has_own_entries << 2 |
			      (uint32_t)id->joining << 3 |
			      (uint32_t)id->suspect << 4 |
			      (uint32_t)id->has_left << 5);
	for (int i = 0; i < IDENTITY_NONCES_MAX; i++)
		put_le64(b + 360 + 8 * i, id->nonce[i]);
	put_le64(b + 488, id->life_boot);
	put_le64(b + 496, id->promise_ns);
	put_le64(b + 504, id->kept);
	put_le64(b + 512, id->kept_term);
	put_le64(b + 520, id->store_room);
	put_le64(b + 528, id->restored);
	put_le32(b + 8, crc32c(0, b + 12, IDENTITY_BLOCK_LEN - 12));
}

static void
block_read(struct copy *c)
{
	const uint8_t *b = c->block;

	if (memcmp(b, MAGIC, 8) != 0 ||
	    get_le32(b + 8) != crc32c(0, b + 12, IDENTITY_BLOCK_LEN - 12))
		return;
	c->format = get_le32(b + 12);
	c->sequence = get_le64(b + 16);
	memcpy(c->id.cluster, b + 24, IDENTITY_ID_LEN);
	memcpy(c->id.uuid, b + 40, IDENTITY_ID_LEN);
	c->id.id = get_le64(b + 56);
	c->id.boot = get_le64(b + 64);
	c->id.format = c->format;
	c->valid = true;
	if (c->format < IDENTITY_FORMAT_RECOVERED)
		return;
	c->id.epoch = get_le64(b + 72);
	c->id.former_count = get_le32(b + 80);
	if (c->id.former_count > IDENTITY_FORMERS_MAX)
		c->id.former_count = IDENTITY_FORMERS_MAX;
	memcpy(c->id.former, b + 88, sizeof(c->id.former));
	if (c->format < IDENTITY_FORMAT_STARTED)
		return;
	c->id.life = get_le64(b + 344);
	c->id.forgetful = (get_le32(b + 352) & 1) != 0;
	c->id.has_own_entries = (get_le32(b + 352) & 4) != 0;
	c->id.joining = (get_le32(b + 352) & 8) != 0;
	c->id.suspect = (get_le32(b + 352) & 16) != 0;
	c->id.has_left = (get_le32(b + 352) & 32) != 0;
	for (int i = 0; i < IDENTITY_NONCES_MAX; i++)
		c->id.nonce[i] = get_le64(b + 360 + 8 * i);
	c->id.life_boot = get_le64(b + 488);
	c->id.promise_ns = get_le64(b + 496);
	c->id.store_room = get_le64(b + 520);
	c->id.restored = get_le64(b + 528);
	if (c->format < IDENTITY_FORMAT_STREAMS)
		return;
	c->id.streams = (get_le32(b + 352) & 2) != 0;
	c->id.kept = get_le64(b + 504);
	c->id.kept_term = get_le64(b + 512);
}

bool
identity_had_cluster(const struct identity *id, const uint8_t *cluster)
{
	for (uint32_t i = 0; i < id->former_count; i++)
		if (memcmp(id->former[i], cluster, IDENTITY_ID_LEN) == 0)
			return true;
	return false;
}

void
identity_set_cluster(
    struct identity *id, const uint8_t *cluster, uint64_t epoch)
{
	if (id->former_count == IDENTITY_FORMERS_MAX) {
		memmove(id->former[0], id->former[1],
		    sizeof(id->former) - IDENTITY_ID_LEN);
		id->former_count--;
	}
	memcpy(id->former[id->former_count++], id->cluster, IDENTITY_ID_LEN);
	memcpy(id->cluster, cluster, IDENTITY_ID_LEN);
	id->epoch = epoch;
	/* Clear the quarantine state.  The servers of the new cluster know
	 * nothing about this server, so they could never end a quarantine that
	 * began in the old cluster. */
	id->life = id->life_boot = id->restored = 0;
	id->forgetful = id->has_own_entries = id->joining = id->suspect = false;
	id->has_left = false;
}

/* Return the number of the newer valid copy, or -1 if both are damaged. */
static int
newest_copy(const struct copy copies[COPIES])
{
	if (copies[0].valid && copies[1].valid)
		return copies[1].sequence > copies[0].sequence ? 1 : 0;
	if (copies[0].valid)
		return 0;
	return copies[1].valid ? 1 : -1;
}

/*
 * Read one of the two copies of the identity.  If the read fails, return an
 * error instead of treating the copy as damaged, because the unreadable copy
 * may hold the latest boot number.  Without that number, the directory would
 * look as if it had been restored from a backup.
 */
static int
copy_read(struct disk *disk, struct disk_file *f, int slot, struct copy *out)
{
	int64_t n = disk->ops->read(disk->ctx, f, out->block,
	    sizeof(out->block), (uint64_t)slot * IDENTITY_BLOCK_LEN);

	if (n == (int64_t)sizeof(out->block))
		block_read(out);
	return n < 0 && !(n == -EIO && disk->eio_is_damage) ? (int)n : 0;
}

static int
copies_read(struct disk *disk, struct copy copies[COPIES], int *best)
{
	const struct disk_ops *ops = disk->ops;
	struct disk_file *f;
	int error;

	memset(copies, 0, COPIES * sizeof(*copies));
	error = ops->open(disk->ctx, PATH, DISK_READ, &f);
	if (error < 0)
		return error;
	for (int i = 0; i < COPIES && error == 0; i++)
		error = copy_read(disk, f, i, &copies[i]);
	ops->close(disk->ctx, f);
	*best = newest_copy(copies);
	return error;
}

int
identity_read(struct disk *disk, struct identity *id, struct errtext *et)
{
	struct copy copies[COPIES];
	int best, error;

	error = copies_read(disk, copies, &best);
	if (error == -ENOENT)
		return errtext(et, error, "'%s' does not exist", PATH);
	if (error < 0)
		return disk_read_failed(et, error, PATH);
	if (best < 0)
		return errtext(et, -EBADMSG,
		    "'%s': both copies are damaged: replace this server with a "
		    "new server that has a new ID",
		    PATH);
	if (copies[best].format < IDENTITY_FORMAT ||
	    copies[best].format > IDENTITY_FORMAT_MAX)
		return errtext(et, -EBADMSG,
		    "'%s' has format %u, but this program supports only "
		    "formats %u to %u",
		    PATH, copies[best].format, IDENTITY_FORMAT,
		    IDENTITY_FORMAT_MAX);
	*id = copies[best].id;
	id->boots_missed = !copies[1 - best].valid;
	return 0;
}

/*
 * Create the identity file atomically: write a temporary file and rename it.
 * After a crash before the rename, the directory counts as new.
 */
static int
identity_create(struct disk *disk, const struct identity *id)
{
	uint8_t blocks[COPIES * IDENTITY_BLOCK_LEN];

	block_put(blocks, 1, id);
	block_put(blocks + IDENTITY_BLOCK_LEN, 2, id);
	return disk_replace(disk, PATH, blocks, sizeof(blocks));
}

static int
block_write(struct disk *disk, int slot, const uint8_t *block)
{
	const struct disk_ops *ops = disk->ops;
	struct disk_file *f;
	int error = ops->open(disk->ctx, PATH, DISK_WRITE, &f);

	if (error < 0)
		return error;
	error = ops->write(disk->ctx, f, block, IDENTITY_BLOCK_LEN,
	    (uint64_t)slot * IDENTITY_BLOCK_LEN);
	if (error == 0)
		error = ops->sync(disk->ctx, f);
	ops->close(disk->ctx, f);
	return error;
}

static int
identity_update(
    struct disk *disk, int slot, uint64_t sequence, const struct identity *id)
{
	uint8_t block[IDENTITY_BLOCK_LEN];

	block_put(block, sequence, id);
	return block_write(disk, slot, block);
}

/*
 * Return true if both copies must change.  The loss of one must not bring back
 * an old cluster id, the base of a log that was deleted meanwhile, or a doubt
 * that has ended.
 */
static bool
is_irreversible(const struct identity *old, const struct identity *id)
{
	return memcmp(old->cluster, id->cluster, IDENTITY_ID_LEN) != 0 ||
	       old->life != id->life || old->kept != id->kept;
}

int
identity_write(struct disk *disk, const struct identity *id, struct errtext *et)
{
	struct copy copies[COPIES];
	int best = -1, error;

	error = copies_read(disk, copies, &best);
	if (error == -ENOENT)
		error = identity_create(disk, id);
	else if (error == 0 &&
		 (best < 0 || copies[best].sequence == UINT64_MAX))
		/* Do not create a valid identity from a damaged one. */
		return errtext(
		    et, -EBADMSG, "'%s': both copies are damaged", PATH);
	else if (error == 0)
		error = block_write(disk, best, copies[best].block);
	if (error == 0 && best >= 0)
		error = identity_update(
		    disk, 1 - best, copies[best].sequence + 1, id);
	if (error == 0 && best >= 0 && is_irreversible(&copies[best].id, id))
		error =
		    identity_update(disk, best, copies[best].sequence + 2, id);
	if (error < 0)
		return errtext(
		    et, error, "cannot write '%s': %s", PATH, strerror(-error));
	return 0;
}

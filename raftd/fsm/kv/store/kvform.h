/*
 * kvform.h - read the parts of the saved form of the key-value store.
 * kvstore.h describes the format, and kvform_write.h has its constants.
 *
 * kvsave.c writes a state, and kvload.c loads it.  raftsnap lists the records
 * without loading the state (raftsnap/state/image.h).
 */
#ifndef RAFTD_FSM_KV_STORE_KVFORM_H
#define RAFTD_FSM_KV_STORE_KVFORM_H

#include <endian.h>
#include <stdint.h>
#include <string.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/fsm/kv/memory/key_version.h"
#include "raftd/fsm/kvform_write.h"

static inline uint16_t
kvform_get16(const uint8_t *p)
{
	uint16_t v;

	memcpy(&v, p, sizeof(v));
	return le16toh(v);
}

static inline uint32_t
kvform_get32(const uint8_t *p)
{
	uint32_t v;

	memcpy(&v, p, sizeof(v));
	return le32toh(v);
}

static inline uint64_t
kvform_get64(const uint8_t *p)
{
	uint64_t v;

	memcpy(&v, p, sizeof(v));
	return le64toh(v);
}

/* An item of the section KVFORM_CHANGES. */
#define KVFORM_CHANGE_HEAD_LEN 5
enum kvform_change { KVFORM_PUT, KVFORM_DELETE, KVFORM_EXPIRE };

/* Source of a saved state.  read() fills the whole buffer or returns -errno. */
struct kvform_input {
	int (*read)(void *ctx, void *, size_t);
	void *ctx;
};

struct kvform_header {
	unsigned version; /* format version, from the magic bytes */
	uint32_t group, level;
	uint64_t rev, time, applied, keys, bytes;
	/* the following members are 0 before version 4 */
	uint32_t value_max, unstarted, streams_upgraded;
	uint64_t compacted;
};

struct kvform_session {
	uint8_t id_len, kind;
	uint16_t zero;
	uint32_t outcomes;
	uint64_t since, used, ack;
};

struct kvform_outcome {
	uint64_t seq, fingerprint;
	uint32_t len;
	uint8_t status;
	uint8_t zero[3];
};

/*
 * Read one part of a saved state.  Return 0, -EBADMSG if the part is invalid,
 * or the error of the input.  The following functions check only the sizes of
 * records and the types of sections.  The caller must check all other values.
 */
int kvform_read(const struct kvform_input *, void *, size_t len);
int kvform_read_header(const struct kvform_input *, struct kvform_header *);
/*
 * Read the lengths, revisions and version of a record.  Its key and its value
 * follow in the input.
 */
int kvform_read_record(const struct kvform_input *, struct record_info *);
/*
 * Read the header of a section, and set *items to the number of its items.  A
 * section without items is invalid.
 */
int kvform_read_section(
    const struct kvform_input *, enum kvform_section, uint64_t *items);
/* Read the fixed part of a session.  Its ID and its outcomes follow. */
int kvform_read_session(const struct kvform_input *, struct kvform_session *);
/* Read the fixed part of an outcome.  Its data follows. */
int kvform_read_outcome(const struct kvform_input *, struct kvform_outcome *);
/*
 * Read the first `len` bytes of a lease or a lock.  Set *left to the number of
 * bytes that remain, according to the length at the beginning of the item.
 */
int kvform_read_item(
    const struct kvform_input *, void *head, size_t len, uint64_t *left);

#endif

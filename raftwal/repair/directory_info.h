/*
 * directory_info.h - read the state of a server and its groups from a data
 * directory.
 *
 * Tools use these functions: see raftkit-recover(5).  They change nothing on
 * disk.
 */
#ifndef RAFTWAL_REPAIR_DIRECTORY_INFO_H
#define RAFTWAL_REPAIR_DIRECTORY_INFO_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/wire/mp.h"
#include "raftwal/directory/judge_replica.h"
#include "raftwal/file/disk.h"
#include "raftwal/log/wal.h"

#define DIRECTORY_INFO_PEERS_MAX 64

struct group_facts {
	struct wal_group log;
	uint64_t last_term; /* term of the last entry; 0: no entry */
	/* Highest index in the log that is known to be committed, or 0. */
	uint64_t commit;
	/* Highest known commit index, even if the log lacks that entry. */
	uint64_t committed;
	uint64_t config_index;
	json_t *config; /* configuration at the end of the log; NULL: unknown */
};

/* Facts about another server, from RECORD_PEER records: see raftwal(5). */
struct peer_facts {
	uint64_t id;
	struct peer_record known;
};

struct facts {
	bool has_identity;
	struct identity identity;
	struct errtext identity_error; /* set if has_identity is false */
	struct wal_report report;
	struct group_facts *group;
	size_t count;
	struct peer_facts peer[DIRECTORY_INFO_PEERS_MAX];
	size_t peer_count;
};

/*
 * Read the directory.  An error means that the log cannot be read at all.  A
 * missing or damaged identity is not an error.
 */
int directory_info_read(struct disk *, struct facts *, struct errtext *);
void directory_info_release(struct facts *);
/* Return the facts of a group, or NULL if the log does not contain it. */
const struct group_facts *directory_info_group(
    const struct facts *, uint32_t group);

/*
 * Convert the payload of a RECORD_CONFIG to JSON, with all keys.  Return NULL
 * if the payload is invalid.
 */
json_t *directory_info_config(struct mp_span payload);

#endif

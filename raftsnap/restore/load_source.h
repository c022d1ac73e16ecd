/*
 * load_source.h - the topics of a backup, for raftsnap load.
 *
 * The whole backup is read and verified first, because a pipe can be read only
 * once.  Meanwhile the entries of the wanted topics go to a temporary file.
 * The final state then shows which of them still have records.  These entries
 * are chained in the file, so only segments (streamstate.h) need memory.
 *
 * An int result is 0, or an exit status after the error was printed.
 */
#ifndef RAFTSNAP_RESTORE_LOAD_SOURCE_H
#define RAFTSNAP_RESTORE_LOAD_SOURCE_H

#include "raftctl/lib/kafka/topic_calls.h"
#include "raftd/fsm/stream/state/streamstate.h"
#include "raftsnap/state/state.h"

/* A stream group.  It has no open transactions. */
struct source_group {
	uint32_t id;
	char name[REGISTRY_NAME_MAX + 1];
	struct fsm *fsm;
	bool is_selected; /* by the name or number in load_source.group */
	struct source_group *next;
};

struct load_source {
	/* The caller sets these two; one can be NULL. */
	const char *topic, *group;
	const char *name; /* of the file */
	struct state first;
	struct source_group *groups;
	uint64_t hash; /* identifies the backup */
	int fd;
	uint64_t file_len;
	struct source_chains *part; /* sorted by the address of the partition */
	size_t parts, parts_cap;
	struct mp_buf buffer, reply;
};

/* Consecutive records of a partition.  The spans are valid in the callback. */
struct source_batch {
	uint64_t offset, count, time;
	bool is_values, is_compacted, is_gap;
	struct mp_span data; /* with is_values: a MessagePack array */
};

typedef int source_batch_cb(const struct source_batch *, void *ctx);
typedef int source_name_cb(struct mp_span name, void *ctx);

/* Read a backup.  The caller releases the source, even after an error. */
int source_read(struct load_source *, struct tool_input *);
void source_release(struct load_source *);
/* Return a stream group, or NULL. */
const struct source_group *source_group(const struct load_source *, uint32_t);
/* Read a key of group 1.  Its value is valid until the next call. */
int source_get(struct load_source *, struct own_key, struct topic_key *);
/* Run the callback for each topic that has a record, until it fails. */
int source_each_record(struct load_source *, source_name_cb *, void *ctx);
/*
 * Run the callback for each committed batch that ends after an offset, until
 * the callback returns other than 0.  Return that value.
 */
int source_each_batch(struct load_source *, const struct source_group *,
    const struct stream_part *, uint64_t from, source_batch_cb *, void *ctx);

#endif

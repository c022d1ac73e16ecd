/*
 * reader_lag.h - the lag of a reader, and the rules that judge it.
 *
 * `raftctl topic show`, `raftctl doctor` and the metrics share these rules, see
 * "Lag" in raftkit-streams(7).
 */
#ifndef RAFTCTL_LIB_LAG_READER_LAG_H
#define RAFTCTL_LIB_LAG_READER_LAG_H

#include "raftctl/lib/wire/mp.h"

/* The alert in raftd/monitoring/alerts.yml has the same threshold. */
constexpr uint64_t LAG_WARN_PERCENT = 80;

/* The lag in one partition, or in several. */
struct lag {
	uint64_t records; /* the end minus the position, as in Kafka */
	uint64_t skipped; /* of these: offsets in the gap of a restore */
	uint64_t lost;	  /* of these: deleted before they were read */
	uint64_t age_ms;  /* of the oldest unread record */
	uint64_t percent; /* of its tightest retention limit that is used up */
};

struct lag_position {
	uint64_t offset;
	struct lag lag;
	uint32_t partition;
	uint32_t group; /* that has the partition */
	bool is_known;	/* this group has reported the lag */
};

/* The positions of one reader in one topic, which one group stores. */
struct lag_row {
	struct mp_span reader; /* without TOPIC@ */
	struct mp_span topic;
	uint64_t idle_ms; /* since the last commit; 0 while it has members */
	struct lag_position *position;
	uint32_t count;
	bool is_named; /* a reader of `raftctl tail`, not a consumer group */
};

enum lag_state { LAG_OK, LAG_AT_RISK, LAG_OVERTAKEN, LAG_GONE };

void lag_add(struct lag *sum, const struct lag *);
struct lag lag_sum(const struct lag_row *);
enum lag_state lag_judge(const struct lag *, uint64_t idle_ms);
const char *lag_state_name(enum lag_state);
const char *lag_kind_name(bool is_named);

#endif

/*
 * lag_survey.h - find the readers of stream groups, and their lag.
 *
 * The group that stores a reader's positions is its home.  The partitions of a
 * Kafka consumer group can be in other groups.  A survey lists a page of a
 * home's positions (stream.readers), and then asks the groups of their
 * partitions for the lag (stream.lag).  Each call is short, and the memory for
 * positions is that of one page.
 *
 * A survey does no I/O.  Its owner sets the first members, zeroes the others,
 * and runs this loop for each home:
 *
 *	lag_survey_begin(s, home);
 *	while (lag_survey_next(s, &call))
 *		send the call, then lag_survey_take() or lag_survey_fail();
 */
#ifndef RAFTCTL_LIB_LAG_LAG_SURVEY_H
#define RAFTCTL_LIB_LAG_LAG_SURVEY_H

#include "raftctl/lib/lag/reader_lag.h"
#include "raftctl/lib/records/partition_record.h"

struct lag_call {
	const char *method; /* a read */
	struct mp_buf params;
	uint32_t group;
};

struct lag_survey {
	struct mp_span prefix; /* of the stored names of the readers */
	struct mp_span topic;  /* empty: all topics */
	/* The layout of `topic`, or NULL.  A topic without a layout has its
	 * partitions in the home. */
	const struct partition_record *layout;
	/* Return false to omit the partitions of a group.  NULL: omit none. */
	bool (*wants_cb)(uint32_t home, uint32_t group, void *ctx);
	/* Gets each row, which is valid during the call. */
	void (*row_cb)(const struct lag_row *, void *ctx);
	void *ctx;
	/* The wall clock of the servers.  The owner can update it at any time,
	 * and must have set it when a page has rows. */
	uint64_t now_ms;
	/* Read the layouts of all Kafka topics from group 1, if necessary. */
	bool needs_layouts;

	bool has_more;	       /* the home has further pages */
	bool is_placed;	       /* the positions of the page have their groups */
	uint32_t home, called; /* `called`: the group of the open call */
	enum { LAG_ASKS_READERS, LAG_ASKS_LAYOUTS, LAG_ASKS_LAG } step;
	struct mp_buf page, after;
	struct lag_row *row;
	struct lag_position *position;
	size_t rows, rows_cap, positions, positions_cap;
	/* The open call has the positions of its group in this range. */
	size_t first, end;
	struct lag_topic *known; /* layouts, sorted by name */
	size_t topics, topics_cap;
	uint32_t *failed; /* groups that get no further calls */
	size_t failures, failed_cap;
};

void lag_survey_begin(struct lag_survey *, uint32_t home);
/*
 * Report the rows that are complete, and return the next call, whose parameters
 * the caller releases.  Return false when the home is done.
 */
bool lag_survey_next(struct lag_survey *, struct lag_call *);
/* Take the result of the call.  After -EPROTO or -ENOMEM, it has failed. */
int lag_survey_take(struct lag_survey *, struct mp_span result);
/*
 * Note that the call has failed.  The lag in its group stays unknown from now
 * on.  If the call was for readers or layouts, the home is done.
 */
void lag_survey_fail(struct lag_survey *);
/* Ask a group for no lag, because it is down.  Return 0 or -ENOMEM. */
int lag_survey_give_up(struct lag_survey *, uint32_t group);
void lag_survey_release(struct lag_survey *);

#endif

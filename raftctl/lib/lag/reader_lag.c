/*
 * reader_lag.c - add up and judge the lag of a reader.
 */
#include "raftctl/lib/lag/reader_lag.h"

#include <sys/param.h>

constexpr uint64_t DAY_MS = UINT64_C(24) * 3600 * 1000;
/*
 * The offsets of a consumer group expire after this time.  With a shorter one,
 * a reader that has crashed would get no warning under the default retention.
 */
constexpr uint64_t GONE_MS = 7 * DAY_MS;
/* A running `raftctl tail` commits once a day, even without new records. */
constexpr uint64_t OVERTAKEN_GONE_MS = 2 * DAY_MS;

void
lag_add(struct lag *sum, const struct lag *l)
{
	sum->records += l->records;
	sum->skipped += l->skipped;
	sum->lost += l->lost;
	sum->age_ms = MAX(sum->age_ms, l->age_ms);
	sum->percent = MAX(sum->percent, l->percent);
}

struct lag
lag_sum(const struct lag_row *r)
{
	struct lag sum = {};

	for (uint32_t i = 0; i < r->count; i++)
		lag_add(&sum, &r->position[i].lag);
	return sum;
}

enum lag_state
lag_judge(const struct lag *l, uint64_t idle_ms)
{
	if (idle_ms >= (l->lost > 0 ? OVERTAKEN_GONE_MS : GONE_MS))
		return LAG_GONE;
	if (l->lost > 0)
		return LAG_OVERTAKEN;
	return l->percent >= LAG_WARN_PERCENT ? LAG_AT_RISK : LAG_OK;
}

const char *
lag_state_name(enum lag_state state)
{
	static const char *const name[] = {[LAG_OK] = "ok",
	    [LAG_AT_RISK] = "at-risk",
	    [LAG_OVERTAKEN] = "overtaken",
	    [LAG_GONE] = "gone"};

	return name[state];
}

const char *
lag_kind_name(bool is_named)
{
	return is_named ? "reader" : "kafka";
}

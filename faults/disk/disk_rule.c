/*
 * disk_rule.c - delay, fail and corrupt calls.
 */
#include "faults/disk/disk_rule.h"

#include <errno.h>
#include <pthread.h>
#include <time.h>

#include "faults/disk/disk_random.h"

static struct {
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct disk_order rule; /* `calls` is 0 if there is no rule */
	uint64_t number;	/* incremented by each change of the rule */
	uint64_t drawn;
	bool is_off;
} rules = {
    .lock = PTHREAD_MUTEX_INITIALIZER,
    .changed = PTHREAD_COND_INITIALIZER,
};

void
rule_set(const struct disk_order *o)
{
	(void)pthread_mutex_lock(&rules.lock);
	rules.is_off = o->what == ORDER_LOSE;
	rules.rule = *o;
	if (o->what != ORDER_RULE)
		rules.rule.calls = 0;
	rules.number++;
	(void)pthread_cond_broadcast(&rules.changed);
	(void)pthread_mutex_unlock(&rules.lock);
}

/* Wait for `us` microseconds, or until rule_set() is called. */
static void
wait_us(uint64_t us)
{
	uint64_t number = rules.number;
	struct timespec end;

	(void)clock_gettime(CLOCK_REALTIME, &end);
	end.tv_sec += (time_t)(us / 1000000);
	end.tv_nsec += (long)(us % 1000000) * 1000;
	if (end.tv_nsec >= 1000000000) {
		end.tv_sec++;
		end.tv_nsec -= 1000000000;
	}
	while (rules.number == number &&
	       pthread_cond_timedwait(&rules.changed, &rules.lock, &end) == 0)
		continue;
}

int
rule_apply(unsigned calls, bool *is_corrupt)
{
	const struct disk_order *r = &rules.rule;
	int error = 0;

	(void)pthread_mutex_lock(&rules.lock);
	if ((r->calls & calls) != 0 &&
	    draw(r->seed, rules.drawn++) % ORDER_PPM < r->ppm) {
		if (r->rule == RULE_DELAY)
			wait_us(r->delay_us);
		else if (r->rule == RULE_FAIL)
			error = -EIO;
		else if (is_corrupt != NULL)
			*is_corrupt = true;
	}
	if (rules.is_off)
		error = -EIO;
	(void)pthread_mutex_unlock(&rules.lock);
	return error;
}

/*
 * plan_step.c - describe a step, and compute with sets of pods.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "raftd/operator/plan/plan_internal.h"

int
pods_last(unsigned pods)
{
	return pods == 0 ? NO_POD : 31 - __builtin_clz(pods);
}

bool
pods_are_majority(unsigned pods, unsigned voters)
{
	return pods_count(pods & voters) > pods_count(voters) / 2;
}

bool
step_choose(struct plan *p, enum step_kind kind, const char *reason,
    const char *format, ...)
{
	struct step *s = p->step;
	va_list ap;

	s->kind = kind;
	s->phase = p->phase;
	s->reason = reason;
	va_start(ap, format);
	(void)vsnprintf(s->text, sizeof(s->text), format, ap);
	va_end(ap);
	return true;
}

void
step_append(struct step *s, const char *format, ...)
{
	const size_t len = strlen(s->text);
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(s->text + len, sizeof(s->text) - len, format, ap);
	va_end(ap);
}

bool
step_wait_for_pods(struct plan *p, unsigned pods, const char *format, ...)
{
	const struct view *v = p->v;
	/* A pod needs some time to start, or to be replaced. */
	const unsigned broken = pods & v->pods & ~v->young;
	char purpose[128];
	va_list ap;

	/* A pod is not ready while one of its groups has no leader. */
	if (p->unsettled != NULL)
		return step_wait_for_group(p);
	va_start(ap, format);
	(void)vsnprintf(purpose, sizeof(purpose), format, ap);
	va_end(ap);
	if (broken == 0)
		return step_choose(p, STEP_WAIT, "PodStarting",
		    "wait for pod %s-%d %s", v->name, pods_last(pods), purpose);
	p->phase = PHASE_DEGRADED;
	return step_choose(p, STEP_BLOCKED, "PodDown", "wait for pod %s-%d %s",
	    v->name, pods_last(broken), purpose);
}

bool
step_wait_for_group(struct plan *p)
{
	const struct group_view *g = p->unsettled;

	if (g->loss != LOSS_UNKNOWN)
		return step_report_loss(p);
	if (g->is_changing)
		return step_choose(p, STEP_WAIT, "MembersChanging",
		    "wait until group %s has changed its members", g->name);
	p->phase = PHASE_DEGRADED;
	if (g->has_stranger)
		return step_choose(p, STEP_BLOCKED, "ForeignMember",
		    "group %s has a member that is not a pod of this cluster: "
		    "remove it with raftctl",
		    g->name);
	return step_choose(
	    p, STEP_BLOCKED, "NoLeader", "group %s has no leader", g->name);
}

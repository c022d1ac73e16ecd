/*
 * activity_curves.c - draw the last hour on the status page.
 *
 * A curve has one step per slot.  The steps fill the width, so the axis of a
 * new server covers less than an hour.
 */
#include "raftd/server/monitor/activity_curves.h"

#include <inttypes.h>
#include <math.h>

#define HEIGHT 40 /* units of the SVG view box */

enum curve { WRITES, READS, FAILED, LEADERLESS, SYNC, CURVES };

static const struct {
	const char *title, *unit;
	bool is_bad; /* any value above 0 is a problem */
} curve[CURVES] = {
    [WRITES] = {"Successful writes", " per s", false},
    [READS] = {"Successful reads", " per s", false},
    [FAILED] = {"Failed requests", " per s", true},
    [LEADERLESS] = {"Time without a leader", "%", true},
    [SYNC] = {"Disk sync, average", " ms", false},
};

void
curves_put_duration(struct mp_buf *b, uint64_t ns)
{
	uint64_t s = ns / 1000000000;

	if (s < 1)
		mp_put_fmt(b, "%" PRIu64 " ms", ns / 1000000);
	else if (s < 120)
		mp_put_fmt(b, "%" PRIu64 " s", s);
	else if (s < 7200)
		mp_put_fmt(b, "%" PRIu64 " min", s / 60);
	else
		mp_put_fmt(
		    b, "%" PRIu64 " h %" PRIu64 " min", s / 3600, s / 60 % 60);
}

/* Return the share without a leader of the slot's time that has passed. */
static double
leaderless_percent(
    const struct activity *a, unsigned index, const struct activity_slot *s)
{
	uint64_t ns = ACTIVITY_SLOT_NS;

	if (index + 1 == activity_slots(a))
		ns = (a->sampled_ns - a->start_ns) % ACTIVITY_SLOT_NS;
	if (ns == 0)
		return a->leader == 0 ? 100 : 0;
	return 100 * ((double)s->leaderless_ns / (double)ns);
}

static void
put_leaderless_total(struct mp_buf *b, const struct activity *a)
{
	uint64_t ns = 0;
	double seconds;

	for (unsigned i = 0; i < activity_slots(a); i++)
		ns += activity_slot(a, i, &seconds)->leaderless_ns;
	curves_put_duration(b, ns);
	mp_put_fmt(b, activity_slots(a) < ACTIVITY_SLOTS ? ", incl. startup"
							 : " in total");
}

static double
value_of(const struct activity *a, enum curve c, unsigned index)
{
	double seconds;
	const struct activity_slot *s = activity_slot(a, index, &seconds);

	switch (c) {
	case WRITES:
		return (double)s->grown[ACTIVITY_WRITES] / seconds;
	case READS:
		return (double)s->grown[ACTIVITY_READS] / seconds;
	case FAILED:
		return (double)s->grown[ACTIVITY_FAILED] / seconds;
	case LEADERLESS:
		return leaderless_percent(a, index, s);
	default:
		return (double)s->grown[ACTIVITY_SYNC_NS] / 1e6 /
		       fmax((double)s->grown[ACTIVITY_SYNCS], 1);
	}
}

static void
put_curve(struct mp_buf *b, const struct activity *a, enum curve c)
{
	unsigned count = activity_slots(a);
	double peak = 0, top;
	int y = HEIGHT;

	for (unsigned i = 0; i < count; i++)
		peak = fmax(peak, value_of(a, c, i));
	top = c == LEADERLESS || peak == 0 ? 100 : peak;
	mp_put_fmt(b, "<figure><figcaption>%s<br><b>", curve[c].title);
	if (peak == 0)
		mp_put_fmt(b, "none");
	else if (c == LEADERLESS)
		put_leaderless_total(b, a);
	else
		mp_put_fmt(b, peak < 10 ? "peak %.2g%s" : "peak %.0f%s", peak,
		    curve[c].unit);
	mp_put_fmt(b,
	    "</b></figcaption><svg%s viewBox=\"0 0 %u %d\" "
	    "preserveAspectRatio=none><path d=\"M0 %d",
	    curve[c].is_bad ? " class=alarm" : "", count, HEIGHT, HEIGHT);
	for (unsigned i = 0; i < count; i++) {
		/* Round up, so that a small value remains visible. */
		int next = HEIGHT - (int)ceil(value_of(a, c, i) / top * HEIGHT);

		if (next != y)
			mp_put_fmt(b, "H%uV%d", i, next);
		y = next;
	}
	mp_put_fmt(b, "H%uV%dZ\"/></svg><small><span>", count, HEIGHT);
	curves_put_duration(b, count < ACTIVITY_SLOTS
				   ? a->sampled_ns - a->start_ns
				   : ACTIVITY_SLOTS * ACTIVITY_SLOT_NS);
	mp_put_fmt(b, " ago</span><span>now</span></small></figure>");
}

void
curves_put(struct mp_buf *b, const struct activity *a)
{
	mp_put_fmt(b, "<h2>%s</h2><div class=curves>",
	    activity_slots(a) < ACTIVITY_SLOTS ? "Since this server started"
					       : "Last hour on this server");
	for (int c = 0; c < CURVES; c++)
		put_curve(b, a, (enum curve)c);
	mp_put_fmt(b, "</div>");
}

/*
 * count_load.c - count the load of each connection and user.
 */
#include "raftd/server/clients/connections/count_load.h"

#include <assert.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftd/fsm/fsm.h"

#define SAMPLE_NS UINT64_C(250000000)
/* A short command sends only a few requests, and all of them are samples. */
#define SAMPLE_FIRST 8

static_assert(LOAD_LEASES + FSM_TABLES == LOAD_FIGURES, "a figure per table");

/* ---- requests ------------------------------------------------------------ */

void
count_find_process(struct conn *c)
{
	char name[LOAD_PROGRAM_MAX + 1];
	struct ucred u;
	socklen_t len = sizeof(u);
	size_t n;

	/* The ID is 0 if the process is in another namespace. */
	if (!c->is_unix || c->pid != 0 ||
	    getsockopt(c->fd, SOL_SOCKET, SO_PEERCRED, &u, &len) < 0 ||
	    u.pid <= 0)
		return;
	c->pid = (uint32_t)u.pid;
	n = strlen(text_peek(name, sizeof(name), "/proc/%u/comm", c->pid));
	if (n > 1) /* omit the newline */
		load_set_program(c->program, mp_span(name, n - 1));
}

void
count_name_program(struct conn *c, struct mp_span name)
{
	if (c->pid == 0)
		load_set_program(c->program, name);
}

static void
omit_connect(struct meter *m)
{
	m->total[LOAD_CONNECTS] = 0;
	m->newer[LOAD_CONNECTS] = m->older[LOAD_CONNECTS] = 0;
}

/*
 * Return true for the methods with which raftctl surveys the cluster.  It opens
 * a connection to each replica, which must not make it the largest user.
 */
static bool
is_survey(struct mp_span method)
{
	return mp_span_skip(&method, "clients") ||
	       mp_span_skip(&method, "members") || mp_span_eq(method, "status");
}

void
count_sample(struct conn *c, const struct frame *f)
{
	struct recent_request r = {.method = ""};

	if (c->requests_total == 1)
		count_find_process(c);
	if (c->requests_total == 1 && is_survey(f->method))
		omit_connect(&c->meter);
	if (c->requests_total >= SAMPLE_FIRST)
		c->sample_ns = c->service->turn_ns + SAMPLE_NS;
	main_key_find(
	    host_machine(c->service->host), f->method, f->params, &r.key);
	/* A renewal or a goodbye says less than the request with a key. */
	if (r.key.len == 0 && c->recent.key.len > 0 &&
	    c->requests_total < SAMPLE_FIRST)
		return;
	memcpy(r.method, f->method.p, MIN(f->method.len, sizeof(r.method) - 1));
	c->recent = r;
}

void
service_count_read(struct service *s, uint64_t client, uint64_t ns)
{
	struct conn *c = conn_by_id(s, client);

	if (c != NULL)
		c->meter.total[LOAD_READ_MS] += ns;
}

static struct user_total *
get_user(const struct conn *c)
{
	return totals_get(
	    &c->service->totals, c->who, conn_get_origin(c), LOAD_USERS_MAX);
}

void
service_count_added(
    struct service *s, uint64_t client, const struct fsm_entries *added)
{
	const struct conn *c = conn_by_id(s, client);
	struct user_total *u = c != NULL ? get_user(c) : NULL;

	for (int i = 0; u != NULL && i < FSM_TABLES; i++) {
		double *charge = &u->load.figure[LOAD_LEASES + i];

		*charge = MAX(*charge + added->count[i], 0);
	}
}

/* ---- figures ------------------------------------------------------------- */

void
count_add_meter(const struct service *s, const struct meter *m, struct load *l)
{
	const double seconds =
	    (double)MAX(boot_ns() - s->older_ns, COUNT_PERIOD_NS) / 1e9;

	for (int f = 0; f < LOAD_TOTALS; f++) {
		const double unit = f == LOAD_READ_MS ? 1e6 : 1;

		l->figure[f] += (double)m->total[f] / unit;
		l->figure[LOAD_TOTALS + f] +=
		    (double)(m->total[f] - m->older[f]) / unit / seconds;
	}
}

/* Return the meter.  The connections of a gateway are not its client's. */
static struct meter
get_meter(const struct conn *c)
{
	struct meter m = c->meter;

	if (c->represents)
		omit_connect(&m);
	return m;
}

struct load
count_get_load(const struct conn *c)
{
	const struct meter m = get_meter(c);
	struct load l = {{0}};

	count_add_meter(c->service, &m, &l);
	l.figure[LOAD_CONNECTIONS] = !c->represents;
	l.figure[LOAD_OPEN] = c->requests;
	l.figure[LOAD_WATCHES] = host_client_watches(c->service->host, c->id);
	return l;
}

void
count_describe_user(struct user_total *u, const struct conn *c, double weight)
{
	const bool is_heaviest =
	    c->recent.method[0] != '\0' && weight >= u->recent_weight;

	if (is_heaviest) {
		u->recent = c->recent;
		u->recent_weight = weight;
	}
	if (!c->represents && c->program[0] != '\0' &&
	    (is_heaviest || u->program[0] == '\0'))
		memcpy(u->program, c->program, sizeof(u->program));
}

void
count_closed(struct conn *c)
{
	const struct meter m = get_meter(c);
	struct user_total *u = c->is_passed ? NULL : get_user(c);

	if (u == NULL)
		return;
	for (int f = 0; f < LOAD_TOTALS; f++) {
		u->meter.total[f] += m.total[f];
		u->meter.newer[f] += m.newer[f];
		u->meter.older[f] += m.older[f];
	}
	/* The last request with a key describes the closed connections. */
	count_describe_user(u, c, c->recent.key.len > 0);
}

/* ---- periods ------------------------------------------------------------- */

static void
copy_totals(struct meter *m)
{
	memcpy(m->older, m->newer, sizeof(m->older));
	memcpy(m->newer, m->total, sizeof(m->newer));
}

/* Reduce the charges for a table so that their sum is at most its size. */
static void
limit_charges(struct user_totals *t, enum load_figure f, double size)
{
	struct user_total *u = NULL;
	double sum = 0;

	while ((u = totals_next(t, u)) != NULL)
		sum += u->load.figure[f];
	while (sum > size && (u = totals_next(t, u)) != NULL)
		u->load.figure[f] *= size / sum;
}

void
count_end_period(struct service *s)
{
	struct user_total *u = NULL;
	struct fsm_entries entries;

	s->older_ns = s->newer_ns;
	s->newer_ns = s->turn_ns;
	for (uint32_t i = 0; i < s->slots; i++)
		if (s->slot[i] != NULL)
			copy_totals(&s->slot[i]->meter);
	while ((u = totals_next(&s->totals, u)) != NULL)
		copy_totals(&u->meter);
	host_count_entries(s->host, &entries);
	for (int i = 0; i < FSM_TABLES; i++)
		limit_charges(&s->totals, (enum load_figure)(LOAD_LEASES + i),
		    entries.count[i]);
}

/*
 * add_up_users.c - add up the connections and the gateways' reports by user.
 */
#include "raftd/server/clients/connections/add_up_users.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/lib/wire/gateway_users.h"
#include "raftd/server/clients/connections/count_load.h"

#define PEAK_NS UINT64_C(300000000000) /* a peak is kept for this long */

/* Return the weight by which a connection competes to describe its user. */
static double
weigh_requests(struct load l)
{
	l.figure[LOAD_CONNECTIONS] = l.figure[LOAD_CONNECTS_PER_S] = 0;
	for (int f = LOAD_OF_CONNECTION; f < LOAD_FIGURES; f++)
		l.figure[f] = 0;
	return load_get_weight(&l);
}

static bool
add_closed(struct user_totals *sums, struct service *s)
{
	struct user_total *u = NULL, *sum;

	while ((u = totals_next(&s->totals, u)) != NULL) {
		sum = totals_get(sums, u->who, u->from, SIZE_MAX);
		if (sum == NULL)
			return false;
		sum->load = u->load;
		count_add_meter(s, &u->meter, &sum->load);
		sum->recent = u->recent;
		if (u->recent.method[0] != '\0')
			sum->recent_weight = weigh_requests(sum->load);
		memcpy(sum->program, u->program, sizeof(sum->program));
	}
	return true;
}

static bool
add_open(struct user_totals *sums, const struct service *s)
{
	for (uint32_t i = 0; i < s->slots; i++) {
		struct conn *c = s->slot[i];
		struct user_total *sum;
		struct load l;

		if (c == NULL || c->is_passed)
			continue;
		sum = totals_get(sums, c->who, conn_get_origin(c), SIZE_MAX);
		if (sum == NULL)
			return false;
		l = count_get_load(c);
		load_add(&sum->load, &l);
		count_describe_user(sum, c, weigh_requests(l));
	}
	return true;
}

static bool
add_gateway(struct user_totals *sums, const struct service *s, bool is_kafka)
{
	const enum load_figure connections =
	    is_kafka ? LOAD_KAFKA_CONNECTIONS : LOAD_GATEWAY_CONNECTIONS;
	const struct mp_buf *report = NULL;
	struct mp_cur cur;
	char who[ACCESS_WHO_MAX], from[USER_FROM_MAX];
	struct gateway_user u;
	struct user_total *sum;
	uint32_t count;

	if (s->opt.get_gateway_users != NULL)
		report = s->opt.get_gateway_users(s->opt.gateway_ctx, is_kafka);
	if (report == NULL || report->len == 0)
		return true;
	cur = mp_cur(report->data, report->len);
	if (mp_read_array(&cur, &count) < 0)
		return true;
	while (gateway_user_read(&cur, &u) == 0) {
		(void)snprintf(who, sizeof(who), "%.*s", (int)u.who.len,
		    (const char *)u.who.p);
		(void)snprintf(from, sizeof(from), "%.*s", (int)u.from.len,
		    (const char *)u.from.p);
		sum = totals_get(sums, who, from, SIZE_MAX);
		if (sum == NULL)
			return false;
		sum->load.figure[LOAD_CONNECTIONS] += (double)u.connections;
		sum->load.figure[connections] += (double)u.connections;
		sum->load.figure[LOAD_KAFKA_GROUPS] += (double)u.groups;
		if (u.program.len > 0)
			load_set_program(sum->program, u.program);
	}
	return true;
}

bool
users_add_up(struct service *s, struct user_totals *sums)
{
	return add_closed(sums, s) && add_open(sums, s) &&
	       add_gateway(sums, s, false) && add_gateway(sums, s, true);
}

void
users_note_peaks(struct service *s)
{
	struct user_totals sums = {0};
	struct user_total *sum = NULL, *u = NULL;

	while ((u = totals_next(&s->totals, u)) != NULL)
		if (s->turn_ns - u->peak_ns > PEAK_NS)
			u->load.figure[LOAD_PEAK] = 0;
	(void)users_add_up(s, &sums);
	while ((sum = totals_next(&sums, sum)) != NULL) {
		const double weight = load_get_weight(&sum->load);

		if (weight < LOAD_NOTABLE ||
		    weight < sum->load.figure[LOAD_PEAK])
			continue;
		u = totals_get(&s->totals, sum->who, sum->from, LOAD_USERS_MAX);
		if (u == NULL)
			break;
		u->load.figure[LOAD_PEAK] = weight;
		u->peak_ns = s->turn_ns;
	}
	totals_release(&sums);
}

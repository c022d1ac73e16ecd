/*
 * count_load.h - count the load of each connection and user.
 *
 * A request only adds to the totals of its connection.  Once per period, all
 * totals are copied, and a rate is the increase since the older of two copies.
 * When a connection closes, its counts move to service.totals.
 *
 * The replicated tables do not record who has created an entry.  A user is
 * therefore charged with the entries that its commands have added, minus those
 * that they have removed.  Entries also expire, so the charges shrink in
 * proportion whenever they exceed the size of the table.
 */
#ifndef RAFTD_SERVER_CLIENTS_CONNECTIONS_COUNT_LOAD_H
#define RAFTD_SERVER_CLIENTS_CONNECTIONS_COUNT_LOAD_H

#include "raftd/server/clients/connections/connection.h"

#define COUNT_PERIOD_NS UINT64_C(2000000000)

static inline void
count_request(struct conn *c, const struct frame *f)
{
	c->meter.total[LOAD_REQUESTS]++;
	c->meter.total[LOAD_BYTES] += f->call.len;
}

/* Note the method and key of a request, and choose the time for the next. */
void count_sample(struct conn *, const struct frame *);
/* Find the process at a Unix socket.  Its name replaces that in the hello. */
void count_find_process(struct conn *);
/* Note the name that a client has given itself in its hello. */
void count_name_program(struct conn *, struct mp_span name);
void count_closed(struct conn *);
void count_end_period(struct service *);

/* Add the totals and rates of a meter. */
void count_add_meter(
    const struct service *, const struct meter *, struct load *);
/* Return the figures of an open connection. */
struct load count_get_load(const struct conn *);
/* Name a user's program and recent request after its heaviest connection. */
void count_describe_user(
    struct user_total *, const struct conn *, double weight);

#endif

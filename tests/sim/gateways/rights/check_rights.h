/*
 * check_rights.h - compare requests and entries with the rights.
 *
 * The table of users must allow a write at its place in the log.  It must allow
 * a response or an event at some entry that is not older than the data, nor
 * than the start of the request.  Serializable reads and watches start at the
 * state of their node.
 *
 * The access file of the node must allow a request at some time since its
 * start.  For an event, that time is not before the commit of the change.  The
 * same holds for the stored rules that the node may enforce, see check_rules.h.
 *
 * A refusal is wrong if all have allowed the request all the time.  A
 * gateway process can also refuse by the copy that it had at the start.
 */
#ifndef TESTS_SIM_GATEWAYS_RIGHTS_CHECK_RIGHTS_H
#define TESTS_SIM_GATEWAYS_RIGHTS_CHECK_RIGHTS_H

#include "tests/sim/gateways/rights/rights.h"

/* What a response or an event reveals. */
struct revealed {
	unsigned zones; /* of its keys and values */
	uint64_t rev;	/* the highest revision that it names */
};

/* Apply the next committed entry of group 1, and check its effects. */
void check_rights_entry(
    struct rights *, struct fsm_command *, struct mp_span payload);

void check_request_start(struct rights *, struct request *);
void check_request_served(struct rights *, struct request *, struct revealed);
void check_request_denied(struct rights *, struct request *);
/* The gateway has ended a stream because its user has lost some permission. */
void check_request_revoked(struct rights *, struct request *);

void check_watch_event(struct rights *, struct request *, struct revealed);
/* A Fetch has returned the record of the request `id`. */
void check_fetched_record(struct rights *, struct request *, uint64_t id);
/* A worker has got a job that was sent at this time, or none if it is 0. */
void check_taken_job(struct rights *, struct request *, uint64_t sent_ns);
/* Return true if the watch lacks an event of the entries up to `index`. */
bool watch_is_behind(
    const struct rights *, const struct request *, uint64_t index);

/*
 * Check a login that began at the entry `since`, and set token->secret.  Return
 * false if several secrets were in use since then.
 */
bool check_login(
    struct rights *, unsigned user, uint64_t since, struct token *);

/* Return the index of the last entry that the node has applied. */
uint64_t node_applied(const struct rights *, unsigned node);

/* Check the result of a Kafka login that began after the entry `since`. */
void check_kafka_login(
    struct rights *, const struct request *, uint64_t since, bool is_accepted);

#endif

/*
 * send_request.h - send a request through its interface, and pass the response
 * to check_rights.h.
 */
#ifndef TESTS_SIM_GATEWAYS_RIGHTS_SEND_REQUEST_H
#define TESTS_SIM_GATEWAYS_RIGHTS_SEND_REQUEST_H

#include "raftctl/lib/base/text/base64.h"
#include "tests/sim/gateways/rights/rights.h"

#define LEASE_S 3
/* Time that an open watch gets for the changes that its node has applied. */
#define CATCH_UP_NS (90 * SIM_S)

struct base64_text {
	char s[BASE64_LEN(NAME_LEN_MAX) + 1];
};

static inline struct base64_text
in_base64(const char *name)
{
	struct base64_text t = {{0}};

	base64_encode((const uint8_t *)name, strlen(name), t.s);
	return t;
}

/* Return the lease that a grant has created, otherwise 0. */
uint64_t gateway_request(struct rights *, struct task *, struct request *);
uint64_t raftd_request(struct rights *, struct task *, struct request *);
/*
 * Watch until the time `until`, and then until the watch has caught up.  Return
 * false if it remains open, but lacks events.
 */
bool gateway_watch(
    struct rights *, struct task *, struct request *, uint64_t until);
bool raftd_watch(
    struct rights *, struct task *, struct request *, uint64_t until);
/* Set the node of a request to the leader of its topic, if that is known. */
void kafka_choose_node(struct rights *, struct task *, struct request *);
/* Send a put as Produce, and a read or a watch as Fetch. */
void kafka_send_request(struct rights *, struct task *, struct request *);
/* Do the same on the connection of a client.  Return the error code. */
struct kafka_client;
int kafka_send_on(struct rights *, struct kafka_client *, struct request *);
/* Connect a new client to q->node, and log in with q->token.password. */
bool kafka_log_in(
    struct rights *, struct kafka_client *, const struct request *q);
/* Log in with token->password.  After a failure, the token is empty. */
void gateway_login(struct rights *, struct task *, const struct request *as,
    struct token *token);

#endif

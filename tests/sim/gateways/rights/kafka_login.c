/*
 * kafka_login.c - log in as a Kafka client, with the mechanism PLAIN.
 */
#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/gateways/kafka/requests.h"
#include "tests/sim/gateways/processes.h"
#include "tests/sim/gateways/rights/check_rights.h"
#include "tests/sim/gateways/rights/ledger.h"
#include "tests/sim/gateways/rights/send_request.h"

static int
send_for_code(struct kafka_client *c, unsigned node)
{
	if (!kafka_send(c, (int)node) ||
	    !kafka_receive(c, (int)node, REQUEST_MS, NULL))
		return NO_ANSWER;
	return kt_i16(&c->in);
}

bool
kafka_log_in(struct rights *r, struct kafka_client *c, const struct request *q)
{
	const uint64_t since = r->ledger->last;
	char message[64];
	const int len = snprintf(message, sizeof(message), "%cu%u%cp%" PRIu64,
	    0, q->user, 0, q->token.password);
	int error;

	snprintf(c->who, sizeof(c->who), "%s", WITHOUT_CERTIFICATE);
	kafka_begin(c, API_SASL_HANDSHAKE, 1, false);
	kafka_put_text(c, "PLAIN");
	if (send_for_code(c, q->node) != KAFKA_NONE)
		return false;
	kafka_begin(c, API_SASL_AUTHENTICATE, 1, false);
	kt_put_i32(&c->out, len);
	mp_put_raw(&c->out, message, (size_t)len);
	error = send_for_code(c, q->node);
	if (error == KAFKA_NONE || error == KAFKA_SASL_AUTHENTICATION_FAILED)
		check_kafka_login(r, q, since, error == KAFKA_NONE);
	return error == KAFKA_NONE;
}

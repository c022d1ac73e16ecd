/*
 * log_requests.c - write the log lines that name a client.
 */
#include "raftd/server/clients/log_requests.h"

#include <stdio.h>

void
log_name_sender(const struct conn *c, char sender[LOG_SENDER_MAX])
{
	char who[4 * ACCESS_WHO_MAX];

	(void)snprintf(sender, LOG_SENDER_MAX, "who=%s from=%s",
	    log_quote(who, sizeof(who), c->who), conn_get_address(c));
}

void
log_slow_request(struct conn *c, const struct request_times *spent)
{
	char sender[LOG_SENDER_MAX], key[4 * MAIN_KEY_MAX + 8];
	char fields[sizeof(sender) + sizeof(key) + 8];

	log_name_sender(c, sender);
	(void)snprintf(fields, sizeof(fields), " %s key=%s", sender,
	    log_quote_bytes(
		key, sizeof(key), mp_span(spent->key.bytes, spent->key.len)));
	host_log_slow(c->service->host, spent, fields);
}

/*
 * raftd_client.h - a model of the client library with one server.
 *
 * It follows raftctl/lib/client/client.h: retries, sessions, cancelling before
 * the deadline, unknown outcomes and notifications.  It connects without delay.
 */
#ifndef TESTS_SIM_GATEWAYS_RAFTD_CLIENT_H
#define TESTS_SIM_GATEWAYS_RAFTD_CLIENT_H

#include "raftd/gateway_common/process_env.h"
#include "tests/sim/gateways/raftd_service.h"

struct raftd_client;

/* `hello.who` must outlive the client.  `stalled_until` can be NULL. */
struct raftd_client *raftd_client_new(
    struct world *, const struct raftd_hello *, const uint64_t *stalled_until);
void raftd_client_on_notify(struct raftd_client *, client_notify_cb *, void *);
/* The callbacks of pending calls are not called. */
void raftd_client_free(struct raftd_client *);
void raftd_client_call(struct raftd_client *, const struct upstream_call *);
void raftd_client_abandon(void *handle, bool is_certain);
size_t raftd_client_pending(const struct raftd_client *);

#endif

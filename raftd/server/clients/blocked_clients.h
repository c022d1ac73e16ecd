/*
 * blocked_clients.h - shut out the clients that an administrator has blocked.
 *
 * Each request on a connection that block_check() has marked gets an error.
 * After a refusal, the connection is not read until the next step.
 *
 * No block applies to a client with the right `admin`.  If everybody has that
 * right, only root counts as an administrator.  No block applies to the
 * server's own account either, or to the gateways, which shut out their clients
 * themselves.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_CLIENTS_BLOCKED_CLIENTS_H
#define RAFTD_SERVER_CLIENTS_BLOCKED_CLIENTS_H

#include "raftd/server/clients/connections/connection.h"

/* Mark and pause a new connection if it is blocked.  Its name must be known. */
void blocked_check_new(struct conn *);
/* Take the next step for the marked connections.  Return the next deadline. */
uint64_t blocked_tick(struct service *);
/* Refuse the request of a marked connection.  Return false if it is free. */
bool blocked_refuse(struct conn *, const struct frame *);
/* Wait for the next step if the last read has led to a refusal. */
void blocked_pause(struct conn *);
/* Answer clients.blocks. */
void blocked_list(struct conn *, const struct frame *);
/* Refuse a useless or harmful clients.block, and then return true. */
bool blocked_object(struct conn *, const struct frame *);

#endif

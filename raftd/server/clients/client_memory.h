/*
 * client_memory.h - return the memory of past clients to the kernel.
 *
 * malloc(3) cannot tell cheaply how much of a large heap is free.  This module
 * therefore estimates what the connections and their buffers take.
 */
#ifndef RAFTD_SERVER_CLIENTS_CLIENT_MEMORY_H
#define RAFTD_SERVER_CLIENTS_CLIENT_MEMORY_H

struct service;

/* Call this in each turn of the event loop. */
void client_memory_tick(const struct service *);

#endif

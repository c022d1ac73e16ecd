/*
 * print_clients.h - print the rows of rank_clients.h.
 */
#ifndef RAFTCTL_COMMAND_CLIENTS_PRINT_CLIENTS_H
#define RAFTCTL_COMMAND_CLIENTS_PRINT_CLIENTS_H

#include "raftctl/lib/program/output/output.h"

/* Print the first `max` users. */
void print_users(enum output_format, json_t *users, size_t max);
void print_connections(enum output_format, json_t *connections);

#endif

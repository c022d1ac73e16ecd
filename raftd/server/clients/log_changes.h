/*
 * log_changes.h - log who changes which keys, for the setting log-changes.
 *
 * Each key or range that a command can change has two lines: "asked" before the
 * command is executed, and "outcome" afterwards.  service_flush() waits for all
 * lines of a turn together.
 *
 * The functions implement host_env.change_begin and change_end.
 */
#ifndef RAFTD_SERVER_CLIENTS_LOG_CHANGES_H
#define RAFTD_SERVER_CLIENTS_LOG_CHANGES_H

#include "raftd/server/clients/service.h"

void *log_change_begin(struct service *, uint64_t client, const struct frame *);
void log_change_end(void *change, enum wire_status, struct mp_span params,
    struct mp_span result);

#endif

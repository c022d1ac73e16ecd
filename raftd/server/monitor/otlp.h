/*
 * otlp.h - write spans in the JSON encoding of OTLP, the protocol of
 * OpenTelemetry.
 *
 * Each line is one message TracesData, as in the specification "OpenTelemetry
 * Protocol File Exporter".  IDs are hexadecimal, enums are numbers, and 64-bit
 * integers are strings.
 *
 * NOTE: the Collector identifies a file by its first 1000 bytes, so the first
 * span ID must be within these bytes.
 *
 * Pure: no clock, no files.
 */
#ifndef RAFTD_SERVER_MONITOR_OTLP_H
#define RAFTD_SERVER_MONITOR_OTLP_H

#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/host/requests/span.h"

/* Append the start of a line, which describes the server and its group. */
void otlp_put_head(
    struct mp_buf *, const char *name, const char *version, uint32_t group);
/* Append a line.  A span's time plus offset_ns is the time since 1970. */
void otlp_put_line(struct mp_buf *, struct mp_span head, const struct span *,
    size_t count, uint64_t offset_ns);

#endif

/*
 * refusal_log.h - report failed TLS handshakes to raftd's log.
 *
 * Clients and port probes retry often, so the same line appears only once per
 * minute.
 */
#ifndef RAFTD_GATEWAY_COMMON_OS_REFUSAL_LOG_H
#define RAFTD_GATEWAY_COMMON_OS_REFUSAL_LOG_H

#include <stdint.h>

#define REFUSAL_LINES_MAX 32 /* per minute; further refusals are not logged */

struct conn;

/* The recent lines.  The struct is zero at first. */
struct refusal_log {
	struct refusal_line {
		char text[256];
		uint64_t expires_ns;
	} line[REFUSAL_LINES_MAX];
};

void refusal_log_add(
    struct refusal_log *, const struct conn *, const char *why);

#endif

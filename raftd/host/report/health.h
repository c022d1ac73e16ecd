/*
 * health.h - whether a server can serve requests, and which problems it has.
 * The status, the metrics and the --http pages report this information.
 */
#ifndef RAFTD_HOST_REPORT_HEALTH_H
#define RAFTD_HOST_REPORT_HEALTH_H

#include <stdbool.h>
#include <stdint.h>

#include "raftd/host/host.h"
#include "raftd/host/report/table_report.h"

#define HEALTH_PROBLEMS_MAX (13 + FIXED_TABLES_MAX)

/* The kinds of problems, as bits.  A probe can ask to ignore some of them. */
enum health_kind {
	HEALTH_OWN = 1 << 0,	 /* none of the following */
	HEALTH_CLUSTER = 1 << 1, /* only other servers can end the problem */
	HEALTH_NOSPACE = 1 << 2,
	HEALTH_CORRUPT = 1 << 3,
};

struct host_health {
	/* the server can serve requests */
	bool ready;
	/* it is ready, has the committed entries, and can store and vote */
	bool in_sync;
	uint64_t leader; /* ID of the leader; 0: unknown */
	const char *problem[HEALTH_PROBLEMS_MAX];   /* current problems */
	enum health_kind kind[HEALTH_PROBLEMS_MAX]; /* of each problem */
	unsigned problems;
	const char *warning; /* a problem that will occur soon, or NULL */
	/* The same for certificates.  The status has their days instead. */
	const char *certificate_warning;
	const char *table_warning[FIXED_TABLES_MAX]; /* nearly full tables */
	unsigned table_warnings;
	/* The sentences about tables point here, so do not copy the struct. */
	char table_text[FIXED_TABLES_MAX][TABLE_TEXT_MAX];
};
void host_health(const struct host *, struct host_health *);

/* Return false if the server is the only member, and needs no links. */
bool health_has_peers(const struct host *);
/* Return why one of the host's two certificates is refused now, or NULL. */
const char *health_find_flaw(
    const struct host *, const struct host_certificate *);
bool health_is_renewal_due(
    const struct host *, const struct host_certificate *);

struct host_store {
	uint64_t bytes;
	uint64_t limit; /* without a limit, the memory of the server */
};
struct host_store host_store(const struct host *);

#endif

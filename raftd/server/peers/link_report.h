/*
 * link_report.h - remember, log and report why connections between servers
 * fail.
 *
 * A server records each failed attempt to connect to a member, and each
 * connection that it refuses.  The log gets one line per cause and minute.  The
 * method `status` returns the latest causes.
 *
 * Threads: the event thread.
 *
 * Format: the keys `links` and `refused` in raftrpc(5).
 */
#ifndef RAFTD_SERVER_PEERS_LINK_REPORT_H
#define RAFTD_SERVER_PEERS_LINK_REPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/base/shares/user_counts.h"
#include "raftctl/lib/wire/mp.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/net.h"
#include "raftd/server/peers/link_advice.h"

/* ---- connections from this server -------------------------------------- */

/* The last failure at one address of a member. */
struct link_failure {
	char address[HOST_ADDR_MAX];
	char ip[INET6_ADDRSTRLEN]; /* address of a host name, or "" */
	char cause[LINK_CAUSE_MAX];
	enum wire_reason reason;
	bool is_loopback; /* `ip` is a loopback address, but should not be */
};

struct link_report {
	uint64_t id;
	uint32_t group;
	bool is_up;	  /* this server is connected to the member */
	bool has_inbound; /* the member is connected to this server */
	/* That connection has had input since this server's own has failed.
	 * After a power loss, it stays open but silent. */
	bool is_heard;
	uint64_t changed_ns; /* last change of is_up or has_inbound */
	struct link_failure failure[2]; /* one for each possible address */
	struct log_recent logged;
};

void link_report_init(struct link_report *, uint32_t group, uint64_t id);
void link_report_up(struct link_report *, const struct net_addr *);
void link_report_inbound(struct link_report *, bool has_inbound);
/*
 * Record and log a failure at the member's first or second address.  `resolved`
 * is the result of the name lookup; its length is 0 if there was none.
 */
void link_report_failure(struct link_report *, bool is_second,
    const struct net_addr *, const struct net_sock *resolved, enum wire_reason,
    const char *cause);
/* Append the state of the link to the member's first or second address. */
void link_report_put(const struct link_report *, bool is_second,
    const struct net_addr *, struct mp_buf *);

/* ---- connections to this server ---------------------------------------- */

/* Number of origins to remember.  A new origin replaces the oldest one. */
#define REFUSALS_MAX 16

/* Repeated refusals of connections from one origin. */
struct refusal {
	uint64_t id; /* ID that the other server claims; 0: unknown */
	char address[HOST_ADDR_MAX]; /* address that it claims, or "" */
	char from[USERS_NAME_MAX];
	char cause[LINK_CAUSE_MAX];
	uint64_t first_ns, until_ns; /* report the refusal until until_ns */
};

struct refusals {
	uint32_t group;
	uint64_t keep_ns; /* how long a refusal is reported */
	struct refusal refusal[REFUSALS_MAX];
	struct log_recent logged;
};

void refusals_init(struct refusals *, uint32_t group, uint64_t election_ns);
/*
 * Record and log a refusal.  `hello` is NULL if the other side has not sent
 * one.  If `is_expected` is set, only log the refusal.
 */
void refusals_add(struct refusals *, const char *from,
    const struct host_hello *hello, const char *cause, bool is_expected);
/* Forget the refusals of a server, because it has now been accepted. */
void refusals_clear(
    struct refusals *, const char *from, const struct host_hello *);
/* Append the array of recent refusals. */
void refusals_put(const struct refusals *, struct mp_buf *);

#endif

/*
 * policy.h - the blocks and the stored access rules on their way from the first
 * process of a server to the others.
 *
 * The first process repeats a message until the other process confirms it.
 * These functions use neither sockets nor clocks, so that the simulator can
 * call them.  If the rules cannot be parsed, the errtext gets the cause.
 */
#ifndef RAFTD_SERVER_CHILDREN_POLICY_H
#define RAFTD_SERVER_CHILDREN_POLICY_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/records/blocks.h"
#include "raftctl/lib/wire/mp.h"
#include "raftd/server/children/root_users.h"

struct errtext;
struct host;
struct rule_set;

/* The time after which a message is repeated, unless it is confirmed. */
#define POLICY_REPEAT_NS UINT64_C(2000000000)

struct policy_message {
	uint64_t serial; /* grows with each change; 0: there is no message */
	struct mp_buf bytes;
};

/* The serials that one process has got and confirmed. */
struct policy_link {
	uint64_t sent, confirmed;
	uint64_t sent_ns;
};

/* The progress of the slowest process. */
enum policy_state { POLICY_UNSENT, POLICY_SENT, POLICY_ENFORCED };

/* The state of the first process. */
struct policy {
	struct blocks blocks, former_blocks;
	uint64_t blocks_rev;	/* of the stored list; 0: there is none */
	uint64_t rules_version; /* as group 1 has last reported it */
	struct root_users roots;
	struct policy_message message; /* for the groups */
	struct policy_message packet;  /* for the gateways */
	bool is_packed;		       /* both messages are up to date */
	bool is_durable;	       /* see struct stored_rules */
};

enum { POLICY_NEW_RULES = 1, POLICY_NEW_BLOCKS = 2 };

/*
 * After each turn of group 1, update the policy and the rule set of the first
 * process.  Return the changes, which the caller must enforce at once.
 */
unsigned policy_take(
    struct policy *, struct host *, struct rule_set *, struct errtext *);
/* Then update the messages. */
void policy_pack(struct policy *, const struct host *, const struct rule_set *);
/* After sending them, set the version that the status reports. */
void policy_report(const struct policy *, struct host *,
    const struct rule_set *, enum policy_state);
void policy_release(struct policy *);
/*
 * Read a message in the process of a group.  An empty one makes the rules
 * unknown.  Return the serial to confirm after they are enforced, or 0.
 */
uint64_t policy_follow(struct mp_span message, struct rule_set *,
    struct blocks *, struct mp_span *roots, struct errtext *);

static inline bool
policy_is_due(const struct policy_link *l, uint64_t serial, uint64_t now_ns)
{
	return l->sent != serial ||
	       (l->confirmed != serial &&
		   now_ns >= l->sent_ns + POLICY_REPEAT_NS);
}

static inline enum policy_state
policy_get_state(const struct policy_link *l, uint64_t serial)
{
	return l->confirmed == serial ? POLICY_ENFORCED
	       : l->sent == serial    ? POLICY_SENT
				      : POLICY_UNSENT;
}

#endif

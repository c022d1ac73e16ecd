/*
 * swarm.h - the properties of a run, which the seed determines.
 *
 * Each seed selects its own cluster, rates and set of faults.  If all faults
 * happened in every run, they would hide bugs that need a quiet phase.  Each
 * property ("knob") has a name, is printed, and can be set with `--set name=n`.
 * Shrinking uses this too.
 */
#ifndef TESTS_SIM_SWARM_H
#define TESTS_SIM_SWARM_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#define SIM_SERVERS_MAX 16
#define SIM_CLIENTS_MAX 32
#define SWARM_OVERRIDES_MAX 128
#define SWARM_DROPS_MAX 4096
/* Entries per message with slow disks.  With one, a member may not catch up,
 * because the leader also writes entries to measure these disks. */
#define SWARM_SLOW_ENTRIES_MIN 2

/*
 * Faults of the nemesis.  Their order affects the faults that a seed selects.
 */
enum fault {
#define FAULT(name, text, beyond, weight) FAULT_##name,
#include "tests/sim/faults.def"
#undef FAULT
	FAULT_COUNT
};
const char *fault_name(enum fault);
/* Return FAULT_COUNT if no fault has this name. */
enum fault fault_by_name(const char *);

enum profile {
	PROFILE_NORMAL,	  /* all guarantees must hold */
	PROFILE_BEYOND,	  /* more faults: raftd may halt, but must stay safe */
	PROFILE_GATEWAYS, /* several groups, see gateways/world.h */
	PROFILE_JOBS, /* the same, with job queues instead of gateway clients */
	PROFILE_WATCHES, /* the same, with streams of etcd's Watch */
	PROFILE_CALLS,	 /* the same, with bursts of etcd's calls */
	PROFILE_RULES,	 /* the same, with stored access rules */
	PROFILE_ADMIN,	 /* damage and an administrator, see admin/admin.h */
	PROFILE_COUNT
};

const char *profile_name(enum profile);

struct swarm {
#define KNOB(name) uint64_t name;
#include "tests/sim/knobs.def"
#undef KNOB
};

struct swarm_override {
	char name[32];
	uint64_t value;
};

struct swarm_options {
	uint64_t seed;
	enum profile profile;
	struct swarm_override set[SWARM_OVERRIDES_MAX];
	unsigned set_count;
	uint64_t without; /* disabled faults, one bit each */
	/* Numbers of the nemesis steps to omit. */
	uint32_t drop[SWARM_DROPS_MAX];
	unsigned drop_count;
};

void swarm_draw(struct swarm *, const struct swarm_options *);
void swarm_print(const struct swarm *, const struct swarm_options *, FILE *);
bool swarm_knob(const char *name); /* return true if it exists */
bool swarm_get(const struct swarm *, const char *name, uint64_t *);
/*
 * Set a knob, or replace its earlier value.  Return false if there are too
 * many.
 */
bool swarm_set(struct swarm_options *, const char *name, uint64_t value);
bool swarm_dropped(const struct swarm_options *, uint32_t step);

#endif

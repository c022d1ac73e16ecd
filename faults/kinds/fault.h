/*
 * fault.h - the kinds of faults, and how each begins and ends.
 *
 * struct lab_faults contains a lab and its active faults.  A fault is written
 * to the journal before it begins, and removed from the journal after it has
 * ended.  Any process that reads the journal can therefore end all faults, even
 * if the process that injected them has died.  Undo functions are idempotent,
 * and do nothing for a fault that did not begin.
 *
 * Each kind of fault has a row in the table of kinds.c.  Network faults are
 * applied together: net_render() creates all firewall rules from the journal.
 *
 * These functions are not thread-safe.  faults_lock() prevents other processes
 * from changing the faults of the lab.
 */
#ifndef FAULTS_KINDS_FAULT_H
#define FAULTS_KINDS_FAULT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "faults/lab/lab.h"
#include "faults/lab/links.h"
#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/program/command_table.h"

#define FAULTS_MAX 64 /* active faults per lab */
#define PPM 1000000u  /* probabilities are in parts per million */

/*
 * The order in which `heal` ends faults.  A frozen disk comes first, because it
 * blocks every process that accesses it.
 */
enum undo_order {
	UNDO_THAW,
	UNDO_CONTINUE,
	UNDO_LIMIT,
	UNDO_NETWORK,
	UNDO_START,
	UNDO_MEMBERS, /* needs a majority */
	UNDO_ORDERS,
};

struct fault;
struct lab_faults;

struct kind {
	COMMAND_TEXTS;
	enum undo_order order;
	/* true if the fault affects the process of its server; a server can
	 * have only one fault with this flag at a time */
	bool hits_process;
	int (*parse)(const struct lab *, struct fault *, int argc,
	    char *const argv[], struct errtext *);
	/* apply() can be called again for an active fault, and undo() can be
	 * called for a fault that has ended. */
	int (*apply)(struct lab_faults *, struct fault *, struct errtext *);
	int (*undo)(struct lab_faults *, struct fault *, struct errtext *);
};

struct fault {
	uint64_t id;
	const struct kind *kind;
	struct links links; /* affected links of a network fault */
	unsigned server;    /* ID of the affected server, or 0 */
	uint64_t since_ms, until_ms;
	uint64_t delay_us, jitter_us, ppm, rate_bits;
	bool by_port;	/* affects only packets to the peer port */
	bool same_boot; /* the fault began after the last boot of the machine */
	bool ending;	/* the fault is ending; net_render() ignores it */
	pid_t target;	/* process of the affected server */
	uint64_t target_start;
	pid_t helper; /* a process that maintains the fault */
	uint64_t helper_start;
	pid_t owner; /* the process that will end the fault, or 0 */
	uint64_t owner_start;
	char mechanism[32];
	char detail[128];
	char word[64];	       /* an argument, such as a system call */
	char undo[PATH_MAX];   /* name of the object that undo() removes */
	char before[PATH_MAX]; /* previous state, for undo() */
};

struct lab_faults {
	struct lab lab;
	int lock_fd; /* -1: not locked */
	uint64_t next_id;
	unsigned count;
	struct fault fault[FAULTS_MAX];
};

/* ---- begin and end faults: apply_faults.c -------------------------------- */

/* Lock the lab and read its journal.  -EBADMSG: the journal is damaged. */
int faults_lock(struct lab_faults *, struct errtext *);
void faults_unlock(struct lab_faults *);

/*
 * Begin the fault "KIND ARGS...", and print its event.  for_ms is the planned
 * duration, or 0 if the fault has no planned end.  is_owned means that the
 * calling process will end the fault.  After an error, nothing has changed.
 * -EINVAL: invalid arguments.  -EPERM: the fault needs root or --really.
 * -EBUSY: the fault is not possible now.  -ENOTSUP: the lab or the kernel does
 * not support the fault.
 */
int fault_begin(const struct lab *, int argc, char *const argv[],
    uint64_t for_ms, bool is_owned, uint64_t *id, struct errtext *);
/* Check the arguments of a fault without beginning it. */
int fault_check(
    const struct lab *, int argc, char *const argv[], struct errtext *);
/* End a fault.  If the fault has already ended, return 0. */
int fault_end(const struct lab *, uint64_t id, struct errtext *);
/* A filter for faults.  A field that is 0 or NULL matches every fault. */
struct fault_filter {
	uint64_t id;
	unsigned server;
	const char *kind;
	pid_t owner;
	uint64_t owner_start;
};
int fault_end_all(const struct lab *, const struct fault_filter *, bool sweep,
    unsigned *ended, struct errtext *);
/* Remove the firewall rules of a deleted lab, see lab_open_deleted(). */
int fault_remove_rules(const struct lab *, struct errtext *);

/* ---- the journal: journal.c ---------------------------------------------- */

/* Read the active faults.  `table` lists the kinds of faults. */
int journal_open(
    struct lab_faults *, const struct kind *table, struct errtext *);
/* Write a fault to the journal, or replace its old record there, and sync. */
int journal_put(
    const struct lab_faults *, const struct fault *, struct errtext *);
int journal_drop(
    const struct lab_faults *, const struct fault *, struct errtext *);
/*
 * Return the fault as a JSON object for output.  If until_ms is 0, the member
 * "until" is null.
 */
json_t *fault_json(const struct fault *, uint64_t until_ms);
/* Print an event and append it to DIR/faults/events. */
void journal_event(
    const struct lab_faults *, const struct fault *, uint64_t until);
/*
 * Set `path` to DIR/faults/ID.fault.  This file exists until the fault has
 * ended.
 */
void fault_path(
    const struct lab_faults *, const struct fault *, char path[PATH_MAX]);
/* Set `path` to DIR/faults/NAME. */
void journal_path(const struct lab *, const char *name, char path[PATH_MAX]);

/* ---- parse names and arguments: parse.c ---------------------------------- */

/* Return the row of `table` with this name, or NULL. */
const struct kind *kind_by_name(const struct kind *table, const char *);
/* Parse a percentage such as "0.5%" into parts per million. */
int parse_percent(const char *, uint64_t *ppm, struct errtext *);
/*
 * If the number of arguments is wrong, return -EINVAL with a message that shows
 * the syntax of the fault.
 */
int parse_count(
    const struct fault *, int argc, int least, int most, struct errtext *);

/* ---- kinds --------------------------------------------------------------- */

/* table of all faults, in kinds.c; the last item has the name NULL */
extern const struct kind kinds[];

/*
 * Reset the connections between the servers.  Otherwise, a connection that was
 * blocked for a long time recovers only at the next TCP retransmission.  This
 * function and the following ones are in network_faults.c.
 */
int net_reset(const struct lab *, struct errtext *);
/* Regenerate the lab's firewall rules from the active faults. */
int net_render(struct lab_faults *, struct errtext *);
/* Check that network faults are possible in this lab. */
int net_usable(const struct lab *, struct errtext *);
/* Check that firewall rules can filter the packets between the servers. */
int net_filters(const struct lab *, struct errtext *);
/* Check that firewall rules can filter client traffic. */
int net_clients(const struct lab *, struct errtext *);
/*
 * Remove all firewall rules of this lab, even those that are not in the
 * journal.
 */
int net_remove_all(struct lab_faults *, struct errtext *);
/* Set `chain` to the name of the lab's firewall chain. */
void net_chain(const struct lab *, char chain[32]);
int net_apply(struct lab_faults *, struct fault *, struct errtext *);
int net_undo(struct lab_faults *, struct fault *, struct errtext *);
int rate_apply(struct lab_faults *, struct fault *, struct errtext *);
int rate_undo(struct lab_faults *, struct fault *, struct errtext *);

/* functions in process_faults.c */
int kill_apply(struct lab_faults *, struct fault *, struct errtext *);
int start_undo(struct lab_faults *, struct fault *, struct errtext *);
int pause_apply(struct lab_faults *, struct fault *, struct errtext *);
int pause_undo(struct lab_faults *, struct fault *, struct errtext *);
int cpu_apply(struct lab_faults *, struct fault *, struct errtext *);
int cpu_undo(struct lab_faults *, struct fault *, struct errtext *);
const char *cpu_mechanism(void);
/* Remove the empty control groups of the lab. */
void cpu_remove_groups(const struct lab *);
/* Run "raftlab COMMAND ID".  If `id` is 0, run "raftlab COMMAND". */
int raftlab_run(const struct lab_faults *, const char *command, unsigned id,
    struct errtext *);
/*
 * Fork a helper process that maintains a fault, and run body() in it.  The
 * helper is written to the journal before body() runs.  The helper exits if
 * body() returns.
 */
int helper_start(struct lab_faults *, struct fault *,
    void (*body)(const struct lab_faults *, const struct fault *),
    struct errtext *);
void helper_stop(struct fault *);
/*
 * Wait until the server is running, and return its PID.  Only helper processes
 * may call this function, because it exits the process if the fault has ended.
 */
pid_t helper_wait_server(
    const struct lab_faults *, const struct fault *, uint64_t *start);

/* functions in clock_faults.c */
int clock_parse(
    const struct lab *, struct fault *, int, char *const[], struct errtext *);
int clock_apply(struct lab_faults *, struct fault *, struct errtext *);
int clock_undo(struct lab_faults *, struct fault *, struct errtext *);
bool clock_usable(void);

/* functions in member_faults.c */
int demote_apply(struct lab_faults *, struct fault *, struct errtext *);
int demote_undo(struct lab_faults *, struct fault *, struct errtext *);
int add_apply(struct lab_faults *, struct fault *, struct errtext *);
int add_undo(struct lab_faults *, struct fault *, struct errtext *);
int remove_apply(struct lab_faults *, struct fault *, struct errtext *);
int remove_undo(struct lab_faults *, struct fault *, struct errtext *);
int replace_apply(struct lab_faults *, struct fault *, struct errtext *);
int replace_undo(struct lab_faults *, struct fault *, struct errtext *);

/* functions in disk_faults.c */
int disk_parse(
    const struct lab *, struct fault *, int, char *const[], struct errtext *);
int disk_apply(struct lab_faults *, struct fault *, struct errtext *);
int disk_undo(struct lab_faults *, struct fault *, struct errtext *);

#endif

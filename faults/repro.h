/*
 * repro.h - `faults repro`: show why two rules of Raft are necessary, by
 * comparing a cluster that breaks a rule with a cluster that follows it.
 */
#ifndef FAULTS_REPRO_H
#define FAULTS_REPRO_H

#include <stdbool.h>

#include "raftctl/lib/base/errtext.h"

/* Return the name of scenario i ("early-vote", "no-joint"), or NULL. */
const char *repro_name(unsigned i);

/*
 * Run the scenario `rounds` times on each of the two clusters, and print a
 * report.  Return 1 if a result was unexpected, or -errno if a cluster could
 * not be started.
 */
int repro_run(
    const char *name, unsigned rounds, bool is_json, struct errtext *);

#endif

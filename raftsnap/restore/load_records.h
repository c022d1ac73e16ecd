/*
 * load_records.h - send the records and the positions of a hidden topic.
 *
 * These functions continue where an earlier run has stopped.  They return 0, or
 * an exit status after the error was printed.
 */
#ifndef RAFTSNAP_RESTORE_LOAD_RECORDS_H
#define RAFTSNAP_RESTORE_LOAD_RECORDS_H

#include "raftsnap/restore/load_plan.h"

/*
 * Set final_bytes.  A restored batch is larger than the saved one, because its
 * append has more options.
 */
int load_measure(struct load *, const struct load_job *, struct load_part *);
int load_records(struct load *, struct load_job *, struct load_part *);
/* Store each position of the backup, unless its reader already has one. */
int load_positions(struct load *, const struct load_job *);

#endif

/*
 * workload.h - job queues, in the profile "jobs".
 *
 *	workload.c	the producer, and the start of all tasks
 *	workers.c	workers with the real job_slot.c, and their faults
 *	move_queue.c	an export, and its import while jobs run
 *	job_history.h	the checks
 */
#ifndef TESTS_SIM_GATEWAYS_JOBS_WORKLOAD_H
#define TESTS_SIM_GATEWAYS_JOBS_WORKLOAD_H

#include "tests/sim/gateways/world.h"

extern const struct workload jobs_workload;

#endif

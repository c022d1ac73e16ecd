/*
 * programs.h - run raftctl, raftsnap and raftwal inside the simulation.
 *
 * A program runs unchanged, from its command line on, in the administrator's
 * task.  The simulator replaces the functions through which it reads the clock,
 * waits, gets random numbers, connects and starts another program; SIM_WRAPPED
 * in the Makefile lists them.  Simulated time passes only while the program
 * waits.  Outside a program, these functions work as usual.
 */
#ifndef TESTS_SIM_ADMIN_PROGRAMS_H
#define TESTS_SIM_ADMIN_PROGRAMS_H

#include "tests/sim/admin/admin.h"

#define PROGRAM_LINE_MAX 1024

/* Return the output of the last program.  Valid until the next one starts. */
const char *program_output(void);
const char *program_errors(void);

/*
 * Run a command line, and return its exit status.  Blanks separate the words,
 * and quotes are ignored.
 */
int program_run(struct admin *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/*
 * Run raftctl like program_raftctl(), but sometimes kill it after a random
 * number of requests.  Its status is then not 0.
 */
int program_change(struct admin *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
bool program_was_interrupted(void); /* the last one */
/* Return the addresses of the nodes that are switched on, as for -s. */
const char *program_endpoints(const struct admin *);

/* Run raftctl with these addresses. */
#define program_raftctl(a, fmt, ...)                                       \
	program_run(a, "raftctl -o json -s %s " fmt, program_endpoints(a), \
	    __VA_ARGS__)

#endif

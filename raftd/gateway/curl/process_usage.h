/*
 * process_usage.h - read resource usage of a process, such as raftd, from the
 * kernel.
 */
#ifndef RAFTD_GATEWAY_CURL_PROCESS_USAGE_H
#define RAFTD_GATEWAY_CURL_PROCESS_USAGE_H

#include <sys/types.h>

/* A negative number means that the value is unknown. */
struct process_usage {
	double cpu_s;	/* processor time */
	double began_s; /* start time in seconds since 1970 */
	double resident_bytes;
	double open_fds, max_fds;
};

void process_usage_read(pid_t, struct process_usage *);

#endif

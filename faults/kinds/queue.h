/*
 * queue.h - delay, duplicate, reorder and change packets in a process that
 * receives them from an NFQUEUE of the kernel.
 *
 * network_faults.c creates the rules that mark each packet with its link and
 * send it to the queue.  The rules have the option --queue-bypass, so that
 * packets pass if the process is not running.  The process reads its settings
 * from DIR/faults/queue.conf.  It reads this file again after SIGHUP, and exits
 * when the file is deleted.  DIR/faults/queue.pid contains its PID and start
 * time.
 */
#ifndef FAULTS_KINDS_QUEUE_H
#define FAULTS_KINDS_QUEUE_H

#include <stdint.h>

#include "faults/lab/lab.h"
#include "raftctl/lib/base/errtext.h"

/* The two lowest bytes of a packet's mark identify its sender and receiver. */
#define QUEUE_MARK 0xfa000000u
#define QUEUE_MARK_MASK 0xff000000u
/*
 * mark for packets that the process itself sends; the firewall rules ignore
 * these packets
 */
#define QUEUE_MARK_OURS 0xfb000000u

struct queue_link {
	uint64_t delay_us, jitter_us, rate_bits;
	uint32_t dup_ppm, reorder_ppm, corrupt_ppm;
};

/* Indexed by sender and receiver, with server IDs or LINKS_CLIENTS. */
struct queue_table {
	struct queue_link link[LAB_SERVERS_MAX + 1][LAB_SERVERS_MAX + 1];
};

/* Return the number of the lab's queue. */
unsigned queue_number(const struct lab *);
/* Start the process or update its settings, and wait until it is ready. */
int queue_set(const struct lab *, int lock_fd, const struct queue_table *,
    struct errtext *);
/* Stop the process if it is running. */
void queue_stop(const struct lab *);

#endif

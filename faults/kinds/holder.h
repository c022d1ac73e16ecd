/*
 * holder.h - main loop of the process that holds packets, see queue.h.  This
 * process serves one NFQUEUE.
 */
#ifndef FAULTS_KINDS_HOLDER_H
#define FAULTS_KINDS_HOLDER_H

/*
 * Serve the queue until SIGTERM arrives or the file `conf` is deleted, and then
 * release all packets.  Write one byte to ready_fd when the queue is ready.
 * Return -errno if the queue is not available.
 */
int holder_run(const char *conf, unsigned number, int ready_fd);

#endif

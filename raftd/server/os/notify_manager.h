/*
 * notify_manager.h - report the state of raftd to the process that started
 * raftd.
 *
 * There are two ways: --ready-fd, and the protocol of sd_notify(3), which sends
 * datagrams to the socket $NOTIFY_SOCKET.
 */
#ifndef RAFTD_SERVER_OS_NOTIFY_MANAGER_H
#define RAFTD_SERVER_OS_NOTIFY_MANAGER_H

/* Send a state such as "READY=1" to $NOTIFY_SOCKET, if it is set. */
void notify_send(const char *state);
/*
 * Write "ready\n" to `fd` and close `fd`.  After an error, return -errno and
 * leave `fd` open.
 */
int notify_ready_fd(int fd);

#endif

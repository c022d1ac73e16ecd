/*
 * fdpass.h - pass connections between the processes of a server.
 *
 * Each group except the first has a separate process (start_groups.h), but all
 * groups share the same addresses.  The first message on a connection specifies
 * which group the connection is for.  The accepting process then passes the
 * connection and the bytes read so far to that group's process, and closes its
 * own descriptor.
 *
 * A channel is one end of a pair of SOCK_SEQPACKET sockets.  A message on a
 * channel consists of one letter (enum fdpass_kind) and up to two descriptors.
 * One descriptor is an in-memory file with the payload; the other is the
 * connection.  The payload is in a file because it can be too long for a
 * packet.
 *
 * No function here blocks.
 */
#ifndef RAFTD_SERVER_OS_FDPASS_H
#define RAFTD_SERVER_OS_FDPASS_H

#include <stddef.h>
#include <stdint.h>

enum fdpass_kind {
	FDPASS_SETUP = 's',  /* first message; data: struct group_setup */
	FDPASS_CLIENT = 'c', /* data: client's name, NUL, bytes read */
	FDPASS_PEER = 'p',
	FDPASS_HTTP = 'h',
	FDPASS_TLS_CLIENT = 'C', /* before the TLS handshake; no data */
	FDPASS_TLS_PEER = 'P',	 /* the same */
	FDPASS_REMOVE = 'r',	 /* the group was removed; no data */
	FDPASS_SHARE = 'm',  /* data: number of running groups, as uint32_t */
	FDPASS_LEVEL = 'l',  /* data: feature level of group 1, as uint32_t */
	FDPASS_NOTICE = 'n', /* data: struct group_notice */
	FDPASS_POLICY = 'b', /* data: see spread_policy.c */
	/* messages to the first process */
	FDPASS_TRAFFIC = 'T',  /* data: new bytes, as struct host_traffic */
	FDPASS_REPORT = 'R',   /* data: struct replica_set */
	FDPASS_STORE = 'S',    /* data: struct host_store */
	FDPASS_HEALTH = 'H',   /* data: struct health_report */
	FDPASS_ENFORCED = 'E', /* data: policy_message.serial, as uint64_t */
};

/*
 * Create a channel with two ends, both non-blocking and close-on-exec.  Return
 * 0 or -errno.
 */
int fdpass_pair(int channel[2]);
/*
 * Send a message.  `fd` is the connection to pass, or -1 for none.  The caller
 * still owns `fd`.  Return 0, -EAGAIN if the receiver is too slow, or another
 * -errno.
 */
int fdpass_send(
    int channel, enum fdpass_kind, int fd, const void *, size_t len);

struct fdpass_message {
	enum fdpass_kind kind;
	int fd;	       /* owned by the caller, or -1 */
	uint8_t *data; /* from malloc(), owned by the caller, or NULL */
	size_t len;
};
/*
 * Receive a message.  Return 1 if a message was received, and 0 if no message
 * is waiting.  Return -EPIPE if the other end is closed, or another -errno.
 */
int fdpass_receive(int channel, struct fdpass_message *);

#endif

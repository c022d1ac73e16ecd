/*
 * tls_module.h - the functions that tls.so provides for tls.c; tls.h describes
 * them.
 */
#ifndef RAFTCTL_LIB_TLS_TLS_MODULE_H
#define RAFTCTL_LIB_TLS_TLS_MODULE_H

#include "raftctl/lib/tls/tls.h"

/* Change this name with the struct, because an old raftd may still run. */
#define TLS_CALLS "tls_calls_4"

struct tls_calls {
	int (*new)(const struct tls_files *, struct tls **, struct errtext *);
	int (*renew)(struct tls *, const struct tls_files *, struct errtext *);
	void (*replace)(struct tls *, struct tls *);
	void (*free)(struct tls *);
	void (*about)(const struct tls *, bool connects, int64_t now_s,
	    struct tls_about *);
	bool (*is_for)(
	    const struct tls *, const char *host, char names[TLS_NAMES_MAX]);
	struct tls_conn *(*conn_new)(
	    struct tls *, int fd, const struct tls_target *);
	enum tls_step (*handshake)(struct tls_conn *);
	int (*start)(
	    struct tls_conn *, struct event_base *, const struct tls_waiter *);
	const char *(*refusal)(const struct tls_conn *);
	bool (*has_certificate)(const struct tls_conn *);
	bool (*name)(const struct tls_conn *, char name[TLS_NAME_MAX]);
	ssize_t (*read)(struct tls_conn *, void *, size_t room);
	ssize_t (*writev)(struct tls_conn *, const struct iovec *, int count);
	bool (*end_output)(struct tls_conn *);
	void (*close)(struct tls_conn *);
	void (*relay)(struct tls_conn *, int fd);
	unsigned (*relays)(const struct tls *);
};

extern const struct tls_calls tls_calls_4;

#endif

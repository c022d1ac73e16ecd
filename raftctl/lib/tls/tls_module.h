/*
 * tls_module.h - the functions that tls.so provides for tls.c; tls.h describes
 * them.
 */
#ifndef RAFTCTL_LIB_TLS_TLS_MODULE_H
#define RAFTCTL_LIB_TLS_TLS_MODULE_H

#include "raftctl/lib/tls/tls.h"

#define TLS_CALLS "tls_calls"

struct tls_calls {
	int (*new)(const struct tls_files *, struct tls **, struct errtext *);
	int (*renew)(struct tls *, const struct tls_files *, struct errtext *);
	void (*free)(struct tls *);
	void (*about)(const struct tls *, struct tls_about *);
	int (*wrap)(struct tls *, int fd, enum tls_side, const char *name);
	bool (*refused)(struct tls *, int fd, char why[TLS_REASON_MAX]);
	bool (*name)(struct tls *, int fd, char name[TLS_NAME_MAX]);
	unsigned (*open)(const struct tls *);
	bool (*is_for)(
	    const struct tls *, const char *host, char names[TLS_NAMES_MAX]);
};

#endif

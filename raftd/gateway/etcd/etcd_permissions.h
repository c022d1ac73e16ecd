/*
 * etcd_permissions.h - the permissions that each method of etcd requires.
 */
#ifndef RAFTD_GATEWAY_ETCD_ETCD_PERMISSIONS_H
#define RAFTD_GATEWAY_ETCD_ETCD_PERMISSIONS_H

struct exchange;

/*
 * Pass rpc.request to its method as soon as the client's permissions allow it.
 * Otherwise refuse the request.
 */
void etcd_dispatch(struct exchange *);

#endif

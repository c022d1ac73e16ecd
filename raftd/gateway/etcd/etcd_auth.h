/*
 * etcd_auth.h - etcd's service Auth: tokens, users and roles.
 *
 * Documented in raftkit-etcd-auth(7).
 */
#ifndef RAFTD_GATEWAY_ETCD_ETCD_AUTH_H
#define RAFTD_GATEWAY_ETCD_ETCD_AUTH_H

#include "raftd/gateway/grpc/etcd_auth_messages.h"

struct exchange;

void etcd_authenticate(struct exchange *, struct pb);
void etcd_auth_enable(struct exchange *, struct pb);
void etcd_auth_disable(struct exchange *, struct pb);
void etcd_auth_status(struct exchange *, struct pb);

void etcd_user_add(struct exchange *, struct pb);
void etcd_user_get(struct exchange *, struct pb);
void etcd_user_list(struct exchange *, struct pb);
void etcd_user_delete(struct exchange *, struct pb);
void etcd_user_change_password(struct exchange *, struct pb);
void etcd_user_grant_role(struct exchange *, struct pb);
void etcd_user_revoke_role(struct exchange *, struct pb);

void etcd_role_add(struct exchange *, struct pb);
void etcd_role_get(struct exchange *, struct pb);
void etcd_role_list(struct exchange *, struct pb);
void etcd_role_delete(struct exchange *, struct pb);
void etcd_role_grant_permission(struct exchange *, struct pb);
void etcd_role_revoke_permission(struct exchange *, struct pb);

#endif

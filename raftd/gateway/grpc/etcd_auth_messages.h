/*
 * etcd_auth_messages.h - the messages of etcd's service Auth.
 *
 * Source: etcd's rpc.proto and auth.proto.
 */
#ifndef RAFTD_GATEWAY_GRPC_ETCD_AUTH_MESSAGES_H
#define RAFTD_GATEWAY_GRPC_ETCD_AUTH_MESSAGES_H

#include "raftd/gateway/grpc/pb.h"

extern const struct pb_schema etcd_authenticate_request, etcd_token_response;
extern const struct pb_schema etcd_auth_status_response;
extern const struct pb_schema etcd_name_request, etcd_role_request;
extern const struct pb_schema etcd_user_add_request, etcd_password_request;
extern const struct pb_schema etcd_user_grant_request, etcd_user_revoke_request;
extern const struct pb_schema etcd_role_grant_request, etcd_role_revoke_request;
extern const struct pb_schema etcd_users_response, etcd_roles_response;
extern const struct pb_schema etcd_permissions_response;

/* Field 1 of each request is the name of a user or role. */
enum { AUTH_NAME = 1, AUTH_PASSWORD };
enum { USER_ADD_OPTIONS = 3, USER_ADD_HASH };
enum { USER_NO_PASSWORD = 1 };
enum { PASSWORD_HASH = 3 };
enum { USER_ROLE = 2 };
enum { ROLE_GRANT_PERMISSION = 2 };
enum { ROLE_REVOKE_KEY = 2, ROLE_REVOKE_END };
enum { PERMISSION_TYPE = 1, PERMISSION_KEY, PERMISSION_END };
/* Field 2 of a response is the token, the flag `enabled` or a list. */
enum { AUTH_RESULT = 2, AUTH_REVISION };

#endif

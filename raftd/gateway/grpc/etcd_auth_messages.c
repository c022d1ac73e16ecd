/*
 * etcd_auth_messages.c - the messages of etcd's service Auth.
 */
#include "raftd/gateway/grpc/etcd_auth_messages.h"

#include "raftd/gateway/grpc/etcd_messages.h"
#include "raftd/gateway/grpc/pb_schema.h"

#define HEADER PART("header", ANSWER_HEADER, etcd_header)
#define NAME FIELD("name", AUTH_NAME, PB_TEXT)
#define PASSWORD FIELD("password", AUTH_PASSWORD, PB_TEXT)

static const char *const types[] = {"READ", "WRITE", "READWRITE", NULL};

static SCHEMA(permission, CHOICE("permType", PERMISSION_TYPE, types),
    FIELD("key", PERMISSION_KEY, PB_BYTES),
    FIELD("range_end", PERMISSION_END, PB_BYTES));
static SCHEMA(user_options, FIELD("no_password", USER_NO_PASSWORD, PB_BOOL));

SCHEMA(etcd_authenticate_request, NAME, PASSWORD);
SCHEMA(etcd_name_request, NAME);
SCHEMA(etcd_role_request, FIELD("role", AUTH_NAME, PB_TEXT));
SCHEMA(etcd_user_add_request, NAME, PASSWORD,
    PART("options", USER_ADD_OPTIONS, user_options),
    FIELD("hashedPassword", USER_ADD_HASH, PB_TEXT));
SCHEMA(etcd_password_request, NAME, PASSWORD,
    FIELD("hashedPassword", PASSWORD_HASH, PB_TEXT));
SCHEMA(etcd_user_grant_request, FIELD("user", AUTH_NAME, PB_TEXT),
    FIELD("role", USER_ROLE, PB_TEXT));
SCHEMA(etcd_user_revoke_request, NAME, FIELD("role", USER_ROLE, PB_TEXT));
SCHEMA(etcd_role_grant_request, NAME,
    PART("perm", ROLE_GRANT_PERMISSION, permission));
SCHEMA(etcd_role_revoke_request, FIELD("role", AUTH_NAME, PB_TEXT),
    FIELD("key", ROLE_REVOKE_KEY, PB_BYTES),
    FIELD("range_end", ROLE_REVOKE_END, PB_BYTES));

SCHEMA(etcd_token_response, HEADER, FIELD("token", AUTH_RESULT, PB_TEXT));
SCHEMA(etcd_auth_status_response, HEADER,
    FIELD("enabled", AUTH_RESULT, PB_BOOL),
    FIELD("authRevision", AUTH_REVISION, PB_UINT));
SCHEMA(etcd_users_response, HEADER, LIST("users", AUTH_RESULT, PB_TEXT));
SCHEMA(etcd_roles_response, HEADER, LIST("roles", AUTH_RESULT, PB_TEXT));
SCHEMA(
    etcd_permissions_response, HEADER, PARTS("perm", AUTH_RESULT, permission));

/*
 * user_connections.c - count the connections of each user.
 */
#include "raftd/server/clients/user_connections.h"

#include <arpa/inet.h>
#include <assert.h>
#include <bsd/sys/tree.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

struct user {
	RB_ENTRY(user) node;
	uint64_t number;
	uint32_t count;
	char name[USERS_NAME_MAX];
};
RB_HEAD(user_tree, user);

struct users {
	struct user_tree all;
	uint64_t last;
};

static int
user_cmp(const struct user *a, const struct user *b)
{
	return strcmp(a->name, b->name);
}

RB_GENERATE_INTERNAL(
    user_tree, user, node, user_cmp, __attribute__((unused)) static)

struct users *
users_new(void)
{
	struct users *us = calloc(1, sizeof(*us));

	if (us != NULL)
		RB_INIT(&us->all);
	return us;
}

void
users_free(struct users *us)
{
	assert(us == NULL || RB_EMPTY(&us->all));
	free(us);
}

void
users_name_of_socket(int fd, char name[USERS_NAME_MAX])
{
	union {
		struct sockaddr sa;
		struct sockaddr_in in4;
		struct sockaddr_in6 in6;
		struct sockaddr_storage any;
	} peer;
	socklen_t len = sizeof(peer), cred_len;
	struct ucred cred;

	name[0] = '\0';
	if (getpeername(fd, &peer.sa, &len) < 0)
		return;
	cred_len = sizeof(cred);
	if (peer.sa.sa_family == AF_INET)
		(void)inet_ntop(
		    AF_INET, &peer.in4.sin_addr, name, USERS_NAME_MAX);
	else if (peer.sa.sa_family == AF_INET6)
		(void)inet_ntop(
		    AF_INET6, &peer.in6.sin6_addr, name, USERS_NAME_MAX);
	else if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &cred, &cred_len) == 0)
		(void)snprintf(
		    name, USERS_NAME_MAX, "uid:%lu", (unsigned long)cred.uid);
}

static struct user *
find_user(const struct users *us, const char *name)
{
	struct user probe;

	(void)snprintf(probe.name, sizeof(probe.name), "%s", name);
	return RB_FIND(
	    user_tree, (struct user_tree *)(uintptr_t)&us->all, &probe);
}

uint32_t
users_count(const struct users *us, const char *name)
{
	const struct user *u = find_user(us, name);

	return u != NULL ? u->count : 0;
}

const struct user *
users_largest(const struct users *us, uint32_t than)
{
	struct user_tree *all = (struct user_tree *)(uintptr_t)&us->all;
	struct user *u, *largest = NULL;

	RB_FOREACH (u, user_tree, all) {
		if (u->count > than) {
			than = u->count;
			largest = u;
		}
	}
	return largest;
}

struct user *
users_add(struct users *us, const char *name)
{
	struct user *u = find_user(us, name);

	if (u == NULL) {
		u = calloc(1, sizeof(*u));
		if (u == NULL)
			return NULL;
		(void)snprintf(u->name, sizeof(u->name), "%s", name);
		u->number = ++us->last;
		(void)RB_INSERT(user_tree, &us->all, u);
	}
	u->count++;
	return u;
}

void
users_remove(struct users *us, struct user *u)
{
	if (u == NULL || --u->count > 0)
		return;
	RB_REMOVE(user_tree, &us->all, u);
	free(u);
}

const char *
users_get_name(const struct user *u)
{
	return u->name;
}

uint64_t
users_get_number(const struct user *u)
{
	return u->number;
}

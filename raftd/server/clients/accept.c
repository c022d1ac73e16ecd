/*
 * accept.c - decide which new connections to accept, and which client to drop
 * when connections run out.
 *
 * user_counts.h chooses the connection.  An idle one is closed immediately.  A
 * busy client gets an error for its next request.
 *
 * Administrators may open extra connections beyond the normal limit, so that
 * other users cannot lock them out.  A gateway has connections for each of its
 * users, and limits its clients itself.  These connections are extra, too, as
 * far as there are descriptors.
 */
#include "raftd/server/clients/accept.h"

#include <bsd/sys/queue.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftctl/lib/base/shares/user_counts.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/server/clients/connections/connection.h"

/*
 * Maximum number of busy connections that are waiting to be closed, see
 * make_room().  New clients have already taken their places, so the server can
 * exceed its connection limit by this number.
 */
#define SERVICE_LEAVING_MAX 16

bool
accept_is_own_account(const char *user)
{
	char own[USERS_NAME_MAX];

	(void)snprintf(own, sizeof(own), "uid:%lu", (unsigned long)geteuid());
	return strcmp(user, own) == 0;
}

/* Return true if the user of a Unix socket administers this process's group. */
static bool
is_admin(const struct service_options *o, const char *user)
{
	if (o->access == NULL)
		return strcmp(user, "uid:0") == 0 ||
		       accept_is_own_account(user);
	return access_makes_admin(o->access, user, o->group, o->group_name);
}

/*
 * Return whether the client can be disconnected without losing a request or an
 * answer.
 */
static bool
is_idle(const struct conn *c)
{
	char byte;

	return c->requests == 0 && c->wanted_group == NULL &&
	       c->out.bytes == 0 && c->reader.end == c->reader.start &&
	       c->service->turn_ns - c->request_ns >= SERVICE_IDLE_NS &&
	       recv(c->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) < 0;
}

/*
 * Make room for a new connection of `user`.  Return false if there is none.
 *
 * A busy connection stays open for now, because a request in transit would get
 * no answer.  It is closed once it becomes idle, or after the server has
 * refused its next request.
 */
static bool
make_room(struct service *s, const char *user)
{
	const struct user_count *loser = eviction_find_loser(&s->users, user);
	struct eviction_candidate least = {};
	struct conn *c;

	for (uint32_t i = 0; loser != NULL && i < s->slots; i++)
		if ((c = s->slot[i]) != NULL && c->user == loser &&
		    c->state == CONN_OPEN && !c->must_leave)
			eviction_keep_less_used(&least, c, c->request_ns,
			    c->requests == 0 && !c->watches);
	c = least.conn;
	if (c == NULL)
		return false;
	if (is_idle(c)) {
		conn_free(c);
		return true;
	}
	if (s->leaving_count == SERVICE_LEAVING_MAX)
		return false;
	c->must_leave = true;
	TAILQ_INSERT_TAIL(&s->leaving, c, leaving);
	s->leaving_count++;
	return true;
}

void
accept_refuse_request(struct conn *c, uint64_t msgid)
{
	conn_send_error(c, msgid, WIRE_BUSY,
	    "too many connections: closing this connection to make "
	    "room for another user");
	if (c->requests == 0)
		conn_stop_reading(c);
}

uint64_t
accept_close_leaving(struct service *s)
{
	struct conn *c, *next;

	TAILQ_FOREACH_SAFE (c, &s->leaving, leaving, next)
		if (c->state == CONN_OPEN && is_idle(c))
			conn_kill(c);
	return s->leaving_count > 0 ? s->turn_ns + SERVICE_IDLE_NS : UINT64_MAX;
}

uint32_t
accept_count_places(const struct service *s)
{
	/* This process still encrypts the connections that it has relayed. */
	return s->users.count - s->leaving_count +
	       (s->opt.tls != NULL ? tls_relays(s->opt.tls) : 0);
}

struct user_counts *
accept_find_place(struct service *s, const char *user, bool is_unix)
{
	if (accept_count_places(s) < s->opt.connections_max)
		return &s->users;
	if (is_unix && s->admins.count < s->opt.admins_max &&
	    is_admin(&s->opt, user))
		return &s->admins;
	return make_room(s, user) ? &s->users : NULL;
}

void
accept_note_gateway(struct conn *c)
{
	struct service *s = c->service;
	struct user_count *u;

	if (c->user->table == &s->gateways || c->must_leave ||
	    s->gateways.count >= s->opt.gateways_max ||
	    (u = users_add_connection(&s->gateways, c->user->address)) == NULL)
		return;
	users_remove(c->user);
	c->user = u;
}

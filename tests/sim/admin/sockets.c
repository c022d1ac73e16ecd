/*
 * sockets.c - the servers' end of the connections of a program.
 */
#include "tests/sim/admin/sockets.h"

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftctl/lib/base/text/hex.h"
#include "tests/sim/admin/machines/dials.h"
#include "tests/sim/admin/machines/routes.h"

#define REQUEST_LEN_MAX (1 << 20)

struct socket_end {
	LIST_ENTRY(socket_end) entry;
	struct sockets *all;
	struct admin *admin;
	unsigned node;
	struct route *route; /* while `hello` waits for its group */
	uint64_t hello_id;
	const struct server *server; /* at the other end of the link */
	bool is_refused;
	int fd;
	struct frame_reader reader;
	struct mp_buf unsent;
	struct link_end *link; /* NULL until `hello` has selected a group */
};

static void
close_end(struct socket_end *e)
{
	if (e->link != NULL)
		link_close(e->link);
	if (e->route != NULL)
		route_cancel(e->route);
	LIST_REMOVE(e, entry);
	(void)close(e->fd);
	frame_reader_release(&e->reader);
	mp_buf_release(&e->unsent);
	free(e);
}

static void
send_unsent(struct socket_end *e)
{
	struct mp_buf *b = &e->unsent;
	const ssize_t n =
	    b->len > 0 ? send(e->fd, b->data, b->len, MSG_NOSIGNAL) : 0;

	if (n <= 0)
		return;
	b->len -= (size_t)n;
	memmove(b->data, b->data + n, b->len);
}

static bool
response_cb(void *ctx, const uint8_t *data, size_t len)
{
	struct socket_end *e = ctx;

	mp_put_raw(&e->unsent, data, len);
	send_unsent(e);
	task_wake(e->admin->task);
	return true;
}

static void
server_closed_cb(void *ctx)
{
	struct socket_end *e = ctx;

	task_wake(e->admin->task);
	close_end(e);
}

/* ---- hello, as in raftd/server/clients/handle_request.c ------------------ */

static void
accept_hello(struct socket_end *e, const struct server *s)
{
	static const struct link_handler handler = {
	    response_cb, server_closed_cb};
	const struct raftd_hello hello = {
	    e->node, admin_slot_of(e->admin, s), "admin", false};
	char cluster[2 * IDENTITY_ID_LEN + 1];
	struct mp_buf *b = &e->unsent;
	struct raft_status st;
	enum wire_status why;

	if (e->link == NULL) {
		e->link = &raftd_service_connect(&e->admin->world, &hello, &why)
			       ->client;
		link_attach(e->link, &handler, e, NULL);
		e->server = s;
	}
	if (!server_status(s, &st))
		return; /* the link will close */
	(void)hex_encode(
	    host_identity(s->host)->cluster, IDENTITY_ID_LEN, cluster);
	frame_put_ok(b, e->hello_id);
	mp_put_map(b, 5 + (st.leader != RAFT_NONE));
	mp_put_kv_u64(b, "protocol", WIRE_PROTOCOL);
	mp_put_kv_str(b, "cluster", cluster);
	mp_put_kv_u64(b, "id", s->id);
	if (st.leader != RAFT_NONE)
		mp_put_kv_u64(b, "leader", st.leader);
	mp_put_kv_u64(b, "group", s->sim->group);
	mp_put_kv_u64(b, "time", host_replicated_ms(s->host));
}

static void handle_frames(struct socket_end *);

static void
route_done_cb(void *ctx, struct server *s, const struct wire_error *why)
{
	struct socket_end *e = ctx;

	e->route = NULL;
	task_wake(e->admin->task);
	if (s == NULL && why->status == WIRE_UNREACHABLE) {
		close_end(e);
		return;
	}
	if (s != NULL) {
		accept_hello(e, s);
	} else {
		frame_put_error(&e->unsent, e->hello_id);
		wire_put_error(&e->unsent, why, true);
		mp_put_nil(&e->unsent);
		e->is_refused = true;
	}
	handle_frames(e);
	send_unsent(e);
	if (e->is_refused)
		(void)shutdown(e->fd, SHUT_WR);
}

static void
handle_hello(struct socket_end *e, const struct frame *f)
{
	struct mp_cur cur = mp_cur_span(f->params);
	struct mp_span group = mp_span("1", 1);
	char name[64];
	struct mp_map m;
	uint32_t count;

	if (mp_read_array(&cur, &count) == 0 && mp_read_mapping(&cur, &m) == 0)
		(void)mp_opt_bytes(&m, "group", &group, sizeof(name) - 1);
	snprintf(name, sizeof(name), "%.*s", (int)group.len, group.p);
	e->hello_id = f->msgid;
	/* A client that checks the cluster greets group 1 first. */
	if (e->server != NULL && e->server->sim->group == KEY_GROUP &&
	    strcmp(name, "1") != 0) {
		link_close(e->link);
		e->link = NULL;
		e->server = NULL;
	}
	if (e->server != NULL)
		accept_hello(e, e->server);
	else if (!e->is_refused)
		e->route =
		    route_open(e->admin, e->node, name, route_done_cb, e);
}

/* ---- requests ------------------------------------------------------------ */

static void
handle_frames(struct socket_end *e)
{
	struct frame_reader *r = &e->reader;
	struct sockets *all = e->all;
	struct frame f;

	for (size_t at = r->start;
	     e->route == NULL && !all->is_killed && frame_next(r, &f) == 1;
	     at = r->start) {
		if (mp_span_eq(f.method, "hello")) {
			handle_hello(e, &f);
		} else if (e->link != NULL) {
			link_send(e->link, r->data + at, r->start - at);
			all->is_killed = all->requests_left != 0 &&
					 --all->requests_left == 0;
		}
	}
}

static void
read_end(struct socket_end *e)
{
	size_t room;
	ssize_t n;

	do {
		uint8_t *p = nonnull(frame_room(&e->reader, &room));

		n = read(e->fd, p, room);
		if (n > 0) {
			frame_filled(&e->reader, (size_t)n);
			handle_frames(e);
		}
	} while (n == (ssize_t)room);
	if (n == 0 || (n < 0 && errno != EAGAIN) ||
	    !server_is_up(admin_server(e->admin, KEY_GROUP, e->node)))
		close_end(e);
	else
		send_unsent(e);
}

void
sockets_read(struct sockets *all)
{
	struct socket_end *e, *next;

	for (e = LIST_FIRST(&all->ends); e != NULL; e = next) {
		next = LIST_NEXT(e, entry);
		read_end(e);
	}
	if (all->is_killed)
		sockets_close(all);
}

int
sockets_connect(struct sockets *all, struct admin *a, int fd, const char *path)
{
	struct socket_end *e;
	const int node = dials_find_node(a, dials_read_address(path));
	int pair[2];

	if (node < 0 || all->is_killed)
		return -ECONNREFUSED;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) < 0 ||
	    dup3(pair[0], fd, O_CLOEXEC) < 0)
		err(71, "socketpair");
	(void)close(pair[0]);
	e = nonnull(malloc(sizeof(*e)));
	*e = (struct socket_end){
	    .all = all, .admin = a, .node = (unsigned)node, .fd = pair[1]};
	frame_reader_init(&e->reader, REQUEST_LEN_MAX);
	LIST_INSERT_HEAD(&all->ends, e, entry);
	return 0;
}

void
sockets_close(struct sockets *all)
{
	struct socket_end *e, *next;

	for (e = LIST_FIRST(&all->ends); e != NULL; e = next) {
		next = LIST_NEXT(e, entry);
		close_end(e);
	}
}

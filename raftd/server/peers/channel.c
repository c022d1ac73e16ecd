/*
 * channel.c - the buffered socket of a connection between servers.
 */
#include <errno.h>
#include <event2/event.h>
#include <string.h>
#include <unistd.h>

#include "raftd/server/os/traffic.h"
#include "raftd/server/peers/peer_internal.h"

int
chan_open(struct chan *w, struct event_base *base, int fd,
    event_callback_fn read_cb, event_callback_fn write_cb, void *arg)
{
	w->fd = fd;
	w->tls = NULL;
	w->is_writing = false;
	memset(w->start, 0, sizeof(w->start));
	frame_reader_init(&w->reader, PEER_HELLO_LEN_MAX);
	outq_init(&w->out);
	/* This cannot fail, because the event base has a backend. */
	if (event_assign(&w->read_ev, base, fd, EV_READ | EV_PERSIST, read_cb,
		arg) < 0 ||
	    event_assign(&w->write_ev, base, fd, EV_WRITE | EV_PERSIST,
		write_cb, arg) < 0)
		return -EINVAL;
	return 0;
}

void
chan_close(struct chan *w)
{
	struct tls_conn *tls = w->tls;
	int fd = w->fd;

	if (fd < 0)
		return;
	(void)event_del(&w->read_ev);
	(void)event_del(&w->write_ev);
	frame_reader_release(&w->reader);
	outq_release(&w->out);
	w->fd = -1;
	w->tls = NULL;
	if (tls != NULL)
		tls_close(tls);
	else
		(void)close(fd);
}

int
chan_start_tls(struct chan *w, const struct peers *ps,
    const struct tls_target *to, const struct tls_waiter *waiter)
{
	(void)event_del(&w->write_ev);
	w->is_writing = false;
	w->tls = tls_conn_new(ps->opt.tls, w->fd, to);
	return w->tls != NULL ? tls_start(w->tls, ps->base, waiter) : -ENOMEM;
}

int
chan_flush(struct chan *w)
{
	int ret = outq_flush(&w->out, w->fd, w->tls);

	if (ret > 0 && !w->is_writing) {
		if (event_add(&w->write_ev, NULL) < 0)
			return -ENOMEM;
		w->is_writing = true;
	} else if (ret == 0 && w->is_writing) {
		(void)event_del(&w->write_ev);
		w->is_writing = false;
	}
	return ret;
}

void
chan_set_frame_max(struct chan *w, size_t frame_len_max)
{
	w->reader.frame_len_max = frame_len_max;
	mp_scan_init(&w->reader.scan, frame_len_max, 0);
}

int
chan_read(struct chan *w, size_t *room)
{
	uint8_t *p = frame_room(&w->reader, room);
	ssize_t n;

	if (p == NULL)
		return -ENOMEM;
	if (*room > (1 << 20))
		*room = 1 << 20;
	n = w->tls != NULL ? tls_read(w->tls, p, *room) : read(w->fd, p, *room);
	if (n > 0) {
		if (w->start[0] == 0)
			memcpy(w->start, p, n > 1 ? 2 : 1);
		traffic_add(0, (size_t)n);
		frame_filled(&w->reader, (size_t)n);
		return (int)n;
	}
	if (n == 0)
		return -ECONNRESET;
	return errno == EAGAIN || errno == EINTR ? 0 : -errno;
}

void
chan_queue(struct chan *w, struct mp_buf *b)
{
	if (b->failed)
		w->out.failed = true;
	else
		outq_copy(&w->out, b->data, b->len);
	mp_buf_release(b);
}

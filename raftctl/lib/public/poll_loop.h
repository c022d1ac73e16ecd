/*
 * poll_loop.h - the event loop of libraftkit.
 *
 * The client is written for libevent, but a library cannot rely on it.  libev
 * and many programs define functions with the same names, and libevent exits if
 * it gets no descriptors.  The Makefile therefore links each NAME to poll_NAME
 * below.  The link fails if the client calls another function of libevent.
 *
 * The loop is meant for a few events.  It has no signals, priorities or
 * repeating timers.  It needs no descriptor, and adding an event cannot fail.
 *
 * Threads: only one thread at a time can use a loop and its events.
 */
#ifndef RAFTCTL_LIB_PUBLIC_POLL_LOOP_H
#define RAFTCTL_LIB_PUBLIC_POLL_LOOP_H

#include "raftctl/lib/base/event_loop.h"

__typeof__(event_loop_new) poll_event_loop_new;
__typeof__(event_base_free) poll_event_base_free;
__typeof__(event_base_loop) poll_event_base_loop;
__typeof__(event_base_loopbreak) poll_event_base_loopbreak;
__typeof__(event_base_loopexit) poll_event_base_loopexit;
__typeof__(event_base_got_exit) poll_event_base_got_exit;
__typeof__(event_assign) poll_event_assign;
__typeof__(event_add) poll_event_add;
__typeof__(event_del) poll_event_del;
__typeof__(event_active) poll_event_active;
__typeof__(event_pending) poll_event_pending;
__typeof__(event_get_fd) poll_event_get_fd;

#endif

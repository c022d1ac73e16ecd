/*
 * links.h - connections that delay messages, but keep their order.
 *
 * A link has two ends.  After one end has closed, the other end still receives
 * all earlier messages.  A late request can therefore arrive long after its
 * sender has given up.  A link is freed when both ends have closed.
 */
#ifndef TESTS_SIM_GATEWAYS_LINKS_H
#define TESTS_SIM_GATEWAYS_LINKS_H

#include "tests/sim/gateways/world.h"

/* Functions of the receiver.  They may close the end. */
struct link_handler {
	/* Return false to get the message again after link_retry(). */
	bool (*receive)(void *ctx, const uint8_t *, size_t);
	void (*closed)(void *ctx); /* the other end has closed */
};

struct link_end {
	struct link *link;
	const struct link_handler *handler; /* NULL: this end has closed */
	void *ctx;
	STAILQ_HEAD(, link_message) input;
	size_t unread;	  /* bytes in `input` */
	uint64_t last_at; /* arrival of the last message */
	struct alarm alarm;
};

struct link {
	struct world *world;
	struct link_end client, server;
	uint64_t delay_ns; /* mean */
	uint32_t late_ppm; /* messages that take about conf.late_ms */
	/* If not NULL, this counter is decremented when the link is freed. */
	unsigned *counter;
	unsigned unanswered; /* requests, once the client has closed */
	LIST_ENTRY(link) entry;
};

/* The caller must attach both ends at once. */
struct link *link_new(struct world *, uint64_t delay_ns, uint64_t late_ppm);
void link_attach(struct link_end *, const struct link_handler *, void *ctx,
    const uint64_t *stalled_until);
void link_send(struct link_end *from, const void *, size_t);
void link_retry(struct link_end *, uint64_t wait_ns);
void link_close(struct link_end *);
/* Delay all further messages from this end until the time `at`. */
void link_hold(struct link_end *from, uint64_t at);
/*
 * Return true if a server may still work on a request, without knowing that its
 * client has closed.  Consider only the links with this counter.
 */
bool links_hide_close(const struct world *, const unsigned *counter);
/* Sometimes delay the next message by `least_ns` and about conf.late_ms. */
void link_maybe_hold(struct link_end *from, uint64_t least_ns);
void links_free(struct world *);

#endif

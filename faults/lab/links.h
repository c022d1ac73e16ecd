/*
 * links.h - sets of directed links between the servers of a lab, and their
 * notation.
 *
 *	N	everything that N sends to other servers
 *	A>B	one direction of one link
 *	A,B|C,D	both directions between the groups
 *
 * The word "clients" can replace a server's ID.  It means all clients, which
 * share the ID LINKS_CLIENTS.  The set contains no links of servers that are in
 * none of the groups.
 */
#ifndef FAULTS_LAB_LINKS_H
#define FAULTS_LAB_LINKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "faults/lab/lab.h"
#include "raftctl/lib/base/errtext.h"

#define LINKS_CLIENTS 0
/* buffer size for a list of all links, each written as "31>30," */
#define LINKS_TEXT_MAX 8192

struct links {
	/* to[N] has bit M set if the set contains the link from N to M */
	uint32_t to[LAB_SERVERS_MAX + 1];
};

void links_add(struct links *, unsigned from, unsigned to);
void links_add_both(struct links *, unsigned a, unsigned b);
bool links_has(const struct links *, unsigned from, unsigned to);

/* Parse an ID from 1 to `count`. */
int links_server(
    unsigned count, const char *word, unsigned *, struct errtext *);
/* The following functions return 0, or -EINVAL with the reason. */
int links_parse(
    struct links *, unsigned count, const char *word, struct errtext *);
int links_partition(
    struct links *, unsigned count, const char *word, struct errtext *);
/* Parse "A,B|C|D,E": block all links between the first and the last group. */
int links_bridge(
    struct links *, unsigned count, const char *word, struct errtext *);
/* Parse "A,B,C,D": keep only the links between neighbours in this ring. */
int links_ring(
    struct links *, unsigned count, const char *word, struct errtext *);
/*
 * Parse two groups such as "1" and "2,3", and select all links from the first
 * group to the second.
 */
int links_oneway(struct links *, unsigned count, const char *from,
    const char *to, struct errtext *);
void links_isolate(struct links *, unsigned count, unsigned id);

/* Format links for the journal, such as "1>2,2>1". */
void links_text(const struct links *, char text[LINKS_TEXT_MAX]);
/* Parse a text that links_text() has written. */
int links_from_text(struct links *, unsigned count, const char *);

#endif

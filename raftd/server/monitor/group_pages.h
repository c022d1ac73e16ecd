/*
 * group_pages.h - HTTP pages that cover all groups of a server.
 *
 * For /groups/PAGE, the process of the first group asks each other group for
 * its /PAGE.  A group can be slow to respond, so a separate thread waits for
 * the pages, combines them, and responds to the client.
 *
 * Limits: at most GROUP_PAGES_AT_ONCE such threads run at the same time.  A
 * group has no page if it does not respond with status 200 within
 * GROUP_PAGES_TIME_MS, or sends more than GROUP_PAGE_LEN_MAX bytes.
 */
#ifndef RAFTD_SERVER_MONITOR_GROUP_PAGES_H
#define RAFTD_SERVER_MONITOR_GROUP_PAGES_H

#include <stdbool.h>
#include <stddef.h>

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/mp.h"

#define GROUP_PAGES_AT_ONCE 8
#define GROUP_PAGES_TIME_MS 4000 /* less than HTTP_TIME_MS */
#define GROUP_PAGE_LEN_MAX (1u << 20)

struct group_page {
	char name[REGISTRY_NAME_MAX + 1]; /* name of the group, or its number */
	int fd;		    /* socket to read the page from, or -1 */
	struct mp_buf text; /* followed by a NUL; empty: no page */
};

struct group_summary {
	const char *page; /* path of the page of one group */
	const char *type;
	/* Write the body.  Return true for status 200, and false for 503. */
	bool (*put)(const struct group_page *, unsigned count, struct mp_buf *);
};

/* Return the summary that has this path, or NULL. */
const struct group_summary *group_pages_find(const char *path);

/*
 * Request a page from a group.  `channel` is the channel to the process of that
 * group.  Return a descriptor for group_page.fd, or -1.
 */
int group_pages_request(int channel, const char *page);

/*
 * Combine the pages on a separate thread, and send the result to the client on
 * `fd`.  The caller still owns `fd`.  The pages are freed, even after an error.
 * Return false if too many threads run, or if no memory, descriptor or thread
 * is left.
 */
bool group_pages_send(const struct group_summary *, int fd, bool with_body,
    struct group_page *, unsigned count);

#endif

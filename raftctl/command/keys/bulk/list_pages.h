/*
 * list_pages.h - list keys page by page.
 */
#ifndef RAFTCTL_COMMAND_KEYS_BULK_LIST_PAGES_H
#define RAFTCTL_COMMAND_KEYS_BULK_LIST_PAGES_H

#include "raftctl/cli/cli.h"

/*
 * The state of a listing.
 *
 * All pages show the keys at the revision of the first page.  If the servers
 * compact this revision before the last page is read, the listing fails.  A
 * command that prints the keys therefore calls output_read_ahead().
 *
 * A command that changes the keys can cause the compaction itself, for example
 * by deleting large values.  With follows_compaction, the listing continues at
 * the newest revision, but omits keys that were created after it began.  A key
 * that exists during the whole listing is listed exactly once.
 */
struct pages {
	const char *prefix;
	/* key range; a bound that is not set has a NULL pointer */
	struct mp_span from, to;
	bool reverse, keys_only, count;
	/* Field to sort by, or NULL to sort by key.  A listing sorted by a
	 * field has only one page. */
	const char *sort;
	uint64_t since; /* if not 0, only keys changed after this revision */
	bool follows_compaction;
	/* With keys_only: ask for more than WIRE_LIST_LIMIT_MAX records while
	 * pages are quick.  This is cleared if a server refuses. */
	bool may_grow;
	size_t grown; /* records for the next page, if that is more */
	struct cli_read read;
	uint64_t left; /* number of records still to list; UINT64_MAX: all */
	uint64_t rev;  /* revision of the previous page; 0: newest */
	uint64_t first_rev; /* revision of the first page */
	uint64_t total;
	bool more;
	struct mp_buf after; /* the next page begins after this key */
	bool has_after;
	struct client_answer page;
};

void pages_init(struct pages *, const char *prefix);
void pages_release(struct pages *);
/* Start the next page after `key`, or before `key` in a reverse listing. */
void pages_start_after(struct pages *, const void *key, size_t len);
/*
 * Read the next page.  Set *records to the first record, and *count to the
 * number of records.  The records are valid until the next call.  The time
 * limit restarts for each page after the first.  Return a negative number if
 * the command should continue, else the exit status.
 */
int pages_next(
    struct cli *, struct pages *, struct mp_cur *records, uint32_t *count);
/*
 * Read the next record of a page into *raw, and set *key to the record's key.
 * Return 1, or a negative number if the record is malformed.  Return 0 if the
 * caller must skip the record, because it was created after the listing began
 * or is internal to the cluster.  The servers list internal records if the
 * listing starts after one of them.
 */
int pages_next_record(struct pages *, struct mp_cur *records,
    struct mp_span *raw, struct mp_span *key);
/*
 * Call `cb` for each record of all remaining pages.  The time limit applies to
 * each page.  The callback returns a negative number to continue, or an exit
 * status.  Return a negative number after the last record, else the exit
 * status.
 */
typedef int pages_cb(
    struct cli *, struct mp_span raw, struct mp_span key, void *ctx);
int pages_each(struct cli *, struct pages *, pages_cb *cb, void *ctx);
/*
 * Return true if the cluster's internal keys match the prefix, but are left out
 * of the result.
 */
bool pages_omit_cluster_records(const struct pages *);
/*
 * Set `total` to the number of keys, excluding the cluster's internal records.
 */
int pages_count(struct cli *, struct pages *);
/* Report that a response is malformed, and return the exit status. */
int pages_fail(struct cli *);

#endif

/*
 * first_start.c - check if a directory without an identity is new, and compare
 * later starts with the first one.
 *
 * A first start writes the first batch of the log, and then the identity.  If
 * the server crashes between these two writes, no other server knows about it
 * yet, and the operator may restart it with a different member list.  The next
 * start therefore empties the log and begins again.  If the directory has a
 * snapshot, or log records beyond that first batch, a server has already run in
 * it.  In this case the start is refused, and nothing is changed.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "raftd/host/boot.h"
#include "raftd/host/group/group.h"

static int
check_record(const struct record *r, void *ctx)
{
	bool *is_used = ctx;

	*is_used |= r->kind != RECORD_CONFIG && r->kind != RECORD_STATE &&
		    r->kind != RECORD_COMMIT && r->kind != RECORD_RESET;
	return 0;
}

/* Empty the log, so that it begins with index 1, term 0 and no vote. */
static int
reset_log(struct host *h, const struct wal_options *opt, struct errtext *et)
{
	static const uint8_t zero[16];
	uint8_t buf[2 * (RECORD_HEADER_LEN + sizeof(zero))];
	struct record reset = {
	    .group = h->group_id, .kind = RECORD_RESET, .len = sizeof(zero)};
	struct record state = {
	    .group = h->group_id, .kind = RECORD_STATE, .len = 8};
	struct iovec iov = {buf, 0};
	struct wal *wal;
	int error = wal_open(h->disk, opt, NULL, NULL, &wal, NULL, et);

	if (error < 0)
		return error;
	memset(buf, 0, sizeof(buf));
	record_seal(buf, &reset);
	iov.iov_len = record_size(reset.len);
	record_seal(buf + iov.iov_len, &state);
	iov.iov_len += record_size(state.len);
	error = wal_write(wal, &iov, 1);
	if (error == 0)
		error = wal_sync(wal);
	wal_close(wal);
	return error < 0 ? errtext(et, error, "cannot write the log: %s",
			       strerror(-error))
			 : 0;
}

int
first_start_prepare(
    struct host *h, const struct wal_options *options, struct errtext *et)
{
	struct wal_options opt = *options;
	const struct wal_group *log;
	struct snap_file file;
	struct wal *wal = NULL;
	bool is_used = false, is_begun = false;
	size_t n;
	int error = snap_list(h->disk, h->group_id, &file, 1);

	if (error < 0)
		return errtext(et, error, "cannot list the snapshots: %s",
		    strerror(-error));
	if (error > 0)
		return errtext(et, -EBADMSG,
		    "the data directory has '%s', but no file 'identity'",
		    file.path);
	opt.read_only = true;
	error = wal_open(h->disk, &opt, check_record, &is_used, &wal, NULL, et);
	if (error == -ENOENT)
		return 0;
	if (error < 0)
		return error;
	n = wal_groups(wal, &log);
	for (size_t i = 0; i < n; i++) {
		is_used |= log[i].group != h->group_id || log[i].damaged ||
			   log[i].last > 1 || log[i].first > 1 ||
			   log[i].term > BOOT_TERM || log[i].vote != 0;
		is_begun |= log[i].last > 0 || log[i].term > 0;
	}
	wal_close(wal);
	if (is_used)
		return errtext(et, -EBADMSG,
		    "the data directory has a log, but no file 'identity'");
	return is_begun ? reset_log(h, options, et) : 0;
}

bool
host_first_list_differs(const struct host *h, char text[HOST_DIFFERENCE_MAX])
{
	const struct config_entry *first = group_config(h);
	const struct host_member *m = h->opt.bootstrap;
	int at;

	/* In a restored directory, entry 1 is part of a snapshot with data. */
	if (h->log.last != 1 || h->state.applied_at_boot != 0 ||
	    h->opt.bootstrap_count == 0 || first->config.count == 0)
		return false;
	for (unsigned i = 0; i < h->opt.bootstrap_count; i++) {
		at = config_find_member(first, m[i].id);
		if (at >= 0 && strcmp(first->address[at], m[i].address) == 0)
			continue;
		(void)snprintf(text, HOST_DIFFERENCE_MAX,
		    "server %llu was %s, now %s", (unsigned long long)m[i].id,
		    at >= 0 ? first->address[at] : "missing", m[i].address);
		return true;
	}
	(void)snprintf(text, HOST_DIFFERENCE_MAX, "it had %u members, now %u",
	    first->config.count, h->opt.bootstrap_count);
	return first->config.count != h->opt.bootstrap_count;
}

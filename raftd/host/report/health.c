/*
 * health.c - whether a server can serve requests, and its current problems.
 */
#include "raftd/host/report/health.h"

#include <string.h>

#include "raftctl/lib/wire/wire.h"
#include "raftd/host/disk/disk_pressure.h"
#include "raftd/host/disk/store_limit.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/records/records.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/report/report.h"
#include "raftd/host/snapshots/state.h"

/*
 * Warn if less than DISK_LOW_PERCENT of the disk is free.  The warning ends at
 * a higher value, so that it does not change with each log segment.
 */
#define DISK_LOW_PERCENT 5
#define DISK_OK_PERCENT 6

void
host_check_space(struct host *h, uint64_t free_bytes, uint64_t disk_bytes)
{
	bool was_low = h->disk_state.pressure.is_low;
	unsigned percent = was_low ? DISK_OK_PERCENT : DISK_LOW_PERCENT;

	h->disk_state.pressure.is_low = free_bytes < disk_bytes / 100 * percent;
	if (h->disk_state.pressure.is_low && !was_low)
		host_log(h, HOST_WARN,
		    "event=disk_low free=%llu size=%llu "
		    "advice=\"make room before the server refuses writes\"",
		    (unsigned long long)free_bytes,
		    (unsigned long long)disk_bytes);
}

static const char *
get_warning(bool is_store_low, bool is_disk_low)
{
	if (is_store_low && is_disk_low)
		return "the store is nearly full, and the disk is nearly full";
	if (is_disk_low)
		return "the disk is nearly full: writes will be refused unless "
		       "you free some space";
	return is_store_low ? "the store is nearly full: writes will be "
			      "refused at its limit"
			    : NULL;
}

bool
status_ready(const struct host *h, const struct raft_status *st)
{
	if (h->stopping || h->broken)
		return false;
	if (st->role == RAFT_LEADER)
		return st->ready && raft_has_quorum(h->raft) &&
		       !host_is_below_floor(h);
	return st->leader != RAFT_NONE && host_is_linked(h, st->leader) &&
	       !level_has_low_leader(h);
}

unsigned
status_replicas(const struct host *h)
{
	const struct config_entry *e = group_config(h);
	unsigned count = 0;

	for (uint32_t i = 0; i < e->config.count; i++) {
		const struct replica_place *r = replica_set_find_member(
		    &h->group.notice.set, e->config.member[i].id);

		count += e->config.member[i].voter != 0 &&
			 (r == NULL || !r->is_lost);
	}
	return count;
}

unsigned
status_wanted(const struct host *h)
{
	const struct group_notice *n = &h->group.notice;

	if (n->capacity == 0)
		return 0;
	/* Until its first report, the record has the group's first members. */
	if (!group_is_recorded(h))
		return n->set.wanted < n->capacity ? (unsigned)n->set.wanted
						   : n->capacity;
	return plan_wanted(&n->set, n->capacity);
}

static void
add_problem(struct host_health *out, enum health_kind kind, bool condition,
    const char *problem)
{
	if (!condition || out->problems == HEALTH_PROBLEMS_MAX)
		return;
	out->kind[out->problems] = kind;
	out->problem[out->problems++] = problem;
}

/* Return true if this server lacks many entries, or old records. */
static bool
is_behind(const struct host *h, const struct raft_status *st)
{
	const uint64_t lag_max = h->opt.in_sync_entries != 0
				     ? h->opt.in_sync_entries
				     : IN_SYNC_ENTRIES;

	return st->commit == 0 || st->told > st->last + lag_max ||
	       h->snap->receive.active || replica_lacks_old_records(h);
}

bool
health_has_peers(const struct host *h)
{
	return group_config(h)->config.count != 1;
}

const char *
health_find_flaw(const struct host *h, const struct host_certificate *c)
{
#define FLAW(text)                                          \
	(c == &h->report.certificates.peer                  \
		? "the certificate for other servers " text \
		: "the certificate for clients " text)
	if (c->end_ms == 0)
		return NULL;
	if (c->end_ms <= h->now.wall_ms)
		return c->ends_with_ca ? FLAW("has expired with its CA")
				       : FLAW("has expired");
	if (c->start_ms > h->now.wall_ms)
		return FLAW("is not valid yet: check the clock of the server");
	return c->defect[0] != '\0' ? c->defect : NULL;
#undef FLAW
}

bool
health_is_renewal_due(const struct host *h, const struct host_certificate *c)
{
	return c->end_ms != 0 && c->renew_ms <= h->now.wall_ms;
}

/* An unused certificate causes only a warning. */
static void
check_certificate(const struct host *h, struct host_health *out,
    const struct host_certificate *c, bool is_used)
{
	const char *flaw = health_find_flaw(h, c);

	if (flaw != NULL && is_used)
		add_problem(out, HEALTH_OWN, true, flaw);
	else if (flaw != NULL)
		out->certificate_warning = flaw;
	else if (health_is_renewal_due(h, c))
		out->certificate_warning =
		    c->ends_with_ca
			? "a certificate of the server expires soon with its "
			  "CA: renew the CA, and reload the server"
			: "a certificate of the server expires soon: renew it, "
			  "and reload the server";
}

static void
check_certificates(const struct host *h, struct host_health *out)
{
	const struct host_certificates *c = &h->report.certificates;

	check_certificate(h, out, &c->client, c->has_clients);
	check_certificate(h, out, &c->peer, health_has_peers(h));
	/* A liveness probe ignores this kind.  Its restart would do harm. */
	add_problem(out, HEALTH_CLUSTER, c->has_refused_files,
	    "the server has refused its new certificates, but a restart would "
	    "use them: see 'reload.failed' in its log");
}

/*
 * Like a full store, a full table leaves the server ready and in sync.  The
 * leak of one client must not make a probe take servers out of service.
 */
static void
check_tables(const struct host *h, struct host_health *out)
{
	struct fixed_tables list;

	host_tables(h, &list);
	for (unsigned i = 0; i < list.count; i++) {
		const uint64_t percent = fixed_table_percent(&list.row[i]);
		char *text = out->table_text[i];

		if (percent < FIXED_TABLE_WARN_PERCENT)
			continue;
		table_report_describe(&list.row[i], text);
		if (percent < 100)
			out->table_warning[out->table_warnings++] = text;
		else
			add_problem(out, HEALTH_NOSPACE, true, text);
	}
}

/* Return why a server that knows its leader is not ready. */
static const char *
explain_unready(const struct host *h, const struct raft_status *st)
{
	if (st->role != RAFT_LEADER)
		return level_has_low_leader(h) ? LEVEL_LOW_LEADER_TEXT
					       : "the leader cannot be reached";
	return level_awaits_first_group(h)
		   ? LEVEL_AWAITS_TEXT
		   : "the server is the leader, but cannot reach a majority";
}

void
host_health(const struct host *h, struct host_health *out)
{
	enum quota_state quota = store_limit_state(h);
	const char *disk = pressure_disk_state(h);
	struct raft_status st;
	bool leads;

	raft_status(h->raft, &st);
	memset(out, 0, sizeof(*out));
	out->warning = get_warning(quota == QUOTA_LOW,
	    h->disk_state.pressure.is_low && strcmp(disk, "full") != 0);
	out->leader = st.leader;
	out->ready = status_ready(h, &st);
	out->in_sync = out->ready && st.member && !is_behind(h, &st) &&
		       strcmp(disk, "ok") == 0 && !st.damaged &&
		       !data_loss_is_quarantined(h);
	leads = st.role == RAFT_LEADER && out->ready;
	add_problem(out, HEALTH_OWN, h->stopping, "the server is stopping");
	add_problem(out, HEALTH_CLUSTER, h->group.is_ended, GROUP_ENDED_TEXT);
	add_problem(
	    out, HEALTH_CLUSTER, h->group.is_outdated, GROUP_OUTDATED_TEXT);
	add_problem(out, HEALTH_CLUSTER, h->group.is_unconfirmed,
	    GROUP_UNCONFIRMED_TEXT);
	add_problem(
	    out, HEALTH_CLUSTER, group_is_tentative(h), GROUP_TENTATIVE_TEXT);
	add_problem(out, HEALTH_CLUSTER,
	    leads && status_replicas(h) < status_wanted(h),
	    "the group has fewer replicas than wanted: see 'raftctl group "
	    "changes'");
	add_problem(out, HEALTH_CLUSTER, h->report.has_unlisted,
	    "the list of groups lacks a group of this server, so backups omit "
	    "it: see raftkit-recover(5)");
	add_problem(out, HEALTH_OWN, h->removed,
	    "the server was removed from its cluster");
	add_problem(out, HEALTH_CLUSTER, st.leader == RAFT_NONE,
	    group_explain_no_leader(h));
	add_problem(out, HEALTH_CLUSTER,
	    st.leader != RAFT_NONE && !out->ready && !h->stopping,
	    explain_unready(h, &st));
	add_problem(
	    out, HEALTH_NOSPACE, strcmp(disk, "full") == 0, "the disk is full");
	add_problem(out, HEALTH_NOSPACE,
	    replica_has_released_base(h) ||
		(h->records.retained.is_base_in_doubt &&
		    !h->records.retained.is_damaged),
	    "the server is freeing its disk, and cannot serve backups yet");
	/* Without this check, a leader would seem healthy as long as its own
	 * disk has space, although it refuses every write. */
	add_problem(out, HEALTH_NOSPACE,
	    leads && !h->log.space.is_short &&
		pressure_write_gate(h) != GATE_OPEN,
	    "writes are refused: the disks of a majority are full");
	add_problem(out, HEALTH_CLUSTER, leads && !members_enough_in_sync(h),
	    "writes are refused: fewer voters are in sync than --min-insync "
	    "requires");
	add_problem(out, HEALTH_NOSPACE, quota == QUOTA_FULL,
	    "writes are refused: the store is full, delete keys to free space");
	add_problem(out, HEALTH_NOSPACE,
	    h->ops->keys != NULL && h->ops->keys->has_alarm(h->fsm),
	    "writes are refused: a client has activated the alarm NOSPACE, "
	    "use 'etcdctl alarm disarm'");
	add_problem(out, HEALTH_OWN, strcmp(disk, "stalled") == 0,
	    "the disk does not respond");
	add_problem(out, HEALTH_CORRUPT,
	    strcmp(disk, "damaged") == 0 || st.damaged,
	    replica_describe_damage(h));
	add_problem(out, HEALTH_CLUSTER, data_loss_is_quarantined(h),
	    "the server started with an empty or an old data directory");
	check_certificates(h, out);
	check_tables(h, out);
}

struct host_store
host_store(const struct host *h)
{
	const uint64_t limit = store_limit(h);

	return (struct host_store){
	    h->ops->used(h->fsm), limit != 0 ? limit : h->opt.memory_max};
}

/*
 * tolerated_failures.c - the failures that this group survives.
 */
#include "raftd/host/report/tolerated_failures.h"

#include <assert.h>
#include <string.h>

#include "raftctl/lib/placement/tolerance.h"
#include "raftd/host/disk/disk_pressure.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/members/link_reports.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/report/metrics_text.h"

static_assert(
    TOLERANCE_NEW == RAFT_VOTER_NEW && TOLERANCE_OLD == RAFT_VOTER_OLD,
    "the halves have the same bits");

/* A member without the newest configuration would ask the wrong voters. */
bool
failures_member_works(const struct host *h, uint64_t id)
{
	if (id == h->opt.id &&
	    (strcmp(pressure_disk_state(h), "ok") != 0 || h->st.damaged ||
		data_loss_is_quarantined(h)))
		return false;
	return members_in_sync(h, id) && !host_disk_is_full(h, id) &&
	       members_match(h, id) >=
		   h->group.config[h->group.config_count - 1].index;
}

static uint64_t
find_server(const struct host *h, uint64_t member)
{
	const struct replica_place *r =
	    replica_set_find_member(&h->group.notice.set, member);

	if (h->group_id == HOST_GROUP_DEFAULT)
		return member;
	return r != NULL ? r->server : 0;
}

static void
list_servers(const struct host *h, struct tolerance_facts *f)
{
	const struct config_entry *e = group_config(h);
	const struct group_notice *n = &h->group.notice;

	if (h->group_id == HOST_GROUP_DEFAULT) {
		for (uint32_t i = 0; i < e->config.count; i++)
			f->server[f->servers++] = (struct tolerance_server){
			    e->config.member[i].id, e->info[i].zone};
		f->record = &h->members.plan.first;
	} else {
		for (unsigned i = 0; i < n->servers; i++)
			f->server[f->servers++] = (struct tolerance_server){
			    n->server[i].id, n->zone[i]};
		f->record = &n->set;
	}
}

void
failures_put_metrics(const struct host *h, struct mp_buf *b)
{
	static const char tolerated[] = "raftd_failures_tolerated",
			  domains[] = "raftd_failure_domains",
			  of_servers[] = "kind=\"server\"",
			  of_zones[] = "kind=\"zone\"";
	const struct config_entry *e = group_config(h);
	struct tolerance_facts f = {.min_insync = h->opt.min_insync};
	struct tolerance t;

	list_servers(h, &f);
	for (uint32_t i = 0; i < e->config.count; i++) {
		const struct raft_member *m = &e->config.member[i];

		f.member[f.members++] = (struct tolerance_member){
		    find_server(h, m->id), m->voter, e->info[i].promote,
		    e->info[i].leaving, members_in_sync(h, m->id),
		    failures_member_works(h, m->id)};
		for (uint32_t k = 0; k < e->config.count; k++)
			f.links.age_ms[i][k] =
			    links_age_ms(h, m->id, e->config.member[k].id);
	}
	t = tolerance_count(&f);
	metric_begin(b, tolerated, "gauge",
	    "Leader only: number of servers or zones that the group can lose.");
	metric_u64(b, tolerated, of_servers, t.servers);
	if (t.cluster_zones > 0)
		metric_u64(b, tolerated, of_zones, t.zones);
	metric_begin(b, domains, "gauge",
	    "Leader only: number of servers and zones in the cluster.");
	metric_u64(b, domains, of_servers, f.servers);
	metric_u64(b, domains, of_zones, t.cluster_zones);
}

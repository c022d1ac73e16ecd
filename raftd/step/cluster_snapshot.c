/*
 * cluster_snapshot.c - snapshots of the simulated servers.
 *
 * A snapshot is the list of entries that it replaces, and is sent as one
 * message.  The test decides when the receiver writes the snapshot to its disk
 * (cluster_load).
 */
#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/step/cluster_internal.h"

#define P(x) ((unsigned long long)(x))

static void
copy_entries(
    struct cluster_entry *to, const struct cluster_entry *from, uint64_t index)
{
	memcpy(to, from, (index + 1) * sizeof(*to));
}

/* Copy into `ev` the newest configuration that the snapshot covers. */
static void
set_config(const struct cluster *c, const struct cluster_entry *entry,
    struct raft_event *ev)
{
	uint64_t i = ev->u.snapshot.index;

	while (i > 0 && entry[i].config == 0)
		i--;
	ev->u.snapshot.config_index = i;
	ev->u.snapshot.config = c->config[entry[i].config];
}

void
cluster_save(struct cluster *c, unsigned id)
{
	struct cluster_node *n = c->node[id];
	struct raft_event ev = {.type = RAFT_EV_APPLIED};
	struct raft_status s;

	if (!n->alive)
		return;
	cluster_get_status(c, id, &s);
	if (s.commit <= n->disk.snapshot || s.commit > s.durable)
		return;
	ev.u.applied.index = s.commit;
	cluster_step(c, id, &ev);
	copy_entries(n->disk.state, n->entry, s.commit);
	n->disk.snapshot = s.commit;
	ev = (struct raft_event){.type = RAFT_EV_SNAPSHOT_SAVED};
	ev.u.snapshot.index = s.commit;
	cluster_step(c, id, &ev);
}

void
cluster_load(struct cluster *c, unsigned id)
{
	struct cluster_node *n = c->node[id];
	struct raft_event ev = {.type = RAFT_EV_SNAPSHOT_RECEIVED};
	uint64_t index = n->loading;

	if (!n->alive || index == 0)
		return;
	n->loading = 0;
	if (index > n->disk.snapshot) {
		copy_entries(n->disk.state, n->load, index);
		n->disk.snapshot = index;
	}
	ev.u.snapshot.index = index;
	ev.u.snapshot.term = n->load[index].term;
	set_config(c, n->load, &ev);
	cluster_step(c, id, &ev);
}

void
cluster_erase_disk(struct cluster *c, unsigned id, uint64_t name)
{
	struct cluster_node *n = c->node[id];

	if (n->alive)
		return;
	memset(&n->disk, 0, sizeof(n->disk));
	n->doubt = name;
}

static void
install_snapshot(struct cluster *c, struct cluster_node *n)
{
	uint64_t index = c->out.commit;
	struct cluster_batch *b = cluster_add_batch(n);

	copy_entries(n->entry, n->load, index);
	n->last = index;
	b->hard = c->out.hard;
	b->snapshot = index;
	b->first = 1;
	b->report_index = index;
	b->report_term = n->entry[index].term;
	if (c->trace != NULL)
		fprintf(c->trace, "  %llu: installed the snapshot to %llu\n",
		    P(n->opt.id), P(index));
}

static void
send_snapshot(struct cluster *c, struct cluster_node *n, uint64_t peer)
{
	uint64_t index = n->disk.snapshot;
	struct cluster_msg x = {.m.type = RAFT_SNAPSHOT};

	if (index == 0)
		return;
	x.m.from = n->opt.id;
	x.m.to = peer;
	x.m.term = c->out.hard.term;
	x.m.u.snapshot.index = index;
	x.m.u.snapshot.log_term = n->disk.state[index].term;
	x.entry = cluster_check_alloc(calloc(index + 1, sizeof(*x.entry)));
	copy_entries(x.entry, n->disk.state, index);
	cluster_send(c, n, x);
}

void
cluster_snapshot_step(
    struct cluster *c, struct cluster_node *n, const struct cluster_msg *x)
{
	if (c->out.snapshot_installed)
		install_snapshot(c, n);
	if (c->out.snapshot_wanted && n->loading == 0) {
		n->loading = x->m.u.snapshot.index;
		copy_entries(n->load, x->entry, n->loading);
	}
	if (c->out.snapshot_to != RAFT_NONE)
		send_snapshot(c, n, c->out.snapshot_to);
}

void
cluster_snapshot_to_disk(struct cluster_disk *d, uint64_t index)
{
	copy_entries(d->entry, d->state, index);
	d->last = index;
}

bool
cluster_replaces_log(const struct cluster_disk *d)
{
	uint64_t index = d->snapshot;

	return index > 0 &&
	       (index > d->last ||
		   !cluster_entries_equal(&d->entry[index], &d->state[index]));
}

void
cluster_snapshot_boot(struct cluster_disk *d)
{
	uint64_t index = d->snapshot;

	if (!cluster_replaces_log(d))
		return;
	cluster_snapshot_to_disk(d, index);
	if (d->hard.term < d->state[index].term)
		d->hard = (struct raft_hard){d->state[index].term, RAFT_NONE};
}

/*
 * access_files.c - the access file of each node, and its reloads.
 */
#include "tests/sim/gateways/rights/access_files.h"

#include <stdio.h>

#include "tests/sim/gateways/processes.h"
#include "tests/sim/sim_server.h"

#define NODE_DELAY_NS (100 * SIM_MS) /* mean time between two nodes */
/* The review of a request can hold the guards of two sets of rules. */
#define RELOAD_STACK_LEN ((size_t)512 * 1024)

struct zones
access_file_zones(const struct access_file *f, const struct request *q)
{
	struct zones z = f->zones[EVERYBODY];

	if (q->has_certificate || q->has_login) {
		z.read |= f->zones[q->user].read;
		z.write |= f->zones[q->user].write;
	}
	z.read |= z.write;
	return z;
}

static void
print_rules(FILE *out, const char *who, const char *right, unsigned zones)
{
	if (zones & EVERY_KEY)
		fprintf(out, "%s %s 1\n", who, right);
	for (unsigned z = 0; z < ZONES; z++)
		if (zones >> z & 1)
			fprintf(out, "%s %s * %s\n%s %s 1 jobs/%s\n", who,
			    right, zone_prefix(z), who, right, zone_prefix(z));
}

char *
access_file_print(
    const struct world *w, const struct access_file *f, size_t number)
{
	char *text, who[16];
	size_t len;
	FILE *out = nonnull(open_memstream(&text, &len));

	fprintf(out, "# %zu\ncn:root admin\n", number);
	/* the topic, group and transactional IDs of the clients in kafka/ */
	for (unsigned g = 2; g <= w->groups; g++)
		for (const char *p = "tgmp"; *p != '\0'; p++)
			fprintf(out, "* write %u %c\n", g, *p);
	for (unsigned i = 0; i <= USERS; i++) {
		snprintf(who, sizeof(who), i == EVERYBODY ? "*" : "cn:u%u", i);
		print_rules(out, who, "read", f->zones[i].read);
		print_rules(out, who, "write", f->zones[i].write);
	}
	for (unsigned i = 0; i < USERS; i++) {
		snprintf(who, sizeof(who), "login:u%u", i);
		print_rules(out, who, "read", f->zones[i].read);
		print_rules(out, who, "write", f->zones[i].write);
	}
	if (fclose(out) != 0)
		abort();
	return text;
}

static void
load_file(struct rights *r, unsigned node, struct access_file f)
{
	struct access_files *a = r->files;
	struct world *w = r->world;
	const size_t n = a->count[node]++;
	char *text;

	a->version[node] =
	    grow_array(a->version[node], &a->cap[node], n, sizeof(f));
	if (n > 0)
		a->version[node][n - 1].replaced_ns = w->now;
	f.loaded_ns = w->now;
	f.replaced_ns = UINT64_MAX;
	a->version[node][n] = f;
	if (w->conf.reload_ms == 0)
		return;
	world_log(w, "n%u loads version %zu of the access file", node + 1, n);
	text = access_file_print(w, &f, n);
	node_rules_load_file(w, node, text);
	free(text);
	processes_reload(w, node);
}

struct zones
access_file_draw_zones(struct prng *p, unsigned client)
{
	struct zones z = {0};

	if (prng_below(p, client == EVERYBODY ? 2 : 4) == 0)
		return z;
	z.read = (unsigned)prng_below(p, ALL_ZONES + 1);
	z.write = (unsigned)prng_below(p, ALL_ZONES + 1);
	if (client == EVERYBODY)
		z.write &= z.read = 1u << (z.read % ZONES);
	else if (prng_below(p, 8) == 0)
		z.write = ALL_ZONES | EVERY_KEY;
	return z;
}

static bool
is_paused(const struct world *w, unsigned node)
{
	for (unsigned g = 1; g <= w->groups; g++)
		if (w->group[g]->server[node]->paused_until > w->now)
			return true;
	return false;
}

static void
run_reloads(struct task *t, void *ctx)
{
	struct rights *r = ctx;
	struct world *w = r->world;
	struct access_file f = r->files->version[0][0];

	while (task_continues(t)) {
		const unsigned i = 1 + (unsigned)prng_below(&t->prng, USERS);

		task_sleep(
		    t, prng_below(&t->prng, 2 * w->conf.reload_ms * SIM_MS));
		f.zones[i] = access_file_draw_zones(&t->prng, i);
		for (unsigned n = 0; n < w->nodes && task_continues(t); n++) {
			rights_alert(r, t);
			task_sleep(t, prng_exp(&t->prng, NODE_DELAY_NS));
			if (w->is_over || is_paused(w, n))
				continue;
			load_file(r, n, f);
			mark(MARK_RIGHTS_RELOADED);
		}
	}
}

void
access_files_start(struct rights *r)
{
	struct world *w = r->world;
	struct access_file f = {0};

	r->files = nonnull(calloc(1, sizeof(*r->files)));
	for (unsigned i = 0; i <= USERS; i++)
		f.zones[i] = access_file_draw_zones(&w->prng, i);
	f.zones[STEADY_USER].write = ALL_ZONES;
	if (w->conf.reload_ms == 0)
		f.zones[EVERYBODY].write = ALL_ZONES | EVERY_KEY;
	else
		task_start_with_stack(
		    w, "reloader", run_reloads, r, RELOAD_STACK_LEN);
	for (unsigned n = 0; n < w->nodes; n++)
		load_file(r, n, f);
}

void
access_files_free(struct access_files *a)
{
	for (unsigned n = 0; n < SIM_SERVERS_MAX; n++)
		free(a->version[n]);
	free(a);
}

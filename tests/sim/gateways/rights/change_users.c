/*
 * change_users.c - root, which changes the table of users through the gateway.
 */
#include "tests/sim/gateways/rights/change_users.h"

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/gateways/rights/http_client.h"
#include "tests/sim/gateways/rights/ledger.h"
#include "tests/sim/gateways/rights/send_request.h"

#define SET_UP_NS (20 * SIM_MS) /* between the steps that create a user */

struct change {
	char path[48], body[192];
};

#define CHANGE(c, call, ...)                                          \
	(snprintf((c)->path, sizeof((c)->path), "/v3/auth/%s", call), \
	    snprintf((c)->body, sizeof((c)->body), __VA_ARGS__))

static void
set_password(struct change *c, struct rights *r, const char *call, unsigned i)
{
	CHANGE(c, call, "{\"name\":\"u%u\",\"password\":\"p%" PRIu64 "\"}", i,
	    ++r->ledger->last_password);
}

static void
grant(struct change *c, unsigned i, unsigned zone, const char *type)
{
	CHANGE(c, "role/grant",
	    "{\"name\":\"r%u\",\"perm\":{\"permType\":\"%s\",\"key\":\"%s\","
	    "\"range_end\":\"%s\"}}",
	    i, type, in_base64(zone_prefix(zone)).s,
	    in_base64(zone_end(zone)).s);
}

/* Create what root or user i lacks.  Return false if nothing is missing. */
static bool
plan_set_up(struct change *c, struct rights *r, unsigned i)
{
	const struct users *t = &ledger_now(r->ledger)->users;
	const struct user *u = &t->user[i];

	if (!t->has_root)
		CHANGE(c, "user/add",
		    "{\"name\":\"root\",\"options\":{\"no_password\":true}}");
	else if (!t->is_root_member)
		CHANGE(
		    c, "user/grant", "{\"user\":\"root\",\"role\":\"root\"}");
	else if (!u->exists)
		set_password(c, r, "user/add", i);
	else if (!u->has_role)
		CHANGE(c, "role/add", "{\"name\":\"r%u\"}", i);
	else if (!u->is_member)
		CHANGE(c, "user/grant", "{\"user\":\"u%u\",\"role\":\"r%u\"}",
		    i, i);
	else if (u->role.write == 0 && u->role.read == 0)
		grant(c, i, i % ZONES, "READWRITE");
	else
		return false;
	return true;
}

static void
plan_change(struct change *c, struct rights *r, struct prng *p, unsigned i)
{
	static const char *const types[] = {
	    "READ", "WRITE", "READWRITE", "READWRITE"};
	const unsigned zone = (unsigned)prng_below(p, ZONES);
	const uint64_t n = prng_below(p, 24);

	if (ledger_now(r->ledger)->users.secret == 0 && n < 12)
		CHANGE(c, "enable", "{}");
	else if (n == 0)
		CHANGE(c, "disable", "{}");
	else if (i == STEADY_USER)
		grant(c, i, zone, "READWRITE");
	else if (n < 5)
		CHANGE(c, "user/delete", "{\"name\":\"u%u\"}", i);
	else if (n < 8)
		set_password(c, r, "user/changepw", i);
	else if (n < 10)
		CHANGE(c, "user/revoke", "{\"name\":\"u%u\",\"role\":\"r%u\"}",
		    i, i);
	else if (n < 11)
		CHANGE(c, "role/delete", "{\"role\":\"r%u\"}", i);
	else if (n < 15)
		CHANGE(c, "role/revoke",
		    "{\"role\":\"r%u\",\"key\":\"%s\",\"range_end\":\"%s\"}", i,
		    in_base64(zone_prefix(zone)).s,
		    in_base64(zone_end(zone)).s);
	else
		grant(c, i, zone, types[n % 4]);
}

static void
send_change(struct task *t, const struct change *c)
{
	struct world *w = t->world;
	const unsigned node = (unsigned)prng_below(&t->prng, w->nodes);
	struct http_call call;

	if (http_open(&call, t,
		&(struct http_request){
		    node, "cn:root", "POST", c->path, c->body, NULL, NULL}) &&
	    http_finish(&call, w->now + REQUEST_MS * SIM_MS) == 200)
		mark(MARK_RIGHTS_USERS_CHANGED);
	if (call.status == 401 || call.status == 403)
		world_fail(w, "rights: root is denied %s", c->path);
	http_close(&call);
}

void
change_users(struct task *t, void *rights)
{
	const struct swarm *conf = &t->world->conf;
	struct rights *r = rights;
	struct change c;

	while (task_continues(t)) {
		const unsigned i =
		    (unsigned)prng_below(&t->prng, conf->rights_clients) %
		    USERS;

		task_sleep(t, SET_UP_NS);
		if (!plan_set_up(&c, r, i)) {
			plan_change(&c, r, &t->prng, i);
			r->suspect = i;
			rights_alert(r, t);
			send_change(t, &c);
			task_sleep(t,
			    prng_below(&t->prng, 2 * conf->users_ms * SIM_MS));
		} else {
			send_change(t, &c);
		}
	}
}

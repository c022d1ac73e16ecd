/*
 * network_faults.c - create firewall rules from the active faults.
 *
 * All rules of a lab are in one chain, FAULTS-RUN, in the tables filter and
 * mangle.  RUN is a hash of the lab's directory.  A single rule with a comment
 * jumps to this chain.  In a lab on the loopback interface, this rule is in the
 * chain INPUT.  In a lab with namespaces, the rule is in the chain FORWARD of
 * the hub, the namespace that contains the bridge.  Each change replaces the
 * whole chain with iptables-restore.  iptables-restore changes a table
 * atomically, so that an interrupted change leaves either the old or the new
 * rules.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "faults/kinds/fault.h"
#include "faults/kinds/queue.h"
#include "faults/lab/spawn.h"
#include "raftctl/lib/program/child.h"

/* enough for 930 links with all kinds of faults, and 128 bytes per rule */
#define RULES_LEN (1u << 20)
#define MATCH_LEN 400
#define XTABLES_LOCK "/run/xtables.lock"

struct rules {
	char text[RULES_LEN];
	size_t len;
};

__attribute__((format(printf, 2, 3))) static void
add_rule(struct rules *r, const char *fmt, ...)
{
	va_list ap;
	int n;

	va_start(ap, fmt);
	n = vsnprintf(r->text + r->len, RULES_LEN - r->len, fmt, ap);
	va_end(ap);
	/* net_render() uses this length to detect a truncated text */
	r->len += n > 0 ? (size_t)n : 0;
	if (r->len >= RULES_LEN)
		r->len = RULES_LEN - 1;
}

void
net_chain(const struct lab *lab, char chain[32])
{
	(void)snprintf(chain, 32, "FAULTS-%s", lab->run);
}

static const char *
hook_chain(const struct lab *lab)
{
	return lab->netns[0] != '\0' ? "FORWARD" : "INPUT";
}

static void
set_namespace(const struct lab_faults *s, struct spawn *with, char hub[64])
{
	memset(with, 0, sizeof(*with));
	with->hold_fd = s->lock_fd;
	if (s->lab.netns[0] != '\0') {
		(void)snprintf(hub, 64, "%s-hub", s->lab.netns);
		with->netns = hub;
	}
}

/* ---- requirements ------------------------------------------------------ */

static int
check_address(const struct lab *lab, unsigned id, struct errtext *et)
{
	const struct lab_server *s = &lab->server[id];
	struct in_addr a;

	if (s->host[0] == '\0')
		return errtext(et, -ENOTSUP,
		    "the servers of this lab use Unix sockets: for network "
		    "faults, use 'raftlab up' with --tcp or --netns");
	if (inet_pton(AF_INET, s->host, &a) != 1)
		return errtext(et, -ENOTSUP,
		    "the address '%s' of server %u is not an IPv4 address",
		    s->host, id);
	for (unsigned i = 1; i < id; i++)
		if (lab_has(lab, i) &&
		    strcmp(lab->server[i].host, s->host) == 0)
			return errtext(et, -ENOTSUP,
			    "network faults cannot distinguish servers %u and "
			    "%u: both have the address %s",
			    i, id, s->host);
	if (lab->netns[0] == '\0' && ntohl(a.s_addr) >> 24 != 127 &&
	    !lab->really)
		return errtext(et, -EPERM,
		    "%s is not a loopback address: use --really to allow "
		    "network faults on it",
		    s->host);
	return 0;
}

int
net_usable(const struct lab *lab, struct errtext *et)
{
	int ret;

	for (unsigned id = 1; id <= lab->count; id++)
		if (lab_has(lab, id) && (ret = check_address(lab, id, et)) < 0)
			return ret;
	if (geteuid() != 0)
		return errtext(et, -EPERM,
		    "network faults need root: run as root, or run raftlab and "
		    "faults inside 'unshare -Urn'");
	if (!child_is_executable("iptables-restore"))
		return errtext(et, -ENOTSUP, "iptables is not installed");
	return 0;
}

/*
 * Check that iptables can filter the packets of a lab that uses network
 * namespaces.  These packets cross a bridge, so iptables needs the kernel
 * module br_netfilter.  Without this module, rules are accepted but have no
 * effect.
 */
static int
check_bridge(const struct lab *lab, struct errtext *et)
{
	static const char *const show[] = {
	    "cat", "/proc/sys/net/bridge/bridge-nf-call-iptables", NULL};
	char hub[64], text[256] = "";
	struct spawn with = {
	    .netns = hub, .hold_fd = -1, .out = text, .out_size = sizeof(text)};

	(void)snprintf(hub, sizeof(hub), "%s-hub", lab->netns);
	if (spawn_wait(&with, show) != 0)
		return errtext(et, -ENOTSUP,
		    "the kernel module br_netfilter is not loaded: run "
		    "'modprobe br_netfilter'");
	if (strcmp(text, "0\n") == 0)
		return errtext(et, -ENOTSUP,
		    "packets between the servers bypass iptables: set "
		    "'net.bridge.bridge-nf-call-iptables' to 1 in the "
		    "namespace %s",
		    hub);
	return 0;
}

int
net_clients(const struct lab *lab, struct errtext *et)
{
	char endpoints[LAB_ENDPOINTS_MAX];

	lab_endpoints(lab, endpoints);
	return strncmp(endpoints, "127.", 4) == 0
		   ? 0
		   : errtext(et, -ENOTSUP,
			 "the clients of this lab use Unix sockets: start a "
			 "lab with 'raftlab up --tcp'");
}

int
net_filters(const struct lab *lab, struct errtext *et)
{
	int ret = net_usable(lab, et);

	return ret < 0 || lab->netns[0] == '\0' ? ret : check_bridge(lab, et);
}

/*
 * If the default lock file of iptables is not writable, for example in a user
 * namespace, make iptables use a lock file in the lab.
 */
static void
choose_lock_file(const struct lab *lab)
{
	char path[PATH_MAX];

	if (access(XTABLES_LOCK, F_OK) < 0 || access(XTABLES_LOCK, W_OK) == 0)
		return;
	journal_path(lab, "xtables.lock", path);
	(void)setenv("XTABLES_LOCKFILE", path, 0);
}

/* ---- rules ------------------------------------------------------------- */

static bool
is_kind(const struct fault *f, const char *name)
{
	return strcmp(f->kind->name, name) == 0;
}

static bool
is_active(const struct fault *f)
{
	return f->kind->order == UNDO_NETWORK && f->same_boot && !f->ending;
}

static bool
is_queued(const struct fault *f)
{
	return is_active(f) && strcmp(f->mechanism, "nfqueue") == 0;
}

/*
 * Write the iptables options that match the packets of a link.  Client traffic
 * is recognized by the server's client port.
 */
static void
format_match(
    const struct lab *lab, unsigned from, unsigned to, char text[MATCH_LEN])
{
	const char *at = lab->server[from == LINKS_CLIENTS ? to : from].client;
	int len = (int)strcspn(at, ":");

	if (from == LINKS_CLIENTS || to == LINKS_CLIENTS)
		(void)snprintf(text, MATCH_LEN, "-%c %.*s -p tcp --%cport %s",
		    from == LINKS_CLIENTS ? 'd' : 's', len, at,
		    from == LINKS_CLIENTS ? 'd' : 's', at + len + 1);
	else
		(void)snprintf(text, MATCH_LEN, "-s %s -d %s",
		    lab->server[from].host, lab->server[to].host);
}

/*
 * Add an iptables rule to the table "filter".  The rule applies fault `f` to
 * the link between `from` and `to`.
 */
static void
filter_rule(struct rules *r, const struct lab_faults *s, const struct fault *f,
    unsigned from, unsigned to)
{
	char chain[32], share[64] = "", port[32] = "", packets[MATCH_LEN];
	bool is_clients = from == LINKS_CLIENTS || to == LINKS_CLIENTS;
	const char *what = "DROP", *tcp = "";

	net_chain(&s->lab, chain);
	format_match(&s->lab, from, to, packets);
	if (is_kind(f, "reset"))
		what = "REJECT --reject-with tcp-reset";
	if (f->ppm != 0 && f->ppm < PPM)
		(void)snprintf(share, sizeof(share),
		    " -m statistic --mode random --probability %.6f",
		    (double)f->ppm / PPM);
	if (f->by_port && !is_clients)
		(void)snprintf(
		    port, sizeof(port), " --dport %u", s->lab.server[to].port);
	if ((f->by_port || is_kind(f, "reset")) && !is_clients)
		tcp = " -p tcp";
	add_rule(r, "-A %s %s%s%s%s -j %s\n", chain, packets, tcp, port, share,
	    what);
}

static void
client_rules(struct rules *r, const struct lab_faults *s, const struct fault *f)
{
	if (strcmp(f->word, "answers") != 0)
		filter_rule(r, s, f, LINKS_CLIENTS, f->server);
	if (strcmp(f->word, "requests") != 0)
		filter_rule(r, s, f, f->server, LINKS_CLIENTS);
}

static void
fill_link(struct queue_link *l, const struct fault *f)
{
	l->delay_us += f->delay_us;
	l->jitter_us += f->jitter_us;
	if (f->rate_bits != 0 &&
	    (l->rate_bits == 0 || f->rate_bits < l->rate_bits))
		l->rate_bits = f->rate_bits;
	if (is_kind(f, "dup"))
		l->dup_ppm = (uint32_t)f->ppm;
	if (is_kind(f, "reorder"))
		l->reorder_ppm = (uint32_t)f->ppm;
	if (is_kind(f, "corrupt"))
		l->corrupt_ppm = (uint32_t)f->ppm;
}

struct wanted {
	struct rules filter, mangle; /* empty: the table needs no chain */
	struct queue_table table;
	bool queued;
};

/*
 * Return true if `side` is LINKS_CLIENTS, or a server that is still in the lab.
 */
static bool
is_present(const struct lab *lab, unsigned side)
{
	return side == LINKS_CLIENTS || lab_has(lab, side);
}

static void
collect_rules(const struct lab_faults *s, struct wanted *w)
{
	uint32_t marked[LAB_SERVERS_MAX + 1] = {0};
	char chain[32], packets[MATCH_LEN];
	unsigned n = s->lab.count;

	net_chain(&s->lab, chain);
	w->filter.len = w->mangle.len = 0;
	w->queued = false;
	memset(&w->table, 0, sizeof(w->table));
	for (unsigned k = 0; k < s->count; k++) {
		const struct fault *f = &s->fault[k];

		/* a rate limit that uses the tbf qdisc needs no firewall
		 * rule */
		if (!is_active(f) || strcmp(f->mechanism, "tbf") == 0)
			continue;
		if (is_kind(f, "clients"))
			client_rules(&w->filter, s, f);
		for (unsigned i = 0; i <= n; i++)
			for (unsigned j = 0; j <= n; j++) {
				if (!links_has(&f->links, i, j) ||
				    !is_present(&s->lab, i) ||
				    !is_present(&s->lab, j))
					continue;
				if (!is_queued(f)) {
					filter_rule(&w->filter, s, f, i, j);
					continue;
				}
				marked[i] |= 1u << j;
				fill_link(&w->table.link[i][j], f);
				w->queued = true;
			}
	}
	if (!w->queued)
		return;
	add_rule(&w->mangle, "-A %s -m mark --mark %#x/%#x -j RETURN\n", chain,
	    QUEUE_MARK_OURS, QUEUE_MARK_MASK);
	for (unsigned i = 0; i <= n; i++)
		for (unsigned j = 0; j <= n; j++)
			if ((marked[i] >> j & 1) != 0) {
				format_match(&s->lab, i, j, packets);
				add_rule(&w->mangle,
				    "-A %s %s -j MARK --set-mark %#x\n", chain,
				    packets, QUEUE_MARK | i << 8 | j);
			}
	add_rule(&w->mangle,
	    "-A %s -m mark --mark %#x/%#x -j NFQUEUE --queue-num %u "
	    "--queue-bypass\n",
	    chain, QUEUE_MARK, QUEUE_MARK_MASK, queue_number(&s->lab));
}

/*
 * Return true if the iptables table contains the lab's chain.  If is_jump is
 * set, look for the rule that jumps to this chain instead.
 */
static bool
has_rule(const struct lab_faults *s, const char *table, bool is_jump)
{
	char hub[64], chain[32];
	const char *jump[] = {"iptables", "-w", "10", "-t", table, "-C",
	    hook_chain(&s->lab), "-m", "comment", "--comment", chain, "-j",
	    chain, NULL};
	const char *list[] = {
	    "iptables", "-w", "10", "-n", "-t", table, "-L", chain, NULL};
	struct spawn with;

	net_chain(&s->lab, chain);
	set_namespace(s, &with, hub);
	return spawn_wait(&with, is_jump ? jump : list) == 0;
}

/*
 * Write the iptables-restore commands that replace the lab's rules in `table`.
 */
static void
table_text(struct rules *out, const struct lab_faults *s, const char *table,
    const struct rules *rules)
{
	bool has_chain = has_rule(s, table, false);
	bool has_jump = has_chain && has_rule(s, table, true);
	char chain[32];

	net_chain(&s->lab, chain);
	if (rules->len == 0 && !has_chain)
		return;
	add_rule(out, "*%s\n:%s - [0:0]\n", table, chain);
	if (rules->len > 0)
		add_rule(out, "%s", rules->text);
	if (rules->len > 0 && !has_jump)
		add_rule(out, "-I %s 1 -m comment --comment %s -j %s\n",
		    hook_chain(&s->lab), chain, chain);
	if (rules->len == 0 && has_jump)
		add_rule(out, "-D %s -m comment --comment %s -j %s\n",
		    hook_chain(&s->lab), chain, chain);
	if (rules->len == 0)
		add_rule(out, "-X %s\n", chain);
	add_rule(out, "COMMIT\n");
}

int
net_render(struct lab_faults *s, struct errtext *et)
{
	static const char *const restore[] = {
	    "iptables-restore", "-w", "10", "--noflush", NULL};
	static struct wanted w;
	static struct rules out;
	struct spawn with;
	char hub[64];
	int ret = 0;

	choose_lock_file(&s->lab);
	collect_rules(s, &w);
	out.len = 0;
	table_text(&out, s, "filter", &w.filter);
	table_text(&out, s, "mangle", &w.mangle);
	if (out.len >= RULES_LEN - 1)
		return errtext(et, -ENOBUFS, "too many firewall rules");
	/* start the process that serves the queue first, because the new rules
	 * send packets to the queue */
	if (w.queued)
		ret = queue_set(&s->lab, s->lock_fd, &w.table, et);
	if (ret == 0 && out.len > 0) {
		set_namespace(s, &with, hub);
		with.input = out.text;
		ret = spawn_check(&with, restore, et);
	}
	if (ret == 0 && !w.queued)
		queue_stop(&s->lab);
	return ret;
}

int
net_remove_all(struct lab_faults *s, struct errtext *et)
{
	struct errtext why;

	/* If network faults are not possible in this lab, there are no rules to
	 * remove. */
	if (net_usable(&s->lab, &why) < 0)
		return 0;
	return net_render(s, et);
}

int
net_reset(const struct lab *lab, struct errtext *et)
{
	char name[64], from[80], to[80];
	const char *ss[] = {"ss", "-K", "-t", "src", from, "dst", to, NULL};
	struct spawn with = {.hold_fd = -1};
	int ret = net_usable(lab, et);

	for (unsigned i = 1; ret == 0 && i <= lab->count; i++)
		for (unsigned j = 1; ret == 0 && j <= lab->count; j++) {
			if (i == j || !lab_has(lab, i) || !lab_has(lab, j))
				continue;
			(void)snprintf(
			    from, sizeof(from), "%s", lab->server[i].host);
			(void)snprintf(
			    to, sizeof(to), "%s", lab->server[j].host);
			if (lab->netns[0] != '\0') {
				(void)snprintf(
				    name, sizeof(name), "%s-%u", lab->netns, i);
				with.netns = name;
			}
			ret = spawn_check(&with, ss, et);
		}
	return ret;
}

int
net_apply(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	int ret = net_filters(&s->lab, et);
	bool has_clients = f->links.to[LINKS_CLIENTS] != 0;

	for (unsigned id = 1; id <= s->lab.count; id++)
		has_clients |= links_has(&f->links, id, LINKS_CLIENTS);
	if (ret == 0 && has_clients)
		ret = net_clients(&s->lab, et);
	return ret < 0 ? ret : net_render(s, et);
}

int
net_undo(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	struct errtext why;

	/* there are no rules after a reboot, or if the lab does not support
	 * network faults */
	if (!f->same_boot || net_usable(&s->lab, &why) == -ENOTSUP)
		return 0;
	return net_render(s, et);
}

/* ---- rate limits: tbf at the interface of the sender -------------------- */

int
rate_apply(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	char rate[32], burst[32];
	const char *tc[] = {"tc", "qdisc", "add", "dev", "eth0", "root",
	    "handle", "fa17:", "tbf", "rate", rate, "burst", burst, "latency",
	    "100ms", NULL};
	struct spawn with = {.netns = f->undo, .hold_fd = s->lock_fd};
	uint64_t bytes = f->rate_bits / 8 / 50;
	int ret;

	if (f->undo[0] == '\0')
		return net_apply(s, f, et);
	ret = net_usable(&s->lab, et);
	if (ret < 0)
		return ret;
	for (unsigned i = 0; i < s->count; i++)
		if (&s->fault[i] != f &&
		    strcmp(s->fault[i].undo, f->undo) == 0) {
			/* the qdisc belongs to the other fault, so keep it */
			f->undo[0] = '\0';
			return errtext(et, -EBUSY,
			    "cannot apply 'rate %s': the server already has a "
			    "rate limit",
			    f->detail);
		}
	(void)snprintf(
	    rate, sizeof(rate), "%llubit", (unsigned long long)f->rate_bits);
	(void)snprintf(burst, sizeof(burst), "%llu",
	    (unsigned long long)(bytes < 4096 ? 4096 : bytes));
	return spawn_check(&with, tc, et);
}

int
rate_undo(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	static const char *const show[] = {
	    "tc", "qdisc", "show", "dev", "eth0", "handle", "fa17:", NULL};
	static const char *const del[] = {"tc", "qdisc", "del", "dev", "eth0",
	    "root", "handle", "fa17:", NULL};
	struct spawn with = {.netns = f->undo, .hold_fd = s->lock_fd};
	char text[512] = "";

	if (f->undo[0] == '\0')
		return net_undo(s, f, et);
	with.out = text;
	with.out_size = sizeof(text);
	if (!f->same_boot || spawn_wait(&with, show) != 0 ||
	    strstr(text, "tbf fa17:") == NULL)
		return 0;
	return spawn_check(&with, del, et);
}

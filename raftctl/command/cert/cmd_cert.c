/*
 * cmd_cert.c - cert: create, renew and list the TLS certificates of a cluster.
 */
#include <arpa/inet.h>
#include <ctype.h>
#include <err.h>
#include <getopt.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/command/cert/cert_holder.h"
#include "raftctl/command/cert/commands.h"
#include "raftctl/lib/base/text/units.h"

#define AUTHORITY_VALID_S (3650 * CERT_DAY_S)
#define HOLDER_VALID_S (730 * CERT_DAY_S)
#define VALID_DAYS_MAX 36500
#define HOST_LEN_MAX 253 /* RFC 1035 2.3.4 */
#define LABEL_LEN_MAX 63
#define VERBS "init, server, client, ls, renew, revoke or rotate"

enum { CERT_DIR, CERT_VALID, CERT_FORCE, CERT_ALL };
const struct program_option cmd_cert_options[] = {
    {"dir", 'd', "DIR", "directory of the certificates; default ./certs"},
    {"valid", 0, "TIME", "lifetime of new certificates, such as 365d"},
    {"force", 0, NULL, "replace the certificates of an existing NAME"},
    {"all", 'a', NULL, "renew the certificates of all servers and clients"},
    {0},
};

struct cert_args {
	const char *dir;
	int64_t valid_s; /* 0: not given */
	bool force, all;
	const char *verb;
	const char **operand; /* the operands after the verb */
	int operands;
	struct cert_holder holder; /* for `server` and `client` */
};

static int64_t
lifetime(const struct cert_args *a, int64_t default_s)
{
	return a->valid_s != 0 ? a->valid_s : default_s;
}

/* ---- init, ls ---------------------------------------------------------- */

static int
check_no_operands(struct cli *cli, struct cert_args *a)
{
	if (a->operands > 0)
		return cli_usage(cli,
		    "'cert %s' takes no operands: name the directory with -d",
		    a->verb);
	return -1;
}

static int
run_init(struct cert_directory *d, struct cert_args *a)
{
	return cert_authority_create(
	    d, CERT_STABLE, lifetime(a, AUTHORITY_VALID_S));
}

static int
run_ls(struct cert_directory *d, struct cert_args *a)
{
	(void)a;
	return cert_list(d);
}

/* ---- server, client ---------------------------------------------------- */

/*
 * Return true for a DNS name, which can begin with "*.".  A name that ends with
 * a number is a mistyped IP address.
 */
static bool
is_dns_name(const char *name)
{
	bool is_number = true;
	size_t label_len = 0;

	if (strncmp(name, "*.", 2) == 0)
		name += 2;
	for (const char *p = name; *p != '\0'; p++) {
		if (*p == '.' && label_len > 0) {
			label_len = 0;
			is_number = true;
			continue;
		}
		if (!isalnum((unsigned char)*p) && *p != '-' && *p != '_')
			return false;
		if (++label_len > LABEL_LEN_MAX)
			return false;
		is_number = is_number && isdigit((unsigned char)*p);
	}
	return !is_number;
}

/*
 * Copy a host to `out`, in the form in which it is read from a certificate.
 * Return false if it is neither an IP address nor a DNS name.
 */
static bool
parse_host(const char *host, char out[HOST_LEN_MAX + 1])
{
	const size_t len = strlen(host);
	const int bracket = len > 2 && host[0] == '[' && host[len - 1] == ']';
	const int dot = len > 1 && host[len - 1] == '.';
	struct in6_addr ip;
	int family;

	(void)snprintf(out, HOST_LEN_MAX + 1, "%.*s", (int)len - 2 * bracket,
	    host + bracket);
	family = strchr(out, ':') != NULL ? AF_INET6 : AF_INET;
	if (family == AF_INET6)
		out[strcspn(out, "%")] = '\0'; /* the zone is local */
	if (inet_pton(family, out, &ip) == 1)
		return inet_ntop(family, &ip, out, HOST_LEN_MAX + 1) != NULL;
	return snprintf(out, HOST_LEN_MAX + 1, "%.*s", (int)len - dot, host) <=
		   HOST_LEN_MAX &&
	       is_dns_name(out);
}

/* Return the rule of OpenSSL that a name with "*." breaks, or NULL. */
static const char *
check_wildcard(const char *name)
{
	if (strchr(name + 2, '.') == NULL)
		return "a wildcard needs two more labels, as in "
		       "'*.example.org'";
	if (strchr(name, '_') != NULL)
		return "a name with a wildcard cannot contain '_'";
	if (strstr(name, ".-") != NULL || strstr(name, "-.") != NULL ||
	    name[strlen(name) - 1] == '-')
		return "in a name with a wildcard, no label can begin or end "
		       "with '-'";
	return NULL;
}

/*
 * Append a host to the list, and count it in *usable if it can match.  Keep a
 * wildcard that cannot match, so that the list equals that of a certificate
 * from an earlier release.
 */
static int
append_host(
    struct cli *cli, const char *arg, char hosts[ISSUE_HOSTS_MAX], int *usable)
{
	const size_t used = strlen(hosts);
	char host[HOST_LEN_MAX + 1];
	const char *rule;

	if (strstr(arg, "://") != NULL)
		return cli_usage(cli,
		    "'%.100s' is a URL: write only the host, without a scheme "
		    "or a port",
		    arg);
	if (!parse_host(arg, host))
		return cli_usage(cli,
		    "HOST must be an IP address or a DNS name without a port, "
		    "not '%.100s'",
		    arg);
	if (strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0)
		return cli_usage(cli,
		    "HOST must be an address that other machines connect to, "
		    "not '%s'",
		    arg);
	if (host[0] == '*' && (rule = check_wildcard(host)) != NULL)
		warnx(
		    "warning: TLS clients never match '%.100s': %s", arg, rule);
	else
		(*usable)++;
	if ((size_t)snprintf(hosts + used, ISSUE_HOSTS_MAX - used, "%s%s",
		used > 0 ? "," : "", host) >= ISSUE_HOSTS_MAX - used)
		return cli_usage(cli,
		    "the list of hosts is too long: limit %d bytes",
		    ISSUE_HOSTS_MAX - 1);
	return -1;
}

static int
check_add(struct cli *cli, struct cert_args *a)
{
	struct cert_holder *h = &a->holder;
	int status = -1, usable = 0;

	h->is_server = strcmp(a->verb, "server") == 0;
	h->valid_s = lifetime(a, HOLDER_VALID_S);
	if (h->is_server && a->operands < 2)
		return cli_usage(
		    cli, "'cert server' requires a NAME and at least one HOST");
	if (!h->is_server && a->operands != 1)
		return cli_usage(cli, "'cert client' takes one NAME");
	if (!cert_is_name(a->operand[0]))
		return cli_usage(cli,
		    "invalid NAME '%.80s': use up to %d letters, digits and "
		    "'._-@', and begin with a letter or digit",
		    a->operand[0], TLS_NAME_MAX - 1);
	(void)snprintf(
	    h->subject.name, sizeof(h->subject.name), "%s", a->operand[0]);
	for (int i = 1; status < 0 && i < a->operands; i++)
		status =
		    append_host(cli, a->operand[i], h->subject.hosts, &usable);
	if (status < 0 && h->is_server && usable == 0)
		return cli_usage(
		    cli, "'cert server' requires a HOST that can match");
	return status;
}

static int
run_add(struct cert_directory *d, struct cert_args *a)
{
	const struct cert_holder *h = &a->holder;
	const char *name = h->subject.name;
	struct cert_holder old;
	int status;

	if (cert_holder_is(d, name, !h->is_server))
		return cli_fail(d->cli, WIRE_CONDITION,
		    "'%s' is the name of a %s: choose another name", name,
		    h->is_server ? "client" : "server");
	if (a->force || !cert_holder_is(d, name, h->is_server))
		return cert_holder_write(d, h, true);
	status = cert_holder_read(d, name, &old);
	if (status >= 0)
		return status;
	if (strcmp(old.subject.hosts, h->subject.hosts) != 0)
		return cli_fail(d->cli, WIRE_CONDITION,
		    "'%s' exists with other hosts (%.100s): use --force to "
		    "replace its certificates",
		    name, old.subject.hosts);
	if (lifetime(a, old.valid_s) != old.valid_s)
		return cli_fail(d->cli, WIRE_CONDITION,
		    "'%s' exists with another lifetime: use --force to replace "
		    "its certificates",
		    name);
	return cert_holder_write(d, &old, false);
}

/* ---- renew ------------------------------------------------------------- */

static int
check_renew(struct cli *cli, struct cert_args *a)
{
	if (a->all == (a->operands > 0))
		return cli_usage(
		    cli, "'cert renew' requires either NAME... or --all");
	return -1;
}

static int
read_cb(struct cert_directory *d, const char *name, void *ctx)
{
	struct cert_holder h;

	(void)ctx;
	return cert_holder_read(d, name, &h);
}

static int
renew_cb(struct cert_directory *d, const char *name, void *ctx)
{
	struct cert_holder h;
	int status = cert_holder_read(d, name, &h);

	if (status >= 0)
		return status;
	h.valid_s = lifetime(ctx, h.valid_s);
	return cert_holder_write(d, &h, true);
}

static int
each_selected(struct cert_directory *d, cert_holder_cb *cb, struct cert_args *a)
{
	int status = a->all ? cert_each_holder(d, cb, a) : -1;

	for (int i = 0; status < 0 && i < a->operands; i++)
		status = cb(d, a->operand[i], a);
	return status;
}

static int
run_renew(struct cert_directory *d, struct cert_args *a)
{
	/* Find wrong names and damaged files before the first change. */
	int status = each_selected(d, read_cb, a);

	return status < 0 ? each_selected(d, renew_cb, a) : status;
}

/* ---- rotate ------------------------------------------------------------ */

static int
find_step(const char *word)
{
	for (int i = 0; i < CERT_STEPS; i++)
		if (strcmp(word, cert_step_name[i]) == 0)
			return i;
	return -1;
}

static int
check_rotate(struct cli *cli, struct cert_args *a)
{
	if (a->operands != 1 || find_step(a->operand[0]) < 0)
		return cli_usage(cli,
		    "'cert rotate' requires one step: begin, switch or finish");
	if (a->valid_s != 0 && find_step(a->operand[0]) != CERT_BEGUN)
		return cli_usage(
		    cli, "--valid is only for the step 'cert rotate begin'");
	return -1;
}

static int
check_cb(struct cert_directory *d, const char *name, void *ctx)
{
	struct cert_holder h;
	int status = cert_holder_read(d, name, &h);

	(void)ctx;
	return status < 0 ? cert_holder_check(d, &h) : status;
}

static int
update_cb(struct cert_directory *d, const char *name, void *ctx)
{
	struct cert_holder h;
	int status = cert_holder_read(d, name, &h);

	(void)ctx;
	return status < 0 ? cert_holder_write(d, &h, false) : status;
}

/*
 * Record the step first, and then update the holders.  Repeating the step
 * therefore completes an interrupted update.  The next step is refused until
 * the update is complete, because it would lock out the remaining holders.
 */
static int
run_rotate(struct cert_directory *d, struct cert_args *a)
{
	const enum cert_step step = (enum cert_step)find_step(a->operand[0]);
	const enum cert_step next = (d->step + 1) % CERT_STEPS;
	int status = -1;

	if (step != d->step && step != next)
		return cli_fail(d->cli, WIRE_CONDITION,
		    "wrong step: the next step for '%s' is 'raftctl cert "
		    "rotate "
		    "%s'",
		    d->name, cert_step_name[next]);
	if (step == next) {
		status = cert_each_holder(d, check_cb, NULL);
		if (status < 0 && step == CERT_BEGUN)
			status = cert_authority_create(
			    d, step, lifetime(a, AUTHORITY_VALID_S));
		else if (status < 0)
			status = cert_authority_advance(d);
	}
	return status < 0 ? cert_each_holder(d, update_cb, NULL) : status;
}

/* ---- revoke ------------------------------------------------------------ */

static int
check_revoke(struct cli *cli, struct cert_args *a)
{
	if (a->operands != 1)
		return cli_usage(cli, "'cert revoke' takes one NAME");
	return -1;
}

/*
 * Remove the holder, so that no renewal gives it a valid certificate again.  Do
 * that last, so that an interrupted command can be repeated.
 */
static int
run_revoke(struct cert_directory *d, struct cert_args *a)
{
	bool has_gap = false;
	int status = cert_holder_revoke(d, a->operand[0], &has_gap);

	if (status < 0)
		status = cert_each_holder(d, update_cb, NULL);
	if (status < 0)
		status = cert_holder_remove(d, a->operand[0]);
	if (status >= 0 || !has_gap)
		return status;
	return cli_fail(d->cli, WIRE_CONDITION,
	    "revoked only the known certificates of '%s', because its record "
	    "is incomplete: if it was ever renewed or replaced, replace the "
	    "authority with 'raftctl cert rotate'",
	    a->operand[0]);
}

/* ---- the command ------------------------------------------------------- */

static const struct verb {
	const char *name;
	int (*check)(struct cli *, struct cert_args *);
	int (*run)(struct cert_directory *, struct cert_args *);
} verbs[] = {
    {"init", check_no_operands, run_init},
    {"server", check_add, run_add},
    {"client", check_add, run_add},
    {"ls", check_no_operands, run_ls},
    {"renew", check_renew, run_renew},
    {"revoke", check_revoke, run_revoke},
    {"rotate", check_rotate, run_rotate},
    {0},
};

static int
parse_cert_option(struct cli *cli, int option, struct cert_args *a)
{
	uint64_t ms;

	switch (option) {
	case CERT_DIR:
		a->dir = optarg;
		/* Leave room for the names of the files. */
		if (*optarg == '\0' || strlen(optarg) > PATH_MAX / 2)
			return cli_usage(cli,
			    "--dir must be 1 to %d bytes long", PATH_MAX / 2);
		break;
	case CERT_VALID:
		if (units_duration_ms(optarg, &ms) < 0 || ms < 1000 ||
		    ms / 1000 > VALID_DAYS_MAX * CERT_DAY_S)
			return cli_usage(cli,
			    "--valid must be a time from 1s to %dd, not '%s'",
			    VALID_DAYS_MAX, optarg);
		a->valid_s = (int64_t)(ms / 1000);
		break;
	case CERT_FORCE:
		a->force = true;
		break;
	default:
		a->all = true;
	}
	return -1;
}

/* Read the verb, its operands, and options at any position. */
static int
parse_cert_args(struct cli *cli, int argc, char **argv, struct cert_args *a)
{
	const char *word;
	int option, status = -1;

	while (status < 0) {
		option = cli_next_option(cli, argc, argv);
		if (option == CLI_EXIT)
			return cli->status;
		if (option >= 0)
			status = parse_cert_option(cli, option, a);
		else if ((word = cli_verb(&argc, &argv)) == NULL)
			break;
		else if (a->verb == NULL)
			a->verb = word;
		else
			a->operand[a->operands++] = word;
	}
	return status;
}

static int
run_verb(struct cli *cli, struct cert_args *a)
{
	const struct verb *v = verbs;
	struct cert_directory d;
	int status;

	if (a->verb == NULL)
		return cli_usage(cli, "'cert' requires a subcommand: " VERBS);
	while (v->name != NULL && strcmp(v->name, a->verb) != 0)
		v++;
	if (v->name == NULL)
		return cli_usage(
		    cli, "'cert' has no subcommand '%s': use " VERBS, a->verb);
	if (a->force && v->run != run_add)
		return cli_usage(
		    cli, "--force is only for 'cert server' and 'cert client'");
	if (a->all && v->run != run_renew)
		return cli_usage(cli, "--all is only for 'cert renew'");
	if (a->valid_s != 0 && (v->run == run_ls || v->run == run_revoke))
		return cli_usage(
		    cli, "'cert %s' does not take --valid", v->name);
	status = v->check(cli, a);
	if (status >= 0)
		return status;
	status = cert_directory_open(&d, cli, a->dir, v->run == run_init);
	if (status < 0)
		status = v->run(&d, a);
	cert_directory_close(&d);
	return status;
}

int
cmd_cert(struct cli *cli, int argc, char **argv)
{
	struct cert_args a = {
	    .dir = "certs", .operand = calloc((size_t)argc, sizeof(char *))};
	int status;

	if (a.operand == NULL)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	status = parse_cert_args(cli, argc, argv, &a);
	if (status < 0)
		status = run_verb(cli, &a);
	free(a.operand);
	return status < 0 ? 0 : status;
}

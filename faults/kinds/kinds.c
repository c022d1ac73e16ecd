/*
 * kinds.c - the table of faults, and the parsers of their arguments.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "faults/kinds/fault.h"
#include "raftctl/lib/base/text/units.h"

#define DELAY_MAX_MS 60000u
#define RATE_MAX_BITS 100000000000ull

static void
set_description(struct fault *f, const char *mechanism, const char *detail)
{
	(void)snprintf(f->mechanism, sizeof(f->mechanism), "%s", mechanism);
	(void)snprintf(f->detail, sizeof(f->detail), "%s", detail);
}

static int
parse_delay(const char *word, uint64_t *us, struct errtext *et)
{
	uint64_t ms;

	if (units_duration_ms(word, &ms) < 0 || ms > DELAY_MAX_MS)
		return errtext(
		    et, -EINVAL, "'%s' is not a delay such as 100ms", word);
	*us = ms * 1000;
	return 0;
}

/* Parse a rate such as "1mbit" or "500kbit", as in tc(8). */
static int
parse_rate(const char *word, uint64_t *bits, struct errtext *et)
{
	static const struct {
		const char *unit;
		uint64_t is;
	} units[] = {{"bit", 1}, {"kbit", 1000}, {"mbit", 1000000},
	    {"gbit", 1000000000}};
	char *end;
	unsigned long v;

	if (*word < '1' || *word > '9')
		goto bad;
	v = strtoul(word, &end, 10);
	for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++)
		if (strcasecmp(end, units[i].unit) == 0 &&
		    v <= RATE_MAX_BITS / units[i].is) {
			*bits = v * units[i].is;
			if (*bits >= 1000)
				return 0;
		}
bad:
	return errtext(et, -EINVAL, "'%s' is not a rate such as 1mbit", word);
}

/* ---- network ----------------------------------------------------------- */

static int
partition_parse(const struct lab *lab, struct fault *f, int argc,
    char *const argv[], struct errtext *et)
{
	bool is_bridge = strcmp(f->kind->name, "bridge") == 0;
	bool is_ring = strcmp(f->kind->name, "ring") == 0;
	int ret = parse_count(f, argc, 1, 1, et);

	if (ret < 0)
		return ret;
	set_description(f, "iptables", argv[0]);
	if (is_bridge)
		return links_bridge(&f->links, lab->count, argv[0], et);
	if (is_ring)
		return links_ring(&f->links, lab->count, argv[0], et);
	return links_partition(&f->links, lab->count, argv[0], et);
}

static int
isolate_parse(const struct lab *lab, struct fault *f, int argc,
    char *const argv[], struct errtext *et)
{
	unsigned id;
	int ret = parse_count(f, argc, 1, 1, et);

	if (ret < 0 || (ret = links_server(lab->count, argv[0], &id, et)) < 0)
		return ret;
	set_description(f, "iptables", argv[0]);
	links_isolate(&f->links, lab->count, id);
	return 0;
}

static int
oneway_parse(const struct lab *lab, struct fault *f, int argc,
    char *const argv[], struct errtext *et)
{
	int ret = parse_count(f, argc, 2, 2, et);

	if (ret < 0 || (ret = links_oneway(
			    &f->links, lab->count, argv[0], argv[1], et)) < 0)
		return ret;
	set_description(f, "iptables", "");
	(void)snprintf(
	    f->detail, sizeof(f->detail), "%.56s>%.56s", argv[0], argv[1]);
	/* Block only packets to the receiver's peer port.  All messages to the
	 * receiver go to this port, because each server sends its messages over
	 * connections that it has opened itself. */
	f->by_port = true;
	return 0;
}

static int
cut_parse(const struct lab *lab, struct fault *f, int argc, char *const argv[],
    struct errtext *et)
{
	unsigned a, b;
	int ret = parse_count(f, argc, 2, 2, et);

	if (ret < 0 || (ret = links_server(lab->count, argv[0], &a, et)) < 0 ||
	    (ret = links_server(lab->count, argv[1], &b, et)) < 0)
		return ret;
	if (a == b)
		return errtext(
		    et, -EINVAL, "'cut' needs two different servers");
	set_description(f, "iptables", "");
	(void)snprintf(f->detail, sizeof(f->detail), "%u-%u", a, b);
	links_add_both(&f->links, a, b);
	return 0;
}

static int
delay_parse(const struct lab *lab, struct fault *f, int argc,
    char *const argv[], struct errtext *et)
{
	int ret = parse_count(f, argc, 2, 3, et);

	if (ret < 0 ||
	    (ret = links_parse(&f->links, lab->count, argv[0], et)) < 0 ||
	    (ret = parse_delay(argv[1], &f->delay_us, et)) < 0)
		return ret;
	if (argc == 3 && (ret = parse_delay(argv[2], &f->jitter_us, et)) < 0)
		return ret;
	if (f->jitter_us > f->delay_us)
		return errtext(et, -EINVAL,
		    "jitter '%s' is larger than the delay", argv[2]);
	set_description(f, "nfqueue", "");
	(void)snprintf(f->detail, sizeof(f->detail), "%.32s %.16s%s%.16s",
	    argv[0], argv[1], argc == 3 ? " " : "", argc == 3 ? argv[2] : "");
	return 0;
}

/*
 * Parse the arguments of the faults `loss`, `dup`, `reorder`, `corrupt` and
 * `reset`.  For `reset`, the percentage is optional and defaults to 100%.
 */
static int
share_parse(const struct lab *lab, struct fault *f, int argc,
    char *const argv[], struct errtext *et)
{
	bool is_reset = strcmp(f->kind->name, "reset") == 0;
	bool is_loss = strcmp(f->kind->name, "loss") == 0;
	int ret = parse_count(f, argc, is_reset ? 1 : 2, 2, et);

	if (ret < 0 ||
	    (ret = links_parse(&f->links, lab->count, argv[0], et)) < 0)
		return ret;
	f->ppm = PPM;
	if (argc == 2 && (ret = parse_percent(argv[1], &f->ppm, et)) < 0)
		return ret;
	set_description(f, is_reset || is_loss ? "iptables" : "nfqueue", "");
	(void)snprintf(f->detail, sizeof(f->detail), "%.64s %.16s", argv[0],
	    argc == 2 ? argv[1] : "100%");
	return 0;
}

static int
rate_parse(const struct lab *lab, struct fault *f, int argc, char *const argv[],
    struct errtext *et)
{
	bool is_tbf = argc > 0 && lab->netns[0] != '\0' &&
		      strpbrk(argv[0], "c>|") == NULL;
	int ret = parse_count(f, argc, 2, 2, et);

	if (ret < 0 ||
	    (ret = links_parse(&f->links, lab->count, argv[0], et)) < 0 ||
	    (ret = parse_rate(argv[1], &f->rate_bits, et)) < 0)
		return ret;
	set_description(f, is_tbf ? "tbf" : "nfqueue", "");
	(void)snprintf(
	    f->detail, sizeof(f->detail), "%.64s %.16s", argv[0], argv[1]);
	if (is_tbf)
		(void)snprintf(
		    f->undo, sizeof(f->undo), "%s-%s", lab->netns, argv[0]);
	return 0;
}

/* Parse "clients N", optionally followed by "requests" or "answers". */
static int
clients_parse(const struct lab *lab, struct fault *f, int argc,
    char *const argv[], struct errtext *et)
{
	int ret = parse_count(f, argc, 1, 2, et);

	if (ret < 0 ||
	    (ret = links_server(lab->count, argv[0], &f->server, et)) < 0)
		return ret;
	if (argc == 2 && strcmp(argv[1], "requests") != 0 &&
	    strcmp(argv[1], "answers") != 0)
		return errtext(et, -EINVAL,
		    "'%s' is neither 'requests' nor 'answers'", argv[1]);
	if ((ret = net_clients(lab, et)) < 0)
		return ret;
	set_description(f, "iptables", "");
	(void)snprintf(
	    f->word, sizeof(f->word), "%s", argc == 2 ? argv[1] : "");
	(void)snprintf(f->detail, sizeof(f->detail), "%.16s%s%.16s", argv[0],
	    argc == 2 ? " " : "", f->word);
	return 0;
}

/* ---- processes --------------------------------------------------------- */

static int
server_parse(const struct lab *lab, struct fault *f, int argc,
    char *const argv[], struct errtext *et)
{
	int ret = parse_count(f, argc, 1, 1, et);

	if (ret < 0)
		return ret;
	set_description(f,
	    strcmp(f->kind->name, "kill") == 0	   ? "SIGKILL"
	    : strcmp(f->kind->name, "stop") == 0   ? "SIGTERM"
	    : strcmp(f->kind->name, "demote") == 0 ? "raftctl"
	    : f->kind->order == UNDO_MEMBERS	   ? "raftlab"
						   : "SIGSTOP",
	    argv[0]);
	return links_server(lab->count, argv[0], &f->server, et);
}

static int
add_parse(const struct lab *lab, struct fault *f, int argc, char *const argv[],
    struct errtext *et)
{
	(void)lab;
	(void)argv;
	set_description(f, "raftlab", "");
	return parse_count(f, argc, 0, 0, et);
}

static int
cpu_parse(const struct lab *lab, struct fault *f, int argc, char *const argv[],
    struct errtext *et)
{
	int ret = parse_count(f, argc, 1, 2, et);

	if (ret < 0)
		return ret;
	f->ppm = PPM / 20;
	if (argc == 2 && (ret = parse_percent(argv[1], &f->ppm, et)) < 0)
		return ret;
	set_description(f, cpu_mechanism(), "");
	(void)snprintf(f->detail, sizeof(f->detail), "%.16s %.16s", argv[0],
	    argc == 2 ? argv[1] : "5%");
	return links_server(lab->count, argv[0], &f->server, et);
}

const struct kind kinds[] = {
    {"partition", "A,B|C,D", "block all packets between the groups of servers",
	UNDO_NETWORK, false, partition_parse, net_apply, net_undo},
    {"isolate", "N", "block all packets between server N and the other servers",
	UNDO_NETWORK, false, isolate_parse, net_apply, net_undo},
    {"oneway", "A B",
	"block packets from server A to server B, but not from B to A",
	UNDO_NETWORK, false, oneway_parse, net_apply, net_undo},
    {"cut", "A B", "block all packets between servers A and B", UNDO_NETWORK,
	false, cut_parse, net_apply, net_undo},
    {"bridge", "A|B|C",
	"block all packets between A and C; both can still reach B",
	UNDO_NETWORK, false, partition_parse, net_apply, net_undo},
    {"ring", "A,B,C,D",
	"let each server reach only its two neighbours in the ring",
	UNDO_NETWORK, false, partition_parse, net_apply, net_undo},
    {"delay", "LINKS D [JITTER]",
	"delay packets by duration D, plus or minus up to JITTER", UNDO_NETWORK,
	false, delay_parse, net_apply, net_undo},
    {"loss", "LINKS P%", "drop P% of the packets", UNDO_NETWORK, false,
	share_parse, net_apply, net_undo},
    {"dup", "LINKS P%", "duplicate P% of the packets", UNDO_NETWORK, false,
	share_parse, net_apply, net_undo},
    {"reorder", "LINKS P%",
	"delay P% of the packets so that later packets overtake them",
	UNDO_NETWORK, false, share_parse, net_apply, net_undo},
    {"corrupt", "LINKS P%", "change one byte in P% of the packets",
	UNDO_NETWORK, false, share_parse, net_apply, net_undo},
    {"reset", "LINKS [P%]",
	"answer P% of the packets (default: all) with a TCP reset",
	UNDO_NETWORK, false, share_parse, net_apply, net_undo},
    {"rate", "LINKS RATE", "limit the bandwidth to RATE, such as 1mbit",
	UNDO_NETWORK, false, rate_parse, rate_apply, rate_undo},
    {"clients", "N [requests|answers]",
	"block client requests to server N, responses from N, or both",
	UNDO_NETWORK, false, clients_parse, net_apply, net_undo},
    {"kill", "N", "kill server N; start it again when the fault ends",
	UNDO_START, true, server_parse, kill_apply, start_undo},
    {"stop", "N",
	"stop server N with SIGTERM; start it again when the fault ends",
	UNDO_START, true, server_parse, kill_apply, start_undo},
    {"pause", "N", "suspend server N with SIGSTOP", UNDO_CONTINUE, true,
	server_parse, pause_apply, pause_undo},
    {"cpu", "N [P%]", "limit server N to P% of one CPU (default 5%)",
	UNDO_LIMIT, true, cpu_parse, cpu_apply, cpu_undo},
    {"clock", "N OFFSET|DRIFT% ...",
	"restart server N with a clock offset (+1h), drift (+10%) or both",
	UNDO_START, true, clock_parse, clock_apply, clock_undo},
    {"demote", "N", "make server N a learner until the fault ends",
	UNDO_MEMBERS, false, server_parse, demote_apply, demote_undo},
    {"add", "", "add a new server; remove it when the fault ends", UNDO_MEMBERS,
	false, add_parse, add_apply, add_undo},
    {"remove", "N",
	"delete server N and its data; add a new server when the fault ends",
	UNDO_MEMBERS, true, server_parse, remove_apply, remove_undo},
    {"replace", "N", "permanently replace server N with a new server",
	UNDO_MEMBERS, true, server_parse, replace_apply, replace_undo},
    {"disk", "full|stall|powerloss|torn|slow|eio|corrupt N [WORD ...]",
	"make the disk of server N full, slow or faulty; see faults(8)",
	UNDO_THAW, true, disk_parse, disk_apply, disk_undo},
    {NULL, NULL, NULL, UNDO_THAW, false, NULL, NULL, NULL},
};

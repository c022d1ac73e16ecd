/*
 * user_load.c - the figures that describe the load of a connection or a user.
 */
#include "raftctl/lib/wire/user_load.h"

#include <stdint.h>

/* A heavy amount fills a table, or is a load that a small server notices. */
static const struct load_info infos[LOAD_FIGURES] = {
    [LOAD_REQUESTS] = {"requests", "requests", 0, false},
    [LOAD_BYTES] = {"bytes", "bytes", 0, false},
    [LOAD_READ_MS] = {"read_ms", "ms of reads", 0, true},
    [LOAD_CONNECTS] = {"connects", "new connections", 0, false},
    [LOAD_REQUESTS_PER_S] = {"requests_per_s", "requests per second", 1e4,
	true},
    [LOAD_BYTES_PER_S] = {"bytes_per_s", "bytes per second", 1e7, false},
    [LOAD_READ_MS_PER_S] = {"read_ms_per_s", "ms of reads per second", 1000,
	true},
    [LOAD_CONNECTS_PER_S] = {"connects_per_s", "new connections per second",
	1000, true},
    [LOAD_CONNECTIONS] = {"connections", "connections", 1000, false},
    [LOAD_OPEN] = {"open", "open requests", 65536, false},
    [LOAD_WATCHES] = {"watches", "watches", 65536, false},
    [LOAD_PEAK] = {"peak", "", 0, true},
    [LOAD_GATEWAY_CONNECTIONS] = {"gateway_connections",
	"connections for etcd or HTTP", 0, false},
    [LOAD_KAFKA_CONNECTIONS] = {"kafka_connections", "connections for Kafka", 0,
	false},
    [LOAD_KAFKA_GROUPS] = {"kafka_groups", "Kafka groups", 10000, false},
    [LOAD_LEASES] = {"leases", "leases", 1048576, false},
    [LOAD_LOCK_PLACES] = {"lock_places", "lock places", 16384, false},
    [LOAD_READERS] = {"readers", "readers", 65536, false},
    [LOAD_PARTITIONS] = {"partitions", "partitions", 16384, false},
    [LOAD_REQUEST_IDS] = {"request_ids", "request IDs", 65536, false},
};

const struct load_info *
load_info(enum load_figure f)
{
	return &infos[f];
}

void
load_add(struct load *sum, const struct load *l)
{
	for (int f = 0; f < LOAD_FIGURES; f++)
		sum->figure[f] += l->figure[f];
}

static double
weigh(const struct load *l, enum load_figure f)
{
	return infos[f].heavy > 0 ? l->figure[f] / infos[f].heavy : 0;
}

enum load_figure
load_find_heaviest(const struct load *l)
{
	enum load_figure most = LOAD_REQUESTS_PER_S;

	for (enum load_figure f = most; f < LOAD_FIGURES; f++)
		if (weigh(l, f) > weigh(l, most))
			most = f;
	return most;
}

double
load_get_weight(const struct load *l)
{
	return weigh(l, load_find_heaviest(l));
}

double
load_get_rank(const struct load *l)
{
	const double weight = load_get_weight(l), peak = l->figure[LOAD_PEAK];

	if (weight >= LOAD_NOTABLE)
		return 2 + weight;
	return peak > 0 ? 1 + peak / (1 + peak) : weight;
}

double
load_round(double value)
{
	return value < 1e15 ? (double)(int64_t)(value * 1000 + 0.5) / 1000
			    : value;
}

void
load_set_program(char program[LOAD_PROGRAM_MAX], struct mp_span name)
{
	size_t i;

	for (i = 0; i < name.len && i < LOAD_PROGRAM_MAX - 1; i++)
		program[i] =
		    (char)(name.p[i] >= ' ' && name.p[i] <= '~' ? name.p[i]
								: '?');
	program[i] = '\0';
}

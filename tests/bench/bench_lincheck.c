/*
 * bench_lincheck.c - measure the check of a history.
 *
 *	bench_lincheck [-u PERMILLE] [-k KEYS] [-c CLIENTS] [-v VALUES] \
 *	    [-s SEED] [-p] [OPS]
 *
 * Generate a linearizable history, write it to a file like loadgen, read it and
 * check it.  Print a JSON object.  The defaults are 100,000 operations by 50
 * clients on 1,000 keys, with an unknown outcome for 50 of 1,000.  With -p,
 * print only the history, for other programs.
 *
 * The sizes in loadgen-check(1) are calculated from whole runs of `loadgen
 * check`.  On an Intel Xeon (2 GHz), it needed this much per call:
 *
 *	single keys		5 us	160 bytes
 *	with transactions	60 us	870 bytes
 *	stream group		130 us	1300 bytes
 *
 *	eval "$(raftlab up -n 1)"
 *	raftctl group add --streams logs
 *	run() {
 *	    loadgen run --ops 200000 --prefix "$@" --history h &&
 *		/usr/bin/time loadgen check h
 *	}
 *	run a --clients 16 --keys 100 --mix put=1,get=1,cas=1
 *	run b --clients 16 --keys 100 --mix put=1,get=1,txn=1
 *	run c --clients 64 --keys 2 --mix produce=1,fetch=1 -g logs
 *	raftlab down
 */
#include "loadgen/judge/linear/lincheck.h"
#include "tests/common/historygen.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#define MEM_MAX ((size_t)4 << 30)

static double
now_s(void)
{
	struct timespec ts;

	clock_gettime(CLOCK_MONOTONIC, &ts);
	return (double)ts.tv_sec + (double)ts.tv_nsec / 1e9;
}

/* Write a history to a temporary file, or to stdout if print is true. */
static FILE *
write_history(const struct historygen_opts *o, bool print)
{
	struct membudget budget = {0, MEM_MAX};
	struct history h;
	FILE *f = print ? stdout : tmpfile();

	history_init_empty(&h, &budget);
	if (f == NULL || historygen_run(&h, o) != 0 ||
	    historygen_print(&h, f) != 0 || fflush(f) != 0) {
		perror("bench_lincheck");
		exit(74);
	}
	history_release(&h);
	return f;
}

static void
measure_check(const struct historygen_opts *o, FILE *f)
{
	struct membudget budget = {0, MEM_MAX};
	struct history_read_opts read_opts;
	struct lincheck_opts opts;
	struct lincheck_result res;
	struct rusage usage;
	struct history h;
	struct errtext et;
	double start, read_s, judge_s;
	size_t history_bytes;

	memset(&read_opts, 0, sizeof(read_opts));
	memset(&opts, 0, sizeof(opts));
	history_init_empty(&h, &budget);
	start = now_s();
	if (lseek(fileno(f), 0, SEEK_SET) != 0 ||
	    history_read(&h, fileno(f), &read_opts, &et) != 0) {
		fprintf(stderr, "bench_lincheck: %s\n", et.text);
		exit(65);
	}
	read_s = now_s() - start;
	history_bytes = budget.used;
	start = now_s();
	lincheck(&h, &opts, &res);
	judge_s = now_s() - start;
	getrusage(RUSAGE_SELF, &usage);
	printf("{\"ops\":%zu,\"keys\":%u,\"clients\":%u,"
	       "\"unknown_permille\":%u,\"verdict\":\"%s\","
	       "\"read_s\":%.2f,\"judge_s\":%.2f,\"configs\":%llu,"
	       "\"history_bytes\":%zu,\"max_rss_bytes\":%llu}\n",
	    res.ops, o->keys, o->clients, o->unknown_permille,
	    lincheck_verdict_name(res.verdict), read_s, judge_s,
	    (unsigned long long)res.configs, history_bytes,
	    (unsigned long long)usage.ru_maxrss * 1024);
	lincheck_release(&h, &res);
	history_release(&h);
}

int
main(int argc, char **argv)
{
	struct historygen_opts o;
	bool print = false;
	FILE *f;
	int c;

	historygen_defaults(&o);
	o.ops = 100000;
	o.keys = 1000;
	o.clients = 50;
	while ((c = getopt(argc, argv, "u:k:c:v:s:p")) != -1) {
		uint64_t n = optarg != NULL ? strtoull(optarg, NULL, 10) : 0;

		switch (c) {
		case 'u':
			o.unknown_permille = (uint32_t)n;
			break;
		case 'k':
			o.keys = (uint32_t)n;
			break;
		case 'c':
			o.clients = (uint32_t)n;
			break;
		case 'v':
			o.values = (uint32_t)n;
			break;
		case 's':
			o.seed = n;
			break;
		case 'p':
			print = true;
			break;
		default:
			return 64;
		}
	}
	if (argc > optind)
		o.ops = (size_t)strtoull(argv[optind], NULL, 10);
	if (o.keys == 0 || o.clients == 0)
		return 64;
	f = write_history(&o, print);
	if (!print)
		measure_check(&o, f);
	return 0;
}

/*
 * access_files.h - the access file of each node, and its reloads.
 *
 * The nodes get a new file one after the other, so they can disagree.  All
 * earlier versions are kept for the checks.
 */
#ifndef TESTS_SIM_GATEWAYS_RIGHTS_ACCESS_FILES_H
#define TESTS_SIM_GATEWAYS_RIGHTS_ACCESS_FILES_H

#include "tests/sim/gateways/rights/rights.h"

#define EVERYBODY USERS /* the rules for `*` */

struct access_file {
	uint64_t loaded_ns, replaced_ns; /* UINT64_MAX: still in force */
	struct zones zones[USERS + 1];
};

struct access_files {
	struct access_file *version[SIM_SERVERS_MAX];
	size_t count[SIM_SERVERS_MAX], cap[SIM_SERVERS_MAX];
};

/*
 * Load the first files, and start the task that changes them.  If
 * conf.reload_ms is 0, the servers have no file, and each node has one version
 * that allows everything.
 */
void access_files_start(struct rights *);
void access_files_free(struct access_files *);
struct zones access_file_draw_zones(struct prng *, unsigned client);
/* Return the text, whose first line has the number.  The caller frees it. */
char *access_file_print(
    const struct world *, const struct access_file *, size_t number);
/* Return the rights of the request's client.  Writing includes reading. */
struct zones access_file_zones(
    const struct access_file *, const struct request *);

#endif

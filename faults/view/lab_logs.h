/*
 * lab_logs.h - read the logs of a lab's servers, and merge them.
 */
#ifndef FAULTS_VIEW_LAB_LOGS_H
#define FAULTS_VIEW_LAB_LOGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "faults/lab/lab.h"
#include "faults/view/lab_actions.h"

struct logs_file {
	FILE *from;
	unsigned server;
	int64_t at; /* time of the last line, see actions_time() */
	char *line; /* without the newline */
	size_t len, cap;
};

/* Open the log of a server.  Return -ENOENT if the server has no log. */
int logs_open(struct logs_file *, const char *dir, unsigned server);
void logs_close(struct logs_file *);
/*
 * Read the next line into the members `line` and `at`.  Return 1, or 0 at the
 * end of the file.  A line without a timestamp gets the time of the previous
 * line.  If whole_only is set, leave an incomplete last line for the next call.
 */
int logs_next(struct logs_file *, const struct actions *, bool whole_only);

/*
 * Copy the value of a field, truncated to `size`.  Return false if the line
 * does not have this field.
 */
bool logs_field(const char *line, const char *key, char *value, size_t size);
uint64_t logs_number(const char *line, const char *key);

/*
 * Print the merged logs of a set of servers, with "server=N " at the start of
 * each line.  If `servers` is 0, print the logs of all servers, including
 * servers that are added later.  If `follow` is set, continue until the lab is
 * removed.
 */
int logs_print(
    const struct lab *, uint32_t servers, bool follow, struct errtext *);

#endif

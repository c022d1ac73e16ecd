/*
 * pass.h - read one RaftCluster, take one step, and report it.
 */
#ifndef RAFTD_OPERATOR_PASS_H
#define RAFTD_OPERATOR_PASS_H

#include <jansson.h>

/* The result of a pass, which determines the time until the next one. */
enum pass_result { PASS_IDLE, PASS_FAILED, PASS_WAITS, PASS_ACTED };

/*
 * Run a pass.  The caller is a new process, and its current directory is empty.
 * `templates` is the content of objects.json.
 */
enum pass_result pass_run(
    json_t *templates, const char *space, const char *name);

#endif

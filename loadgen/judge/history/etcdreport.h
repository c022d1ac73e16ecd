/*
 * etcdreport.h - read reports of etcd's robustness tests, and convert them to
 * raftkit calls.
 *
 * A report is a directory with a subdirectory client-N for each client.  Each
 * subdirectory contains operations.json and watch.json.  These files contain
 * JSON objects of etcd's test model, one after the other.
 *
 * Each operation is converted to the corresponding raftkit call.  If etcd has
 * replaced a value by its hash, the check compares hashes.  A key with a lease
 * can disappear at any time, because the report does not show which lease was
 * revoked.
 */
#ifndef LOADGEN_JUDGE_HISTORY_ETCDREPORT_H
#define LOADGEN_JUDGE_HISTORY_ETCDREPORT_H

#include "loadgen/judge/history/call_history.h"

/*
 * Add all calls of a report to the history.  `dir` is a descriptor of the
 * report's directory.  Return 0; -EBADMSG with file and line; -ENOENT if there
 * is no client directory; -ENOMEM; or another errno.
 */
int etcdreport_read(struct calls *, int dir, struct errtext *);

#endif

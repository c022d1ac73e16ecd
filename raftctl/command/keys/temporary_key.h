/*
 * temporary_key.h - keep a key while a command runs.
 *
 * The key has a time to live, and is renewed three times within that period.
 * When the command has ended, the key is deleted.  If this process dies or
 * cannot reach a server, the key expires.  Unlike a lock, the key gives no
 * exclusive right: if the key is lost, the command continues, and raftctl
 * stores the key again as soon as possible.
 *
 * The user needs no permission other than write access to the key.
 */
#ifndef RAFTCTL_COMMAND_KEYS_TEMPORARY_KEY_H
#define RAFTCTL_COMMAND_KEYS_TEMPORARY_KEY_H

#include "raftctl/cli/cli.h"

#define KEY_TTL_MS_DEFAULT 10000
#define KEY_TTL_MS_MIN 100
#define KEY_TTL_MS_MAX (24 * 3600 * 1000u)

struct temporary_key_options {
	const char *key;
	struct mp_span value;
	bool if_absent; /* fail if the key already exists */
	uint64_t ttl_ms;
	char **command;
};

/*
 * Run the command, and return its exit status.  If an error prevents the
 * command from starting, return the exit status for that error.
 */
int run_with_temporary_key(struct cli *, const struct temporary_key_options *);

#endif

/*
 * share.h - the rule by which raftd and its gateways share what is scarce.
 *
 * A user is a name at an address.  The name is that of the certificate or of
 * the account on a Unix socket.  A later login does not change the user, and
 * without a certificate the name is empty.  The address is the IP address, or
 * again the account.  A gateway passes both on to raftd.
 *
 * A new connection has no name yet.  Whatever is decided before its handshake
 * therefore treats all connections from one address as one user: the limit of
 * connections, and the turns of the handshakes.
 *
 * A user gets more only while it holds less than a multiple of what is free.
 * The largest user is thus refused first, and something always remains for the
 * next.  The rule needs no number of users, and does nothing while much is
 * free.  For waiting in turns, see fair_queue.h.
 */
#ifndef RAFTCTL_LIB_BASE_SHARES_SHARE_H
#define RAFTCTL_LIB_BASE_SHARES_SHARE_H

#include <stdint.h>

/*
 * The multiple, in units of 1/256.  The name says how much of the whole a
 * single user gets.
 */
enum share {
	SHARE_NEARLY_ALL = 31 * 256, /* 31/32 */
	SHARE_HALF = 256,
	SHARE_FIFTH = 64,
	SHARE_TINY = 1, /* 1/257, for one connection of a large user */
};

/*
 * Return true if a user that holds `own` may have more.  All users together
 * hold `total` of `max`.  The numbers must be below 2^50.
 */
static inline bool
share_fits(enum share share, uint64_t own, uint64_t total, uint64_t max)
{
	return total < max && own * 256 < (max - total) * share;
}

/* Return how much a single user gets.  Below this total, no user is refused. */
static inline uint64_t
share_of_one(enum share share, uint64_t max)
{
	return max - max * 256 / (share + 256);
}

/*
 * Return the number of a user, from 1 to 2^63 - 1.  It is a hash (FNV-1a), so
 * the user keeps it when it connects again.
 */
static inline uint64_t
share_user_id(const char *name, const char *address)
{
	const char *const parts[] = {name, " ", address};
	uint64_t hash = 0xcbf29ce484222325;

	for (int i = 0; i < 3; i++)
		for (const char *p = parts[i]; *p != '\0'; p++)
			hash = (hash ^ (uint8_t)*p) * 0x100000001b3;
	return hash >> 1 | 1;
}

#endif

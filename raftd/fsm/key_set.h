/*
 * key_set.h - the keys of a watch: one key, or the keys with a prefix, which
 * two bounds can restrict further.  The spans are borrowed.
 */
#ifndef RAFTD_FSM_KEY_SET_H
#define RAFTD_FSM_KEY_SET_H

#include "raftctl/lib/wire/mp.h"

struct key_set {
	struct mp_span key;
	bool prefix;
	struct mp_span from; /* inclusive; can be empty */
	struct mp_span to;   /* exclusive; p is NULL if there is no bound */
};

static inline bool
key_set_contains(const struct key_set *s, struct mp_span key)
{
	if (s->prefix ? key.len < s->key.len : key.len != s->key.len)
		return false;
	return mp_span_compare(mp_span(key.p, s->key.len), s->key) == 0 &&
	       mp_span_compare(key, s->from) >= 0 &&
	       (s->to.p == NULL || mp_span_compare(key, s->to) < 0);
}

/* Return a key that is not greater than any key of the set. */
static inline struct mp_span
key_set_first(const struct key_set *s)
{
	return mp_span_compare(s->from, s->key) > 0 ? s->from : s->key;
}

#endif

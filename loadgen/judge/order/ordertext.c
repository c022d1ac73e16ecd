/*
 * ordertext.c - represent values by their length and a hash.  The hash of a
 * concatenation can be computed from the lengths and hashes of its two parts.
 *
 * The hash is a polynomial modulo the prime 2^61 - 1.  The coefficients are the
 * bytes.
 */
#include "loadgen/judge/order/ordersearch.h"

#define PRIME ((UINT64_C(1) << 61) - 1)
#define BASE UINT64_C(0x1a3b5c7d9e8f6421)

static uint64_t
multiply_mod(uint64_t a, uint64_t b)
{
	unsigned __int128 p = (unsigned __int128)a * b;
	uint64_t r = (uint64_t)(p & PRIME) + (uint64_t)(p >> 61);

	return r >= PRIME ? r - PRIME : r;
}

static uint64_t
add_mod(uint64_t a, uint64_t b)
{
	return a + b >= PRIME ? a + b - PRIME : a + b;
}

static struct text
text_of_bytes(const uint8_t *data, uint64_t len)
{
	struct text t = {0, len};
	uint64_t i;

	for (i = 0; i < len; i++)
		t.hash = add_mod(multiply_mod(t.hash, BASE), data[i] + 1u);
	return t;
}

struct text
text_of(const struct intern_item *v)
{
	return text_of_bytes(v->data, v->len);
}

struct text
text_join(struct text a, struct text b)
{
	uint64_t power = BASE, n, hash = a.hash;

	if (a.len == TEXT_NULL)
		return b;
	for (n = b.len; n > 0; n >>= 1) {
		if ((n & 1) != 0)
			hash = multiply_mod(hash, power);
		power = multiply_mod(power, power);
	}
	return (struct text){add_mod(hash, b.hash), a.len + b.len};
}

bool
text_begins(struct text t, const struct intern_item *v)
{
	return t.len == TEXT_NULL ||
	       (t.len <= v->len && text_is(t, text_of_bytes(v->data, t.len)));
}

/*
 * kvtext.h - convert MessagePack to and from readable text: JSON with ' instead
 * of ".
 */
#ifndef TESTS_UNIT_KEYS_KVTEXT_H
#define TESTS_UNIT_KEYS_KVTEXT_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/mp.h"

/* Return the number of elements in the container that begins at p. */
static inline uint32_t
kvtext_count(const char *p)
{
	uint32_t n = p[1] != '}' && p[1] != ']', depth = 0;

	for (p++;; p++) {
		if ((*p == '}' || *p == ']') && depth-- == 0)
			return n;
		depth += *p == '{' || *p == '[';
		n += *p == ',' && depth == 0;
	}
}

/*
 * Convert text to MessagePack. t, f and n mean true, false and null, and `x` is
 * a binary value.
 */
static inline void
kvtext_pack(struct mp_buf *b, const char *text)
{
	for (const char *p = text; *p != '\0'; p++) {
		if (*p == '{') {
			mp_put_map(b, kvtext_count(p));
		} else if (*p == '[') {
			mp_put_array(b, kvtext_count(p));
		} else if (*p == '\'') {
			const char *end = strchr(p + 1, '\'');

			mp_put_strn(b, p + 1, (size_t)(end - p - 1));
			p = end;
		} else if (*p == '`') {
			const char *end = strchr(p + 1, '`');

			mp_put_bin(b, p + 1, (size_t)(end - p - 1));
			p = end;
		} else if (*p >= '0' && *p <= '9') {
			char *end;

			mp_put_u64(b, strtoull(p, &end, 10));
			p = end - 1;
		} else if (*p == 'n') {
			mp_put_nil(b);
		} else if (*p == 't' || *p == 'f') {
			mp_put_bool(b, *p == 't');
		}
	}
}

static inline void
kvtext_print(FILE *f, struct mp_cur *c)
{
	struct mp_span s;
	uint32_t n = 0;
	uint64_t u;
	bool b, is_map = mp_peek(c) == MP_MAP;

	if (mp_read_nil(c) == 0) {
		fputc('n', f);
	} else if (mp_read_bool(c, &b) == 0) {
		fputc(b ? 't' : 'f', f);
	} else if (mp_read_u64(c, &u) == 0) {
		fprintf(f, "%llu", (unsigned long long)u);
	} else if (mp_read_bytes(c, &s) == 0) {
		fprintf(f, "'%.*s'", (int)s.len, (const char *)s.p);
	} else if (is_map ? mp_read_map(c, &n) == 0
			  : mp_read_array(c, &n) == 0) {
		fputc(is_map ? '{' : '[', f);
		for (uint32_t i = 0; i < n; i++) {
			if (i > 0)
				fputc(',', f);
			kvtext_print(f, c);
			if (!is_map)
				continue;
			fputc(':', f);
			kvtext_print(f, c);
		}
		fputc(is_map ? '}' : ']', f);
	} else {
		fputs("what?", f);
	}
}

/* Convert MessagePack to text, which is valid until the next call. */
static inline const char *
kvtext_of(const struct mp_buf *b)
{
	static char text[64 * 1024];
	struct mp_cur c = mp_cur(b->data, b->len);
	FILE *f = fmemopen(text, sizeof(text), "w");

	kvtext_print(f, &c);
	fclose(f);
	return text;
}

#endif

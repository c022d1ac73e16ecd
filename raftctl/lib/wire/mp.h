/*
 * mp.h - read and write MessagePack, with limits.
 *
 * Bytes from other programs must pass mp_scan() before any other function reads
 * them.  The scan refuses ext values, more than MP_DEPTH_MAX nested containers,
 * too many objects, and an array or map that claims more elements than there
 * are bytes left.  If a value arrives in parts, mp_scan_feed() checks each byte
 * only once.
 *
 * After the scan, the other functions read the values in sequence through a
 * cursor, struct mp_cur.  They do not copy bytes or allocate memory.  A cursor
 * never moves past the end of its bytes, even if they were not scanned.
 *
 * msgpack-c writes values into a struct mp_buf.  mp_tree() is the only caller
 * of msgpack_unpack(), and it scans the bytes first.  Without the scan, five
 * bytes can make msgpack_unpack() request 128 GiB (msgpack-c issue 1013).
 *
 * Ownership: spans and cursors borrow their bytes.
 * Errors: functions return 0 or -errno; outputs are unchanged after an error.
 *	-EPROTO	unexpected type, or invalid MessagePack
 *	-E2BIG	a limit of this module is exceeded
 *	-ENOENT	no such key
 * Threads: no shared state; use each object in only one thread.
 */
#ifndef RAFTCTL_LIB_WIRE_MP_H
#define RAFTCTL_LIB_WIRE_MP_H

#include <errno.h>
#include <msgpack.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* largest number of nested containers; nested transactions need 15 */
#define MP_DEPTH_MAX 16
#define MP_OBJECTS_MAX 131072 /* default limit for the objects in a value */

/* Borrowed bytes. */
struct mp_span {
	const uint8_t *p;
	size_t len;
};

/*
 * Compare a span with a string.  The function is inline, so that the compiler
 * computes the length of a literal.
 */
static inline bool
mp_span_eq(struct mp_span s, const char *str)
{
	return s.len == strlen(str) && memcmp(s.p, str, s.len) == 0;
}
/* Compare two spans in the order of keys, with a result as for memcmp(). */
static inline int
mp_span_compare(struct mp_span a, struct mp_span b)
{
	const size_t len = a.len < b.len ? a.len : b.len;
	const int order = len == 0 ? 0 : memcmp(a.p, b.p, len);

	return order != 0 ? order : (a.len > b.len) - (a.len < b.len);
}
static inline struct mp_span
mp_span(const void *p, size_t len)
{
	return (struct mp_span){p, len};
}
/* Remove `prefix` from the beginning of *s, or return false. */
static inline bool
mp_span_skip(struct mp_span *s, const char *prefix)
{
	const size_t len = strlen(prefix);

	if (s->len < len || memcmp(s->p, prefix, len) != 0)
		return false;
	*s = mp_span(s->p + len, s->len - len);
	return true;
}

enum mp_type {
	MP_NIL,
	MP_BOOL,
	MP_UINT, /* an integer >= 0, in any encoding */
	MP_INT,	 /* an integer < 0 */
	MP_FLOAT,
	MP_STR, /* from here to MP_MAP, data or elements follow the head */
	MP_BIN,
	MP_ARRAY,
	MP_MAP,
	MP_INVALID, /* end of bytes, ext, or 0xc1 */
};

/*
 * Most values have a short form, whose first byte contains a small number: an
 * integer, a length or a count.  That byte is the sum of the number and one of
 * the constants below.  The inline functions read the short form with a few
 * instructions.  For all other forms, they call the functions with `long` in
 * their names.  Do not call the `long` functions from outside this header.
 */
enum mp_short_head {
	MP_SHORT_UINT = 0,
	MP_SHORT_MAP = 0x80,
	MP_SHORT_ARRAY = 0x90,
	MP_SHORT_STR = 0xa0,
	MP_SHORT_NIL = 0xc0,
	MP_SHORT_BOOL = 0xc2,
};

#define MP_SHORT_UINT_MAX 127
#define MP_SHORT_COUNT_MAX 15
#define MP_SHORT_STR_MAX 31

/*
 * An incremental scan of one value.  The caller passes the same buffer again
 * with more bytes at its end, and the scan continues where it stopped.
 */
struct mp_scan {
	size_t pos;	       /* bytes of the value that were checked */
	size_t len_max;	       /* limit for the length of the value */
	uint32_t objects_left; /* how many more objects are allowed */
	/* objects still to come in the innermost open container */
	uint32_t missing;
	uint32_t depth; /* number of open containers */
	/* objects still to come in each outer container */
	uint32_t left[MP_DEPTH_MAX];
	bool takes_ext;		 /* set this to accept ext values */
	bool has_ext, has_float; /* the value contains an ext or a float */
};

/*
 * Initialize a scan.  len_max limits the length of the value.  objects_max
 * limits the number of objects in the value; 0 means MP_OBJECTS_MAX.
 */
void mp_scan_init(struct mp_scan *, size_t len_max, uint32_t objects_max);

/*
 * Check the value that begins at `data`.  Continue where the last call stopped.
 * If the value is complete, return 1 and set *value_len to its length.  `data`
 * can contain more bytes after the value.  Return 0 if more bytes are needed.
 * After -EPROTO or -E2BIG, call mp_scan_init() before the next scan.
 */
int mp_scan_feed(
    struct mp_scan *, const uint8_t *data, size_t len, size_t *value_len);

/*
 * Replace each 64-bit float that is a whole number by an integer, in place.
 * Encoders in JavaScript send integers of more than 32 bits as floats.  Floats
 * beyond 2^53 are not changed, because they may have lost precision.  `data`
 * must be a single value that has passed the scan.
 */
void mp_whole_floats(uint8_t *data, size_t len);

/* Check that `data` is exactly one value.  Return 0, -EPROTO or -E2BIG. */
int mp_scan(const uint8_t *data, size_t len);

/* ---- reading ---------------------------------------------------------- */

/* A position in a sequence of bytes.  A successful read advances it. */
struct mp_cur {
	const uint8_t *p;
	const uint8_t *end;
};

static inline struct mp_cur
mp_cur(const void *data, size_t len)
{
	const uint8_t *p = (const uint8_t *)data;

	/* NULL + 0 is undefined in C */
	return (struct mp_cur){p, len == 0 ? p : p + len};
}
static inline struct mp_cur
mp_cur_span(struct mp_span s)
{
	return mp_cur(s.p, s.len);
}

int mp_read_long_u64(struct mp_cur *, uint64_t *);
int mp_read_long_bytes(struct mp_cur *, struct mp_span *);
int mp_read_long_array(struct mp_cur *, uint32_t *count);

enum mp_type mp_peek(const struct mp_cur *);
static inline bool
mp_done(const struct mp_cur *c) /* return true at the end of the bytes */
{
	return c->p == c->end;
}

/*
 * Return the number in the first byte of the next value.  Return a negative
 * number if there is no such byte, or if the byte is outside the range from
 * `zero` to `zero + max`.
 */
static inline int
mp_short(const struct mp_cur *c, enum mp_short_head zero, int max)
{
	int n = c->p == c->end ? -1 : *c->p - (int)zero;

	return n <= max ? n : -1;
}

static inline int
mp_read_nil(struct mp_cur *c)
{
	if (mp_short(c, MP_SHORT_NIL, 0) != 0)
		return -EPROTO;
	c->p++;
	return 0;
}
int mp_read_bool(struct mp_cur *, bool *);
static inline int
mp_read_u64(struct mp_cur *c, uint64_t *v) /* -EPROTO if negative */
{
	int n = mp_short(c, MP_SHORT_UINT, MP_SHORT_UINT_MAX);

	if (n < 0)
		return mp_read_long_u64(c, v);
	*v = (uint64_t)n;
	c->p++;
	return 0;
}
int mp_read_i64(struct mp_cur *, int64_t *);
int mp_read_double(struct mp_cur *, double *); /* also reads integers */
static inline int
mp_read_bytes(struct mp_cur *c, struct mp_span *s) /* str or bin */
{
	int n = mp_short(c, MP_SHORT_STR, MP_SHORT_STR_MAX);

	if (n < 0 || n >= c->end - c->p)
		return mp_read_long_bytes(c, s);
	*s = mp_span(c->p + 1, (size_t)n);
	c->p += 1 + n;
	return 0;
}
static inline int
mp_read_array(struct mp_cur *c, uint32_t *count)
{
	int n = mp_short(c, MP_SHORT_ARRAY, MP_SHORT_COUNT_MAX);

	if (n < 0)
		return mp_read_long_array(c, count);
	*count = (uint32_t)n;
	c->p++;
	return 0;
}
int mp_read_map(struct mp_cur *, uint32_t *count);
int mp_skip(struct mp_cur *); /* skip one value of any type */
/* Return the encoded bytes of the next value, which can have any type. */
int mp_read_raw(struct mp_cur *, struct mp_span *);

/*
 * A map that is read by key.  Keys are str or bin.  Unknown keys are ignored.
 * A missing key causes -ENOENT, and a duplicate key causes -EPROTO.  If a key
 * is missing or nil, the functions mp_opt_*() return 0 and leave the output
 * unchanged.
 */
struct mp_map {
	struct mp_cur body; /* position of the first key */
	uint32_t count;	    /* number of pairs */
};

int mp_read_mapping(struct mp_cur *, struct mp_map *);
int mp_get(const struct mp_map *, const char *key, struct mp_cur *value);
int mp_get_u64(const struct mp_map *, const char *key, uint64_t *);
int mp_get_bool(const struct mp_map *, const char *key, bool *);
int mp_get_bytes(const struct mp_map *, const char *key, struct mp_span *,
    size_t len_max); /* -E2BIG if longer */
int mp_opt_u64(const struct mp_map *, const char *key, uint64_t *);
int mp_opt_bool(const struct mp_map *, const char *key, bool *);
int mp_opt_bytes(
    const struct mp_map *, const char *key, struct mp_span *, size_t len_max);

/*
 * Scan a value, and convert it to a msgpack-c object tree.  Use this only where
 * speed does not matter.  The tree refers to `data` and to memory in the zone.
 * The caller destroys the zone.
 */
int mp_tree(const uint8_t *data, size_t len, msgpack_zone *, msgpack_object *);

/* ---- writing ---------------------------------------------------------- */

/*
 * A buffer that grows.  After a failed allocation, `failed` is set and further
 * writes do nothing.  Therefore, it is sufficient to check `failed` once,
 * before using the bytes.
 */
struct mp_buf {
	uint8_t *data;
	size_t len;
	size_t cap;
	bool failed;
};

void mp_buf_init(struct mp_buf *);
void mp_buf_release(struct mp_buf *);
void mp_buf_reset(struct mp_buf *); /* make it empty, but keep the memory */
/*
 * Return space for len more bytes.  The caller writes up to len bytes, and
 * increases the buffer's `len` by the number of bytes written.  If memory runs
 * out, return NULL and set `failed`.
 */
uint8_t *mp_buf_reserve(struct mp_buf *, size_t len);

void mp_put_nil(struct mp_buf *);
void mp_put_bool(struct mp_buf *, bool);
void mp_put_u64(struct mp_buf *, uint64_t);
void mp_put_i64(struct mp_buf *, int64_t);
void mp_put_double(struct mp_buf *, double);
void mp_put_str(struct mp_buf *, const char *); /* NUL-terminated */
void mp_put_strn(struct mp_buf *, const void *, size_t len);
void mp_put_bin(struct mp_buf *, const void *, size_t len);
/* Begin a bin.  The caller adds its `len` bytes. */
void mp_put_bin_head(struct mp_buf *, size_t len);
void mp_put_array(struct mp_buf *, uint32_t count);
void mp_put_map(struct mp_buf *, uint32_t count);
/* Append bytes that are already MessagePack. */
void mp_put_raw(struct mp_buf *, const void *, size_t len);
/*
 * Append printf(3)-style text to a buffer that does not hold MessagePack.
 */
__attribute__((format(printf, 2, 3))) void mp_put_fmt(
    struct mp_buf *, const char *fmt, ...);

/* Append a key and its value to a map. */
void mp_put_kv_u64(struct mp_buf *, const char *key, uint64_t);
void mp_put_kv_bool(struct mp_buf *, const char *key, bool);
void mp_put_kv_str(struct mp_buf *, const char *key, const char *);
void mp_put_kv_bin(struct mp_buf *, const char *key, const void *, size_t);
void mp_put_kv_nil(struct mp_buf *, const char *key);

#endif

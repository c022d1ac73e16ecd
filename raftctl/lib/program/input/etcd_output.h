/*
 * etcd_output.h - the output of `etcdctl get -w json`, as input of `import`.
 *
 * The output is etcd's message RangeResponse on one line of any length:
 *
 *	{"header": {...}, "kvs": [{"key": BASE64, "value": BASE64, "lease": N,
 *	    ...}, ...], "more": true, "count": N}
 *
 * etcd omits each field that is empty, 0 or false.
 */
#ifndef RAFTCTL_LIB_PROGRAM_INPUT_ETCD_OUTPUT_H
#define RAFTCTL_LIB_PROGRAM_INPUT_ETCD_OUTPUT_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/*
 * The pages of a listing.  The "count" of a page includes the keys that --limit
 * has cut off, so it reveals a missing page.  The initial state is all zero.
 */
struct etcd_pages {
	/* the current page; the reader counts its keys */
	double count;
	uint64_t keys;
	double left; /* keys that must follow the previous page */
	/* keys between two pages that the input lacks; a script can also have
	 * filtered them, or a client can have deleted them meanwhile */
	uint64_t missing;
};

/* Return true for a response up to the '[' of "kvs"; see struct jsonsplit. */
bool etcd_output_is_head(const char *text, size_t len);
/* Parse such a text.  NULL: invalid. */
json_t *etcd_output_parse_head(const char *text, size_t len);
/* Parse the rest of a response, from the ']' of "kvs" on.  NULL: invalid. */
json_t *etcd_output_parse_tail(const char *text, size_t len);
/* Return true for a response that has no field "kvs". */
bool etcd_output_is_empty(json_t *);
/*
 * Convert an element of "kvs" to an object in the format of `export`.  Return
 * NULL if memory runs out.
 */
json_t *etcd_output_convert(json_t *kv);

/* Record the fields of a page's head or tail, which can be NULL. */
void etcd_pages_read(struct etcd_pages *, json_t *);
/* End a page.  `has_more` is its field "more". */
void etcd_pages_end(struct etcd_pages *, bool has_more);

#endif

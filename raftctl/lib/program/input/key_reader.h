/*
 * key_reader.h - read the input of `raftctl import` and `raftsnap import`.
 *
 * The input consists of JSON objects with a key and a value: an export of
 * raftctl, raftsnap or Consul, or the output of etcdctl.  A filter may have
 * changed it.  The reader decodes each object, decides what its lease means for
 * the copy, and checks that the input is complete.
 *
 * raftctl-keys(1) documents the formats.
 */
#ifndef RAFTCTL_LIB_PROGRAM_INPUT_KEY_READER_H
#define RAFTCTL_LIB_PROGRAM_INPUT_KEY_READER_H

#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/program/input/etcd_output.h"
#include "raftctl/lib/wire/mp.h"

#define INPUT_KEY_NAME_MAX 80 /* room for a key in an error message */

struct input_key {
	struct mp_buf data; /* owns `key` and `value` */
	struct mp_span key, value;
	uint64_t line;
	/* The input may have been made without values, so the empty value must
	 * not replace an existing one. */
	bool lacks_value;
	bool had_lease;
	bool is_skipped; /* because of its lease, the key must not be stored */
	/* The key expires after this time, together with all keys that have the
	 * same two numbers.  0: it is permanent. */
	uint64_t remaining_ms, lease;
};

/*
 * Process a key.  `object` has its other fields, with all numbers as reals, or
 * is NULL.  The callback can take key->data, and must then clear it.  Return 0,
 * or -errno to stop the reader.
 */
typedef int key_reader_cb(struct input_key *key, json_t *object, void *ctx);

struct key_reader {
	/* ---- set by the caller; all other fields are zero ---- */
	const char *name; /* of the input */
	jsonreader_fill_cb *fill;
	key_reader_cb *cb;
	void *ctx;			    /* for both callbacks */
	bool skips_leased, makes_permanent; /* --skip-leased, --permanent */

	/* ---- results ---- */
	/* the newest field "last" was false, so more objects must follow */
	bool expects_more;
	bool has_end; /* the input marks its end with "last" or with ']' */

	/* ---- internal ---- */
	struct jsonreader in;
	struct errtext *et;
	bool has_stopped;	/* the callback has failed */
	bool has_failed_export; /* an object had the field "failed" */
	uint64_t untimed;	/* keys with a lease, but without its time */
	struct {
		bool is_key; /* the current object is an element of "kvs" */
		/* a key of this listing had a value: not --keys-only */
		bool has_value;
		bool has_more; /* --limit has cut the last response */
		struct etcd_pages pages;
		struct mp_buf held; /* the keys before the first value */
		uint64_t unsure;    /* keys with lacks_value */
	} etcd;
	/* objects that look like base64 of another store, but count as text */
	uint64_t undecoded, first_undecoded_line;
	bool has_consul; /* an object was of Consul */
	/* another such object had text, so a script has decoded them */
	bool is_decoded;
};

/*
 * Pass each key of the input to the callback.  Return 0, or the error of either
 * callback, or -ENOMEM.  Return -EBADMSG for invalid or incomplete input, and
 * -EMSGSIZE for a key or value of an invalid length; these two set a text that
 * names the input.  The callback gets all valid keys before an error.
 */
int key_reader_run(struct key_reader *, struct errtext *);
/* Print what may be wrong with an input that the reader has accepted. */
void key_reader_warn(const struct key_reader *, const char *program);
/* Return the key for a message, shortened and written to `text`. */
const char *input_key_name(
    const struct input_key *, char text[INPUT_KEY_NAME_MAX]);

#endif

/*
 * key_reader.c - read the input of `raftctl import` and `raftsnap import`.
 */
#include "raftctl/lib/program/input/key_reader.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/program/input/json_input.h"
#include "raftctl/lib/records/job_keys.h"
#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/wire.h"

/*
 * Limit for the length of a JSON object.  An object with the longest allowed
 * value fits, even if each byte is written as an escape sequence.
 */
#define OBJECT_LEN_MAX ((size_t)8 * WIRE_VALUE_LEN_MAX)
#define REMAINING_MS_MAX (366.0 * 24 * 3600 * 1000) /* the longest lease */

const char *
input_key_name(const struct input_key *k, char text[INPUT_KEY_NAME_MAX])
{
	wire_copy_text(text, INPUT_KEY_NAME_MAX, k->key.p, k->key.len);
	return text;
}

static int
fail_line(const struct key_reader *r, int error, const char *why)
{
	return errtext(r->et, error, "'%.100s' line %llu: %s", r->name,
	    (unsigned long long)jsonreader_line(&r->in), why);
}

/* ---- keys and values ----------------------------------------------------- */

/*
 * Return true for an object of `consul kv export`, whose value is base64.
 * Consul writes an array, so JSON lines were already converted by a script.
 */
static bool
is_of_consul(const struct key_reader *r, json_t *j)
{
	size_t optional = (size_t)(json_object_get(j, "namespace") != NULL) +
			  (json_object_get(j, "partition") != NULL);

	return r->in.split.array != 0 &&
	       json_is_string(json_object_get(j, "key")) &&
	       json_is_number(json_object_get(j, "flags")) &&
	       json_is_string(json_object_get(j, "value")) &&
	       json_object_size(j) == 3 + optional;
}

/* Point the key and the value into the data.  Return 0 or -ENOMEM. */
static int
finish_key(struct input_key *k)
{
	struct mp_cur c = mp_cur(k->data.data, k->data.len);

	return k->data.failed || mp_read_bytes(&c, &k->key) < 0 ||
		       mp_read_bytes(&c, &k->value) < 0
		   ? -ENOMEM
		   : 0;
}

/*
 * Return true if the key and the value in `j` are both strings.  The caller
 * passes an object that read_key() has rejected, so true means that a
 * string is invalid base64.
 */
static bool
has_bad_base64(json_t *j)
{
	json_t *key = json_object_get(j, "key");
	json_t *value = json_object_get(j, "value");

	if (key == NULL)
		key = json_object_get(j, "key_b64");
	if (value == NULL)
		value = json_object_get(j, "value_b64");
	return json_is_string(key) && json_is_string(value);
}

static const char *
explain_invalid_object(const struct key_reader *r, json_t *j, int error)
{
	if (r->etcd.is_key)
		return "'key' or 'value' in etcd's 'kvs' is missing or not "
		       "base64";
	if (error == -ENOENT)
		return "'key' or 'value' is missing";
	if (is_of_consul(r, j))
		return "'value' is not base64, but 'flags' indicates an export "
		       "of Consul";
	return has_bad_base64(j) ? "'key_b64' or 'value_b64' is not base64"
				 : "'key' and 'value' must be strings";
}

static bool
has_both(json_t *j, const char *name, const char *twin)
{
	return json_is_string(json_object_get(j, name)) &&
	       json_is_string(json_object_get(j, twin));
}

/* Read the key and the value of an object. */
static int
read_key(const struct key_reader *r, struct input_key *k, json_t *j)
{
	struct mp_buf *b = &k->data;
	int error;

	/* A filter for text has that effect on a record with other bytes. */
	if (has_both(j, "key", "key_b64") || has_both(j, "value", "value_b64"))
		return fail_line(r, -EBADMSG,
		    "the key or value is given both as text and in base64: "
		    "remove one of the two fields");
	error = json_input_put_bytes(b, j, "key");
	if (error == 0)
		error =
		    is_of_consul(r, j)
			? json_input_put_base64(b, json_object_get(j, "value"))
			: json_input_put_bytes(b, j, "value");
	if (error == 0)
		return finish_key(k);
	return error == -ENOMEM ? error
				: fail_line(r, -EBADMSG,
				      explain_invalid_object(r, j, error));
}

/* Check the limits of the protocol.  A server can have lower ones. */
static int
check_lengths(const struct key_reader *r, const struct input_key *k)
{
	const bool is_key = k->key.len > WIRE_KEY_LEN_MAX;
	char name[INPUT_KEY_NAME_MAX];

	if (k->key.len == 0)
		return fail_line(r, -EMSGSIZE, "the key is empty");
	if (!is_key && k->value.len <= (size_t)WIRE_VALUE_LEN_MAX)
		return 0;
	return errtext(r->et, -EMSGSIZE,
	    "'%.80s' line %llu: %s too long: %zu bytes, the limit is %u: key "
	    "'%s'",
	    r->name, (unsigned long long)k->line, is_key ? "key" : "value",
	    is_key ? k->key.len : k->value.len,
	    is_key ? WIRE_KEY_LEN_MAX : WIRE_VALUE_LEN_MAX,
	    input_key_name(k, name));
}

static bool
is_base64(json_t *text)
{
	struct mp_buf b;
	int error;

	if (json_string_length(text) == 0)
		return false;
	mp_buf_init(&b);
	error = json_input_put_base64(&b, text);
	mp_buf_release(&b);
	return error == 0;
}

/*
 * Count an object that is stored as text, but is probably base64: an edited
 * object of Consul, or an element that a script has taken from etcd's "kvs".
 */
static void
count_undecoded(struct key_reader *r, json_t *j)
{
	json_t *value = json_object_get(j, "value");
	bool in_array = r->in.split.array != 0;
	bool like_consul =
	    (in_array && r->has_consul) || json_object_get(j, "flags") != NULL;
	bool like_etcd = json_object_get(j, "create_revision") != NULL;
	json_t *encoded = like_etcd ? json_object_get(j, "key") : value;

	if (is_of_consul(r, j)) {
		r->has_consul = true;
		return;
	}
	if ((!like_consul && !like_etcd) || json_string_length(encoded) == 0)
		return;
	if (!is_base64(encoded))
		r->is_decoded = true;
	else if (r->undecoded++ == 0)
		r->first_undecoded_line = jsonreader_line(&r->in);
}

/* ---- leases -------------------------------------------------------------- */

static bool
had_lease(json_t *j)
{
	json_t *lease = json_object_get(j, "lease");

	return json_is_string(lease)
		   ? json_string_length(lease) > 0 &&
			 strcmp(json_string_value(lease), "0") != 0
		   : json_number_value(lease) != 0;
}

static bool
is_claim_or_delay(struct mp_span key)
{
	struct job_name name;
	enum job_part part;

	return job_key_read(key, &name, &part) && part == JOB_PART_TAKEN;
}

static int
read_remaining_time(struct key_reader *r, struct input_key *k, json_t *j)
{
	json_t *time = json_object_get(j, "remaining_ms");
	const char *lease = json_string_value(json_object_get(j, "lease"));
	const double ms = json_number_value(time);

	if (time == NULL || json_is_null(time)) {
		/* The owners of the cluster's own records create them again. */
		r->untimed += !registry_is_ours(k->key);
		k->is_skipped = true;
		return 0;
	}
	if (!json_is_number(time) || ms < 0 || ms > REMAINING_MS_MAX)
		return fail_line(r, -EBADMSG,
		    "'remaining_ms' must be a number from 0 to 31622400000");
	if (lease == NULL || units_u64(lease, &k->lease) < 0 || k->lease == 0 ||
	    k->lease > INT64_MAX)
		return fail_line(
		    r, -EBADMSG, "'lease' must be a string with a lease ID");
	k->remaining_ms = (uint64_t)ms;
	k->is_skipped = k->remaining_ms == 0;
	return 0;
}

/* Decide whether a key expires, is permanent, or is skipped. */
static int
read_lease(struct key_reader *r, struct input_key *k, json_t *j)
{
	k->had_lease = had_lease(j);
	k->is_skipped = k->had_lease && r->skips_leased;
	/* With a lease, a claim would look like a running job.  Without one,
	 * the servers turn it into a delay, see
	 * raftd/fsm/kv/jobs/job_methods.h. */
	if (!k->had_lease || r->skips_leased || r->makes_permanent ||
	    is_claim_or_delay(k->key))
		return 0;
	return read_remaining_time(r, k, j);
}

/* ---- objects ------------------------------------------------------------- */

static int
pass_key(struct key_reader *r, struct input_key *k, json_t *j)
{
	const int error = r->cb(k, j, r->ctx);

	r->has_stopped = error < 0;
	return error;
}

/*
 * Hold back a key of etcd before the first value, because an empty value looks
 * like the effect of --keys-only.
 */
static int
hold_key(struct key_reader *r, const struct input_key *k)
{
	mp_put_u64(&r->etcd.held, k->line);
	mp_put_bool(&r->etcd.held, k->had_lease);
	mp_put_bin(&r->etcd.held, k->key.p, k->key.len);
	return r->etcd.held.failed ? -ENOMEM : 0;
}

static int
pass_held_keys(struct key_reader *r)
{
	struct input_key k = {.lacks_value = !r->etcd.has_value};
	struct mp_span key;
	struct mp_cur c;
	int error = 0;

	if (r->etcd.held.len == 0)
		return 0;
	c = mp_cur(r->etcd.held.data, r->etcd.held.len);
	while (error == 0 && mp_read_u64(&c, &k.line) == 0 &&
	       mp_read_bool(&c, &k.had_lease) == 0 &&
	       mp_read_bytes(&c, &key) == 0) {
		mp_buf_init(&k.data);
		mp_put_bin(&k.data, key.p, key.len);
		mp_put_bin(&k.data, "", 0);
		r->etcd.unsure += k.lacks_value;
		error = finish_key(&k);
		if (error == 0)
			error = pass_key(r, &k, NULL);
		mp_buf_release(&k.data);
	}
	mp_buf_reset(&r->etcd.held);
	return error;
}

static int
read_object(struct key_reader *r, json_t *j)
{
	const bool holds = r->etcd.is_key && !r->etcd.has_value;
	struct input_key k = {.line = jsonreader_line(&r->in)};
	int error = holds ? 0 : pass_held_keys(r);

	if (error == 0)
		error = read_key(r, &k, j);
	if (error == 0)
		error = check_lengths(r, &k);
	if (error == 0)
		error = read_lease(r, &k, j);
	if (error == 0 && !k.is_skipped)
		count_undecoded(r, j);
	if (error == 0)
		error = holds && !k.is_skipped ? hold_key(r, &k)
					       : pass_key(r, &k, j);
	mp_buf_release(&k.data);
	return error;
}

static int
read_etcd_key(struct key_reader *r, json_t *kv)
{
	json_t *j = etcd_output_convert(kv);
	int error;

	if (j == NULL)
		return -ENOMEM;
	r->etcd.has_value |= json_object_get(kv, "value") != NULL;
	r->etcd.pages.keys++;
	r->etcd.is_key = true;
	error = read_object(r, j);
	r->etcd.is_key = false;
	json_decref(j);
	return error;
}

/* Check the fields of etcd's response that follow the keys. */
static int
end_etcd_response(struct key_reader *r, json_t *j)
{
	const char *why = NULL;
	int error;

	if (j == NULL)
		why = "the end of etcd's output is truncated or invalid";
	else if (json_object_get(j, "key") != NULL ||
		 json_object_get(j, "key_b64") != NULL)
		why = "the object begins like etcd's output, but has a key";
	else if (json_object_get(j, "kvs") == NULL &&
		 json_is_number(json_object_get(j, "count")) &&
		 json_number_value(json_object_get(j, "count")) > 0)
		why = "etcd's output has a count, but no keys";
	if (why != NULL)
		return fail_line(r, -EBADMSG, why);
	r->etcd.has_more = json_is_true(json_object_get(j, "more"));
	r->has_end = true;
	etcd_pages_read(&r->etcd.pages, j);
	etcd_pages_end(&r->etcd.pages, r->etcd.has_more);
	if (r->etcd.has_more)
		return 0;
	/* The next listing can have other options. */
	error = pass_held_keys(r);
	r->etcd.has_value = false;
	return error;
}

static void
parse_etcd_head(struct key_reader *r, const struct jsonsplit_object *o)
{
	json_t *j = etcd_output_parse_head(o->text, o->len);

	etcd_pages_read(&r->etcd.pages, j);
	json_decref(j);
}

static int
parse_etcd_tail(struct key_reader *r, const struct jsonsplit_object *o)
{
	json_t *j = etcd_output_parse_tail(o->text, o->len);
	const int error = end_etcd_response(r, j);

	json_decref(j);
	return error;
}

static int
parse_object(struct key_reader *r, const struct jsonsplit_object *o)
{
	struct errtext et = {""};
	/* Read integers as reals, because Consul's flags can exceed 2^63. */
	json_t *j = jsontext_parse(o->text, o->len, jsonreader_line(&r->in),
	    JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL | JSON_REJECT_DUPLICATES,
	    &et);
	json_t *last = json_object_get(j, "last");
	const bool has_failed =
	    json_is_false(last) && json_is_true(json_object_get(j, "failed"));
	int error;

	if (j == NULL)
		return errtext(
		    r->et, -EBADMSG, "'%.100s' %s", r->name, et.text);
	/* An array has an end of its own, and jq may have filtered or sorted
	 * the objects of an export. */
	if (json_is_boolean(last) && r->in.split.array == 0)
		r->expects_more = json_is_false(last);
	r->has_failed_export |= has_failed;
	r->has_end =
	    json_is_boolean(last) || r->in.split.array != 0 || r->has_end;
	if (has_failed && json_object_size(j) == 2)
		error = 0; /* the export has failed before its first key */
	else if (o->part == JSONSPLIT_ITEM)
		error = read_etcd_key(r, j);
	else if (etcd_output_is_empty(j))
		error = end_etcd_response(r, j);
	else
		error = read_object(r, j);
	json_decref(j);
	return error;
}

/* ---- the whole input ----------------------------------------------------- */

static int
parse_objects(struct key_reader *r)
{
	struct jsonsplit_object o;
	struct errtext et = {""};
	int error = 0, got = 0;

	while (error == 0 && (got = jsonreader_next(&r->in, &o, &et)) > 0)
		if (o.part == JSONSPLIT_TAIL)
			error = parse_etcd_tail(r, &o);
		else if (o.part == JSONSPLIT_HEAD)
			parse_etcd_head(r, &o);
		else
			error = parse_object(r, &o);
	if (got == -EBADMSG || got == -E2BIG)
		return errtext(
		    r->et, -EBADMSG, "'%.100s': %s", r->name, et.text);
	return got < 0 ? got : error;
}

static int
check_completeness(const struct key_reader *r)
{
	if (r->etcd.has_more)
		return errtext(r->et, -EBADMSG,
		    "'%.100s' is incomplete: etcd has more keys; run etcdctl "
		    "without --limit",
		    r->name);
	if (r->etcd.pages.missing > 0)
		return errtext(r->et, -EBADMSG,
		    "'%.80s' is incomplete: %llu keys are missing between the "
		    "pages of etcd's output; if you have removed them, also "
		    "remove the field 'count'",
		    r->name, (unsigned long long)r->etcd.pages.missing);
	if (r->has_failed_export)
		return errtext(r->et, -EBADMSG,
		    "'%.100s' is truncated: the export has failed", r->name);
	if (r->undecoded > 0 && !r->is_decoded)
		return errtext(r->et, -EBADMSG,
		    "%llu objects look like base64 from Consul or etcd, but "
		    "were not decoded, the first on line %llu: import the "
		    "original form; if they are text, remove the field 'flags' "
		    "or 'create_revision'",
		    (unsigned long long)r->undecoded,
		    (unsigned long long)r->first_undecoded_line);
	if (r->untimed > 0)
		return errtext(r->et, -EBADMSG,
		    "%llu keys were not imported, because they had a lease and "
		    "'%.60s' lacks its remaining time: use --skip-leased to "
		    "omit them, or --permanent to store them without expiry",
		    (unsigned long long)r->untimed, r->name);
	return 0;
}

int
key_reader_run(struct key_reader *r, struct errtext *et)
{
	int error, held_error;

	r->et = et;
	r->in = (struct jsonreader){
	    .fill = r->fill, .ctx = r->ctx, .len_max = OBJECT_LEN_MAX};
	r->in.split.is_wrapper_cb = etcd_output_is_head;
	error = parse_objects(r);
	if (error == 0)
		error = check_completeness(r);
	held_error = r->has_stopped ? 0 : pass_held_keys(r);
	mp_buf_release(&r->etcd.held);
	jsonreader_release(&r->in);
	return held_error < 0 ? held_error : error;
}

void
key_reader_warn(const struct key_reader *r, const char *program)
{
	/* A filter that drops the last line has the same effect as a cut. */
	if (r->expects_more)
		fprintf(stderr,
		    "%s: '%.100s' lacks the last line of its export: keys "
		    "are missing, unless you have filtered it\n",
		    program, r->name);
	if (r->etcd.unsure > 0)
		fprintf(stderr,
		    "%s: %llu keys have no value, as after 'etcdctl get "
		    "--keys-only': new keys are empty, and existing keys keep "
		    "their values\n",
		    program, (unsigned long long)r->etcd.unsure);
}

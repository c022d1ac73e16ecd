/*
 * import.c - raftsnap import: create a snapshot from JSON lines in the format
 * that the `export` command writes.
 */
#include "raftsnap/import.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/jsontext.h"
#include "raftctl/lib/program/progress_meter.h"
#include "raftd/fsm/kv/store/kvstore.h"
#include "raftd/fsm/kv/store/level.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/io/output.h"
#include "raftsnap/io/read_source.h"
#include "raftsnap/save/save.h"
#include "raftsnap/state/json.h"
#include "raftsnap/state/open_snapshot.h"
#include "raftsnap/state/state.h"

/* maximum length of a line; enough for the longest value in base64 */
#define LINE_MAX_LEN ((size_t)96 * 1024 * 1024)
#define REV_MAX (INT64_C(1) << 53)

static ssize_t
read_input(void *buf, size_t len, void *input)
{
	return (ssize_t)snaptool_get(input, buf, len);
}

/*
 * Read a revision or a version.  Return 0 if it is missing, and -1 if it is
 * invalid.
 */
static json_int_t
get_revision(const json_t *o, const char *name)
{
	const json_t *j = json_object_get(o, name);

	if (j == NULL)
		return 0;
	return json_is_integer(j) && json_integer_value(j) > 0 &&
		       json_integer_value(j) < REV_MAX
		   ? json_integer_value(j)
		   : -1;
}

/*
 * Set create_rev, mod_rev and version.  If all three are missing, the record
 * gets the next revision.
 */
static const char *
set_revisions(struct fsm *f, struct record_info *r, const json_t *o)
{
	json_int_t create = get_revision(o, "create_rev");
	json_int_t mod = get_revision(o, "mod_rev");
	json_int_t version = get_revision(o, "version");

	if (create < 0 || mod < 0 || version < 0 || create > mod ||
	    (create == 0) != (mod == 0) || (mod == 0) != (version == 0))
		return "'create_rev', 'mod_rev' and 'version' are invalid or "
		       "inconsistent";
	if (create == 0) {
		create = mod = (json_int_t)f->rev + 1;
		version = 1;
	}
	r->create_rev = (uint64_t)create;
	r->mod_rev = (uint64_t)mod;
	r->version = (uint64_t)version;
	if (r->mod_rev > f->rev)
		f->rev = f->floor = r->mod_rev;
	return NULL;
}

static bool
key_exists(const struct fsm *f, const uint8_t *key, size_t len)
{
	struct tree_path path;

	tree_find(&f->tree, key, len, &path);
	return path.found;
}

static const char *
import_record(struct fsm *f, const json_t *o, const uint8_t *key,
    size_t key_len, const uint8_t *value, size_t value_len)
{
	struct record_info info = {.key_len = key_len, .value_len = value_len};
	struct record *r;
	const char *why;

	if (key_len == 0 || key_len > WIRE_KEY_LEN_MAX ||
	    value_len > WIRE_VALUE_LEN_MAX)
		return "the key is empty or too long, or the value is too long";
	if (key_exists(f, key, key_len))
		return "duplicate key";
	why = set_revisions(f, &info, o);
	if (why != NULL)
		return why;
	r = kvstore_record_new(f, &info);
	if (r == NULL)
		return "out of memory";
	memcpy(record_bytes(r), key, key_len);
	memcpy(record_bytes(r) + key_len, value, value_len);
	if (kvstore_add_record(f, r) == 0)
		return NULL;
	kvstore_record_free(f, r);
	return "out of memory";
}

/*
 * Convert a JSON object to a record, and add the record to the state.  Return
 * NULL on success, or an error message.
 */
static const char *
import_object(struct fsm *f, const json_t *o)
{
	size_t key_len = 0, value_len = 0;
	uint8_t *key, *value;
	const char *why;

	if (json_is_true(json_object_get(o, "failed")) &&
	    json_is_false(json_object_get(o, "last")))
		return "the input is truncated: the export has failed";
	key = json_get_bytes(o, "key", &key_len);
	value = json_get_bytes(o, "value", &value_len);
	why = key == NULL || value == NULL
		  ? "'key' or 'value' is missing or invalid"
		  : import_record(f, o, key, key_len, value, value_len);
	free(key);
	free(value);
	return why;
}

static int
import_all(struct tool_input *in, struct fsm *f)
{
	struct jsonreader r = {
	    .fill = read_input, .ctx = in, .len_max = LINE_MAX_LEN};
	struct jsonsplit_object text;
	struct errtext et = {""};
	const char *why;
	json_t *o;
	int got;

	while ((got = jsonreader_next(&r, &text, &et)) > 0) {
		o = jsontext_parse(text.text, text.len, jsonreader_line(&r),
		    JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, &et);
		why = o != NULL ? import_object(f, o) : NULL;
		json_decref(o);
		if (why != NULL)
			(void)errtext(&et, 0, "line %llu: %s",
			    (unsigned long long)jsonreader_line(&r), why);
		if (o == NULL || why != NULL) {
			got = -EBADMSG;
			break;
		}
	}
	jsonreader_release(&r);
	if (got == -EBADMSG || got == -E2BIG) {
		fprintf(stderr, "raftsnap: '%s' %s\n", in->name, et.text);
		return TOOL_DATA;
	}
	return got < 0 ? snaptool_input_fail(in, got, NULL) : TOOL_OK;
}

static int
write_all(void *ctx, struct tool_output *out)
{
	return state_write(ctx, out);
}

int
snapcmd_import(int argc, char **argv)
{
	/* A configuration without members.  The `restore` command sets the
	 * members later. */
	static const uint8_t nobody[] = {0x82, 0xa5, 'j', 'o', 'i', 'n', 't',
	    0xc2, 0xa7, 'm', 'e', 'm', 'b', 'e', 'r', 's', 0x90};
	struct tool_input in;
	struct state s;
	int status;

	if (argc != 2)
		return TOOL_USAGE;
	status = snaptool_open(argv[0], &in);
	if (status != TOOL_OK)
		return status;
	if (state_new(&s) < 0) {
		status = snaptool_fail(-ENOMEM, argv[0], NULL);
	} else {
		/* Without the flag, version 1.16 would hold the stream groups
		 * at an old level. */
		level_enter(s.fsm, (struct fsm_rules){.level = FSM_LEVEL_FLOOR,
				       .value_max = WIRE_VALUE_LEN_MAX,
				       .streams_upgraded = true});
		meter_begin("import", in.total);
		status = import_all(&in, s.fsm);
		meter_end();
		/* The input does not say which keys were deleted. */
		quiet_forget(s.fsm, s.fsm->rev);
	}
	snaptool_close(&in);
	if (status == TOOL_OK) {
		s.meta.config = nobody;
		s.meta.config_len = sizeof(nobody);
		s.meta.config_index = 1;
		state_update_meta(&s);
		status = snaptool_save(argv[1], write_all, &s);
	}
	state_release(&s);
	return status;
}

/*
 * import.c - raftsnap import: create a snapshot from the keys of an export.
 */
#include "raftsnap/import.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/program/input/key_reader.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/records/registry.h"
#include "raftd/fsm/kv/store/kvstore.h"
#include "raftd/fsm/kv/store/level.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/io/output.h"
#include "raftsnap/io/read_source.h"
#include "raftsnap/save/save.h"
#include "raftsnap/state/open_snapshot.h"
#include "raftsnap/state/state.h"

#define REV_MAX 0x1p53

struct import {
	struct tool_input *in;
	struct fsm *fsm;
	struct errtext et;
};

static ssize_t
read_input_cb(void *buf, size_t len, void *ctx)
{
	struct import *im = ctx;

	return (ssize_t)snaptool_get(im->in, buf, len);
}

/*
 * Read a revision or a version.  Return 0 if it is missing, and -1 if it is
 * invalid.
 */
static json_int_t
get_revision(const json_t *o, const char *name)
{
	const json_t *j = json_object_get(o, name);
	const double n = json_number_value(j);

	if (j == NULL)
		return 0;
	return n >= 1 && n < REV_MAX && n == floor(n) ? (json_int_t)n : -1;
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

/*
 * Attach a new record to its lease.  The lease keeps its ID if possible, so
 * that a client of the old cluster does not renew the lease of another client.
 */
static const char *
attach_lease(struct fsm *f, const struct input_key *k)
{
	struct lease *l = lease_find(f, k->lease);
	bool is_full;

	if (l == NULL || l->ttl != k->remaining_ms ||
	    l->key_count == LEASE_KEYS_MAX) {
		if (f->leases.count >= leases_limit(f, LEASE_FOR_GRANT))
			return "too many leases";
		l = l == NULL
			? lease_add(&f->leases, LEASE_OF_CLIENT, k->lease,
			      k->remaining_ms, f->time + k->remaining_ms, true)
			: lease_grant(
			      f, k->remaining_ms, LEASE_FOR_LOCK, &is_full);
	}
	return l == NULL || kvstore_attach_lease(f, k->key, l) < 0
		   ? "out of memory"
		   : NULL;
}

/* Add a record to the state.  Return NULL, or an error message. */
static const char *
import_record(struct fsm *f, const struct input_key *k, const json_t *o)
{
	struct record_info info = {
	    .key_len = k->key.len, .value_len = k->value.len};
	struct record *r;
	const char *why;

	if (registry_is_auth(k->key) && k->value.len == 0)
		return "the export lacks the users and their authentication: "
		       "export with --secrets, or remove this line to drop "
		       "them";
	if (key_exists(f, k->key.p, k->key.len))
		return "duplicate key";
	why = set_revisions(f, &info, o);
	if (why != NULL)
		return why;
	r = kvstore_record_new(f, &info);
	if (r == NULL)
		return "out of memory";
	memcpy(record_bytes(r), k->key.p, k->key.len);
	memcpy(record_bytes(r) + k->key.len, k->value.p, k->value.len);
	if (kvstore_add_record(f, r) == 0)
		return k->lease != 0 ? attach_lease(f, k) : NULL;
	kvstore_record_free(f, r);
	return "out of memory";
}

static int
import_key_cb(struct input_key *k, json_t *object, void *ctx)
{
	struct import *im = ctx;
	const char *why =
	    k->is_skipped ? NULL : import_record(im->fsm, k, object);

	return why == NULL
		   ? 0
		   : errtext(&im->et, -EBADMSG, "'%.100s' line %llu: %s",
			 im->in->name, (unsigned long long)k->line, why);
}

static int
import_all(struct tool_input *in, struct fsm *f)
{
	struct import im = {.in = in, .fsm = f};
	struct key_reader r = {.name = in->name,
	    .fill = read_input_cb,
	    .cb = import_key_cb,
	    .ctx = &im,
	    .skips_leased = snaptool.skip_leased,
	    .makes_permanent = snaptool.permanent};
	const int error = key_reader_run(&r, &im.et);

	meter_hide();
	if (error == -EBADMSG || error == -EMSGSIZE) {
		fprintf(stderr, "raftsnap: %s\n", im.et.text);
		return TOOL_DATA;
	}
	if (error < 0)
		return snaptool_input_fail(in, error, NULL);
	key_reader_warn(&r, "raftsnap");
	return TOOL_OK;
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
	 * members later, and expects no other groups with such a file. */
	static const uint8_t nobody[] = {0x82, 0xa5, 'j', 'o', 'i', 'n', 't',
	    0xc2, 0xa7, 'm', 'e', 'm', 'b', 'e', 'r', 's', 0x90};
	struct tool_input in;
	struct state s;
	int status;

	if (argc != 2)
		return TOOL_USAGE;
	if (snaptool.skip_leased && snaptool.permanent) {
		fputs("raftsnap: --skip-leased and --permanent cannot be "
		      "combined\n",
		    stderr);
		return TOOL_USAGE;
	}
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

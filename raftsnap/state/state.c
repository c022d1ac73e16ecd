/*
 * state.c - load a snapshot into memory in the same way as raftd, and write a
 * state as a snapshot.
 *
 * raftsnap builds every new state with raftd's own state machine code.  The
 * result therefore contains only data that raftd accepts, and nothing is lost.
 */
#include "raftsnap/state/state.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftd/fsm/kv/store/kvstore.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/io/output.h"
#include "raftsnap/io/read_source.h"

void
state_digest(const struct fsm_ops *ops, const struct fsm *f, uint8_t out[16])
{
	struct fsm_digest d = ops->digest(f);

	for (int i = 0; i < 8; i++) {
		out[i] = (uint8_t)(d.hi >> (56 - 8 * i));
		out[8 + i] = (uint8_t)(d.lo >> (56 - 8 * i));
	}
}

/*
 * Load the state.  Check that the state matches the header and is not followed
 * by extra data.
 */
static int
load_state(struct state *s, struct snap_reader *r, struct errtext *et)
{
	const struct snap_meta *m = snap_reader_meta(r);
	uint8_t digest[16], more;
	int64_t n;
	int error;

	s->fsm = kv_ops.new(m->group);
	if (s->fsm == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	error = kv_ops.load(s->fsm, snap_read, r);
	if (error < 0)
		return errtext(et, error,
		    error == -EBADMSG ? "the snapshot is damaged, or does not "
					"contain the state of a key-value store"
				      : "cannot read the state");
	n = snap_read_some(r, &more, 1);
	if (n != 0)
		return errtext(et, n < 0 ? (int)n : -EBADMSG,
		    "unexpected data after the state");
	error = snap_reader_finish(r, &s->sum, et);
	if (error < 0)
		return error;
	state_digest(&kv_ops, s->fsm, digest);
	if (memcmp(digest, m->digest, sizeof(digest)) != 0 ||
	    kv_ops.rev(s->fsm) != m->rev)
		return errtext(et, -EBADMSG,
		    "the digest or revision in the snapshot header does not "
		    "match the data");
	return 0;
}

/*
 * Take the state of a replayed log, because a copy would double the memory.
 * Read its snapshot only for the ID.
 */
static int
take_state(struct state *s, struct tool_input *in, struct snap_reader *r,
    struct errtext *et)
{
	const int error = snap_reader_finish(r, &s->sum, et);

	if (error == 0)
		s->fsm = encoder_take_state(in->replayed);
	return error;
}

int
state_read(struct tool_input *in, struct state *s)
{
	/* Reading is the only step of verify. */
	const char *what =
	    snaptool.command != NULL && strcmp(snaptool.command, "verify") == 0
		? "verify"
		: "read";
	struct snap_reader *r = NULL;
	struct errtext et = {""};
	int status = TOOL_OK, error;

	memset(s, 0, sizeof(*s));
	meter_begin(what, in->is_backup ? in->left : in->total);
	error = snaptool_reader(in, &r, &et);
	if (error == 0)
		error = in->replayed != NULL ? take_state(s, in, r, &et)
					     : load_state(s, r, &et);
	meter_end();
	if (error == 0) {
		s->meta = *snap_reader_meta(r);
		s->omits = backup_get_omits(in->tail);
		s->config = malloc(s->meta.config_len + 1);
		if (s->config == NULL)
			error = -ENOMEM;
		else
			memcpy(s->config, s->meta.config, s->meta.config_len);
		s->meta.config = s->config;
	}
	if (error < 0)
		status = snaptool_input_fail(in, error, et.text);
	snap_reader_free(r);
	if (status != TOOL_OK)
		state_release(s);
	return status;
}

int
state_new(struct state *s)
{
	memset(s, 0, sizeof(*s));
	s->fsm = kv_ops.new(1);
	if (s->fsm == NULL)
		return -ENOMEM;
	s->fsm->time = wall_ms();
	s->fsm->applied = 1;
	s->meta.group = 1;
	s->meta.index = s->meta.term = 1;
	s->meta.stamp = s->meta.created_ms = s->fsm->time;
	return 0;
}

void
state_release(struct state *s)
{
	if (s->fsm != NULL)
		kv_ops.free(s->fsm);
	free(s->config);
	memset(s, 0, sizeof(*s));
}

void
state_update_meta(struct state *s)
{
	state_digest(&kv_ops, s->fsm, s->meta.digest);
	s->meta.rev = kv_ops.rev(s->fsm);
	s->meta.level = kv_ops.rules(s->fsm).level;
}

uint64_t
state_key_rev(const struct state *s, const char *key)
{
	struct tree_path path;
	const struct record *r =
	    kvstore_find(s->fsm, mp_span(key, strlen(key)), &path);

	return r != NULL ? record_mod_rev(r) : 0;
}

unsigned
tool_members(
    const struct snap_meta *meta, struct tool_member m[TOOL_OLD_MEMBERS_MAX])
{
	struct mp_cur cur = mp_cur(meta->config, meta->config_len), list;
	struct mp_map map;
	uint32_t n = 0;
	uint64_t voter;

	if (mp_scan(meta->config, meta->config_len) < 0 ||
	    mp_read_mapping(&cur, &map) < 0 ||
	    mp_get(&map, "members", &list) < 0 || mp_read_array(&list, &n) < 0)
		return 0;
	for (uint32_t i = 0; i < n && i < TOOL_OLD_MEMBERS_MAX; i++) {
		m[i] = (struct tool_member){
		    .name = mp_span("", 0), .zone = mp_span("", 0)};
		if (mp_read_mapping(&list, &map) < 0 ||
		    mp_opt_bytes(&map, "name", &m[i].name, 256) < 0 ||
		    mp_opt_bytes(&map, "zone", &m[i].zone, 256) < 0 ||
		    mp_opt_u64(&map, "priority", &m[i].priority) < 0 ||
		    mp_get_u64(&map, "id", &m[i].id) < 0 ||
		    mp_get_u64(&map, "voter", &voter) < 0 ||
		    mp_get_bytes(&map, "address", &m[i].address, 256) < 0)
			return i;
		m[i].voter = voter != 0;
	}
	return n < TOOL_OLD_MEMBERS_MAX ? n : TOOL_OLD_MEMBERS_MAX;
}

static int
write_part(void *writer, const void *data, size_t len)
{
	if (snaptool_signal != 0)
		return -EINTR;
	meter_add(len);
	return snap_write(writer, data, len);
}

int
state_fill(void *ctx, struct snap_writer *w)
{
	const struct state *s = ctx;

	return kv_ops.save(s->fsm, write_part, w);
}

int
state_write(struct state *s, struct tool_output *out)
{
	struct snap_writer *w = NULL;
	int error;

	meter_begin("write", 0);
	error = snap_writer_new(&s->meta, 0, output_put, out, &w);
	if (error == 0)
		error = state_fill(s, w);
	if (error == 0)
		error = snap_writer_finish(w, NULL);
	snap_writer_free(w);
	meter_end();
	if (out->status != TOOL_OK)
		return out->status;
	return error < 0 ? snaptool_fail(error, "output", NULL) : TOOL_OK;
}

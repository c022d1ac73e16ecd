/*
 * recover_survivor.c - inspect a server that survived the loss of a majority.
 *
 * To read the data directories, this file runs the programs raftwal and
 * raftsnap.
 */
#include "raftctl/command/recover/recover_survivor.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/command/recover/recover_running.h"
#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/base/text/json_member.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/program/child.h"
#include "raftctl/lib/program/output/output.h"
#include "raftctl/lib/program/program_files.h"

#define OUTPUT_MAX (4u << 20) /* limit for the output of raftwal */
#define ARGS_MAX 10
#define SNAPSHOTS_MAX 16

static void
copy_json_text(char *out, size_t size, json_t *o, const char *key)
{
	(void)snprintf(out, size, "%s", json_member_text(o, key));
}

static void
read_id(uint8_t out[IDENTITY_ID_LEN], json_t *o, const char *key)
{
	const json_t *text = json_object_get(o, key);

	if (json_string_length(text) == 2 * IDENTITY_ID_LEN)
		(void)hex_decode(json_string_value(text), IDENTITY_ID_LEN, out);
}

/* Return 0 for an unknown nonce. */
static uint64_t
read_nonce(const json_t *text)
{
	return json_is_string(text)
		   ? strtoull(json_string_value(text), NULL, 16)
		   : 0;
}

/* Read the keys that `raftwal stat` and the status of a server share. */
static void
read_identity(struct survivor *s, json_t *o)
{
	struct identity *id = &s->identity;
	const json_t *nonces = json_object_get(o, "nonces");

	s->id = id->id = jsontext_u64(o, "id");
	s->epoch = jsontext_u64(o, "epoch");
	copy_json_text(s->cluster, sizeof(s->cluster), o, "cluster");
	copy_json_text(s->uuid, sizeof(s->uuid), o, "uuid");
	read_id(id->cluster, o, "cluster");
	read_id(id->uuid, o, "uuid");
	id->boot = jsontext_u64(o, "boot");
	id->life = jsontext_u64(o, "life");
	/* Without this key, no record of an earlier life may count. */
	id->life_boot = json_object_get(o, "life_boot") != NULL
			    ? jsontext_u64(o, "life_boot")
			    : UINT64_MAX;
	id->streams = json_is_true(json_object_get(o, "streams"));
	for (size_t i = 0; i < IDENTITY_NONCES_MAX; i++)
		id->nonce[i] = read_nonce(json_array_get(nonces, i));
	/* A damaged copy of the identity may have had another start. */
	if (jsontext_u64(o, "boots_missed") != 0)
		id->nonce[++id->boot % IDENTITY_NONCES_MAX] = 0;
	/* In a status, the first key omits suspects and new learners. */
	s->lost_data |= json_is_true(json_object_get(o, "quarantined")) ||
			json_is_false(json_object_get(o, "trusted"));
}

void
survivor_quote(struct mp_buf *b, const char *word)
{
	mp_put_raw(b, "'", 1);
	if (*word == '-')
		/* prepend "./", so that the path is not treated as an option */
		mp_put_raw(b, "./", 2);
	for (; *word != '\0'; word++)
		if (*word == '\'')
			mp_put_raw(b, "'\\''", 4);
		else
			mp_put_raw(b, word, 1);
	mp_put_raw(b, "'", 1);
}

/*
 * Build a shell command from fixed words and one or two paths.  `from` may be
 * NULL.
 */
static char *
make_command(const char *words, const char *from, const char *to)
{
	struct mp_buf b;
	char *text;

	mp_buf_init(&b);
	mp_put_raw(&b, words, strlen(words));
	mp_put_raw(&b, " ", 1);
	if (from != NULL) {
		survivor_quote(&b, from);
		mp_put_raw(&b, " ", 1);
	}
	survivor_quote(&b, to);
	text = b.failed ? NULL : strndup((const char *)b.data, b.len);
	mp_buf_release(&b);
	return text;
}

/*
 * Build a command that copies or moves a snapshot to a server.  A server that
 * has never had a snapshot also lacks the folder for it.
 */
static char *
make_snapshot_command(
    const char *program, const char *path, const struct survivor *to)
{
	char folder[PATH_MAX], *create, *put, *both;

	(void)snprintf(folder, sizeof(folder), "%.3000s/snap/", to->where);
	put = make_command(program, path, folder);
	if (put == NULL || access(folder, F_OK) == 0)
		return put;
	create = make_command("mkdir -m 700", NULL, folder);
	if (create == NULL || asprintf(&both, "%s && %s", create, put) < 0)
		both = NULL;
	free(create);
	free(put);
	return both;
}

/* ---- other programs ---------------------------------------------------- */

/*
 * Read `fd` until end of file, and return the length.  Return -1 after an
 * error, or if the data fills all len_max bytes.
 */
static ssize_t
read_output(int fd, char *buf, size_t len_max)
{
	size_t len = 0;
	ssize_t n;

	while ((n = read(fd, buf + len, len_max - len)) != 0) {
		if (n < 0 && errno != EINTR)
			return -1;
		len += n > 0 ? (size_t)n : 0;
		if (len == len_max)
			return -1;
	}
	return (ssize_t)len;
}

/*
 * Run another program of raftkit.  If `lines` is not NULL, append to it each
 * JSON value that the program prints.  Return the exit status or -errno.
 */
static int
run_tool(const char *program, const char *const *args, json_t **lines)
{
	char path[PATH_MAX], *argv[ARGS_MAX + 2] = {path}, *line, *next;
	struct child c = {.argv = argv, .in = CHILD_SAME, .err = CHILD_NULL};
	char *buf = malloc(OUTPUT_MAX);
	int fd[2] = {-1, -1}, status = -ENOMEM;
	ssize_t len = -1;
	pid_t pid;

	(void)self_program(program, path);
	for (int i = 0; args[i] != NULL; i++)
		memcpy(&argv[i + 1], &args[i], sizeof(argv[0]));
	if (buf == NULL || pipe2(fd, O_CLOEXEC) < 0)
		goto out;
	c.out = fd[1];
	status = child_start(&c, &pid);
	(void)close(fd[1]);
	if (status == 0) {
		len = read_output(fd[0], buf, OUTPUT_MAX - 1);
		/* close the pipe, so that the program cannot block on further
		 * output */
		(void)close(fd[0]);
		status = child_wait(pid);
	} else {
		(void)close(fd[0]);
	}
	buf[len > 0 ? len : 0] = '\0';
	for (line = buf; lines != NULL && *line != '\0'; line = next) {
		next = line + strcspn(line, "\n");
		if (*next != '\0')
			*next++ = '\0';
		(void)json_array_append_new(*lines, json_loads(line, 0, NULL));
	}
out:
	free(buf);
	return status;
}

/* ---- snapshots --------------------------------------------------------- */

/* The snapshots of a group whose last entry is in [index, last]. */
struct snapshot_range {
	uint64_t group, index, last;
	uint64_t term_min; /* of that entry */
};

/*
 * Search `folder` for a valid snapshot in the range.  Store the snapshot's path
 * in `path`, and return its index.  Return 0 if there is none.
 */
static uint64_t
find_in_range(const char *folder, struct snapshot_range r, char path[PATH_MAX])
{
	const char *args[] = {"verify", "--progress", "none", path, NULL};
	DIR *d = opendir(folder);
	struct dirent *e;
	uint64_t found = 0;

	while (d != NULL && found == 0 && (e = readdir(d)) != NULL) {
		uint64_t g, term, at;
		int end = 0, status;

		if (sscanf(e->d_name,
			"%" SCNu64 "-%" SCNu64 "-%" SCNu64 ".snap%n", &g, &term,
			&at, &end) != 3 ||
		    end == 0 || e->d_name[end] != '\0' || g != r.group ||
		    at < r.index || at > r.last || term < r.term_min)
			continue;
		(void)snprintf(
		    path, PATH_MAX, "%.3000s/%.255s", folder, e->d_name);
		/* Without raftsnap, assume that the snapshot is valid. */
		status = run_tool("raftsnap", args, NULL);
		if (status <= 0 || status == 127)
			found = at;
	}
	if (d != NULL)
		(void)closedir(d);
	return found;
}

static bool
find_snapshot(const char *folder, uint64_t group, uint64_t index, uint64_t last,
    char path[PATH_MAX])
{
	const struct snapshot_range r = {group, index, last, 0};

	return find_in_range(folder, r, path) != 0;
}

/*
 * Find a snapshot that is newer than the usable log.  Either the log is
 * damaged, or the server stopped while it installed the leader's snapshot.
 */
static void
find_replacing_snapshot(struct survivor *s)
{
	const struct snapshot_range longer = {
	    s->group, s->last + 1, UINT64_MAX, 0};
	const struct snapshot_range later = {
	    s->group, s->first, s->last, s->last_term + 1};
	char folder[PATH_MAX], path[PATH_MAX];

	(void)snprintf(folder, sizeof(folder), "%.3000s/snap", s->where);
	s->replacing_index = find_in_range(folder, longer, path);
	if (s->replacing_index == 0)
		s->replacing_index = find_in_range(folder, later, path);
}

/*
 * If the log begins after index 1, check that a snapshot contains the earlier
 * entries.  If there is no such snapshot, search the folder `quarantine`.  That
 * folder holds snapshots that the server once failed to read at startup.  They
 * may still be valid.
 */
static void
check_snapshots(struct survivor *s)
{
	char folder[PATH_MAX], path[PATH_MAX];

	if (s->first <= 1)
		return;
	(void)snprintf(folder, sizeof(folder), "%.3000s/snap", s->where);
	if (find_snapshot(folder, s->group, s->first - 1, UINT64_MAX, path))
		return;
	s->no_snapshot = true;
	(void)snprintf(s->detail, sizeof(s->detail),
	    "the log begins with entry %" PRIu64
	    ", but no valid snapshot contains the earlier entries: this server "
	    "cannot start alone",
	    s->first);
	(void)snprintf(folder, sizeof(folder), "%.3000s/quarantine", s->where);
	if (find_snapshot(folder, s->group, s->first - 1, UINT64_MAX, path))
		s->repair = make_snapshot_command("mv", path, s);
}

/*
 * Search server `from` for a snapshot whose last entry is in [index, last].
 * Return a command that copies it to server `s`, or NULL.
 */
static char *
copy_snapshot(const struct survivor *s, const struct survivor *from,
    uint64_t index, uint64_t last)
{
	char folder[PATH_MAX], path[PATH_MAX];

	(void)snprintf(folder, sizeof(folder), "%.3000s/snap", from->where);
	if (!find_snapshot(folder, s->group, index, last, path))
		return NULL;
	return make_snapshot_command("cp", path, s);
}

/* ---- data directories ------------------------------------------------- */

static void
read_stream(struct survivor *s, json_t *stream)
{
	json_t *missing = json_object_get(stream, "missing");

	if (!json_is_array(missing))
		return;
	s->missing = json_incref(missing);
	s->base = jsontext_u64(stream, "base");
	s->needs = jsontext_u64(stream, "needs");
	s->is_incomplete = !json_is_true(json_object_get(stream, "complete"));
	s->lacks_base_snapshot =
	    !json_is_true(json_object_get(stream, "base_snapshot"));
}

static void
read_directory(struct survivor *s)
{
	const char *args[] = {"stat", "-j", "--", s->where, NULL};
	json_t *lines = json_array(), *stat, *id, *group;
	int status;

	s->is_dir = true;
	status = run_tool("raftwal", args, &lines);
	stat = json_array_get(lines, 0);
	id = json_object_get(stat, "identity");
	group = json_array_get(json_object_get(stat, "groups"), 0);
	s->is_unreadable = !json_is_object(id);
	if (status == -ENOENT)
		(void)snprintf(s->detail, sizeof(s->detail),
		    "cannot read this directory, because raftwal is not "
		    "installed");
	else if (stat == NULL)
		(void)snprintf(s->detail, sizeof(s->detail),
		    "raftwal cannot read this directory: run 'raftwal stat' to "
		    "see the reason");
	else if (!json_is_object(id))
		(void)snprintf(s->detail, sizeof(s->detail),
		    "the directory has no valid identity file, so the ID of "
		    "its server is unknown");
	else if (!json_is_object(group) || jsontext_u64(group, "last") == 0)
		(void)snprintf(
		    s->detail, sizeof(s->detail), "its log has no entries");
	else
		s->ok = true;
	read_identity(s, id);
	s->group = jsontext_u64(group, "group");
	s->term = jsontext_u64(group, "term");
	s->first = jsontext_u64(group, "first");
	s->last = jsontext_u64(group, "last");
	s->last_term = jsontext_u64(group, "last_term");
	s->last_known = jsontext_u64(group, "last_known");
	s->commit = jsontext_u64(group, "commit");
	s->committed = jsontext_u64(group, "committed");
	s->damaged = json_is_true(json_object_get(group, "damaged"));
	s->config = json_incref(json_object_get(group, "config"));
	s->peers = json_incref(json_object_get(stat, "peers"));
	read_stream(s, json_object_get(stat, "stream"));
	json_decref(lines);
	if (s->ok) {
		check_snapshots(s);
		find_replacing_snapshot(s);
	}
}

/* ---- running servers -------------------------------------------------- */

static void
read_status(struct survivor *s, json_t *st)
{
	char kind[16];

	copy_json_text(kind, sizeof(kind), st, "kind");
	s->ok = jsontext_u64(st, "last") > 0;
	read_identity(s, st);
	copy_json_text(s->address, sizeof(s->address), st, "address");
	s->group = jsontext_u64(st, "group");
	s->term = jsontext_u64(st, "term");
	s->first = jsontext_u64(st, "first");
	s->last = s->last_known = jsontext_u64(st, "last");
	s->last_term = jsontext_u64(st, "last_term");
	s->commit = s->committed = jsontext_u64(st, "commit");
	s->damaged = json_is_true(json_object_get(st, "damaged"));
	s->identity.streams = strcmp(kind, "streams") == 0;
	s->has_unknown_gap = s->is_incomplete =
	    json_is_true(json_object_get(st, "lacks_records"));
	s->has_leader = json_is_integer(json_object_get(st, "leader"));
	s->config = json_incref(json_object_get(st, "config"));
	s->peers = json_incref(json_object_get(st, "peers"));
	(void)snprintf(s->detail, sizeof(s->detail),
	    "the server is running, so its files were not checked: stop it "
	    "before you run 'raftwal recover'");
}

static void
query_server(struct cli *cli, struct survivor *s)
{
	struct client_answer a;
	json_t *st;

	if (!running_ask_status(cli, s->where, s->group, &a)) {
		(void)snprintf(s->detail, sizeof(s->detail),
		    "the server has no replica of this group");
	} else if (a.status != WIRE_OK) {
		s->is_unreadable = true;
		(void)snprintf(s->detail, sizeof(s->detail), "%.200s",
		    a.error.cause[0] != '\0' ? a.error.cause : a.error.message);
	} else {
		st = output_json(
		    mp_span(a.result.data, a.result.len), OUTPUT_AUTO);
		read_status(s, st);
		json_decref(st);
	}
	mp_buf_release(&a.result);
}

/* ---- comparison of survivors ------------------------------------------ */

/* Only the last configuration is known, so treat it as the committed one. */
static struct replica_facts
get_facts(const struct survivor *s)
{
	struct replica_facts f = {.term = s->term,
	    .last = MAX(s->last, s->replacing_index),
	    .is_damaged = s->damaged,
	    .has_config = survivor_knows_members(s),
	    .config = jsontext_u64(s->config, "index")};
	bool votes = false, others_vote = false;
	json_t *m;
	size_t i;

	json_array_foreach(json_object_get(s->config, "members"), i, m)
	{
		const bool is_self = jsontext_u64(m, "id") == s->id;

		f.is_member |= is_self;
		votes |= is_self && jsontext_u64(m, "voter") != 0;
		others_vote |= !is_self && jsontext_u64(m, "voter") != 0;
	}
	f.is_lone_voter = votes && !others_vote;
	/* A server that has stored its own removal is out of date, too. */
	f.committed_config = f.is_member ? f.config : 0;
	return f;
}

/* Return true if `s` will quarantine itself when it meets `peer`. */
static bool
is_exposed_by(const struct survivor *s, const struct survivor *peer)
{
	const struct replica_facts f = get_facts(s);
	const uint64_t config = jsontext_u64(peer->config, "index");
	struct peer_record m = {0};
	json_t *p;
	size_t i;

	json_array_foreach(peer->peers, i, p)
	{
		if (jsontext_u64(p, "id") != s->id)
			continue;
		m.life = jsontext_u64(p, "life");
		m.boot = jsontext_u64(p, "boot");
		m.nonce = read_nonce(json_object_get(p, "nonce"));
		m.term = jsontext_u64(p, "term");
		m.last = jsontext_u64(p, "last");
		read_id(m.uuid, p, "uuid");
	}
	return replica_has_lost_data(
	    &s->identity, &f, &m, config <= peer->committed ? config : 0);
}

bool
survivor_is_outdated(const struct survivor *s, const struct replica_set *set)
{
	const struct replica_facts f = get_facts(s);

	return replica_is_outdated(&s->identity, &f, set);
}

/*
 * Return the output of `raftwal repair` in a dry run.  `from` is the directory
 * of another server that can provide missing entries, or NULL.
 */
static json_t *
try_repair(const struct survivor *s, const char *from)
{
	/* Without -g, the steps would also be about the other groups. */
	char group[32];
	const char *alone[] = {
	    "repair", "-j", group, "--progress", "none", "--", s->where, NULL};
	const char *helped[] = {"repair", "-j", group, "--progress", "none",
	    "--from-peer", from, "--", s->where, NULL};
	json_t *lines = json_array();

	(void)snprintf(group, sizeof(group), "--group=%llu",
	    (unsigned long long)(s->group != 0 ? s->group : 1));
	(void)run_tool("raftwal", from != NULL ? helped : alone, &lines);
	return lines;
}

static bool
has_action(json_t *step, const char *action)
{
	const char *text = json_string_value(json_object_get(step, "action"));

	return text != NULL && strcmp(text, action) == 0;
}

bool
survivor_knows_members(const struct survivor *s)
{
	return json_array_size(json_object_get(s->config, "members")) > 0;
}

/* Return true if `raftwal repair` would repair at least one place. */
static bool
is_refillable(const struct survivor *s, const char *from)
{
	json_t *lines = try_repair(s, from), *line;
	bool is_useful = false;
	size_t i;

	json_array_foreach(lines, i, line)
	{
		is_useful |=
		    has_action(line, "restore") || has_action(line, "rebuild");
	}
	json_decref(lines);
	return is_useful;
}

/* Return true if `raftwal repair` would restore the end of the log. */
static bool
is_repairable(const struct survivor *s, const char *from)
{
	json_t *lines = try_repair(s, from), *line;
	bool is_complete = false, gets_start = false;
	size_t i;

	json_array_foreach(lines, i, line)
	{
		const uint64_t to = jsontext_u64(line, "to");
		/* Old entries of a stream group are a separate matter. */
		const bool is_old = to > 0 && to <= s->last;

		if (has_action(line, "append") ||
		    (has_action(line, "leave") && !is_old))
			break;
		gets_start |= has_action(line, "whole") && s->first > 1;
		is_complete = json_object_get(line, "ok") != NULL;
	}
	json_decref(lines);
	/* The repair needs the members from a snapshot or from the peer. */
	return is_complete && (survivor_knows_members(s) || gets_start ||
				  is_refillable(s, from));
}

/* Return true if the directory of `from` can provide data for `s`. */
static bool
is_source(const struct survivor *from, const struct survivor *s)
{
	return from->ok && from->is_dir && from != s &&
	       from->group == s->group &&
	       strcmp(from->cluster, s->cluster) == 0;
}

/* Find a command that restores old entries or the snapshot before them. */
static void
find_refill(struct survivor *s, const struct survivor *all, unsigned count)
{
	for (unsigned i = 0; i < count && s->refill == NULL; i++) {
		if (!is_source(&all[i], s) || all[i].lost_data)
			continue;
		if (is_refillable(s, all[i].where))
			s->refill =
			    make_command("raftwal repair --write --from-peer",
				all[i].where, s->where);
		else if (s->lacks_base_snapshot)
			s->refill =
			    copy_snapshot(s, &all[i], s->base, s->needs - 1);
	}
	if (s->refill == NULL && is_refillable(s, NULL))
		s->refill =
		    make_command("raftwal repair --write", NULL, s->where);
}

/* Find a command that restores the missing data of a survivor. */
static void
find_repair(struct survivor *s, const struct survivor *all, unsigned count)
{
	if (!s->no_snapshot && is_repairable(s, NULL))
		s->repair =
		    make_command("raftwal repair --write", NULL, s->where);
	for (unsigned i = 0; i < count && s->repair == NULL; i++) {
		if (!is_source(&all[i], s))
			continue;
		if (s->no_snapshot)
			s->repair =
			    copy_snapshot(s, &all[i], s->first - 1, s->last);
		else if (is_repairable(s, all[i].where))
			s->repair =
			    make_command("raftwal repair --write --from-peer",
				all[i].where, s->where);
	}
}

void
read_survivors(struct cli *cli, struct survivor *all, unsigned count)
{
	struct stat st;

	for (unsigned i = 0; i < count; i++)
		if (stat(all[i].where, &st) == 0 && S_ISDIR(st.st_mode))
			read_directory(&all[i]);
		else
			query_server(cli, &all[i]);
	/* Two running servers judge each other, and were asked at different
	 * times. */
	for (unsigned i = 0; i < count; i++) {
		struct survivor *s = &all[i];

		for (unsigned k = 0; k < count && s->ok; k++)
			s->lost_data |= all[k].ok &&
					(s->is_dir || all[k].is_dir) &&
					is_exposed_by(s, &all[k]);
	}
	for (struct survivor *s = all; s < all + count; s++) {
		if (s->ok && s->is_dir && (s->damaged || s->no_snapshot))
			find_repair(s, all, count);
		if (s->ok && s->is_incomplete && s->repair == NULL)
			find_refill(s, all, count);
	}
}

const char *
survivor_repair(const struct survivor *s)
{
	return s->repair != NULL ? s->repair : s->refill;
}

json_t *
survivor_read_keys(const struct survivor *s, const char *prefix)
{
	/* A snapshot can be newer than the last record of a commit. */
	const uint64_t index = s->commit >= s->first ? s->commit : s->first - 1;
	char at[32];
	const char *args[] = {"ls", "-j", "--progress", "none", "--dir",
	    s->where, "--at", at, prefix, NULL};
	json_t *lines = json_array();

	(void)snprintf(at, sizeof(at), "index:%" PRIu64, index);
	if (index == 0 || run_tool("raftsnap", args, &lines) == 0)
		return lines;
	json_decref(lines);
	return NULL;
}

void
survivor_release_all(struct survivor *all, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		json_decref(all[i].config);
		json_decref(all[i].peers);
		json_decref(all[i].missing);
		free(all[i].repair);
		free(all[i].refill);
	}
}

bool
survivor_continues(const struct survivor *with, const struct survivor *s)
{
	const char *args[] = {"diff", "-j", "--progress", "none", "--",
	    with->where, s->where, NULL};
	json_t *lines = json_array(), *diff;
	bool same;

	if (with->last >= s->commit && with->is_dir && s->is_dir)
		(void)run_tool("raftwal", args, &lines);
	diff = json_array_get(lines, 0);
	same = json_is_object(diff) &&
	       jsontext_u64(diff, "from") <= jsontext_u64(diff, "to") &&
	       !json_is_true(json_object_get(diff, "committed"));
	json_decref(lines);
	return same;
}

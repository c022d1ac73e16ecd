/*
 * replica_files.c - decide from its directory how a replica starts.
 */
#include "raftd/server/children/replica_files.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/directory/registry_note.h"

#define LEFT_LEN_MAX 65536

/* ---- removed members ----------------------------------------------------- */

bool
replica_was_removed(struct disk *disk, uint64_t id)
{
	char line[32], *at, *text;
	uint8_t *data;
	size_t len;
	bool found;

	if (disk_read_file(disk, REPLICA_LEFT, LEFT_LEN_MAX, &data, &len) < 0)
		return false;
	(void)snprintf(line, sizeof(line), "%llu\n", (unsigned long long)id);
	text = strndup((const char *)data, len);
	free(data);
	if (text == NULL)
		return false;
	at = strstr(text, line);
	while (at != NULL && at != text && at[-1] != '\n')
		at = strstr(at + 1, line);
	found = at != NULL;
	free(text);
	return found;
}

int
replica_record_removal(struct disk *disk, uint64_t id)
{
	uint8_t *data = NULL, *text;
	size_t len = 0;
	int error;

	if (replica_was_removed(disk, id))
		return 0;
	error = disk_read_file(disk, REPLICA_LEFT, LEFT_LEN_MAX, &data, &len);
	/* Do not replace an unreadable file, because it lists the members that
	 * were removed earlier. */
	if (error < 0 && error != -ENOENT)
		return error;
	text = realloc(data, len + 32);
	if (text == NULL) {
		free(data);
		return -ENOMEM;
	}
	len += (size_t)snprintf(
	    (char *)text + len, 32, "%llu\n", (unsigned long long)id);
	error = disk_replace(disk, REPLICA_LEFT, text, len);
	free(text);
	return error;
}

/*
 * Return true if a crash interrupted the deletion of a removed member's files.
 * The member ID comes from the file REGISTRY_NOTE, because the caller has found
 * no `identity` file.  A new member writes REGISTRY_NOTE before its other
 * files.  Therefore, if REGISTRY_NOTE is missing too, the remaining files must
 * belong to a removed member.
 */
static bool
is_partly_deleted(struct disk *disk)
{
	struct registry_note n;
	uint8_t *data;
	size_t len;

	if (disk_read_file(disk, REPLICA_LEFT, LEFT_LEN_MAX, &data, &len) < 0)
		return false;
	free(data);
	return !note_read_disk(disk, &n) || replica_was_removed(disk, n.member);
}

/* ---- a new replica ------------------------------------------------------- */

static int
write_registry_note(struct disk *disk, const struct group_setup *s, uint64_t id)
{
	struct registry_note n = {
	    .born = s->record.born, .member = id, .former_rev = s->former_rev};
	char text[REGISTRY_NOTE_MAX];

	memcpy(n.name, s->record.name, sizeof(n.name));
	return disk_replace(
	    disk, REGISTRY_NOTE, text, registry_print_note(&n, text));
}

/* Set the first members of a group.  Return false if this server is none. */
static bool
set_first_members(const struct group_setup *s, struct replica_start *out)
{
	const struct registry_group *g = &s->record;

	for (unsigned i = 0; i < g->count && i < HOST_MEMBERS_MAX; i++) {
		const struct registry_member *m = &g->member[i];

		out->bootstrap[i].id = m->id;
		memcpy(out->bootstrap[i].address, m->address, HOST_ADDR_MAX);
		if (strcmp(m->address, s->address) == 0)
			out->id = m->id;
		out->bootstrap_count = i + 1;
	}
	(void)snprintf(out->cluster, sizeof(out->cluster), "%s/%u/%llu",
	    g->name, g->id, (unsigned long long)g->born);
	return out->id != 0;
}

/*
 * Configure a new replica, in a directory without the file `identity`.  Return
 * -1 if the replica can start, else the exit status.
 */
static int
begin_replica(struct disk *disk, const struct group_setup *s,
    struct replica_start *out, struct errtext *et)
{
	if (s->join[0] != '\0') {
		out->id = s->to;
		memcpy(out->join, s->join, sizeof(out->join));
	} else if (!s->may_begin || !set_first_members(s, out)) {
		return EXIT_OK;
	}
	if (replica_was_removed(disk, out->id))
		return EXIT_OK;
	return write_registry_note(disk, s, out->id) < 0
		   ? errtext(et, EXIT_CREATE,
			 "cannot write to the directory of the group")
		   : -1;
}

/* ---- the directory ------------------------------------------------------- */

bool
replica_is_same_group(struct disk *disk, const struct registry_group *g)
{
	struct registry_note n;

	return g->name[0] == '\0' || !note_read_disk(disk, &n) ||
	       (n.born == g->born && strcmp(n.name, g->name) == 0);
}

/*
 * Check that the files REGISTRY_NOTE and REPLICA_LEFT can be read.  Other
 * functions treat an unreadable file like a missing one.  Without this check,
 * they could create or delete a replica by mistake.
 */
static int
check_notes(struct disk *disk, struct errtext *et)
{
	static const char *const name[] = {REGISTRY_NOTE, REPLICA_LEFT};
	uint8_t *data;
	size_t len;

	for (int i = 0; i < 2; i++) {
		int error =
		    disk_read_file(disk, name[i], LEFT_LEN_MAX, &data, &len);

		if (error == 0)
			free(data);
		else if (error != -ENOENT && error != -EFBIG)
			return disk_read_failed(et, error, name[i]);
	}
	return 0;
}

static int
prepare_directory(const struct replica_files *f, const struct group_setup *s,
    struct replica_start *out, struct errtext *et)
{
	static const uint8_t none[IDENTITY_ID_LEN];
	struct identity id;
	const int ret = identity_read(f->disk, &id, et);

	if (!replica_is_same_group(f->disk, &s->record))
		return errtext(et, EXIT_CONFIG,
		    "the directory belongs to another group with the same "
		    "number");
	/* Return EXIT_DATA only for real damage, because this status allows
	 * local_groups.c to replace the files with a new replica. */
	if (ret < 0 && ret != -ENOENT)
		return ret == -EBADMSG ? EXIT_DATA : EXIT_IO;
	if (ret == 0 && memcmp(id.cluster, none, sizeof(none)) != 0) {
		out->id = id.id;
		if (!replica_was_removed(f->disk, id.id))
			return -1;
		f->clear(f->ctx, id.id);
		return EXIT_OK;
	}
	/* If the file `identity` contains no cluster ID, this replica has not
	 * been added to the group yet.  Delete its files and create the replica
	 * again.  It was joining, perhaps after a loss of data, so it must not
	 * bootstrap now. */
	if (ret == 0 || is_partly_deleted(f->disk))
		f->clear(f->ctx, 0);
	if (ret == 0 && s->join[0] == '\0')
		return EXIT_OK;
	return begin_replica(f->disk, s, out, et);
}

int
replica_prepare(const struct replica_files *f, const struct group_setup *s,
    struct replica_start *out, struct errtext *et)
{
	struct registry_note note;
	int status;

	memset(out, 0, sizeof(*out));
	if (check_notes(f->disk, et) < 0)
		return EXIT_IO;
	status = prepare_directory(f, s, out, et);
	if (status < 0 && note_read_disk(f->disk, &note)) {
		out->born = note.born;
		out->former_rev = note.former_rev;
	}
	return status;
}

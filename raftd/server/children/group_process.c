/*
 * group_process.c - startup and cleanup of a process that serves one group.
 */
#include "raftd/server/children/group_process.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftd/server/os/fdpass.h"
#include "raftd/server/os/log.h"
#include "raftwal/archive/archive_owner.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/directory/identity.h"
#include "raftwal/directory/registry_note.h"
#include "raftwal/file/disk.h"

#define LEFT_LEN_MAX 65536

struct setup {
	struct registry_group record; /* id 0: no record */
	char address[HOST_ADDR_MAX];
	uint64_t to, former_rev;
	char join[HOST_ADDR_MAX];
};

/* ---- the first message ------------------------------------------------- */

static void
read_clients(struct group_process *w, struct mp_span list)
{
	const char *p = (const char *)list.p, *end = p + list.len, *comma;
	size_t len;

	for (; p < end && w->client_count < CONF_CLIENTS_MAX; p = comma + 1) {
		comma = memchr(p, ',', (size_t)(end - p));
		if (comma == NULL)
			comma = end;
		len = (size_t)(comma - p);
		if (len < HOST_ADDR_MAX)
			memcpy(w->client[w->client_count++], p, len);
	}
}

static int
read_address(struct mp_cur *c, char out[HOST_ADDR_MAX])
{
	struct mp_span s;

	if (mp_read_bytes(c, &s) < 0 || s.len >= HOST_ADDR_MAX)
		return -EPROTO;
	memcpy(out, s.p, s.len);
	out[s.len] = '\0';
	return 0;
}

static int
read_moved(struct group_process *w, const struct mp_map *m)
{
	struct mp_cur c;
	uint32_t count;

	if (mp_get(m, "moved", &c) < 0 || mp_read_array(&c, &count) < 0 ||
	    count > 2 * HOST_MEMBERS_MAX || count % 2 != 0)
		return -EPROTO;
	for (unsigned i = 0; i < count / 2; i++)
		if (read_address(&c, w->moved[i].from) < 0 ||
		    read_address(&c, w->moved[i].to) < 0)
			return -EPROTO;
	w->moved_count = count / 2;
	return 0;
}

static int
read_setup(struct group_process *w, struct mp_span raw, struct setup *s)
{
	struct mp_cur c = mp_cur_span(raw);
	struct mp_span record, client, join, address;
	struct mp_map m;
	char key[64];
	uint64_t group, level;
	int len;

	if (mp_scan(raw.p, raw.len) < 0 || mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "group", &group) < 0 || group != w->group ||
	    mp_get_bytes(&m, "address", &address, HOST_ADDR_MAX - 1) < 0 ||
	    mp_get_bytes(&m, "record", &record, REGISTRY_VALUE_MAX) < 0 ||
	    mp_get_bytes(&m, "client", &client, SIZE_MAX) < 0 ||
	    mp_get_u64(&m, "server", &w->server) < 0 ||
	    mp_get_u64(&m, "to", &s->to) < 0 ||
	    mp_get_u64(&m, "former_rev", &s->former_rev) < 0 ||
	    mp_get_u64(&m, "share", &w->share) < 0 || w->share == 0 ||
	    mp_get_u64(&m, "level", &level) < 0 || level > UINT32_MAX ||
	    mp_get_bytes(&m, "join", &join, sizeof(s->join) - 1) < 0 ||
	    host_cluster_read(&m, &w->server_cluster) < 0 ||
	    read_moved(w, &m) < 0)
		return -EPROTO;
	w->first_level = (uint32_t)level;
	read_clients(w, client);
	memcpy(s->address, address.p, address.len);
	memcpy(s->join, join.p, join.len);
	len = snprintf(key, sizeof(key), REGISTRY_PREFIX "%u", w->group);
	if (record.len > 0 &&
	    registry_read(mp_span(key, (size_t)len), record, &s->record) < 0)
		return -EPROTO;
	memcpy(w->name, s->record.name, sizeof(w->name));
	return 0;
}

static int
receive_setup(struct group_process *w, struct setup *s)
{
	struct pollfd p = {.fd = w->channel, .events = POLLIN};
	struct fdpass_message h;
	int ret = poll(&p, 1, GROUP_PROCESS_SETUP_S * 1000);

	if (ret <= 0)
		return -ETIMEDOUT;
	ret = fdpass_receive(w->channel, &h);
	if (ret <= 0)
		return ret == 0 ? -EAGAIN : ret;
	ret = h.kind == FDPASS_SETUP ? read_setup(w, mp_span(h.data, h.len), s)
				     : -EPROTO;
	if (h.fd >= 0)
		(void)close(h.fd);
	free(h.data);
	return ret;
}

/* ---- files ------------------------------------------------------------- */

#define IDENTITY "identity"

static const char *kept_file; /* file that delete_cb() keeps, or NULL */

static bool
is_kept(const char *name)
{
	return strcmp(name, IDENTITY) == 0 ||
	       (kept_file != NULL && strcmp(name, kept_file) == 0);
}

static int
delete_all_cb(
    const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	(void)st, (void)ftw;
	if (remove(path) < 0 && errno != ENOENT)
		log_event(HOST_WARN, "event=erase.failed type=%d error=\"%s\"",
		    type, strerror(errno));
	return 0;
}

static int
delete_cb(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	if (ftw->level == 0 || (ftw->level == 1 && is_kept(path + ftw->base)))
		return 0;
	return delete_all_cb(path, st, type, ftw);
}

static bool
owns_archive(const struct conf *c)
{
	struct identity id;
	struct disk disk;
	bool owns;

	if (disk_real_open(c->dir, false, false, &disk, NULL) < 0)
		return false;
	owns = !archive_is_foreign(&disk,
	    identity_read(&disk, &id, NULL) == 0 ? id.id : c->id,
	    (uint32_t)c->group);
	disk_real_close(&disk);
	return owns;
}

/*
 * Delete the files of an archive that is a symbolic link.  Its directory can
 * have other files, too, so delete only the names that a server creates.
 */
static void
delete_linked_archive(const struct conf *c)
{
	static const char *const name[] = {"wal", "snap", "index", "quarantine",
	    "renewed", "leaving", "coming-wal", "coming-snap"};
	char path[PATH_MAX];
	struct stat st;

	(void)snprintf(path, sizeof(path), "%s/" ARCHIVE_VIEW_DIR, c->dir);
	if (lstat(path, &st) < 0 || !S_ISLNK(st.st_mode))
		return;
	if (!owns_archive(c)) {
		log_event(HOST_WARN,
		    "event=erase.foreign error=\"the linked archive remains, "
		    "because it has files of another replica\"");
		return;
	}
	for (size_t i = 0; i < sizeof(name) / sizeof(name[0]); i++) {
		(void)snprintf(path, sizeof(path), "%s/" ARCHIVE_VIEW_DIR "/%s",
		    c->dir, name[i]);
		(void)nftw(path, delete_all_cb, 16, FTW_DEPTH | FTW_PHYS);
	}
}

static void
remove_identity(const char *dir)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/" IDENTITY, dir);
	(void)unlink(path);
}

/*
 * Delete the files in c->dir.  If the parameter `but` is not NULL, it names a
 * file to keep.  Delete the file `identity` last.  If a crash interrupts the
 * deletion, the server finds `identity` when it restarts, and deletes the
 * remaining files.
 */
static void
delete_files(const struct conf *c, const char *but)
{
	delete_linked_archive(c);
	kept_file = but;
	(void)nftw(c->dir, delete_cb, 16, FTW_DEPTH | FTW_PHYS);
	remove_identity(c->dir);
}

/* Return whether the replica with this member ID was removed. */
static bool
was_removed(struct disk *disk, uint64_t id)
{
	char line[32], *at, *text;
	uint8_t *data;
	size_t len;
	bool found;

	if (disk_read_file(
		disk, GROUP_PROCESS_LEFT, LEFT_LEN_MAX, &data, &len) < 0)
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

bool
group_process_was_removed(const char *dir, uint64_t member)
{
	struct disk disk;
	bool had;

	if (disk_real_open(dir, false, false, &disk, NULL) < 0)
		return false;
	had = was_removed(&disk, member);
	disk_real_close(&disk);
	return had;
}

static int
write_registry_note(
    const struct conf *c, struct disk *disk, const struct setup *s)
{
	struct registry_note n = {.born = s->record.born,
	    .member = c->id,
	    .former_rev = s->former_rev};
	char text[REGISTRY_NOTE_MAX];

	memcpy(n.name, s->record.name, sizeof(n.name));
	return disk_replace(
	    disk, REGISTRY_NOTE, text, registry_print_note(&n, text));
}

/*
 * Record that this member was removed.  Call this before any file is deleted,
 * so that the server can complete the deletion after a crash.
 */
static int
record_removal(struct disk *disk, uint64_t id)
{
	uint8_t *data = NULL, *text;
	size_t len = 0;
	int error;

	if (was_removed(disk, id))
		return 0;
	error =
	    disk_read_file(disk, GROUP_PROCESS_LEFT, LEFT_LEN_MAX, &data, &len);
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
	error = disk_replace(disk, GROUP_PROCESS_LEFT, text, len);
	free(text);
	return error;
}

void
group_process_erase(const struct conf *c, enum erase_reason reason)
{
	struct disk disk;
	int error = 0;

	if (reason == ERASE_MEMBER_REMOVED) {
		error = disk_real_open(c->dir, false, false, &disk, NULL);
		if (error == 0) {
			error = record_removal(&disk, c->id);
			disk_real_close(&disk);
		}
	}
	if (error < 0) {
		log_event(HOST_ERROR, "event=erase.failed error=\"%s\"",
		    strerror(-error));
		return;
	}
	/* If the replica was never added, no file records the reason for the
	 * deletion.  Therefore delete the file `identity` first.  After a
	 * crash, the remaining files look like those of an incomplete first
	 * start. */
	if (reason == ERASE_NEVER_ADDED)
		remove_identity(c->dir);
	delete_files(
	    c, reason == ERASE_GROUP_REMOVED ? NULL : GROUP_PROCESS_LEFT);
	/* After ERASE_MEMBER_REMOVED, the directory still contains the file
	 * GROUP_PROCESS_LEFT. */
	if (reason != ERASE_MEMBER_REMOVED)
		(void)rmdir(c->dir);
	log_event(HOST_INFO, "event=erased");
}

/* ---- the configuration of the group ------------------------------------ */

static int
set_directory(struct conf *c, uint32_t group)
{
	char dir[sizeof(c->dir)];
	struct disk disk;
	int n = snprintf(dir, sizeof(dir), "%s/" GROUPS_DIR, c->dir), error;

	if (n < 0 || (size_t)n >= sizeof(dir))
		return -ENAMETOOLONG;
	/* Open GROUPS_DIR only to make its directory entry durable;
	 * disk_real_open() syncs the entry.  This is necessary even if the
	 * directory exists: start_groups.c creates it without a sync. */
	error = disk_real_open(dir, true, false, &disk, NULL);
	if (error < 0)
		return error;
	disk_real_close(&disk);
	n = snprintf(dir, sizeof(dir), "%s/" GROUPS_DIR "/%u", c->dir, group);
	if (n < 0 || (size_t)n >= sizeof(dir))
		return -ENAMETOOLONG;
	memcpy(c->dir, dir, sizeof(dir));
	return 0;
}

/* Clear the settings that only the main raftd process uses. */
static void
clear_server_settings(struct conf *c)
{
	c->client_count = c->bootstrap_count = c->join_count = 0;
	c->http[0] = c->gateway[0] = c->kafka[0] = '\0';
	c->cluster[0] = c->advertise[0] = '\0';
	c->ready_fd = UINT64_MAX;
	(void)unsetenv("NOTIFY_SOCKET");
}

/*
 * Set the initial members of a new group.  Return -1 if this server is one of
 * them, else the exit status of this process.
 */
static int
set_first_members(struct conf *c, const struct registry_group *g)
{
	const struct registry_member *m;
	uint64_t self = 0;

	for (unsigned i = 0; i < g->count && i < HOST_MEMBERS_MAX; i++) {
		m = &g->member[i];
		c->bootstrap[i].id = m->id;
		memcpy(c->bootstrap[i].address, m->address, HOST_ADDR_MAX);
		if (strcmp(m->address, c->peer) == 0)
			self = m->id;
		c->bootstrap_count = i + 1;
	}
	if (self == 0)
		return EXIT_OK;
	c->id = self;
	(void)snprintf(c->cluster, sizeof(c->cluster), "%s/%u/%llu", g->name,
	    g->id, (unsigned long long)g->born);
	return -1;
}

/*
 * Configure a new replica, in a directory without the file `identity`.  Return
 * -1 if the server can start, else the exit status.
 */
static int
begin_replica(struct conf *c, const struct setup *s, struct disk *disk)
{
	int status = -1;

	if (s->join[0] == '\0') {
		status = set_first_members(c, &s->record);
	} else {
		c->id = s->to;
		memcpy(c->join[0], s->join, sizeof(c->join[0]));
		c->join_count = 1;
	}
	if (status >= 0 || was_removed(disk, c->id))
		return EXIT_OK;
	return write_registry_note(c, disk, s) < 0
		   ? log_start_failed(EXIT_CREATE,
			 "cannot write to the directory of the group")
		   : -1;
}

bool
group_process_is_same_group(const char *dir, const struct registry_group *g)
{
	struct registry_note n;

	return g->name[0] == '\0' || !note_read(dir, &n) ||
	       (n.born == g->born && strcmp(n.name, g->name) == 0);
}

/*
 * Return true if a crash interrupted the deletion of a removed member's files.
 * The member ID comes from the file REGISTRY_NOTE, because the caller has found
 * no `identity` file.  A new member writes REGISTRY_NOTE before its other
 * files.  Therefore, if REGISTRY_NOTE is missing too, the remaining files must
 * belong to a removed member.
 */
static bool
is_partly_deleted(const char *dir, struct disk *disk)
{
	struct registry_note n;
	uint8_t *data;
	size_t len;

	if (disk_read_file(
		disk, GROUP_PROCESS_LEFT, LEFT_LEN_MAX, &data, &len) < 0)
		return false;
	free(data);
	return !note_read(dir, &n) || was_removed(disk, n.member);
}

/*
 * Check that the files REGISTRY_NOTE and GROUP_PROCESS_LEFT can be read.  Other
 * functions treat an unreadable file like a missing one.  Without this check,
 * they could create or delete a replica by mistake.
 */
static int
check_notes(struct disk *disk, struct errtext *et)
{
	static const char *const name[] = {REGISTRY_NOTE, GROUP_PROCESS_LEFT};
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

/*
 * Check the directory, and complete an interrupted deletion.  Return -1 if the
 * server can start, else the exit status.
 */
static int
prepare_directory(struct conf *c, const struct setup *s)
{
	static const uint8_t none[IDENTITY_ID_LEN];
	struct errtext et = {""};
	struct identity id;
	struct disk disk;
	int status = -1, ret = disk_real_open(c->dir, true, true, &disk, &et);

	if (ret < 0)
		return log_start_failed(EXIT_CREATE, et.text);
	ret = check_notes(&disk, &et);
	if (ret < 0) {
		disk_real_close(&disk);
		return log_start_failed(EXIT_IO, et.text);
	}
	ret = identity_read(&disk, &id, &et);
	if (!group_process_is_same_group(c->dir, &s->record)) {
		status = log_start_failed(EXIT_CONFIG,
		    "the directory belongs to another group with "
		    "the same number");
	} else if (ret < 0 && ret != -ENOENT) {
		/* Return EXIT_DATA only for real damage, because this status
		 * allows start_groups.c to replace the files with a new
		 * replica. */
		status = log_start_failed(
		    ret == -EBADMSG ? EXIT_DATA : EXIT_IO, et.text);
	} else if (ret == 0 && memcmp(id.cluster, none, sizeof(none)) != 0) {
		c->id = id.id;
		if (was_removed(&disk, id.id)) {
			group_process_erase(c, ERASE_MEMBER_REMOVED);
			status = EXIT_OK;
		}
	} else {
		/* If the file `identity` contains no cluster ID, this replica
		 * has not been added to the group yet.  Delete its files and
		 * create the replica again.  It was joining, perhaps after a
		 * loss of data, so it must not bootstrap now. */
		if (ret == 0 || is_partly_deleted(c->dir, &disk))
			delete_files(c, GROUP_PROCESS_LEFT);
		status = ret == 0 && s->join[0] == '\0'
			     ? EXIT_OK
			     : begin_replica(c, s, &disk);
	}
	disk_real_close(&disk);
	return status;
}

int
group_process_begin(struct group_process *w, struct conf *c)
{
	struct setup s = {.to = 0};
	struct registry_note note;
	int ret;

	*w = (struct group_process){
	    .channel = GROUP_PROCESS_FD, .group = (uint32_t)c->group};
	/* Have the kernel kill this process when the first process exits,
	 * because only the first process accepts connections. */
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	ret = receive_setup(w, &s);
	if (ret == 0)
		ret = set_directory(c, w->group);
	if (ret < 0)
		return log_start_failed(EXIT_OS, strerror(-ret));
	if (w->name[0] == '\0' && note_read(c->dir, &note))
		memcpy(w->name, note.name, sizeof(w->name));
	log_group_set(w->name[0] != '\0' ? w->name : NULL, w->group);
	clear_server_settings(c);
	c->host.streams = s.record.streams;
	memcpy(c->peer, s.address, sizeof(c->peer));
	if (s.record.removed) {
		group_process_erase(c, ERASE_GROUP_REMOVED);
		return EXIT_OK;
	}
	ret = prepare_directory(c, &s);
	if (ret < 0 && note_read(c->dir, &note)) {
		w->born = note.born;
		w->former_rev = note.former_rev;
	}
	return ret;
}

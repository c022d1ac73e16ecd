/*
 * group_process.c - startup and cleanup of a process that serves one group.
 */
#include "raftd/server/children/group_process.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftd/server/conf/certificates.h"
#include "raftd/server/os/fdpass.h"
#include "raftd/server/os/log.h"
#include "raftd/server/storage/archive_claim.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/directory/registry_note.h"
#include "raftwal/file/disk.h"

/* ---- the first message ------------------------------------------------- */

static void
read_clients(struct group_process *w, const char *list)
{
	const char *p = list, *end = p + strlen(list), *comma;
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
receive_setup(struct group_process *w, struct group_setup *s)
{
	struct pollfd p = {.fd = w->channel, .events = POLLIN};
	struct fdpass_message h;
	int ret = poll(&p, 1, GROUP_PROCESS_SETUP_S * 1000);

	if (ret <= 0)
		return -ETIMEDOUT;
	ret = fdpass_receive(w->channel, &h);
	if (ret <= 0)
		return ret == 0 ? -EAGAIN : ret;
	if (h.kind == FDPASS_SETUP && h.len == sizeof(*s))
		memcpy(s, h.data, sizeof(*s));
	ret = s->group == w->group ? 0 : -EPROTO;
	w->shared_reads_fd = h.fd;
	free(h.data);
	return ret;
}

/* ---- files ------------------------------------------------------------- */

static bool
is_child(const FTSENT *e, const char *name)
{
	return name != NULL && e->fts_level == 1 &&
	       strcmp(e->fts_name, name) == 0;
}

/* A later replica must not find the log or the snapshots of this one. */
static bool
is_kept_mount(const FTSENT *e)
{
	return !is_child(e, "wal") && !is_child(e, "snap") &&
	       archive_is_mount_point(e->fts_path);
}

/*
 * Delete the content of a directory, except for mounts, the identity, and the
 * file `but`, which can be NULL.  Follow no symbolic link.
 */
static void
empty_directory(char *path, const char *but)
{
	char *const roots[] = {path, NULL};
	FTS *walk = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
	FTSENT *e;

	if (walk == NULL)
		return;
	while ((e = fts_read(walk)) != NULL) {
		if (e->fts_level == 0 || is_child(e, REPLICA_IDENTITY) ||
		    is_child(e, but))
			continue;
		if (is_kept_mount(e))
			(void)fts_set(walk, e, FTS_SKIP);
		else if (e->fts_info != FTS_D && remove(e->fts_path) < 0 &&
			 errno != ENOENT)
			log_event(HOST_WARN,
			    "event=erase.failed error=\"%s\" what=replica "
			    "advice=\"check the permissions and the disk\"",
			    strerror(errno));
	}
	(void)fts_close(walk);
}

static bool
owns_archive(const struct conf *c)
{
	struct disk disk;
	bool owns;
	int fd;

	if (disk_real_open(c->dir, false, false, &disk, NULL) < 0)
		return false;
	owns = archive_claim(c, &disk, ARCHIVE_TO_ERASE, &fd, NULL) == 0;
	if (fd >= 0)
		(void)close(fd);
	disk_real_close(&disk);
	return owns;
}

const char *const group_archive_names[] = {"wal", "snap", "index", "quarantine",
    "renewed", "leaving", "coming-wal", "coming-snap", NULL};

/* Move the files of a mounted archive out of the way of the next replica. */
static void
set_mounted_archive_aside(const struct conf *c)
{
	char path[PATH_MAX], aside[32];
	struct disk disk;
	int error;

	(void)snprintf(path, sizeof(path), "%s/" ARCHIVE_VIEW_DIR, c->dir);
	if (!archive_is_mount_point(path) || !owns_archive(c) ||
	    disk_real_open(path, false, false, &disk, NULL) < 0)
		return;
	(void)snprintf(
	    aside, sizeof(aside), "removed-%llu", (unsigned long long)c->id);
	error = disk_mkdir(&disk, aside);
	for (size_t i = 0; error == 0 && group_archive_names[i] != NULL; i++) {
		(void)snprintf(
		    path, sizeof(path), "%s/%s", aside, group_archive_names[i]);
		error =
		    disk.ops->rename(disk.ctx, group_archive_names[i], path);
		if (error == -ENOENT)
			error = 0;
	}
	if (error == 0)
		error = disk.ops->sync_dir(disk.ctx, aside);
	if (error == 0)
		error = disk.ops->sync_dir(disk.ctx, ".");
	if (error < 0)
		log_event(HOST_WARN,
		    "event=erase.failed error=\"%s\" what=replica "
		    "advice=\"check the permissions and the disk\"",
		    strerror(-error));
	disk_real_close(&disk);
}

/* Delete the files of an archive that is a symbolic link. */
static void
delete_linked_archive(const struct conf *c)
{
	char path[PATH_MAX];
	struct stat st;

	(void)snprintf(path, sizeof(path), "%s/" ARCHIVE_VIEW_DIR, c->dir);
	if (lstat(path, &st) < 0 || !S_ISLNK(st.st_mode))
		return;
	if (!owns_archive(c)) {
		log_event(HOST_WARN,
		    "event=erase.foreign error=\"the linked archive remains, "
		    "because it has files of another replica\" "
		    "advice=\"give each replica its own archive directory\"");
		return;
	}
	for (size_t i = 0; group_archive_names[i] != NULL; i++) {
		(void)snprintf(path, sizeof(path), "%s/" ARCHIVE_VIEW_DIR "/%s",
		    c->dir, group_archive_names[i]);
		empty_directory(path, NULL);
		(void)remove(path);
	}
}

static void
remove_identity(const char *dir)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/" REPLICA_IDENTITY, dir);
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
	char dir[sizeof(c->dir)];

	delete_linked_archive(c);
	memcpy(dir, c->dir, sizeof(dir));
	empty_directory(dir, but);
	remove_identity(c->dir);
}

void
group_process_erase(const struct conf *c, enum erase_reason reason)
{
	struct disk disk;
	int error = 0;

	if (reason == ERASE_MEMBER_REMOVED) {
		error = disk_real_open(c->dir, false, false, &disk, NULL);
		if (error == 0) {
			error = replica_record_removal(&disk, c->id);
			disk_real_close(&disk);
		}
	}
	if (error < 0) {
		log_event(HOST_ERROR,
		    "event=erase.failed error=\"%s\" what=replica "
		    "advice=\"check the permissions and the disk\"",
		    strerror(-error));
		return;
	}
	if (reason == ERASE_MEMBER_REMOVED)
		set_mounted_archive_aside(c);
	/* If the replica was never added, no file records the reason for the
	 * deletion.  Therefore delete the file `identity` first.  After a
	 * crash, the remaining files look like those of an incomplete first
	 * start. */
	if (reason == ERASE_NEVER_ADDED)
		remove_identity(c->dir);
	delete_files(c, reason == ERASE_GROUP_REMOVED ? NULL : REPLICA_LEFT);
	/* After ERASE_MEMBER_REMOVED, the directory still contains the file
	 * REPLICA_LEFT. */
	if (reason != ERASE_MEMBER_REMOVED)
		(void)rmdir(c->dir);
	log_event(HOST_INFO, "event=erased what=replica");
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
	/* Create GROUPS_DIR, and make its name durable.  The sync is necessary
	 * even if the directory exists: its creator may not have synced it. */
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
	c->kafka_listener_count = 0;
	c->cluster[0] = c->advertise[0] = '\0';
	c->is_single = false;
	c->ready_fd = UINT64_MAX;
	(void)unsetenv("NOTIFY_SOCKET");
}

static void
clear_cb(void *ctx, uint64_t member)
{
	struct conf *c = ctx;

	if (member == 0) {
		delete_files(c, REPLICA_LEFT);
		return;
	}
	c->id = member;
	group_process_erase(c, ERASE_MEMBER_REMOVED);
}

/* Return -1 if the server can start, else the exit status. */
static int
prepare_directory(struct group_process *w, struct conf *c)
{
	struct errtext et = {""};
	struct replica_start start;
	struct disk disk;
	const struct replica_files files = {&disk, clear_cb, c};
	int status;

	if (disk_real_open(c->dir, true, true, &disk, &et) < 0)
		return log_start_failed(EXIT_CREATE, et.text);
	status = replica_prepare(&files, &w->setup, &start, &et);
	disk_real_close(&disk);
	if (status >= 0)
		return status == EXIT_OK ? status
					 : log_start_failed(status, et.text);
	c->id = start.id;
	memcpy(c->bootstrap, start.bootstrap, sizeof(c->bootstrap));
	c->bootstrap_count = start.bootstrap_count;
	memcpy(c->cluster, start.cluster, sizeof(c->cluster));
	memcpy(c->join[0], start.join, sizeof(c->join[0]));
	c->join_count = start.join[0] != '\0';
	w->born = start.born;
	w->former_rev = start.former_rev;
	return -1;
}

int
group_process_begin(struct group_process *w, struct conf *c)
{
	const struct group_setup *s = &w->setup;
	struct registry_note note;
	char name[24];
	int ret;

	*w = (struct group_process){
	    .channel = GROUP_PROCESS_FD, .group = (uint32_t)c->group};
	/* Have the kernel kill this process when the first process exits,
	 * because only the first process accepts connections. */
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	/* The name in top(1) would be "exe".  The new name lacks "raftd",
	 * because a stop signal from pkill(1) must reach only the server. */
	(void)snprintf(name, sizeof(name), "raft-group%u", w->group);
	(void)prctl(PR_SET_NAME, name);
	ret = receive_setup(w, &w->setup);
	if (ret == 0)
		ret = set_directory(c, w->group);
	if (ret < 0)
		return log_start_failed(EXIT_OS, strerror(-ret));
	read_clients(w, s->client);
	memcpy(w->name, s->record.name, sizeof(w->name));
	if (w->name[0] == '\0' && note_read(c->dir, &note))
		memcpy(w->name, note.name, sizeof(w->name));
	log_group_set(w->name[0] != '\0' ? w->name : NULL, w->group);
	w->has_tcp_clients = certificate_has_clients(c);
	clear_server_settings(c);
	c->host.streams = s->record.streams;
	memcpy(c->peer, s->address, sizeof(c->peer));
	if (s->record.removed) {
		group_process_erase(c, ERASE_GROUP_REMOVED);
		return EXIT_OK;
	}
	return prepare_directory(w, c);
}

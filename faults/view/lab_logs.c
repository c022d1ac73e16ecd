/*
 * lab_logs.c - read the logs of a lab's servers, and merge them.
 */
#include "faults/view/lab_logs.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/output/flush_output.h"

#define POLL_MS 50
/*
 * When following the logs, delay each line until it is SETTLED_MS old.  By
 * then, the other servers have written their earlier lines.
 */
#define SETTLED_MS 100

int
logs_open(struct logs_file *l, const char *dir, unsigned server)
{
	char path[PATH_MAX];

	memset(l, 0, sizeof(*l));
	l->server = server;
	if (snprintf(path, sizeof(path), "%s/%u.log", dir, server) >= PATH_MAX)
		return -ENAMETOOLONG;
	l->from = fopen(path, "re");
	return l->from == NULL ? -errno : 0;
}

void
logs_close(struct logs_file *l)
{
	if (l->from != NULL)
		(void)fclose(l->from);
	free(l->line);
	memset(l, 0, sizeof(*l));
}

/*
 * Parse the time of a line, such as "2031-01-31T12:00:00.123Z".  Return the
 * rest of the text, or NULL if the time is invalid.
 */
static const char *
logs_parse_time(const char *text, int64_t *ms)
{
	struct tm tm = {0};
	const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &tm);
	int milli = 0;

	if (rest == NULL)
		return NULL;
	if (*rest == '.' && strspn(rest + 1, "0123456789") == 3) {
		milli = (int)strtol(rest + 1, NULL, 10);
		rest += 4;
	}
	if (*rest != 'Z')
		return NULL;
	*ms = (int64_t)timegm(&tm) * 1000 + milli;
	return rest + 1;
}

int
logs_next(struct logs_file *l, const struct actions *actions, bool whole_only)
{
	off_t start = ftello(l->from);
	int64_t shown;
	ssize_t n;

	clearerr(l->from);
	n = getline(&l->line, &l->cap, l->from);
	if (n <= 0)
		return 0;
	if (l->line[n - 1] == '\n') {
		l->line[--n] = '\0';
	} else if (whole_only) {
		(void)fseeko(l->from, start, SEEK_SET);
		return 0;
	}
	l->len = (size_t)n;
	if (strncmp(l->line, "ts=", 3) == 0 &&
	    logs_parse_time(l->line + 3, &shown) != NULL)
		l->at = actions_time(actions, l->server, shown, l->at);
	return 1;
}

bool
logs_field(const char *line, const char *key, char *value, size_t size)
{
	size_t len = strlen(key), n;

	for (const char *p = line; (p = strstr(p, key)) != NULL; p += len) {
		if ((p != line && p[-1] != ' ') || p[len] != '=')
			continue;
		p += len + 1;
		n = *p == '"' ? strcspn(++p, "\"") : strcspn(p, " ");
		(void)snprintf(value, size, "%.*s", (int)n, p);
		return true;
	}
	return false;
}

uint64_t
logs_number(const char *line, const char *key)
{
	char text[32];

	return logs_field(line, key, text, sizeof(text))
		   ? strtoull(text, NULL, 10)
		   : 0;
}

/* ---- merge --------------------------------------------------------------- */

struct merge {
	const char *dir;
	struct actions actions;
	struct logs_file file[LAB_SERVERS_MAX + 1]; /* indexed by server */
	/* a line was read and not printed yet */
	bool is_ready[LAB_SERVERS_MAX + 1];
};

/* Open the logs that have appeared since the last call. */
static void
open_files(struct merge *m, uint32_t servers)
{
	for (unsigned id = 1; id <= LAB_SERVERS_MAX; id++)
		if (m->file[id].from == NULL &&
		    (servers == 0 || (servers & 1u << id) != 0))
			(void)logs_open(&m->file[id], m->dir, id);
}

/* Print all log lines with a time stamp <= `until`. */
static void
print_until(struct merge *m, int64_t until, bool whole_only)
{
	while (!ferror(stdout)) {
		unsigned first = 0;

		for (unsigned id = 1; id <= LAB_SERVERS_MAX; id++) {
			struct logs_file *l = &m->file[id];

			if (l->from == NULL)
				continue;
			if (!m->is_ready[id])
				m->is_ready[id] =
				    logs_next(l, &m->actions, whole_only) > 0;
			if (m->is_ready[id] &&
			    (first == 0 || l->at < m->file[first].at))
				first = id;
		}
		if (first == 0 || m->file[first].at > until)
			return;
		(void)printf("server=%u ", first);
		(void)fwrite(
		    m->file[first].line, 1, m->file[first].len, stdout);
		(void)putchar('\n');
		m->is_ready[first] = false;
	}
}

static int
follow_all(struct merge *m, uint32_t servers, struct errtext *et)
{
	char path[PATH_MAX + 8];
	int64_t until;
	int ret;

	(void)snprintf(path, sizeof(path), "%s/lab", m->dir);
	while (access(path, F_OK) == 0) {
		/* read the actions again, because a clock fault may have
		 * begun */
		actions_release(&m->actions);
		if ((ret = actions_read(&m->actions, m->dir, et)) < 0)
			return ret;
		open_files(m, servers);
		until = (int64_t)wall_ms() - SETTLED_MS;
		print_until(m, until, true);
		if (fflush(stdout) != 0)
			return 0;
		sleep_ms(POLL_MS);
	}
	return 0;
}

int
logs_print(
    const struct lab *lab, uint32_t servers, bool follow, struct errtext *et)
{
	static struct merge m;
	int ret;

	m.dir = lab->dir;
	if ((ret = actions_read(&m.actions, lab->dir, et)) < 0)
		return ret;
	open_files(&m, servers);
	for (unsigned id = 1; id <= LAB_SERVERS_MAX; id++)
		if (!follow && (servers & 1u << id) != 0 &&
		    m.file[id].from == NULL)
			ret = errtext(et, -ENOENT, "no log of server %u", id);
	if (ret == 0 && follow)
		ret = follow_all(&m, servers, et);
	/* The lab may have been deleted, but the open files still contain the
	 * last lines. */
	if (ret == 0)
		print_until(&m, INT64_MAX, false);
	if (ret == 0 && (ret = flush_output()) < 0)
		ret = errtext(et, -EIO, "cannot write: %s", strerror(-ret));
	for (unsigned id = 1; id <= LAB_SERVERS_MAX; id++)
		logs_close(&m.file[id]);
	actions_release(&m.actions);
	return ret;
}

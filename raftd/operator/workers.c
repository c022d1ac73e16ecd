/*
 * workers.c - run the passes of all RaftClusters, each in a new process.
 */
#include "raftd/operator/workers.h"

#include <errno.h>
#include <ftw.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/queue.h>
#include <sys/wait.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/operator/pass.h"
#include "raftd/operator/report.h"

struct worker {
	char space[64], name[64];
	json_t *version; /* the UID and the generation of the resource */
	bool is_listed, has_changed;
	pid_t pid; /* 0: no pass runs */
	char dir[32];
	uint64_t due_ms; /* start of the next pass, or end of the running one */
	TAILQ_ENTRY(worker) link;
};

static const uint64_t pause_ms[] = {[PASS_IDLE] = 5000,
    [PASS_FAILED] = 2000,
    [PASS_WAITS] = 500,
    [PASS_ACTED] = 0};

static TAILQ_HEAD(, worker) workers = TAILQ_HEAD_INITIALIZER(workers);
static unsigned running;

static struct worker *
get_worker(const json_t *resource)
{
	struct worker *w;

	TAILQ_FOREACH (w, &workers, link)
		if (doc_is(resource, "metadata.name", w->name) &&
		    doc_is(resource, "metadata.namespace", w->space))
			return w;
	w = calloc(1, sizeof(*w));
	if (w == NULL)
		abort();
	(void)snprintf(w->name, sizeof(w->name), "%s",
	    doc_text(resource, "metadata.name"));
	(void)snprintf(w->space, sizeof(w->space), "%s",
	    doc_text(resource, "metadata.namespace"));
	TAILQ_INSERT_TAIL(&workers, w, link);
	return w;
}

void
workers_set_clusters(const json_t *resources)
{
	const json_t *resource;
	struct worker *w, *next;
	size_t i;

	TAILQ_FOREACH (w, &workers, link)
		w->is_listed = false;
	json_array_foreach(resources, i, resource)
	{
		json_t *version =
		    json_pack("[O?, O?]", doc_get(resource, "metadata.uid"),
			doc_get(resource, "metadata.generation"));

		w = get_worker(resource);
		w->is_listed = true;
		w->has_changed |= json_equal(version, w->version) != 1;
		json_decref(w->version);
		w->version = version;
	}
	for (w = TAILQ_FIRST(&workers); w != NULL; w = next) {
		next = TAILQ_NEXT(w, link);
		if (w->is_listed || w->pid != 0)
			continue;
		TAILQ_REMOVE(&workers, w, link);
		json_decref(w->version);
		free(w);
	}
}

static int
remove_entry(const char *path, const struct stat *st, int kind, struct FTW *ftw)
{
	(void)st, (void)kind, (void)ftw;
	return remove(path);
}

static void
remove_directory(const struct worker *w)
{
	(void)nftw(w->dir, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

static void
start_pass(struct worker *w, json_t *templates)
{
	const pid_t parent = getpid();
	pid_t pid = -1;

	(void)snprintf(w->dir, sizeof(w->dir), "/tmp/pass.XXXXXX");
	if (mkdtemp(w->dir) != NULL)
		pid = fork();
	if (pid == 0) {
		/* A pass must not outlive the holder of the Lease. */
		if (setpgid(0, 0) < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 ||
		    getppid() != parent || chdir(w->dir) < 0)
			_exit(PASS_FAILED);
		_exit((int)pass_run(templates, w->space, w->name));
	}
	w->has_changed = false;
	if (pid < 0) {
		report_log(NULL, "error", "pass.failed", strerror(errno));
		remove_directory(w);
		w->due_ms = mono_ms() + pause_ms[PASS_FAILED];
		return;
	}
	(void)setpgid(pid, pid);
	w->pid = pid;
	w->due_ms = mono_ms() + WORKER_SECONDS_MAX * 1000;
	running++;
}

/* Move the worker to the end, so that busy clusters do not starve others. */
static void
end_pass(struct worker *w, int status)
{
	const bool has_result =
	    WIFEXITED(status) && WEXITSTATUS(status) <= PASS_ACTED;
	const struct cluster c = {.name = w->name, .space = w->space};

	if (!has_result)
		report_log(&c, "error", "pass.failed",
		    "the pass has crashed or has taken too long");
	remove_directory(w);
	w->pid = 0;
	w->due_ms = mono_ms() +
		    pause_ms[has_result ? WEXITSTATUS(status) : PASS_FAILED];
	running--;
	TAILQ_REMOVE(&workers, w, link);
	TAILQ_INSERT_TAIL(&workers, w, link);
}

void
workers_run(json_t *templates)
{
	struct worker *w;
	int status;
	pid_t pid;

	/* As the first process of a container, this one also gets orphans. */
	while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
		TAILQ_FOREACH (w, &workers, link)
			if (w->pid == pid) {
				end_pass(w, status);
				break;
			}
	TAILQ_FOREACH (w, &workers, link) {
		const bool is_due = mono_ms() >= w->due_ms;

		if (w->pid != 0 && is_due)
			(void)kill(-w->pid, SIGKILL);
		else if (w->pid == 0 && (is_due || w->has_changed) &&
			 running < WORKERS_MAX)
			start_pass(w, templates);
	}
}

void
workers_stop(void)
{
	struct worker *w;

	TAILQ_FOREACH (w, &workers, link) {
		if (w->pid == 0)
			continue;
		(void)kill(-w->pid, SIGKILL);
		(void)waitpid(w->pid, NULL, 0);
		remove_directory(w);
	}
}

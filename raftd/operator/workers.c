/*
 * workers.c - run the passes of all RaftClusters, each in a new process.
 */
#include "raftd/operator/workers.h"

#include <errno.h>
#include <ftw.h>
#include <search.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/queue.h>
#include <sys/wait.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/host/report/metrics_text.h"
#include "raftd/operator/pass.h"
#include "raftd/operator/report.h"

/* Each failure in a row makes the pause longer. */
#define BACK_OFF_MS 250
#define BACK_OFF_MS_MAX 15000

struct worker {
	char space[64], name[64], uid[64];
	uint64_t generation;
	bool is_listed, has_changed;
	bool is_idle; /* the last pass has found nothing to do */
	/* versions of its budget: now, and when that pass began */
	uint64_t budget, seen_budget;
	uint64_t failures; /* passes in a row that failed or were refused */
	uint64_t due_ms; /* start of the next pass, or end of the running one */
	struct slot *slot; /* NULL: no pass runs */
	TAILQ_ENTRY(worker) link;
};

/* A running pass. */
struct slot {
	struct worker *worker; /* NULL: the slot is free */
	pid_t pid;
	char dir[32];
	bool is_obsolete;	      /* its resource was replaced */
	struct pass_outcome *outcome; /* shared with the process */
};

static const struct {
	const char *name;
	uint64_t pause_ms;
	bool is_failure;
} results[PASS_RESULTS] = {
    [PASS_IDLE] = {"idle", 5000, false},
    [PASS_ACTED] = {"acted", 0, false},
    [PASS_WAITS] = {"waiting", 500, false},
    [PASS_BLOCKED] = {"blocked", 2000, false},
    [PASS_REFUSED] = {"refused", 2000, true},
    [PASS_FAILED] = {"failed", 2000, true},
    [PASS_CRASHED] = {"crashed", 2000, true},
};

static TAILQ_HEAD(, worker) workers = TAILQ_HEAD_INITIALIZER(workers);
static void *by_name; /* a tree of the same workers */
static struct slot slots[WORKERS_MAX];
static uint64_t passes[PASS_RESULTS];

/* ---- the list of resources ----------------------------------------------- */

static int
compare_names(const void *a, const void *b)
{
	const struct worker *x = a, *y = b;
	const int order = strcmp(x->space, y->space);

	return order != 0 ? order : strcmp(x->name, y->name);
}

static struct worker *
get_worker(const json_t *resource)
{
	struct worker key = {0}, *w, **found;

	(void)snprintf(key.name, sizeof(key.name), "%s",
	    doc_text(resource, "metadata.name"));
	(void)snprintf(key.space, sizeof(key.space), "%s",
	    doc_text(resource, "metadata.namespace"));
	found = tfind(&key, &by_name, compare_names);
	if (found != NULL)
		return *found;
	w = malloc(sizeof(*w));
	if (w == NULL)
		abort();
	*w = key;
	if (tsearch(w, &by_name, compare_names) == NULL)
		abort();
	TAILQ_INSERT_TAIL(&workers, w, link);
	return w;
}

/* Start afresh with a new resource, and end the pass of the previous one. */
static void
set_uid(struct worker *w, const char *uid)
{
	(void)snprintf(w->uid, sizeof(w->uid), "%s", uid);
	w->has_changed = true;
	w->failures = 0;
	w->due_ms = mono_ms();
	if (w->slot != NULL)
		w->slot->is_obsolete = true;
}

void
workers_begin_list(void)
{
	struct worker *w;

	TAILQ_FOREACH (w, &workers, link)
		w->is_listed = false;
}

void
workers_add_page(const json_t *resources)
{
	const json_t *resource;
	size_t i;

	json_array_foreach(resources, i, resource)
	{
		const uint64_t generation =
		    doc_number(resource, "metadata.generation");
		struct worker *w = get_worker(resource);

		if (!doc_is(resource, "metadata.uid", w->uid))
			set_uid(w, doc_text(resource, "metadata.uid"));
		w->is_listed = true;
		w->has_changed |= generation != w->generation;
		w->generation = generation;
	}
}

void
workers_end_list(void)
{
	struct worker *w, *next;

	for (w = TAILQ_FIRST(&workers); w != NULL; w = next) {
		next = TAILQ_NEXT(w, link);
		if (w->is_listed || w->slot != NULL)
			continue;
		TAILQ_REMOVE(&workers, w, link);
		(void)tdelete(w, &by_name, compare_names);
		free(w);
	}
}

void
workers_note_budgets(const json_t *budgets)
{
	struct worker key = {0}, **found;
	const json_t *item;
	size_t i;

	json_array_foreach(budgets, i, item)
	{
		(void)snprintf(key.name, sizeof(key.name), "%s",
		    doc_text(item, "metadata.name"));
		(void)snprintf(key.space, sizeof(key.space), "%s",
		    doc_text(item, "metadata.namespace"));
		found = tfind(&key, &by_name, compare_names);
		if (found != NULL)
			(*found)->budget =
			    strtoull(doc_text(item, "metadata.resourceVersion"),
				NULL, 10);
	}
}

/* ---- passes -------------------------------------------------------------- */

static int
remove_entry(const char *path, const struct stat *st, int kind, struct FTW *ftw)
{
	(void)st, (void)kind, (void)ftw;
	return remove(path);
}

static void
release_slot(struct slot *s)
{
	(void)nftw(s->dir, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
	if (s->outcome != MAP_FAILED)
		(void)munmap(s->outcome, sizeof(*s->outcome));
	s->worker->slot = NULL;
	*s = (struct slot){0};
}

static void
schedule_pass(struct worker *w, struct pass_outcome outcome)
{
	uint64_t ms = results[outcome.result].pause_ms;

	passes[outcome.result]++;
	w->is_idle = outcome.result == PASS_IDLE && outcome.retry_after_ms == 0;
	if (results[outcome.result].is_failure)
		ms += w->failures++ * BACK_OFF_MS;
	else
		w->failures = 0;
	if (ms > BACK_OFF_MS_MAX)
		ms = BACK_OFF_MS_MAX;
	if (ms < outcome.retry_after_ms)
		ms = outcome.retry_after_ms;
	w->due_ms = mono_ms() + ms;
}

static _Noreturn void
run_child(const struct slot *s, json_t *templates, pid_t parent)
{
	const struct worker *w = s->worker;

	/* A pass must not outlive the holder of the Lease. */
	if (setpgid(0, 0) == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 &&
	    getppid() == parent && chdir(s->dir) == 0) {
		closefrom(STDERR_FILENO + 1);
		*s->outcome = pass_run(templates, w->space, w->name, w->uid);
	}
	_exit(0);
}

static void
start_pass(struct worker *w, struct slot *s, json_t *templates)
{
	const pid_t parent = getpid();

	*s = (struct slot){.worker = w, .pid = -1, .dir = "/tmp/pass.XXXXXX"};
	w->slot = s;
	w->has_changed = false;
	w->seen_budget = w->budget;
	s->outcome = mmap(NULL, sizeof(*s->outcome), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (s->outcome != MAP_FAILED && mkdtemp(s->dir) != NULL) {
		s->outcome->result = PASS_CRASHED;
		s->pid = fork();
	}
	if (s->pid == 0)
		run_child(s, templates, parent);
	if (s->pid < 0) {
		report_log(NULL, "error", "pass.failed", strerror(errno));
		release_slot(s);
		schedule_pass(w, (struct pass_outcome){.result = PASS_FAILED});
		return;
	}
	(void)setpgid(s->pid, s->pid);
	w->due_ms = mono_ms() + WORKER_SECONDS_MAX * 1000;
}

/* Move the worker to the end, so that busy clusters do not starve others. */
static void
end_pass(struct slot *s)
{
	struct worker *w = s->worker;
	const struct cluster c = {.name = w->name, .space = w->space};

	if (!s->is_obsolete && s->outcome->result == PASS_CRASHED)
		report_log(&c, "error", "pass.failed",
		    "the pass has crashed or has taken too long");
	if (!s->is_obsolete)
		schedule_pass(w, *s->outcome);
	release_slot(s);
	TAILQ_REMOVE(&workers, w, link);
	TAILQ_INSERT_TAIL(&workers, w, link);
}

/* Return a free slot that this worker may use, or NULL. */
static struct slot *
find_slot(const struct worker *w)
{
	struct slot *free_slot = NULL;
	unsigned neighbours = 0;

	for (struct slot *s = slots; s < slots + WORKERS_MAX; s++)
		if (s->worker == NULL)
			free_slot = s;
		else
			neighbours += strcmp(s->worker->space, w->space) == 0;
	return neighbours < WORKERS_PER_NAMESPACE_MAX ? free_slot : NULL;
}

void
workers_run(json_t *templates)
{
	struct worker *w;
	pid_t pid;

	/* As the first process of a container, this one also gets orphans. */
	while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
		for (struct slot *s = slots; s < slots + WORKERS_MAX; s++)
			if (s->pid == pid)
				end_pass(s);
	TAILQ_FOREACH (w, &workers, link) {
		const bool is_due = mono_ms() >= w->due_ms;
		struct slot *s;

		if (w->slot != NULL && is_due)
			(void)kill(-w->slot->pid, SIGKILL);
		if (w->slot == NULL && w->is_idle)
			w->has_changed |= w->budget != w->seen_budget;
		if (w->slot != NULL || (!is_due && !w->has_changed))
			continue;
		s = find_slot(w);
		if (s != NULL)
			start_pass(w, s, templates);
	}
}

void
workers_stop(void)
{
	for (struct slot *s = slots; s < slots + WORKERS_MAX; s++) {
		if (s->worker == NULL)
			continue;
		(void)kill(-s->pid, SIGKILL);
		(void)waitpid(s->pid, NULL, 0);
		release_slot(s);
	}
}

/* ---- metrics ------------------------------------------------------------- */

void
workers_put_metrics(struct mp_buf *b)
{
	static const char total[] = "raftd_operator_passes_total",
			  failed[] = "raftd_operator_failed_passes";
	char label[METRIC_LABEL_MAX], resource[128];
	const uint64_t now_ms = mono_ms();
	uint64_t count = 0, delay_ms = 0;
	const struct worker *w;

	metric_begin(b, total, "counter", "Number of passes, by result.");
	for (int i = 0; i < PASS_RESULTS; i++)
		metric_u64(b, total,
		    metric_label(label, "result", results[i].name), passes[i]);
	metric_begin(b, failed, "gauge",
	    "Number of passes in a row that failed, crashed or were refused.");
	TAILQ_FOREACH (w, &workers, link) {
		(void)snprintf(
		    resource, sizeof(resource), "%s/%s", w->space, w->name);
		metric_u64(b, failed, metric_label(label, "resource", resource),
		    w->failures);
		count++;
		if (w->due_ms + delay_ms < now_ms)
			delay_ms = now_ms - w->due_ms;
	}
	metric_gauge(
	    b, "raftd_operator_resources", "Number of RaftClusters.", count);
	metric_gauge(b, "raftd_operator_pass_delay_seconds",
	    "Longest time that a due pass has been waiting for its start.",
	    delay_ms / 1000);
}

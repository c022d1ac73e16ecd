/*
 * backups.c - the CronJob of a RaftCluster, and the state of its backups.
 */
#include "raftd/operator/storage/backups.h"

#include <errno.h>
#include <string.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/operator/manifests.h"
#include "raftd/operator/objects.h"
#include "raftd/operator/storage/schedule.h"

/* A new node and the download of the image can take minutes. */
#define START_SECONDS_MAX 300
#define LATE_SECONDS_MAX 120
/* Flags in our copy of an unfinished job. */
#define MARK_WAITS "waitsForPod"
#define MARK_DELETED "wasDeleted"

/* ---- jobs ---------------------------------------------------------------- */

static bool
is_unfinished(const json_t *job)
{
	return doc_condition(job, "Complete") == NULL &&
	       doc_condition(job, "Failed") == NULL;
}

static bool
is_stuck(const json_t *job, int64_t now)
{
	return doc_flag(job, MARK_WAITS) &&
	       now - doc_time(job, "metadata.creationTimestamp") >
		   START_SECONDS_MAX;
}

/* Return the time at which the CronJob must start its next job. */
static int64_t
get_due_time(const struct cluster *c)
{
	const int64_t last = doc_time(c->cron_job, "status.lastScheduleTime");

	return last != 0
		   ? schedule_next(doc_text(c->cron_job, "spec.schedule"), last)
		   : SCHEDULE_NEVER;
}

/* The job does not count its pod as ready while the pod ends, so list them. */
static int
mark_if_waiting(const struct cluster *c, json_t *job, struct errtext *et)
{
	const json_t *items;
	char query[128];
	json_t *list;
	int error;

	if (!is_unfinished(job) || doc_number(job, "status.ready") > 0 ||
	    doc_number(job, "status.succeeded") > 0)
		return 0;
	(void)snprintf(query, sizeof(query), "?labelSelector=job-name%%3D%s",
	    doc_text(job, "metadata.name"));
	error = kube_call(
	    KUBE_GET, cluster_target(c, KUBE_POD, query), NULL, &list, et);
	items = doc_get(list, "items");
	if (doc_find(items, "status.phase", "Running") == NULL &&
	    doc_find(items, "status.phase", "Succeeded") == NULL)
		doc_set(job, MARK_WAITS, json_true());
	json_decref(list);
	return error;
}

/* Set c->jobs.  A job without labels in its template gets those of its pod. */
static void
read_jobs(struct cluster *c)
{
	json_t *jobs = json_array(), *list = NULL, *job;
	struct errtext *et = &c->jobs_failure;
	char query[160];
	int error = 0;
	size_t i;

	(void)snprintf(query, sizeof(query),
	    "?labelSelector=app.kubernetes.io/name%%3Draftkit-backup,"
	    "app.kubernetes.io/instance%%3D%s",
	    c->name);
	if (c->cron_job != NULL)
		error = kube_call(KUBE_GET, cluster_target(c, KUBE_JOB, query),
		    NULL, &list, et);
	json_array_foreach(doc_get(list, "items"), i, job)
	{
		if (error < 0 ||
		    doc_find(doc_get(job, "metadata.ownerReferences"), "uid",
			doc_text(c->cron_job, "metadata.uid")) == NULL)
			continue;
		error = mark_if_waiting(c, job, et);
		(void)json_array_append(jobs, job);
	}
	c->jobs = error == 0 ? json_incref(jobs) : NULL;
	json_decref(jobs);
	json_decref(list);
}

/*
 * Return true if a job of an old template blocks the next run.  Kubernetes does
 * not repeat the run of a deleted job, so the job gets its chance first.
 */
static bool
is_obstacle(const struct cluster *c, const json_t *job, int64_t now)
{
	const json_t *template = doc_get(c->cron_job, "spec.jobTemplate");

	if (!is_unfinished(job) ||
	    strcmp(doc_annotation(job, NOTE_HASH),
		doc_annotation(template, NOTE_HASH)) == 0)
		return false;
	return is_stuck(job, now) ||
	       now - (doc_flag(job, MARK_WAITS) ? 0 : LATE_SECONDS_MAX) >=
		   get_due_time(c);
}

static void
delete_obstacles(struct cluster *c)
{
	const int64_t now = (int64_t)(wall_ms() / 1000);
	struct errtext et;

	for (size_t i = 0; i < json_array_size(c->jobs); i++) {
		json_t *job = json_array_get(c->jobs, i);

		if (!is_obstacle(c, job, now))
			continue;
		if (kube_delete(KUBE_JOB, job, &et) < 0)
			cluster_note_problem(c, &et);
		else
			doc_set(job, MARK_DELETED, json_true());
	}
}

/* Kubernetes has yet to see a new schedule, so our copy keeps the old one. */
static int
update_cron_job(struct cluster *c, struct errtext *et)
{
	json_t *old = json_incref(doc_get(c->cron_job, "spec.schedule"));
	const int error = objects_apply(
	    c, KUBE_CRON_JOB, manifest_cron_job(c), &c->cron_job, et);

	if (old != NULL)
		doc_set(c->cron_job, "spec.schedule", old);
	return error;
}

void
backups_update(struct cluster *c)
{
	const bool is_wanted = doc_get(c->resource, "spec.backup") != NULL;
	json_t *outline = manifest_object(c, "cronJob");
	struct errtext et;
	int error = objects_find(c, KUBE_CRON_JOB,
	    doc_text(outline, "metadata.name"), &c->cron_job, &et);

	if (error < 0)
		c->jobs_failure = et;
	if (error == 0 && is_wanted) {
		if (!c->view.is_paused)
			error = update_cron_job(c, &et);
		read_jobs(c);
	} else if (error == 0 && c->cron_job != NULL && !c->view.is_paused) {
		error = kube_delete(KUBE_CRON_JOB, c->cron_job, &et);
	}
	if (error < 0 && (is_wanted || error != -EEXIST))
		cluster_note_problem(c, &et);
	if (!c->view.is_paused)
		delete_obstacles(c);
	json_decref(outline);
}

/* ---- the condition ------------------------------------------------------- */

struct history {
	const char *good_text; /* the end of the last backup, or "" */
	int64_t good;
	/* NULL: no such job */
	const json_t *failed; /* has failed since the last backup */
	const json_t *unfinished, *stuck, *deleted;
};

static struct history
summarize(const struct cluster *c, int64_t now)
{
	static const char last[] = "status.lastSuccessfulTime",
			  end[] = "status.completionTime";
	struct history h = {.good_text = doc_text(c->cron_job, last),
	    .good = doc_time(c->cron_job, last)};
	const json_t *job;
	size_t i;

	json_array_foreach(c->jobs, i, job)
	{
		if (doc_condition(job, "Complete") == NULL ||
		    doc_time(job, end) <= h.good)
			continue;
		h.good = doc_time(job, end);
		h.good_text = doc_text(job, end);
	}
	json_array_foreach(c->jobs, i, job)
	{
		const json_t *failure = doc_condition(job, "Failed");

		if (failure != NULL
			? doc_time(failure, "lastTransitionTime") > h.good
			: is_unfinished(job) &&
			      doc_number(job, "status.failed") > 0)
			h.failed = job;
		if (doc_flag(job, MARK_DELETED))
			h.deleted = job;
		if (is_unfinished(job))
			h.unfinished = job;
		if (is_stuck(job, now))
			h.stuck = job;
	}
	return h;
}

/* Return the reason why backups do not succeed, and set the text, or NULL. */
static const char *
find_fault(const struct cluster *c, const struct history *h, int64_t now,
    struct errtext *et)
{
	static const char failed[] = "BackupFailed", late[] = "BackupLate";
	const json_t *old = doc_find(
	    doc_get(c->resource, "status.conditions"), "type", "BackedUp");
	const bool is_late = now - LATE_SECONDS_MAX >= get_due_time(c);

	if (h->deleted != NULL) {
		(void)errtext(et, 0,
		    "the job '%s' had an old template, and was deleted to make "
		    "way for the next backup",
		    doc_text(h->deleted, "metadata.name"));
		return failed;
	}
	if (h->failed != NULL) {
		(void)errtext(et, 0,
		    "the last backup has failed: see the log of the job '%s'",
		    doc_text(h->failed, "metadata.name"));
		return failed;
	}
	if (h->stuck != NULL || (is_late && h->unfinished != NULL)) {
		const json_t *job = h->stuck ? h->stuck : h->unfinished;

		(void)errtext(et, 0, "the job '%s' %s",
		    doc_text(job, "metadata.name"),
		    doc_flag(job, MARK_WAITS)
			? "does not start: see its events and those of its pod"
			: "still runs, and delays the next backup");
		return late;
	}
	if (is_late) {
		(void)errtext(et, 0, "no backup has started since %s: %s",
		    doc_text(c->cron_job, "status.lastScheduleTime"),
		    doc_flag(c->cron_job, "spec.suspend")
			? "the CronJob is suspended"
			: "see the events of the CronJob");
		return late;
	}
	if (h->unfinished == NULL) {
		(void)errtext(et, 0,
		    "the last backup has failed, or its job was deleted");
		return doc_time(c->cron_job, "status.lastScheduleTime") >
			       h->good
			   ? failed
			   : NULL;
	}
	/* A new job ends a fault only when it has succeeded. */
	(void)errtext(et, 0, "%s", doc_text(old, "message"));
	if (doc_time(old, "lastTransitionTime") < h->good)
		return NULL;
	return doc_is(old, "reason", failed) ? failed
	       : doc_is(old, "reason", late) ? late
					     : NULL;
}

struct condition
backups_get_condition(const struct cluster *c)
{
	const int64_t now = (int64_t)(wall_ms() / 1000);
	const struct history h = summarize(c, now);
	struct condition b = {.status = "False"};

	if (doc_get(c->resource, "spec.backup") == NULL) {
		b.reason = "NoSchedule";
		(void)errtext(&b.message, 0, "spec.backup is not set");
		return b;
	}
	if (c->jobs == NULL) {
		b.status = "Unknown";
		b.reason = "BackupUnknown";
		(void)errtext(&b.message, 0, "the jobs were not read%s%s",
		    c->jobs_failure.text[0] != '\0' ? ": " : "",
		    c->jobs_failure.text);
		return b;
	}
	b.reason = find_fault(c, &h, now, &b.message);
	if (b.reason == NULL && h.good == 0) {
		b.reason = "NoBackupYet";
		(void)errtext(&b.message, 0, "no backup has ended yet");
	} else if (b.reason == NULL) {
		b.status = "True";
		b.reason = "BackupMade";
		(void)errtext(
		    &b.message, 0, "the last backup ended at %s", h.good_text);
	}
	return b;
}

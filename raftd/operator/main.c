/*
 * main.c - raftd-operator: make clusters match their RaftCluster resources.
 */
#include <err.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text_file.h"
#include "raftctl/lib/program/child.h"
#include "raftctl/lib/program/program_files.h"
#include "raftd/operator/lease.h"
#include "raftd/operator/report.h"
#include "raftd/operator/workers.h"

#define TURN_MS 50
#define LIST_MS 1000
#define RENEW_MS 3000
/* Stop well before another operator can take the Lease. */
#define HOLD_SECONDS (LEASE_SECONDS - 10)

static volatile sig_atomic_t is_stopping;

static void
stop_cb(int sig)
{
	(void)sig;
	is_stopping = true;
}

/* The passes are killed when this process exits. */
static void
expired_cb(int sig)
{
	static const char text[] = "raftd-operator: cannot renew the lease\n";

	(void)sig;
	(void)write(STDERR_FILENO, text, sizeof(text) - 1);
	_exit(EX_TEMPFAIL);
}

/* Allocate for Jansson, so that no function returns a partial document. */
static void *
allocate(size_t size)
{
	void *p = malloc(size);

	if (p == NULL)
		errx(EX_OSERR, "out of memory");
	return p;
}

static json_t *
load_templates(void)
{
	char path[PATH_MAX];
	json_error_t error;
	json_t *templates;

	if (!self_library("operator-objects.json", path))
		errx(EX_CONFIG, "cannot find 'operator-objects.json'");
	templates = json_load_file(path, JSON_REJECT_DUPLICATES, &error);
	if (templates == NULL)
		errx(EX_CONFIG, "'%s': line %d: %s", path, error.line,
		    error.text);
	return templates;
}

/* Log an error, unless it repeats the previous one. */
static void
log_failure(const char *event, const struct errtext *et)
{
	static struct errtext last;

	if (strcmp(last.text, et->text) != 0)
		report_log(NULL, "warn", event, et->text);
	last = *et;
}

/* Return true if this process holds the Lease. */
static bool
renew(struct lease *lease, bool holds)
{
	const uint64_t begin_ms = mono_ms();
	struct errtext et;
	const int error = lease_hold(lease, &et);
	const uint64_t seconds = (mono_ms() - begin_ms) / 1000;

	if (error == -EBUSY && holds)
		errx(EX_TEMPFAIL, "the lease is lost: %s", et.text);
	if (error < 0) {
		log_failure("lease.failed", &et);
		return holds;
	}
	(void)alarm(
	    seconds < HOLD_SECONDS ? HOLD_SECONDS - (unsigned)seconds : 1);
	if (!holds)
		report_log(
		    NULL, "info", "lease", "this operator holds the lease");
	return true;
}

static void
list_clusters(void)
{
	struct errtext et;
	json_t *list;

	if (kube_call(KUBE_GET, (struct kube_target){KUBE_CLUSTER, NULL, ""},
		NULL, &list, &et) < 0)
		log_failure("list.failed", &et);
	else
		workers_set_clusters(doc_get(list, "items"));
	json_decref(list);
}

static void
run(struct lease *lease, json_t *templates)
{
	uint64_t renew_ms = 0, list_ms = 0;
	bool holds = false;

	while (!is_stopping) {
		if (mono_ms() >= renew_ms) {
			holds = renew(lease, holds);
			renew_ms = mono_ms() + RENEW_MS;
		}
		if (holds && mono_ms() >= list_ms) {
			list_clusters();
			list_ms = mono_ms() + LIST_MS;
		}
		workers_run(templates);
		(void)poll(NULL, 0, TURN_MS);
	}
	workers_stop();
	lease_release(lease);
}

int
main(int argc, char **argv)
{
	char host[HOST_NAME_MAX + 1] = "", *space;
	struct errtext et;
	size_t len;

	(void)argv;
	if (argc > 1)
		errx(EX_USAGE,
		    "there are no options, see raftkit-kubernetes(7)");
	json_set_alloc_funcs(allocate, free);
	(void)umask(077);
	if (kube_open(&et) < 0 ||
	    text_load(KUBE_ACCOUNT "namespace", 256, &space, &len, &et) < 0)
		errx(EX_CONFIG, "%s", et.text);
	if (gethostname(host, sizeof(host) - 1) < 0)
		err(EX_OSERR, "cannot get the name of this pod");
	child_ignore(SIGPIPE);
	child_catch(SIGTERM, stop_cb);
	child_catch(SIGINT, stop_cb);
	(void)signal(SIGALRM, expired_cb);
	run(&(struct lease){.space = space, .holder = host}, load_templates());
	free(space);
	return 0;
}

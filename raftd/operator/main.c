/*
 * main.c - raftd-operator: make clusters match their RaftCluster resources.
 */
#include <assert.h>
#include <err.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/program/child.h"
#include "raftd/operator/api/lease.h"
#include "raftd/operator/monitor/pages.h"
#include "raftd/operator/report.h"
#include "raftd/operator/workers.h"

#define TURN_MS 50
#define LIST_MS 1000
#define BUDGETS_MS_AFTER_FAILURE 30000
#define RENEW_MS 3000
/* Stop well before another operator can take the Lease. */
#define HOLD_SECONDS (LEASE_SECONDS - 10)
#define PAGE_ITEMS 100
/* A page with large metadata can exceed the time limit of a request. */
#define PAGE_ITEMS_AFTER_FAILURE 10

/* The list of resources, which is read one page per turn. */
struct listing {
	json_t *page; /* the previous page, or NULL before the first */
	uint64_t due_ms;
	struct errtext failure; /* of the last list, or "" */
};

static volatile sig_atomic_t is_stopping;
static struct pages_facts facts;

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
	static const char text[] = {
#embed "objects.json"
	};
	json_t *templates =
	    json_loadb(text, sizeof(text), JSON_REJECT_DUPLICATES, nullptr);

	assert(templates != nullptr);
	return templates;
}

/* Log an error, unless it repeats the last one. */
static void
log_failure(const char *event, const struct errtext *et, struct errtext *last)
{
	if (strcmp(last->text, et->text) != 0)
		report_log(NULL, "warn", event, et->text);
	*last = *et;
}

/* Return the time of the next request.  The server can ask for a later one. */
static uint64_t
get_due_ms(unsigned pause_ms)
{
	const unsigned wanted_ms = kube_get_retry_after_ms();

	return mono_ms() + (wanted_ms > pause_ms ? wanted_ms : pause_ms);
}

/* Take or renew the Lease, and return the time of the next attempt. */
static uint64_t
renew(struct lease *lease)
{
	static struct errtext last;
	const uint64_t begin_ms = mono_ms();
	struct errtext et;
	const int error = lease_hold(lease, &et);
	const uint64_t seconds = (mono_ms() - begin_ms) / 1000;

	if (error == -EEXIST && facts.holds_lease)
		errx(EX_TEMPFAIL, "the lease is lost: %s", et.text);
	if (error == 0 || error == -EEXIST)
		facts.has_read_lease = true;
	else
		facts.lease_failures++;
	if (error < 0) {
		log_failure("lease.failed", &et, &last);
	} else {
		(void)alarm(seconds < HOLD_SECONDS
				? HOLD_SECONDS - (unsigned)seconds
				: 1);
		if (!facts.holds_lease) {
			report_log(NULL, "info", "lease",
			    "this operator holds the lease");
			facts.listed_ms = mono_ms();
		}
		facts.holds_lease = true;
		last.text[0] = '\0';
	}
	/* The holder would lose the Lease while it waits. */
	return facts.holds_lease ? mono_ms() + RENEW_MS : get_due_ms(RENEW_MS);
}

static void
list_next_page(struct listing *l)
{
	struct errtext et;
	json_t *page;
	const int error = kube_list_page(KUBE_CLUSTER,
	    l->failure.text[0] != '\0' ? PAGE_ITEMS_AFTER_FAILURE : PAGE_ITEMS,
	    doc_text(l->page, "metadata.continue"), &page, &et);

	if (l->page == NULL)
		workers_begin_list();
	workers_add_page(doc_get(page, "items"));
	json_decref(l->page);
	l->page = page;
	if (!doc_is(page, "metadata.continue", ""))
		return;
	if (error < 0) {
		log_failure("list.failed", &et, &l->failure);
		facts.list_failures++;
	} else {
		workers_end_list();
		l->failure.text[0] = '\0';
		facts.listed_ms = mono_ms();
	}
	json_decref(l->page);
	l->page = NULL;
	l->due_ms = get_due_ms(LIST_MS);
}

/*
 * Let an idle cluster react to a lost pod before its next regular pass.  The
 * status of its disruption budget counts the ready pods that do not terminate.
 */
static uint64_t
list_budgets(void)
{
	static struct errtext last;
	struct errtext et;
	json_t *list;

	if (kube_list_versions(KUBE_BUDGET, LABEL_CLUSTER, &list, &et) < 0) {
		log_failure("list.failed", &et, &last);
		return get_due_ms(BUDGETS_MS_AFTER_FAILURE);
	}
	last.text[0] = '\0';
	workers_note_budgets(doc_get(list, "items"));
	json_decref(list);
	return get_due_ms(LIST_MS);
}

/* Work until a signal arrives.  Take ownership of the templates. */
static void
run(struct lease *lease, json_t *templates)
{
	struct listing listing = {0};
	uint64_t renew_ms = 0, budgets_ms = 0;

	while (!is_stopping) {
		if (mono_ms() >= renew_ms)
			renew_ms = renew(lease);
		/* Two slow lists in one turn could cost the Lease. */
		if (facts.holds_lease && mono_ms() >= listing.due_ms)
			list_next_page(&listing);
		else if (facts.holds_lease && mono_ms() >= budgets_ms)
			budgets_ms = list_budgets();
		workers_run(templates);
		pages_serve();
		(void)poll(NULL, 0, TURN_MS);
	}
	workers_stop();
	lease_release(lease);
	json_decref(listing.page);
	json_decref(templates);
}

int
main(int argc, char **argv)
{
	char host[HOST_NAME_MAX + 1] = "", *space;
	const char *address = getenv("OPERATOR_HTTP");
	struct errtext et;

	(void)argv;
	if (argc > 1)
		errx(EX_USAGE,
		    "there are no options, see raftkit-kubernetes(7)");
	json_set_alloc_funcs(allocate, free);
	(void)umask(077);
	if (kube_open(&et) < 0 || text_load(KUBE_ACCOUNT "namespace", 256,
				      TEXT_PLAIN, &space, &et) < 0)
		errx(EX_CONFIG, "%s", et.text);
	if (gethostname(host, sizeof(host) - 1) < 0)
		err(EX_OSERR, "cannot get the name of this pod");
	if (address != NULL &&
	    pages_open(address, &facts, workers_put_metrics, &et) < 0)
		errx(EX_CONFIG, "OPERATOR_HTTP: %s", et.text);
	kube_set_idle(pages_serve);
	child_ignore(SIGPIPE);
	child_catch(SIGTERM, stop_cb);
	child_catch(SIGINT, stop_cb);
	(void)signal(SIGALRM, expired_cb);
	run(&(struct lease){.space = space, .holder = host}, load_templates());
	pages_close();
	free(space);
	return 0;
}

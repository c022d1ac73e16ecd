/*
 * kube.h - requests to the API server of Kubernetes, from inside a pod.
 *
 * The functions return 0 or one of these errors, and set the error text:
 *
 *	-ENOENT	status 404
 *	-EAGAIN	a conflict with another change
 *	-EBUSY	status 429
 *	-EPERM	the server refuses the request, and will probably do so again
 *	-EFBIG	the response needs too much memory, or Jansson refuses it
 *	-EIO	any other failure
 *
 * Documents lack their managedFields and kubectl's copy of the last apply.
 */
#ifndef RAFTD_OPERATOR_API_KUBE_H
#define RAFTD_OPERATOR_API_KUBE_H

#include <jansson.h>
#include <stdbool.h>

#include "raftctl/lib/base/errtext.h"

#define KUBE_ACCOUNT "/var/run/secrets/kubernetes.io/serviceaccount/"
#define KUBE_TIME_MS 8000 /* for each request */
#define KUBE_RETRIES_MAX 3
#define KUBE_RETRY_AFTER_MS_MAX 60000

enum kube_kind {
	KUBE_CLUSTER,
	KUBE_SET,
	KUBE_POD,
	KUBE_CLAIM,
	KUBE_SERVICE,
	KUBE_SECRET,
	KUBE_BUDGET,
	KUBE_CRON_JOB,
	KUBE_JOB,
	KUBE_EVENT,
	KUBE_LEASE,
};

enum kube_verb {
	KUBE_GET,
	KUBE_CREATE,
	KUBE_REPLACE,
	KUBE_PATCH, /* a JSON merge patch */
	KUBE_APPLY, /* server-side apply */
	KUBE_DELETE,
};

struct kube_target {
	enum kube_kind kind;
	const char *space; /* the namespace; NULL: all */
	/* appended to the path of the kind, after a '/' unless it is a query */
	const char *name;
};

/*
 * Prepare the requests of this process.  A child process must call this again,
 * so that it does not use the connection of its parent.
 */
int kube_open(struct errtext *);
/*
 * Retry reads after failures that can pass, within KUBE_TIME_MS.  A write is
 * never retried, because the view that has led to it is old by then.
 */
void kube_retry_reads(void);
/* Limit the memory for all further responses together. */
void kube_limit_memory(size_t bytes);
/* Call this function about once a second while a request waits. */
void kube_set_idle(void (*idle_cb)(void));

/* The failures of all requests since kube_open(). */
struct kube_failures {
	struct errtext read; /* why the first read has failed, or "" */
	bool has_write;	     /* a write has failed, but was not refused */
};

const struct kube_failures *kube_get_failures(void);
/* Return how long the server still wants this process to wait. */
unsigned kube_get_retry_after_ms(void);

/*
 * Send a request, and take ownership of its body, which can be NULL.  If `out`
 * is not NULL, set it to the response, or to NULL after an error.
 */
int kube_call(enum kube_verb, struct kube_target, json_t *body, json_t **out,
    struct errtext *);
/* Read an object.  If it does not exist, return 0 and set *out to NULL. */
int kube_find(struct kube_target, json_t **out, struct errtext *);
/*
 * Do the same, but set *outline to an object with only these paths, see
 * json_filter.h.  `whole` can be NULL.  The outline can exist despite -EFBIG.
 */
int kube_find_outline(struct kube_target, const char *const *paths,
    json_t **outline, json_t **whole, struct errtext *);
/*
 * Read one page of the objects of all namespaces.  Each item has only its name,
 * namespace, UID and generation.  `token` is the metadata.continue of the
 * previous page, or "".
 */
int kube_list_page(enum kube_kind, unsigned limit, const char *token,
    json_t **out, struct errtext *);
/*
 * Read the objects of all namespaces that have a label.  Each item has only its
 * name, its namespace and its resourceVersion.
 */
int kube_list_versions(
    enum kube_kind, const char *label, json_t **out, struct errtext *);
/* Read the last line of a container's log, as far as it fits. */
int kube_read_last_line(const json_t *pod, const char *container, char *line,
    size_t size, struct errtext *);
/* Delete an object, unless it was replaced meanwhile. */
int kube_delete(enum kube_kind, const json_t *object, struct errtext *);
/*
 * Evict a pod, unless it was replaced meanwhile.  Return -EBUSY if its budget
 * does not allow that now.
 */
int kube_evict(const json_t *pod, struct errtext *);
/* Change an object, unless it was replaced meanwhile.  Free the patch. */
int kube_patch(
    enum kube_kind, const json_t *object, json_t *patch, struct errtext *);

#endif

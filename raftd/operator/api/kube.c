/*
 * kube.c - requests to the API server of Kubernetes, from inside a pod.
 */
#include "raftd/operator/api/kube.h"

#include <curl/curl.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftd/operator/api/document.h"
#include "raftd/operator/api/json_filter.h"

#define TOKEN_LEN_MAX 65536
#define MANAGER "?fieldManager=raftd-operator"
#define ONLY_METADATA                                            \
	"Accept: application/json;as=PartialObjectMetadataList;" \
	"g=meta.k8s.io;v=v1,application/json"
#define RETRY_MS 100 /* doubles with each retry */
/* An outline can have as many finalizers as fit into an object. */
#define OUTLINE_BYTES_MAX (16 << 20)
#define ERROR_BYTES_MAX (1 << 20)

static const struct {
	const char *api, *plural;
} kinds[] = {
    [KUBE_CLUSTER] = {"apis/raftkit.io/v1", "raftclusters"},
    [KUBE_SET] = {"apis/apps/v1", "statefulsets"},
    [KUBE_POD] = {"api/v1", "pods"},
    [KUBE_CLAIM] = {"api/v1", "persistentvolumeclaims"},
    [KUBE_SERVICE] = {"api/v1", "services"},
    [KUBE_SECRET] = {"api/v1", "secrets"},
    [KUBE_BUDGET] = {"apis/policy/v1", "poddisruptionbudgets"},
    [KUBE_CRON_JOB] = {"apis/batch/v1", "cronjobs"},
    [KUBE_JOB] = {"apis/batch/v1", "jobs"},
    [KUBE_EVENT] = {"api/v1", "events"},
    [KUBE_LEASE] = {"apis/coordination.k8s.io/v1", "leases"},
};

static const struct {
	const char *method, *type, *query;
} verbs[] = {
    [KUBE_GET] = {"GET", "Content-Type:", ""},
    [KUBE_CREATE] = {"POST", "Content-Type: application/json", MANAGER},
    [KUBE_REPLACE] = {"PUT", "Content-Type: application/json", MANAGER},
    [KUBE_PATCH] = {"PATCH", "Content-Type: application/merge-patch+json",
	MANAGER},
    /* Without strict validation, the server would drop a mistyped field. */
    [KUBE_APPLY] = {"PATCH", "Content-Type: application/apply-patch+yaml",
	MANAGER "&force=true&fieldValidation=Strict"},
    [KUBE_DELETE] = {"DELETE", "Content-Type: application/json", ""},
};

/* These members can be much larger than the rest of an object. */
static const char *const unused_paths[] = {"metadata.managedFields",
    "items.metadata.managedFields",
    "metadata.annotations.kubectl.kubernetes.io/last-applied-configuration",
    NULL};

struct request {
	enum kube_verb verb;
	struct kube_target target;
	const char *body;
	const char *accept;	   /* a header, or NULL */
	const char *const *paths;  /* of the outline */
	json_t **outline, **whole; /* NULL: not needed */
	char *text; /* for a response that is not JSON, or NULL */
	size_t text_size;
};

struct response {
	const struct request *request;
	long status; /* 0: no response */
	struct json_filter outline, whole, error;
};

static CURL *curl;
static char server[128], failure[CURL_ERROR_SIZE];
static struct {
	unsigned retries;
	size_t memory_left; /* SIZE_MAX: no limit */
	void (*idle_cb)(void);
	struct kube_failures failures;
	uint64_t retry_at_ms;
} state;

/* ---- the connection ------------------------------------------------------ */

static size_t
receive_cb(char *data, size_t size, size_t count, void *ctx)
{
	struct response *r = ctx;
	const size_t len = size * count;

	(void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &r->status);
	if (r->status / 100 != 2) {
		json_filter_add(&r->error, data, len);
		return len;
	}
	if (r->request->text != NULL) {
		const size_t used = strlen(r->request->text);

		(void)snprintf(r->request->text + used,
		    r->request->text_size - used, "%.*s", (int)len, data);
	}
	if (r->request->outline != NULL)
		json_filter_add(&r->outline, data, len);
	if (r->request->whole != NULL)
		json_filter_add(&r->whole, data, len);
	/* Stop the transfer if the rest is useless. */
	return r->whole.is_full && r->request->outline == NULL ? 0 : len;
}

static int
progress_cb(void *ctx, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d)
{
	(void)ctx, (void)a, (void)b, (void)c, (void)d;
	if (state.idle_cb != NULL)
		state.idle_cb();
	return 0;
}

int
kube_open(struct errtext *et)
{
	const char *host = getenv("KUBERNETES_SERVICE_HOST"),
		   *port = getenv("KUBERNETES_SERVICE_PORT");
	bool is_v6;

	if (host == NULL || port == NULL)
		return errtext(et, -EIO,
		    "this program runs only in a pod: KUBERNETES_SERVICE_HOST "
		    "or KUBERNETES_SERVICE_PORT is not set");
	is_v6 = strchr(host, ':') != NULL;
	(void)snprintf(server, sizeof(server), "https://%s%s%s:%s",
	    is_v6 ? "[" : "", host, is_v6 ? "]" : "", port);
	/* Do not close an inherited handle: that would end the parent's TLS. */
	curl = curl_easy_init();
	if (curl == NULL)
		return errtext(et, -EIO, "cannot start libcurl");
	(void)curl_easy_setopt(curl, CURLOPT_CAINFO, KUBE_ACCOUNT "ca.crt");
	(void)curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
	(void)curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
	(void)curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
	(void)curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)KUBE_TIME_MS);
	(void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, failure);
	(void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, receive_cb);
	(void)curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, progress_cb);
	(void)curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
	memset(&state, 0, sizeof(state));
	state.memory_left = SIZE_MAX;
	return 0;
}

void
kube_retry_reads(void)
{
	state.retries = KUBE_RETRIES_MAX;
}

void
kube_limit_memory(size_t bytes)
{
	state.memory_left = bytes;
}

void
kube_set_idle(void (*idle_cb)(void))
{
	state.idle_cb = idle_cb;
}

const struct kube_failures *
kube_get_failures(void)
{
	return &state.failures;
}

unsigned
kube_get_retry_after_ms(void)
{
	const uint64_t now_ms = mono_ms();

	return state.retry_at_ms > now_ms
		   ? (unsigned)(state.retry_at_ms - now_ms)
		   : 0;
}

/* ---- one request --------------------------------------------------------- */

static bool
is_object(struct kube_target t)
{
	return t.name[0] != '\0' && t.name[0] != '?';
}

/* Read the token for each request, because the kubelet replaces it. */
static int
make_headers(
    const struct request *q, struct curl_slist **out, struct errtext *et)
{
	char *token;
	json_t *line;

	if (text_load(KUBE_ACCOUNT "token", TOKEN_LEN_MAX, TEXT_PLAIN, &token,
		et) < 0)
		return -EIO;
	line = json_sprintf(
	    "Authorization: Bearer %.*s", (int)strcspn(token, "\n"), token);
	*out = curl_slist_append(NULL, json_string_value(line));
	*out = curl_slist_append(*out, verbs[q->verb].type);
	if (q->accept != NULL)
		*out = curl_slist_append(*out, q->accept);
	json_decref(line);
	free(token);
	return 0;
}

static void
set_request(enum kube_verb verb, struct kube_target t, const char *body)
{
	json_t *url = json_sprintf("%s/%s%s%s/%s%s%s%s", server,
	    kinds[t.kind].api, t.space != NULL ? "/namespaces/" : "",
	    t.space != NULL ? t.space : "", kinds[t.kind].plural,
	    is_object(t) ? "/" : "", t.name, verbs[verb].query);

	(void)curl_easy_setopt(curl, CURLOPT_URL, json_string_value(url));
	(void)curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, verbs[verb].method);
	if (body != NULL)
		(void)curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body);
	else
		(void)curl_easy_setopt(curl, CURLOPT_HTTPGET, 1L);
	json_decref(url);
}

static void
note_retry_after(void)
{
	curl_off_t seconds = 0;
	uint64_t at_ms;

	(void)curl_easy_getinfo(curl, CURLINFO_RETRY_AFTER, &seconds);
	if (seconds <= 0)
		return;
	at_ms = mono_ms() + (seconds < KUBE_RETRY_AFTER_MS_MAX / 1000
				    ? (uint64_t)seconds * 1000
				    : KUBE_RETRY_AFTER_MS_MAX);
	if (at_ms > state.retry_at_ms)
		state.retry_at_ms = at_ms;
}

static void
perform(struct response *r)
{
	CURLcode code;

	failure[0] = '\0';
	(void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, r);
	code = curl_easy_perform(curl);
	if (code == CURLE_OK ||
	    (code == CURLE_WRITE_ERROR && r->whole.is_full)) {
		(void)curl_easy_getinfo(
		    curl, CURLINFO_RESPONSE_CODE, &r->status);
		note_retry_after();
		return;
	}
	r->status = 0;
	if (failure[0] == '\0')
		(void)snprintf(
		    failure, sizeof(failure), "%s", curl_easy_strerror(code));
}

static int
get_error(const struct response *r, const json_t *body)
{
	switch (r->status) {
	case 404:
		return -ENOENT;
	case 409:
		return -EAGAIN;
	case 429:
		return -EBUSY;
	case 400:
	case 403:
	case 405:
	case 413:
	case 422:
		return -EPERM;
	case 500:
		/*
		 * An apply gets this for an unknown or mistyped field.  Only
		 * the text differs from that for an error of etcd.
		 */
		return r->request->verb == KUBE_APPLY && body != NULL &&
			       doc_is(body, "reason", "")
			   ? -EPERM
			   : -EIO;
	default:
		return -EIO;
	}
}

static int
describe_error(const struct response *r, struct errtext *et)
{
	json_t *body = json_loadb((const char *)r->error.text.data,
	    r->error.text.len, JSON_ALLOW_NUL, NULL);
	const int error = get_error(r, body);

	if (r->status == 0)
		(void)errtext(
		    et, error, "cannot reach the API server: %s", failure);
	else if (doc_is(body, "message", ""))
		(void)errtext(et, error,
		    "the API server responds with status %ld for %s", r->status,
		    kinds[r->request->target.kind].plural);
	else
		(void)errtext(et, error, "%s", doc_text(body, "message"));
	json_decref(body);
	return error;
}

static int
parse(const struct json_filter *f, struct kube_target t, json_t **out,
    struct errtext *et)
{
	char subject[128];
	json_error_t e;

	(void)snprintf(subject, sizeof(subject), "%s%s%s", kinds[t.kind].plural,
	    is_object(t) ? "/" : "", is_object(t) ? t.name : "");
	if (f->is_full)
		return errtext(et, -EFBIG,
		    "cannot read %s: too large for the operator's memory",
		    subject);
	*out = json_loadb(
	    (const char *)f->text.data, f->text.len, JSON_ALLOW_NUL, &e);
	if (*out != NULL)
		return 0;
	switch (json_error_code(&e)) {
	case json_error_numeric_overflow:
		return errtext(et, -EFBIG,
		    "cannot read %s: %s: put the number in quotes", subject,
		    e.text);
	case json_error_stack_overflow:
	case json_error_null_byte_in_key:
		return errtext(
		    et, -EFBIG, "cannot read %s: %s", subject, e.text);
	default:
		return errtext(et, -EIO, "invalid response: %s", e.text);
	}
}

static int
read_response(const struct response *r, struct errtext *et)
{
	const struct request *q = r->request;
	int error = 0;

	if (r->status / 100 != 2)
		return describe_error(r, et);
	if (q->outline != NULL)
		error = parse(&r->outline, q->target, q->outline, et);
	if (error == 0 && q->whole != NULL)
		error = parse(&r->whole, q->target, q->whole, et);
	if (error == 0 && state.memory_left != SIZE_MAX)
		state.memory_left -= r->whole.memory;
	if (error == -EIO && q->outline != NULL) {
		json_decref(*q->outline);
		*q->outline = NULL;
	}
	return error;
}

static int
try_request(const struct request *q, struct errtext *et)
{
	static const char *const error_paths[] = {"message", "reason", NULL};
	struct response r = {.request = q,
	    .outline = {.paths = q->paths,
		.keeps_paths = true,
		.memory_max = OUTLINE_BYTES_MAX},
	    .whole = {.paths = unused_paths, .memory_max = state.memory_left},
	    .error = {.paths = error_paths,
		.keeps_paths = true,
		.memory_max = ERROR_BYTES_MAX}};
	struct curl_slist *headers = NULL;
	int error = make_headers(q, &headers, et);

	if (error < 0)
		return error;
	if (q->text != NULL)
		q->text[0] = '\0';
	set_request(q->verb, q->target, q->body);
	(void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
	perform(&r);
	error = read_response(&r, et);
	curl_slist_free_all(headers);
	mp_buf_release(&r.outline.text);
	mp_buf_release(&r.whole.text);
	mp_buf_release(&r.error.text);
	return error;
}

/* ---- retries ------------------------------------------------------------- */

/* Wait for a retry.  Return false if it would begin too late. */
static bool
wait_for_retry(unsigned retries, uint64_t begun_ms)
{
	const unsigned own_ms = RETRY_MS << retries,
		       wanted_ms = kube_get_retry_after_ms(),
		       ms = wanted_ms > own_ms ? wanted_ms : own_ms;

	if (retries >= state.retries ||
	    mono_ms() + ms >= begun_ms + KUBE_TIME_MS)
		return false;
	(void)poll(NULL, 0, (int)ms);
	return true;
}

static void
note_failure(const struct request *q, int error, const struct errtext *cause)
{
	if (error == -EFBIG)
		return;
	if (q->verb != KUBE_GET)
		state.failures.has_write |= error != -EPERM;
	else if (state.failures.read.text[0] == '\0' &&
		 (error != -ENOENT || !is_object(q->target)))
		(void)errtext(&state.failures.read, 0, "cannot read %s: %s",
		    kinds[q->target.kind].plural, cause->text);
}

static int
send_request(const struct request *q, struct errtext *et)
{
	const uint64_t begun_ms = mono_ms();
	struct errtext cause;
	unsigned retries = 0;
	int error;

	if (q->outline != NULL)
		*q->outline = NULL;
	if (q->whole != NULL)
		*q->whole = NULL;
	do
		error = try_request(q, &cause);
	while (q->verb == KUBE_GET && (error == -EIO || error == -EBUSY) &&
	       wait_for_retry(retries++, begun_ms));
	if (error == 0)
		return 0;
	note_failure(q, error, &cause);
	return errtext(et, error, "%s", cause.text);
}

/* ---- kinds of requests --------------------------------------------------- */

int
kube_call(enum kube_verb verb, struct kube_target t, json_t *body, json_t **out,
    struct errtext *et)
{
	char *text = json_dumps(body, JSON_COMPACT);
	const struct request q = {
	    .verb = verb, .target = t, .body = text, .whole = out};
	const int error = send_request(&q, et);

	json_decref(body);
	free(text);
	return error;
}

int
kube_find(struct kube_target t, json_t **out, struct errtext *et)
{
	const int error = kube_call(KUBE_GET, t, NULL, out, et);

	return error == -ENOENT ? 0 : error;
}

int
kube_find_outline(struct kube_target t, const char *const *paths,
    json_t **outline, json_t **whole, struct errtext *et)
{
	const struct request q = {.verb = KUBE_GET,
	    .target = t,
	    .paths = paths,
	    .outline = outline,
	    .whole = whole};
	const int error = send_request(&q, et);

	return error == -ENOENT ? 0 : error;
}

int
kube_list_page(enum kube_kind kind, unsigned limit, const char *token,
    json_t **out, struct errtext *et)
{
	/* Even the metadata of an object can be large, or nested too deeply. */
	static const char *const paths[] = {"metadata.continue",
	    "items.metadata.name", "items.metadata.namespace",
	    "items.metadata.uid", "items.metadata.generation", NULL};
	char *escaped = curl_easy_escape(curl, token, 0);
	json_t *query = json_sprintf("?limit=%u%s%s", limit,
	    token[0] != '\0' ? "&continue=" : "",
	    escaped != NULL ? escaped : "");
	const struct request q = {.verb = KUBE_GET,
	    .target = {kind, NULL, json_string_value(query)},
	    .accept = ONLY_METADATA,
	    .paths = paths,
	    .outline = out};
	const int error = send_request(&q, et);

	json_decref(query);
	curl_free(escaped);
	return error;
}

int
kube_list_versions(
    enum kube_kind kind, const char *label, json_t **out, struct errtext *et)
{
	static const char *const paths[] = {"items.metadata.name",
	    "items.metadata.namespace", "items.metadata.resourceVersion", NULL};
	char query[128];
	const struct request q = {.verb = KUBE_GET,
	    .target = {kind, NULL, query},
	    .accept = ONLY_METADATA,
	    .paths = paths,
	    .outline = out};

	(void)snprintf(query, sizeof(query), "?labelSelector=%s", label);
	return send_request(&q, et);
}

static struct kube_target
target_of(enum kube_kind kind, const json_t *object)
{
	return (struct kube_target){kind,
	    doc_text(object, "metadata.namespace"),
	    doc_text(object, "metadata.name")};
}

int
kube_read_last_line(const json_t *pod, const char *container, char *line,
    size_t size, struct errtext *et)
{
	struct request q = {.verb = KUBE_GET,
	    .target = target_of(KUBE_POD, pod),
	    .text_size = size};
	json_t *path = json_sprintf(
	    "%s/log?tailLines=1&container=%s", q.target.name, container);
	int error;

	q.text = line;
	q.target.name = json_string_value(path);
	error = send_request(&q, et);
	json_decref(path);
	return error;
}

int
kube_delete(enum kube_kind kind, const json_t *object, struct errtext *et)
{
	const int error = kube_call(KUBE_DELETE, target_of(kind, object),
	    json_pack("{s:{s:s}, s:s}", "preconditions", "uid",
		doc_text(object, "metadata.uid"), "propagationPolicy",
		"Background"),
	    NULL, et);

	return error == -ENOENT ? 0 : error;
}

int
kube_evict(const json_t *pod, struct errtext *et)
{
	struct kube_target t = target_of(KUBE_POD, pod);
	json_t *path = json_sprintf("%s/eviction", t.name);
	json_t *eviction = json_pack("{s:s, s:s, s:{s:s}, s:{s:{s:s}}}",
	    "apiVersion", "policy/v1", "kind", "Eviction", "metadata", "name",
	    t.name, "deleteOptions", "preconditions", "uid",
	    doc_text(pod, "metadata.uid"));
	int error;

	t.name = json_string_value(path);
	error = kube_call(KUBE_CREATE, t, eviction, NULL, et);
	json_decref(path);
	return error == -ENOENT ? 0 : error;
}

int
kube_patch(enum kube_kind kind, const json_t *object, json_t *patch,
    struct errtext *et)
{
	/* The server refuses a patch that would change the UID. */
	doc_set(patch, "metadata.uid",
	    json_string(doc_text(object, "metadata.uid")));
	return kube_call(KUBE_PATCH, target_of(kind, object), patch, NULL, et);
}

/*
 * etcdreport.c - read reports of etcd's robustness tests, and convert them to
 * raftkit calls.
 */
#include "loadgen/judge/history/etcdreport.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/text/json_member.h"
#include "raftctl/lib/base/text/jsontext.h"

#define OBJECT_LEN_MAX (64u * 1024 * 1024)
/*
 * First process number for watches.  A report contains no process numbers for
 * its watches, so the conversion assigns them.
 */
#define WATCHERS_FROM (UINT64_C(1) << 40)

/* A converted event and its time. */
struct timed_event {
	int64_t ns;
	size_t order; /* position in the report */
	bool is_end;
	json_t *event;
};

struct report {
	struct calls *h;
	struct timed_event *events;
	size_t n, cap, watches_n;
	struct errtext *et;
};

static json_int_t
get_integer(const json_t *o, const char *name)
{
	return json_integer_value(json_object_get(o, name));
}

/*
 * Convert {"Value": text} or {"Hash": number}.  A missing value becomes an
 * empty text.
 */
static json_t *
convert_value(const json_t *v)
{
	if (json_object_get(v, "Hash") != NULL && get_integer(v, "Hash") != 0)
		return json_sprintf("#%lld", (long long)get_integer(v, "Hash"));
	return json_string(json_member_text(v, "Value"));
}

static int
add_timed_event(struct report *r, json_int_t ns, bool is_end, json_t *event)
{
	int err = membudget_reserve(
	    r->h->budget, &r->events, r->n, &r->cap, sizeof(*r->events));

	if (err < 0 || event == NULL) {
		json_decref(event);
		return -ENOMEM;
	}
	r->events[r->n] = (struct timed_event){ns, r->n, is_end, event};
	r->n++;
	return 0;
}

/* ---- requests ------------------------------------------------------------ */

/*
 * Convert a range: either the single key `Start`, or all keys from `Start`
 * (inclusive) to `End` (exclusive).
 */
static json_t *
range_options(const json_t *range)
{
	json_t *o = json_object();

	json_object_set_new(
	    o, "from", json_string(json_member_text(range, "Start")));
	if (json_member_text(range, "End")[0] != '\0')
		json_object_set_new(
		    o, "to", json_string(json_member_text(range, "End")));
	if (get_integer(range, "Limit") != 0)
		json_object_set_new(
		    o, "limit", json_integer(get_integer(range, "Limit")));
	return o;
}

static bool
is_single(const json_t *range)
{
	return json_string_length(json_object_get(range, "End")) == 0;
}

static json_t *
convert_operation(const json_t *op)
{
	const char *type = json_member_text(op, "Type");
	const json_t *part = json_object_get(op, "Put");
	json_t *o;

	if (strcmp(type, "put-operation") == 0) {
		o = json_pack("{s:s,s:o}", "key", json_member_text(part, "Key"),
		    "value", convert_value(json_object_get(part, "Value")));
		if (get_integer(part, "LeaseID") != 0)
			json_object_set_new(o, "ttl", json_integer(1));
		return json_pack("{s:o}", "put", o);
	}
	if (strcmp(type, "delete-operation") == 0)
		return json_pack("{s:{s:s}}", "del", "key",
		    json_member_text(json_object_get(op, "Delete"), "Key"));
	part = json_object_get(op, "Range");
	if (is_single(part))
		return json_pack(
		    "{s:{s:s}}", "get", "key", json_member_text(part, "Start"));
	o = range_options(part);
	json_object_set_new(o, "prefix", json_string(""));
	return json_pack("{s:o}", "range", o);
}

static json_t *
convert_operations(json_t *list)
{
	json_t *all = json_array(), *op;
	size_t i;

	json_array_foreach(list, i, op)
	{
		json_array_append_new(all, convert_operation(op));
	}
	return all;
}

static json_t *
convert_conditions(json_t *list)
{
	json_t *all = json_array(), *c;
	size_t i;

	json_array_foreach(list, i, c)
	{
		bool by_version = get_integer(c, "ExpectedVersion") > 0;

		json_array_append_new(all,
		    json_pack("{s:s,s:I}", "key", json_member_text(c, "Key"),
			by_version ? "version" : "rev",
			get_integer(c, by_version ? "ExpectedVersion"
						  : "ExpectedRevision")));
	}
	return all;
}

/* ---- responses ----------------------------------------------------------- */

static json_t *
convert_record(const json_t *kv)
{
	return json_pack("{s:s,s:o,s:I,s:I}", "key",
	    json_member_text(kv, "Key"), "value",
	    convert_value(json_object_get(kv, "Value")), "mod_rev",
	    get_integer(kv, "ModRevision"), "version",
	    get_integer(kv, "Version"));
}

static json_t *
convert_records(const json_t *response)
{
	json_t *kvs = json_object_get(response, "KVs"), *all = json_array(),
	       *kv;
	size_t i;

	json_array_foreach(kvs, i, kv)
	{
		json_array_append_new(all, convert_record(kv));
	}
	return json_pack("{s:b,s:o}", "more",
	    get_integer(response, "Count") > (json_int_t)json_array_size(kvs),
	    "records", all);
}

/* Convert the results of the operations in the branch that was executed. */
static json_t *
convert_results(const json_t *txn, const json_t *response)
{
	bool failed = json_is_true(json_object_get(response, "Failure"));
	json_t *ops = json_object_get(
	    txn, failed ? "OperationsOnFailure" : "OperationsOnSuccess");
	json_t *results = json_object_get(response, "Results"),
	       *all = json_array(), *op, *kv;
	size_t i;

	json_array_foreach(ops, i, op)
	{
		json_t *result = json_array_get(results, i), *ours;
		const char *type = json_member_text(op, "Type");

		kv = json_array_get(json_object_get(result, "KVs"), 0);
		if (strcmp(type, "put-operation") == 0)
			ours = json_null();
		else if (strcmp(type, "delete-operation") == 0)
			ours = json_pack(
			    "{s:I}", "deleted", get_integer(result, "Deleted"));
		else if (is_single(json_object_get(op, "Range")))
			ours = kv != NULL ? convert_record(kv) : json_null();
		else
			ours = convert_records(result);
		json_array_append_new(all, ours);
	}
	return json_pack("{s:b,s:o}", "succeeded", !failed, "results", all);
}

/* ---- operations ---------------------------------------------------------- */

/* Convert an operation.  Return NULL if the operation does not concern keys. */
static json_t *
convert_call(const json_t *input, json_int_t process)
{
	const json_t *txn = json_object_get(input, "Txn"),
		     *range = json_object_get(input, "Range");
	json_t *params, *options;

	if (strcmp(json_member_text(input, "Type"), "txn") == 0) {
		params = json_pack("[{s:o,s:o,s:o}]", "if",
		    convert_conditions(json_object_get(txn, "Conditions")),
		    "then",
		    convert_operations(
			json_object_get(txn, "OperationsOnSuccess")),
		    "else",
		    convert_operations(
			json_object_get(txn, "OperationsOnFailure")));
		return json_pack("{s:I,s:s,s:s,s:o}", "process", process,
		    "type", "invoke", "method", "txn", "params", params);
	}
	if (strcmp(json_member_text(input, "Type"), "range") != 0)
		return NULL;
	options = range_options(range);
	/* A read of a single key is a range without an end. */
	if (is_single(range)) {
		json_object_clear(options);
		json_object_set_new(options, "state", json_true());
	}
	if (get_integer(range, "Revision") != 0)
		json_object_set_new(options, "read", json_string("stale"));
	return json_pack("{s:I,s:s,s:s,s:[s,o]}", "process", process, "type",
	    "invoke", "method", is_single(range) ? "get" : "list", "params",
	    is_single(range) ? json_member_text(range, "Start") : "", options);
}

static json_t *
convert_response(const json_t *input, const json_t *output, json_int_t process)
{
	const json_t *range = json_object_get(output, "Range"),
		     *txn = json_object_get(output, "Txn"),
		     *requested = json_object_get(input, "Range");
	json_int_t rev = get_integer(output, "Revision");
	json_t *result, *kv;

	if (json_member_text(output, "ClientError")[0] != '\0')
		return json_pack(
		    "{s:I,s:s}", "process", process, "type", "fail");
	if (json_member_text(output, "Error")[0] != '\0' ||
	    (!json_is_object(range) && !json_is_object(txn)))
		return json_pack(
		    "{s:I,s:s}", "process", process, "type", "info");
	if (json_is_object(txn)) {
		result = convert_results(json_object_get(input, "Txn"), txn);
	} else if (is_single(requested)) {
		kv = json_array_get(json_object_get(range, "KVs"), 0);
		result = json_pack("{s:o}", "record",
		    kv != NULL ? convert_record(kv) : json_null());
	} else {
		result = convert_records(range);
	}
	if (json_is_object(range) && get_integer(requested, "Revision") != 0)
		rev = get_integer(requested, "Revision");
	json_object_set_new(result, "rev", json_integer(rev));
	return json_pack("{s:I,s:s,s:o}", "process", process, "type", "ok",
	    "result", result);
}

static int
add_operation(struct report *r, const json_t *op)
{
	const json_t *input = json_object_get(op, "Input"),
		     *output = json_object_get(op, "Output");
	json_int_t process = get_integer(op, "ClientId");
	json_t *call;
	int err;

	if (!json_is_object(input) || !json_is_object(output) ||
	    !json_is_integer(json_object_get(op, "Call")))
		return errtext(r->et, -EBADMSG,
		    "an operation must have \"Input\", \"Output\" and "
		    "\"Call\"");
	call = convert_call(input, process);
	if (call == NULL)
		return 0;
	err = add_timed_event(r, get_integer(op, "Call"), false, call);
	return err < 0 ? err
		       : add_timed_event(r, get_integer(op, "Return"), true,
			     convert_response(input, output, process));
}

/* ---- watches ------------------------------------------------------------- */

static json_t *
convert_event(const json_t *e)
{
	bool is_put = strcmp(json_member_text(e, "Type"), "put-operation") == 0;

	/* Convert a deletion to "expire", because the key's lease may have
	 * expired. */
	return json_pack("{s:s,s:s,s:o,s:I}", "type", is_put ? "put" : "expire",
	    "key", json_member_text(e, "Key"), "value",
	    is_put ? convert_value(json_object_get(e, "Value")) : json_null(),
	    "rev", get_integer(e, "Revision"));
}

/*
 * Convert a watch, and merge the events from all its responses into a single
 * response.
 */
static int
add_watch(struct report *r, const json_t *watch)
{
	const json_t *request = json_object_get(watch, "Request");
	json_int_t from = get_integer(request, "Revision"), until = 0, ns = 0,
		   process = (json_int_t)(WATCHERS_FROM + r->watches_n++);
	json_t *events = json_array(), *response, *e;
	size_t i, k;
	int err;

	json_array_foreach(json_object_get(watch, "Responses"), i, response)
	{
		ns = get_integer(response, "Time");
		if (json_is_true(json_object_get(response, "IsProgressNotify")))
			until = get_integer(response, "Revision");
		json_array_foreach(json_object_get(response, "Events"), k, e)
		{
			if (from == 0)
				from = get_integer(e, "Revision");
			until = get_integer(e, "Revision");
			json_array_append_new(events, convert_event(e));
		}
	}
	if (from == 0 || until < from) {
		json_decref(events);
		return 0;
	}
	err = add_timed_event(r, 0, false,
	    json_pack("{s:I,s:s,s:s,s:[s,{s:b,s:I}]}", "process", process,
		"type", "invoke", "method", "watch.next", "params",
		json_member_text(request, "Key"), "prefix",
		json_is_true(json_object_get(request, "WithPrefix")), "since",
		from - 1));
	return err < 0 ? err
		       : add_timed_event(r, ns, true,
			     json_pack("{s:I,s:s,s:{s:I,s:o}}", "process",
				 process, "type", "ok", "result", "rev", until,
				 "events", events));
}

/* ---- files --------------------------------------------------------------- */

static int
read_report_file(struct report *r, int dir, const char *client,
    const char *name, int (*add)(struct report *, const json_t *))
{
	struct errtext why = {""};
	struct jsonsplit_object object;
	struct jsonreader reader = {
	    .fill = jsonreader_from_fd, .len_max = OBJECT_LEN_MAX};
	char path[300];
	json_t *o;
	int fd, err;

	(void)snprintf(path, sizeof(path), "%.255s/%s", client, name);
	fd = openat(dir, path, O_RDONLY | O_CLOEXEC);
	if (fd < 0) /* a missing file means that there is nothing to read */
		return errno == ENOENT ? 0 : -errno;
	reader.ctx = &fd;
	while ((err = jsonreader_next(&reader, &object, &why)) == 1) {
		o = jsontext_parse(
		    object.text, object.len, jsonreader_line(&reader), 0, &why);
		r->et->text[0] = '\0';
		err = o == NULL ? -EBADMSG : add(r, o);
		json_decref(o);
		if (err < 0)
			break;
	}
	if (err == -EBADMSG && r->et->text[0] != '\0')
		(void)errtext(&why, err, "line %llu: %.100s",
		    (unsigned long long)jsonreader_line(&reader), r->et->text);
	if (err < 0)
		(void)errtext(r->et, err, "%.100s: %.130s", path, why.text);
	jsonreader_release(&reader);
	close(fd);
	return err;
}

static int
compare_timed_events(const void *va, const void *vb)
{
	const struct timed_event *a = va, *b = vb;

	if (a->ns != b->ns)
		return a->ns < b->ns ? -1 : 1;
	/* If the times are equal, sort requests before responses, so that the
	 * operations overlap. */
	if (a->is_end != b->is_end)
		return a->is_end ? 1 : -1;
	return (a->order > b->order) - (a->order < b->order);
}

static int
read_clients(struct report *r, DIR *d)
{
	struct dirent *e;
	int err = 0;
	bool found = false;

	while (err == 0 && (e = readdir(d)) != NULL) {
		if (strncmp(e->d_name, "client-", 7) != 0)
			continue;
		found = true;
		err = read_report_file(
		    r, dirfd(d), e->d_name, "operations.json", add_operation);
		if (err == 0)
			err = read_report_file(
			    r, dirfd(d), e->d_name, "watch.json", add_watch);
	}
	if (err == 0 && !found)
		return errtext(r->et, -ENOENT,
		    "the directory contains no report of etcd's robustness "
		    "tests");
	return err;
}

int
etcdreport_read(struct calls *h, int dir, struct errtext *et)
{
	struct report r = {.h = h, .et = et};
	int fd = dup(dir), err;
	DIR *d = fd < 0 ? NULL : fdopendir(fd);
	size_t i;

	if (d == NULL) {
		err = -errno;
		if (fd >= 0)
			close(fd);
		return err;
	}
	err = read_clients(&r, d);
	closedir(d);
	if (r.n > 0)
		qsort(r.events, r.n, sizeof(*r.events), compare_timed_events);
	for (i = 0; i < r.n; i++) {
		if (err == 0)
			err = calls_add_event(h, r.events[i].event, i + 1, et);
		json_decref(r.events[i].event);
	}
	membudget_free(h->budget, r.events, r.cap * sizeof(*r.events));
	return err;
}

/*
 * rules.c - store the access rules that a RaftCluster states.
 */
#include "raftd/operator/security/rules.h"

#include <errno.h>
#include <string.h>
#include <sysexits.h>

#include "raftd/operator/run_raftctl.h"

#define LIMIT_MS 10000

/* Return the user of a pod's server, or NULL if the image chooses it. */
static const json_t *
get_user(const json_t *pod)
{
	const json_t *user =
	    doc_get(doc_find(doc_get(pod, "spec.containers"), "name", "raftd"),
		"securityContext.runAsUser");

	return user != NULL ? user
			    : doc_get(pod, "spec.securityContext.runAsUser");
}

/*
 * Return a new string with the text to store.  Our rules come last, so that an
 * error has the line number of the resource.  Take the users from the pods,
 * because OpenShift assigns them only there.
 */
static json_t *
make_text(const struct cluster *c, const char *stated)
{
	json_t *own = json_string("# added by the operator\ncn:admin admin\n");
	json_t *text;

	for (int i = 0; i < PODS_MAX; i++) {
		const json_t *user = get_user(c->pod[i]);
		char rule[48];

		(void)snprintf(rule, sizeof(rule), "uid:%lld admin\n",
		    (long long)json_integer_value(user));
		if (user == NULL || strstr(json_string_value(own), rule))
			continue;
		text = json_sprintf("%s%s", json_string_value(own), rule);
		json_decref(own);
		own = text;
	}
	text = json_sprintf("%s\n%s", stated, json_string_value(own));
	json_decref(own);
	return text;
}

/* Return the exit status of raftctl. */
static int
store(const struct cluster *c, const json_t *text, struct errtext *et)
{
	const unsigned limit_ms = LIMIT_MS + 2 * c->link_ms;
	const json_t *stored;
	struct raftctl r;
	json_t *lines;
	int status;

	raftctl_start(
	    &r, NULL, "-s %s -t %ums access show", c->endpoints, limit_ms);
	status = raftctl_finish(&r, &lines, et);
	stored = json_array_get(lines, 0);
	if (status == 0 && !doc_is(stored, "rules", json_string_value(text))) {
		raftctl_start(&r, text, "-s %s -t %ums access set -",
		    c->endpoints, limit_ms);
		status = raftctl_finish(&r, NULL, et);
	}
	json_decref(lines);
	return status;
}

int
rules_update(const struct cluster *c, struct errtext *et)
{
	const json_t *stated = doc_get(c->resource, "spec.accessRules");
	struct errtext cause;
	json_t *text;
	int status;

	if (stated == NULL)
		return 1;
	if (c->leader == NULL)
		return 0;
	text = make_text(c, json_string_value(stated));
	status = store(c, text, &cause);
	json_decref(text);
	if (status == 0)
		return 1;
	return errtext(et,
	    status == EX_DATAERR || status == EX_NOPERM ? -EPERM : -EIO,
	    "cannot store spec.accessRules: %s", cause.text);
}

/*
 * lease.c - the Lease that lets only one operator work at a time.
 */
#include "raftd/operator/api/lease.h"

#include <errno.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/operator/api/document.h"
#include "raftd/operator/api/kube.h"

#define NAME "raftd-operator"

static bool
is_free(struct lease *l, const json_t *lease)
{
	if (doc_is(lease, "spec.holderIdentity", "") ||
	    doc_is(lease, "spec.holderIdentity", l->holder))
		return true;
	if (!doc_is(lease, "metadata.resourceVersion", l->seen_version)) {
		(void)snprintf(l->seen_version, sizeof(l->seen_version), "%s",
		    doc_text(lease, "metadata.resourceVersion"));
		l->seen_ms = mono_ms();
	}
	return mono_ms() - l->seen_ms > LEASE_SECONDS * 1000;
}

/* The write fails if the Lease has changed since it was read. */
static int
write_holder(const struct lease *l, json_t *lease, const char *holder,
    struct errtext *et)
{
	const bool is_new = lease == NULL;
	char now[DOC_TIME_MAX];

	if (is_new)
		lease = json_pack("{s:{s:s}}", "metadata", "name", NAME);
	doc_now(now, true);
	doc_set(lease, "spec",
	    json_pack("{s:s, s:i, s:s}", "holderIdentity", holder,
		"leaseDurationSeconds", LEASE_SECONDS, "renewTime", now));
	return kube_call(is_new ? KUBE_CREATE : KUBE_REPLACE,
	    (struct kube_target){KUBE_LEASE, l->space, is_new ? "" : NAME},
	    lease, NULL, et);
}

int
lease_hold(struct lease *l, struct errtext *et)
{
	json_t *lease;
	int error = kube_find(
	    (struct kube_target){KUBE_LEASE, l->space, NAME}, &lease, et);

	if (error < 0)
		return error;
	if (is_free(l, lease))
		return write_holder(l, lease, l->holder, et);
	error = errtext(et, -EEXIST, "pod %s holds the lease",
	    doc_text(lease, "spec.holderIdentity"));
	json_decref(lease);
	return error;
}

void
lease_release(const struct lease *l)
{
	json_t *lease;

	(void)kube_find(
	    (struct kube_target){KUBE_LEASE, l->space, NAME}, &lease, NULL);
	if (doc_is(lease, "spec.holderIdentity", l->holder))
		(void)write_holder(l, lease, "", NULL);
	else
		json_decref(lease);
}

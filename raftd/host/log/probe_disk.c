/*
 * probe_disk.c - postpone a write of the identity until the disk responds.
 */
#include "raftd/host/log/probe_disk.h"

#include "raftd/host/log/log.h"

bool
probe_disk(struct host *h)
{
	struct job *j;

	if (h->log.has_responded)
		return true;
	if (!h->log.is_probing && (j = host_new_job(h, JOB_PROBE)) != NULL) {
		h->log.is_probing = true;
		host_submit_job(h, j);
	}
	return false;
}

void
probe_note_job(struct host *h, const struct job *j)
{
	if (j->kind == JOB_PROBE)
		h->log.is_probing = false;
	if (j->kind == JOB_PROBE || (j->kind == JOB_WRITE && j->error == 0))
		h->log.has_responded = true;
}

void
probe_save_identity(struct host *h)
{
	h->log.is_identity_unsaved = true;
}

void
probe_end_turn(struct host *h)
{
	if (h->log.is_identity_unsaved && !h->broken && probe_disk(h)) {
		h->log.is_identity_unsaved = false;
		host_save_identity(h, &h->identity);
	}
	h->log.has_responded = false;
}

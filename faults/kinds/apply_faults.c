/*
 * apply_faults.c - begin and end faults.  To begin a fault: lock the lab, write
 * the journal, apply the fault, unlock.  To end it: lock the lab, undo the
 * fault, update the journal, unlock.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "faults/kinds/fault.h"
#include "raftctl/lib/base/clock.h"

int
faults_lock(struct lab_faults *s, struct errtext *et)
{
	char path[PATH_MAX];
	int ret;

	s->lock_fd = -1;
	journal_path(&s->lab, "", path);
	if (mkdir(path, 0700) < 0 && errno != EEXIST)
		return errtext(et, -errno, "cannot create '%s': %s", path,
		    strerror(errno));
	journal_path(&s->lab, "LOCK", path);
	s->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (s->lock_fd < 0)
		return errtext(
		    et, -errno, "cannot open '%s': %s", path, strerror(errno));
	while (flock(s->lock_fd, LOCK_EX) < 0)
		if (errno != EINTR) {
			ret = -errno;
			goto fail;
		}
	/* read the lab again, because servers may have been added or removed
	 * since it was opened */
	ret = lab_read_again(&s->lab, et);
	if (ret == 0)
		ret = journal_open(s, kinds, et);
	if (ret == 0)
		return 0;
fail:
	faults_unlock(s);
	return ret;
}

void
faults_unlock(struct lab_faults *s)
{
	if (s->lock_fd >= 0)
		(void)close(s->lock_fd);
	s->lock_fd = -1;
}

static int
parse_fault(const struct lab *lab, struct fault *f, int argc,
    char *const argv[], struct errtext *et)
{
	memset(f, 0, sizeof(*f));
	f->kind = kind_by_name(kinds, argv[0]);
	if (f->kind == NULL)
		return errtext(et, -EINVAL, "no such fault: '%s'", argv[0]);
	return f->kind->parse(lab, f, argc - 1, argv + 1, et);
}

int
fault_check(
    const struct lab *lab, int argc, char *const argv[], struct errtext *et)
{
	struct fault f;

	return parse_fault(lab, &f, argc, argv, et);
}

static int
init_fault(struct lab_faults *s, int argc, char *const argv[], uint64_t for_ms,
    bool is_owned, struct errtext *et)
{
	struct fault *f = &s->fault[s->count];
	char state;
	int ret = parse_fault(&s->lab, f, argc, argv, et);

	if (ret < 0)
		return ret;
	for (unsigned i = 0; f->kind->hits_process && i < s->count; i++)
		if (s->fault[i].kind->hits_process &&
		    s->fault[i].server == f->server)
			return errtext(et, -EBUSY,
			    "server %u already has fault %llu (%s): end that "
			    "fault first",
			    f->server, (unsigned long long)s->fault[i].id,
			    s->fault[i].kind->name);
	if (f->server != 0 && (ret = lab_pid(&s->lab, f->server, &f->target,
				   &f->target_start)) < 0)
		return errtext(et, ret, "server %u is not running", f->server);
	f->id = s->next_id;
	f->same_boot = true;
	f->since_ms = wall_ms();
	f->until_ms = for_ms == 0 ? 0 : f->since_ms + for_ms;
	if (is_owned) {
		f->owner = getpid();
		(void)proc_start(f->owner, &state, &f->owner_start);
	}
	return 0;
}

/*
 * Undo a fault and remove it from the journal.  If the undo function fails, the
 * fault remains in the journal.
 */
static int
undo_fault(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	int ret;

	f->ending = true;
	ret = f->kind->undo(s, f, et);
	if (ret < 0)
		return ret;
	return journal_drop(s, f, et);
}

int
fault_begin(const struct lab *lab, int argc, char *const argv[],
    uint64_t for_ms, bool is_owned, uint64_t *id, struct errtext *et)
{
	static struct lab_faults s;
	struct fault *f;
	int ret;

	s.lab = *lab;
	ret = faults_lock(&s, et);
	if (ret < 0)
		return ret;
	if (s.count == FAULTS_MAX) {
		ret = errtext(et, -EBUSY,
		    "too many active faults: the limit is %d", FAULTS_MAX);
		goto out;
	}
	ret = init_fault(&s, argc, argv, for_ms, is_owned, et);
	if (ret < 0)
		goto out;
	f = &s.fault[s.count++];
	s.next_id++;
	ret = journal_put(&s, f, et);
	if (ret < 0) {
		/* the journal file may exist even though its sync failed, so
		 * delete it */
		(void)journal_drop(&s, f, NULL);
		goto out;
	}
	ret = f->kind->apply(&s, f, et);
	/* apply() has added the data for undo() to the fault, so update the
	 * journal */
	if (ret == 0)
		ret = journal_put(&s, f, et);
	if (ret < 0) {
		(void)undo_fault(&s, f, NULL);
		goto out;
	}
	journal_event(&s, f, 0);
	*id = f->id;
out:
	faults_unlock(&s);
	return ret;
}

static int
end_fault(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	int ret = undo_fault(s, f, et);

	if (ret == 0)
		journal_event(s, f, wall_ms());
	return ret;
}

static bool
matches_filter(const struct fault *f, const struct fault_filter *filter)
{
	if (filter->id != 0 && f->id != filter->id)
		return false;
	if (filter->server != 0 && f->server != filter->server)
		return false;
	if (filter->kind != NULL && strcmp(f->kind->name, filter->kind) != 0)
		return false;
	return filter->owner == 0 || (f->owner == filter->owner &&
					 f->owner_start == filter->owner_start);
}

int
fault_end_all(const struct lab *lab, const struct fault_filter *filter,
    bool sweep, unsigned *ended, struct errtext *et)
{
	static struct lab_faults s;
	int ret, first = 0;

	s.lab = *lab;
	*ended = 0;
	ret = faults_lock(&s, et);
	if (ret < 0)
		return ret;
	/* mark all matching faults first, so that one update of the firewall
	 * rules ends all network faults among them */
	for (unsigned i = 0; i < s.count; i++)
		s.fault[i].ending = matches_filter(&s.fault[i], filter);
	for (int order = 0; order < UNDO_ORDERS; order++)
		for (unsigned i = 0; i < s.count; i++) {
			struct fault *f = &s.fault[i];

			if (!f->ending || (int)f->kind->order != order)
				continue;
			ret = end_fault(&s, f, first == 0 ? et : NULL);
			if (ret == 0)
				++*ended;
			else if (first == 0)
				first = ret;
		}
	if (sweep && first == 0)
		first = net_remove_all(&s, et);
	faults_unlock(&s);
	return first;
}

int
fault_end(const struct lab *lab, uint64_t id, struct errtext *et)
{
	struct fault_filter filter = {.id = id};
	unsigned ended;

	return fault_end_all(lab, &filter, false, &ended, et);
}

int
fault_remove_rules(const struct lab *lab, struct errtext *et)
{
	static struct lab_faults s;

	s.lab = *lab;
	s.lock_fd = -1;
	cpu_remove_groups(lab);
	return net_remove_all(&s, et);
}

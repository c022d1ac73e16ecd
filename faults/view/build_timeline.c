/*
 * build_timeline.c - create the timeline of a lab from its files.
 *
 * A killed server does not log its exit.  The timeline then uses the first
 * available time from this list:
 *
 * - the time of the fault or action that killed the server,
 * - the time when another server lost its connection to the server,
 * - the time of the last line that shows that the server was running.
 */
#include "faults/view/build_timeline.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "faults/lab/lab.h"
#include "faults/view/lab_actions.h"
#include "faults/view/lab_logs.h"
#include "raftctl/lib/base/clock.h"

/*
 * After a pause, a former leader may need this long to notice the new leader.
 */
#define WAKE_MS 1000

/* A closed connection to a server. */
struct closed {
	int64_t at;
	unsigned peer;
};

struct builder {
	struct timeline *s;
	struct actions actions;
	uint32_t group;
	struct closed *closed;
	size_t closed_count;
	uint32_t founders; /* one bit for each initial voter */
	/* state of the server in the log that is being read */
	bool is_up;
	char process
	    [80]; /* field "in" of the group's process; "": first group */
	int64_t opened_at; /* time of its last start; 0: none yet */
	int64_t alive_at;  /* time of the last line that it logged while up */
	int error;
};

static struct timeline_moment *
add_moment(
    struct builder *t, enum timeline_what what, int64_t at, unsigned server)
{
	struct timeline_moment *m = timeline_add(t->s, what, at, server);

	if (m == NULL)
		t->error = -ENOMEM;
	return m;
}

static void
set_text(struct timeline_moment *m, const char *text)
{
	(void)snprintf(m->text, sizeof(m->text), "%s", text);
}

/* ---- logs ---------------------------------------------------------------- */

static void
add_role(struct builder *t, const struct logs_file *l)
{
	static const struct {
		const char *role;
		enum timeline_what what;
	} roles[] = {{"follower", TIMELINE_FOLLOWER},
	    {"precandidate", TIMELINE_PRECANDIDATE},
	    {"candidate", TIMELINE_CANDIDATE}, {"leader", TIMELINE_LEADER}};
	struct timeline_moment *m;
	char role[24] = "";

	(void)logs_field(l->line, "role", role, sizeof(role));
	for (size_t i = 0; i < sizeof(roles) / sizeof(roles[0]); i++) {
		if (strcmp(role, roles[i].role) != 0)
			continue;
		m = add_moment(t, roles[i].what, l->at, l->server);
		if (m == NULL)
			return;
		m->term = logs_number(l->line, "term");
		if (m->what == TIMELINE_FOLLOWER)
			m->peer = (unsigned)logs_number(l->line, "leader");
	}
}

/* Count the IDs in a text such as "1,2,3". */
static unsigned
count_ids(const char *ids)
{
	unsigned count = *ids != '\0';

	for (; *ids != '\0'; ids++)
		count += *ids == ',';
	return count;
}

static void
add_config(struct builder *t, const struct logs_file *l)
{
	struct timeline_moment *m =
	    add_moment(t, TIMELINE_CONFIG, l->at, l->server);
	char voters[64] = "", step[16] = "";

	if (m == NULL)
		return;
	(void)logs_field(l->line, "voters", voters, sizeof(voters));
	(void)logs_field(l->line, "step", step, sizeof(step));
	m->term = logs_number(l->line, "term");
	m->first = logs_number(l->line, "index");
	if (strcmp(step, "enter") == 0)
		(void)snprintf(m->text, sizeof(m->text),
		    "joint configuration: changing the voters to %s", voters);
	else if (count_ids(voters) == logs_number(l->line, "members"))
		(void)snprintf(m->text, sizeof(m->text), "voters: %s", voters);
	else
		(void)snprintf(m->text, sizeof(m->text),
		    "voters: %s (%llu members)", voters,
		    (unsigned long long)logs_number(l->line, "members"));
}

static void
add_closed_link(struct builder *t, const struct logs_file *l)
{
	struct closed *more = t->closed;

	if ((t->closed_count & (t->closed_count - 1)) == 0) {
		more = reallocarray(t->closed,
		    t->closed_count == 0 ? 1 : 2 * t->closed_count,
		    sizeof(*more));
		if (more == NULL) {
			t->error = -ENOMEM;
			return;
		}
		t->closed = more;
	}
	more[t->closed_count++] =
	    (struct closed){l->at, (unsigned)logs_number(l->line, "peer")};
}

/*
 * Add an event for a server that exited without a log message, at time `before`
 * or earlier.  find_end_time() corrects the time later.
 */
static void
add_unknown_end(struct builder *t, unsigned server, int64_t before)
{
	struct timeline_moment *m =
	    add_moment(t, TIMELINE_DOWN, t->alive_at, server);

	if (m == NULL)
		return;
	/* find_end_time() needs the latest possible time of the exit, and the
	 * time when the process started */
	m->until = before;
	m->first = (uint64_t)t->opened_at;
	set_text(m, "exited");
}

static void
add_start(struct builder *t, const struct logs_file *l)
{
	if (t->is_up)
		add_unknown_end(t, l->server, l->at);
	/* An initial voter begins with the member list in its Raft log.  A
	 * server that joins later begins with an empty log. */
	if (t->opened_at == 0 && logs_number(l->line, "last") > 0)
		t->founders |= 1u << l->server;
	t->is_up = true;
	t->process[0] = '\0';
	(void)logs_field(l->line, "in", t->process, sizeof(t->process));
	t->opened_at = t->alive_at = l->at;
	(void)add_moment(t, TIMELINE_UP, l->at, l->server);
}

/*
 * Return true if a server logs this event only after "open".  Any other event,
 * such as "snapshot_open", may come from the next process that is starting.
 */
static bool
proves_running(const char *event)
{
	static const char *const events[] = {"role", "vote", "change",
	    "replaced", "snapshot", "snapshot_install", "stopping"};

	for (size_t i = 0; i < sizeof(events) / sizeof(events[0]); i++)
		if (strcmp(event, events[i]) == 0)
			return true;
	return strncmp(event, "link.", 5) == 0;
}

/*
 * Read a line that may show whether a process is running.  Each group has its
 * own process, and all processes of a server write to the same log.
 */
static void
read_process_line(
    struct builder *t, const struct logs_file *l, const char *event)
{
	char process[sizeof(t->process)] = "";
	struct timeline_moment *m;

	(void)logs_field(l->line, "in", process, sizeof(process));
	if (!t->is_up || strcmp(process, t->process) != 0)
		return;
	if (proves_running(event))
		t->alive_at = l->at;
	if (strcmp(event, "link.gone") == 0) {
		add_closed_link(t, l);
	} else if (strcmp(event, "stopped") == 0) {
		t->is_up = false;
		if ((m = add_moment(t, TIMELINE_DOWN, l->at, l->server)) !=
		    NULL)
			set_text(m, "stopped");
	}
}

static void
read_line(struct builder *t, const struct logs_file *l)
{
	struct timeline_moment *m;
	char event[32];

	if (!logs_field(l->line, "event", event, sizeof(event)))
		return;
	read_process_line(t, l, event);
	if (logs_number(l->line, "group") != t->group)
		return;
	if (strcmp(event, "open") == 0) {
		add_start(t, l);
	} else if (strcmp(event, "role") == 0) {
		add_role(t, l);
	} else if (strcmp(event, "change") == 0) {
		add_config(t, l);
	} else if (strcmp(event, "vote") == 0) {
		if ((m = add_moment(t, TIMELINE_VOTE, l->at, l->server)) ==
		    NULL)
			return;
		m->peer = (unsigned)logs_number(l->line, "to");
		m->term = logs_number(l->line, "term");
	} else if (strcmp(event, "replaced") == 0) {
		if ((m = add_moment(t, TIMELINE_REPLACED, l->at, l->server)) ==
		    NULL)
			return;
		m->peer = (unsigned)logs_number(l->line, "by");
		m->term = logs_number(l->line, "term");
		m->first = logs_number(l->line, "first");
		m->last = logs_number(l->line, "last");
	} else if (strcmp(event, "snapshot_install") == 0) {
		if ((m = add_moment(t, TIMELINE_SNAPSHOT, l->at, l->server)) ==
		    NULL)
			return;
		m->term = logs_number(l->line, "term");
		m->last = logs_number(l->line, "index");
	}
}

/* Read the log of a server, and return the time of its last line. */
static int64_t
read_log(struct builder *t, const struct lab *lab, unsigned server)
{
	struct logs_file l;
	uint64_t start;
	int64_t last = 0;
	pid_t pid;

	if (logs_open(&l, lab->dir, server) < 0)
		return 0;
	t->is_up = false;
	t->opened_at = 0;
	while (t->error == 0 && logs_next(&l, &t->actions, false) > 0) {
		read_line(t, &l);
		last = l.at;
	}
	if (t->is_up && lab_pid(lab, server, &pid, &start) < 0)
		add_unknown_end(t, server, ACTIONS_OPEN);
	logs_close(&l);
	return last;
}

/* ---- ends ---------------------------------------------------------------- */

static const struct {
	const char *kind, *text;
} endings[] = {{"kill", "was killed"}, {"stop", "was stopped"},
    {"powerloss", "lost power"}, {"torn", "lost power"}};

static void
find_end_time(const struct builder *t, struct timeline_moment *m)
{
	int64_t after = m->at, before = m->until, opened = (int64_t)m->first;

	m->first = 0;
	for (size_t i = 0; i < t->closed_count; i++)
		if (t->closed[i].peer == m->server &&
		    t->closed[i].at >= after && t->closed[i].at <= before &&
		    (m->at == after || t->closed[i].at < m->at))
			m->at = t->closed[i].at;
	for (size_t i = 0; i < t->actions.count; i++) {
		const struct actions_fault *f = &t->actions.fault[i];

		for (size_t k = 0; k < sizeof(endings) / sizeof(endings[0]);
		     k++)
			if (f->server == m->server && f->since >= opened &&
			    f->since <= before &&
			    (strcmp(f->kind, endings[k].kind) == 0 ||
				strstr(f->detail, endings[k].kind) != NULL)) {
				/* The kill is recorded before the signal is
				 * sent, so the server may log a little more. */
				m->at = f->since > after ? f->since : after;
				set_text(m, endings[k].text);
				return;
			}
	}
}

/* ---- ends of states ------------------------------------------------------ */

/* Set the end of each state to the beginning of the server's next state. */
static void
end_states(struct timeline *s)
{
	struct timeline_moment *now[LAB_SERVERS_MAX + 1] = {NULL};

	for (size_t i = 0; i < s->count; i++) {
		struct timeline_moment *m = &s->moment[i];

		if (m->what > TIMELINE_DOWN)
			continue;
		if (now[m->server] != NULL)
			now[m->server]->until = m->at;
		m->until = TIMELINE_OPEN;
		now[m->server] = m;
	}
}

static bool
is_pause(const struct actions_fault *f, unsigned server)
{
	return f->server == server && strcmp(f->kind, "pause") == 0;
}

/*
 * Return true if a fault such as "isolate 2" or "partition 2|1,3" separates the
 * server from the majority.
 */
static bool
is_cut_off(const struct actions_fault *f, unsigned server, unsigned servers)
{
	unsigned side = 0, count = 0;
	const char *p = f->detail;
	char *end;

	if (strcmp(f->kind, "isolate") == 0)
		return strtoul(p, NULL, 10) == server;
	if (strcmp(f->kind, "partition") != 0)
		return false;
	for (bool is_here = false;; p = end + 1) {
		is_here = strtoul(p, &end, 10) == server || is_here;
		count++;
		if (*end == ',' && end > p)
			continue;
		if (is_here)
			side = count;
		if (*end != '|' || end == p)
			return side > 0 && side * 2 <= servers;
		is_here = false;
		count = 0;
	}
}

/* Return the first election of a new leader after s->moment[i], or NULL. */
static const struct timeline_moment *
find_next_leader(const struct timeline *s, size_t i)
{
	for (size_t k = i + 1; k < s->count; k++)
		if (s->moment[k].what == TIMELINE_LEADER &&
		    s->moment[k].term > s->moment[i].term)
			return &s->moment[k];
	return NULL;
}

/*
 * Return the time when a leader was lost.  This is the earliest of these times:
 *
 * - the leader exited, was paused or stepped down,
 * - the leader was separated from the majority,
 * - the next leader stopped following this leader.
 */
static int64_t
find_loss(const struct builder *t, size_t i, const struct timeline_moment *next,
    char *why, size_t size)
{
	const struct timeline_moment *m = &t->s->moment[i], *k;
	int64_t at = m->until, unseen = TIMELINE_OPEN;

	for (k = m + 1; k < t->s->moment + t->s->count && k->at <= at; k++)
		if (k->what == TIMELINE_DOWN && k->server == m->server &&
		    k->at == at)
			(void)snprintf(why, size, "%s", k->text);
	if (next == NULL)
		return at;
	at = next->at < at ? next->at : at;
	for (k = m + 1; k < next; k++)
		if (k->what == TIMELINE_FOLLOWER && k->server == next->server &&
		    k->peer == m->server)
			unseen = k->until;
	at = unseen < at ? unseen : at;
	for (size_t p = 0; p < t->actions.count; p++) {
		const struct actions_fault *f = &t->actions.fault[p];

		if (f->since < m->at || f->since > at ||
		    (f->until != ACTIONS_OPEN && at > f->until + WAKE_MS))
			continue;
		if (is_pause(f, m->server)) {
			(void)snprintf(why, size, "was paused");
			return f->since;
		}
		if (is_cut_off(f, m->server, t->s->servers)) {
			(void)snprintf(why, size,
			    "was cut off from the majority (%s %.100s)",
			    f->kind, f->detail);
			return f->since;
		}
	}
	return at;
}

/*
 * Return a fault that was active at time `at` and that affects the network or
 * this server.  Return NULL if no such fault exists.
 */
static const struct actions_fault *
fault_at(const struct actions *p, unsigned server, int64_t at)
{
	const struct actions_fault *found = NULL;

	for (size_t i = 0; i < p->count; i++)
		if (p->fault[i].since <= at && p->fault[i].until >= at &&
		    (p->fault[i].server == 0 || p->fault[i].server == server))
			found = &p->fault[i];
	return found;
}

static void
add_lost_leader(struct builder *t, size_t i)
{
	const struct timeline_moment *next = find_next_leader(t->s, i);
	struct timeline_moment was = t->s->moment[i], *m;
	const struct actions_fault *f;
	char why[200] = "";
	int64_t at = find_loss(t, i, next, why, sizeof(why));
	unsigned peer = next != NULL ? next->server : 0;
	int64_t until = next != NULL ? next->at : TIMELINE_OPEN;
	size_t len;

	if (at == TIMELINE_OPEN ||
	    (m = add_moment(t, TIMELINE_LOST, at, was.server)) == NULL)
		return;
	m->term = was.term;
	m->peer = peer;
	m->until = until;
	f = fault_at(&t->actions, was.server, at);
	len = (size_t)snprintf(
	    m->text, sizeof(m->text), "LEADER LOST: server %u ", was.server);
	if (why[0] != '\0')
		len += (size_t)snprintf(
		    m->text + len, sizeof(m->text) - len, "%s", why);
	else if (f != NULL)
		len += (size_t)snprintf(m->text + len, sizeof(m->text) - len,
		    "lost its leadership during the fault '%s %.60s'", f->kind,
		    f->detail);
	else
		len += (size_t)snprintf(m->text + len, sizeof(m->text) - len,
		    "lost its leadership");
	if (peer != 0)
		(void)snprintf(m->text + len, sizeof(m->text) - len,
		    "; server %u became leader %.3f s later", peer,
		    (double)(until - at) / 1e3);
	else
		(void)snprintf(m->text + len, sizeof(m->text) - len,
		    "; no new leader was elected");
}

/* ---- the lab ------------------------------------------------------------- */

static void
add_faults(struct builder *t)
{
	for (size_t i = 0; i < t->actions.count; i++) {
		const struct actions_fault *f = &t->actions.fault[i];
		struct timeline_moment *m =
		    add_moment(t, TIMELINE_FAULT, f->since, f->server);

		if (m == NULL)
			return;
		m->until = f->until == ACTIONS_OPEN ? TIMELINE_OPEN : f->until;
		(void)snprintf(m->text, sizeof(m->text), "%s %s %s",
		    f->by_hand ? "raftlab" : "fault:", f->kind, f->detail);
	}
}

/* Add an event that lists the initial voters. */
static void
add_first_voters(struct builder *t)
{
	char ids[3 * LAB_SERVERS_MAX + 1] = "";
	struct timeline_moment *m;
	size_t len = 0;

	for (unsigned id = 1; id <= LAB_SERVERS_MAX; id++)
		if ((t->founders & 1u << id) != 0)
			len += (size_t)snprintf(ids + len, sizeof(ids) - len,
			    "%s%u", len > 0 ? "," : "", id);
	if (len > 0 &&
	    (m = add_moment(t, TIMELINE_CONFIG, t->s->begin, 0)) != NULL)
		(void)snprintf(m->text, sizeof(m->text), "voters: %s", ids);
}

static int
read_lab(struct builder *t, const struct lab *lab, struct errtext *et)
{
	struct timeline *s = t->s;
	bool is_running = false;
	uint64_t start;
	size_t count;
	pid_t pid;

	for (unsigned id = 1; id <= lab->count; id++) {
		int64_t last = read_log(t, lab, id);

		s->end = last > s->end ? last : s->end;
		is_running = is_running || lab_pid(lab, id, &pid, &start) == 0;
	}
	for (size_t i = 0; i < s->count; i++)
		if (s->moment[i].what == TIMELINE_DOWN &&
		    s->moment[i].first != 0)
			find_end_time(t, &s->moment[i]);
	if (t->error == 0 && s->count == 0)
		return errtext(et, -ENOENT,
		    "the logs in '%s' contain nothing about group %u", lab->dir,
		    t->group);
	add_faults(t);
	for (size_t i = 0; i < t->actions.count; i++)
		if (t->actions.fault[i].until != ACTIONS_OPEN &&
		    t->actions.fault[i].until > s->end)
			s->end = t->actions.fault[i].until;
	if (is_running)
		s->end = (int64_t)wall_ms();
	timeline_sort(s);
	/* Omit the server exits caused by `raftlab down`. */
	if (t->actions.down_at > s->moment[0].at) {
		s->end = t->actions.down_at;
		while (s->moment[s->count - 1].at > s->end)
			s->count--;
	}
	end_states(s);
	count = s->count;
	for (size_t i = 0; i < count && t->error == 0; i++)
		if (s->moment[i].what == TIMELINE_LEADER)
			add_lost_leader(t, i);
	if (t->error != 0)
		return t->error;
	s->begin = s->since = s->moment[0].at;
	if (t->group == 1)
		add_first_voters(t);
	(void)add_moment(t, TIMELINE_END, s->end, 0);
	timeline_sort(s);
	return t->error;
}

int
build_timeline(
    struct timeline *s, const char *dir, uint32_t group, struct errtext *et)
{
	struct builder t = {.s = s, .group = group};
	struct lab *lab = calloc(1, sizeof(*lab));
	int ret;

	if (lab == NULL)
		return -ENOMEM;
	if ((ret = lab_open(lab, dir, et)) == 0 &&
	    (ret = actions_read(&t.actions, dir, et)) == 0)
		ret = read_lab(&t, lab, et);
	actions_release(&t.actions);
	free(t.closed);
	free(lab);
	return ret;
}

/*
 * timeline.c - create, save and read timelines.
 */
#include "faults/view/timeline.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "faults/view/build_timeline.h"

static const char *const event_name[TIMELINE_WHATS] = {
    [TIMELINE_UP] = "up",
    [TIMELINE_FOLLOWER] = "follower",
    [TIMELINE_PRECANDIDATE] = "precandidate",
    [TIMELINE_CANDIDATE] = "candidate",
    [TIMELINE_LEADER] = "leader",
    [TIMELINE_DOWN] = "down",
    [TIMELINE_VOTE] = "vote",
    [TIMELINE_CONFIG] = "config",
    [TIMELINE_REPLACED] = "replaced",
    [TIMELINE_SNAPSHOT] = "snapshot",
    [TIMELINE_FAULT] = "fault",
    [TIMELINE_LOST] = "lost",
    [TIMELINE_OUTAGE] = "outage",
    [TIMELINE_OMITTED] = "omitted",
    [TIMELINE_END] = "end",
};

struct timeline_moment *
timeline_add(
    struct timeline *s, enum timeline_what what, int64_t at, unsigned server)
{
	struct timeline_moment *m;

	/* Double the size whenever the count is a power of two. */
	if ((s->count & (s->count - 1)) == 0) {
		m = reallocarray(
		    s->moment, s->count == 0 ? 1 : 2 * s->count, sizeof(*m));
		if (m == NULL)
			return NULL;
		s->moment = m;
	}
	m = &s->moment[s->count++];
	memset(m, 0, sizeof(*m));
	m->order = s->count;
	m->what = what;
	m->at = m->until = at;
	m->server = server;
	if (server > s->servers)
		s->servers = server;
	return m;
}

/* Return the rank of an event among the events of the same millisecond. */
static unsigned
rank_of(const struct timeline_moment *m)
{
	/* causes come before effects */
	if (m->what == TIMELINE_FAULT)
		return 0;
	/* The states of a server share a rank, to keep their logged order. */
	return 1 + m->server * TIMELINE_WHATS +
	       (m->what <= TIMELINE_DOWN ? 0 : m->what);
}

static int
by_time(const void *a, const void *b)
{
	const struct timeline_moment *x = a, *y = b;

	if (x->at != y->at)
		return x->at < y->at ? -1 : 1;
	if (rank_of(x) != rank_of(y))
		return rank_of(x) < rank_of(y) ? -1 : 1;
	return x->order < y->order ? -1 : x->order > y->order;
}

void
timeline_sort(struct timeline *s)
{
	if (s->count > 0)
		qsort(s->moment, s->count, sizeof(s->moment[0]), by_time);
}

void
timeline_release(struct timeline *s)
{
	free(s->moment);
	memset(s, 0, sizeof(*s));
}

int64_t
timeline_until(const struct timeline *s, const struct timeline_moment *m)
{
	return m->until < s->end ? m->until : s->end;
}

int64_t
timeline_leader_end(
    const struct timeline *s, const struct timeline_moment *elected)
{
	for (const struct timeline_moment *m = elected + 1;
	     m < s->moment + s->count; m++)
		if ((m->what == TIMELINE_LOST && m->term >= elected->term) ||
		    (m->what == TIMELINE_LEADER && m->term > elected->term))
			return m->at;
	return TIMELINE_OPEN;
}

int
timeline_omit(struct timeline *s, int64_t since)
{
	const struct timeline_moment *config = NULL;
	struct timeline_moment *m;
	size_t kept = 0;

	if (since <= s->since)
		return 0;
	/* A configuration has no end: it is valid until the next one. */
	for (size_t i = 0; i < s->count && s->moment[i].at <= since; i++)
		if (s->moment[i].what == TIMELINE_CONFIG)
			config = &s->moment[i];
	for (size_t i = 0; i < s->count; i++) {
		m = &s->moment[i];
		if (m->what != TIMELINE_OMITTED &&
		    (m->at >= since || m->until > since || m == config))
			s->moment[kept++] = *m;
	}
	s->count = kept;
	if ((m = timeline_add(s, TIMELINE_OMITTED, s->begin, 0)) == NULL)
		return -ENOMEM;
	m->until = s->since = since;
	timeline_sort(s);
	return 0;
}

/* ---- words --------------------------------------------------------------- */

void
timeline_describe(const struct timeline_moment *m, char *text, size_t size)
{
	unsigned long long term = m->term, first = m->first, last = m->last;

	switch (m->what) {
	case TIMELINE_UP:
		(void)snprintf(text, size, "started");
		break;
	case TIMELINE_DOWN:
	case TIMELINE_FAULT:
	case TIMELINE_LOST:
	case TIMELINE_CONFIG:
		(void)snprintf(text, size, "%s", m->text);
		break;
	case TIMELINE_FOLLOWER:
		if (m->peer == 0)
			(void)snprintf(text, size,
			    "became follower; the leader is unknown");
		else
			(void)snprintf(text, size,
			    "became follower of server %u in term %llu",
			    m->peer, term);
		break;
	case TIMELINE_PRECANDIDATE:
		(void)snprintf(
		    text, size, "became pre-candidate: asked for pre-votes");
		break;
	case TIMELINE_CANDIDATE:
		(void)snprintf(
		    text, size, "became candidate in term %llu", term);
		break;
	case TIMELINE_LEADER:
		(void)snprintf(text, size, "became leader in term %llu", term);
		break;
	case TIMELINE_VOTE:
		if (m->peer == m->server)
			(void)snprintf(
			    text, size, "voted for itself in term %llu", term);
		else
			(void)snprintf(text, size,
			    "voted for server %u in term %llu", m->peer, term);
		break;
	case TIMELINE_REPLACED:
		(void)snprintf(text, size,
		    "replaced entries %llu to %llu with those of leader %u",
		    first, last, m->peer);
		break;
	case TIMELINE_SNAPSHOT:
		(void)snprintf(text, size,
		    "installed a snapshot from the leader, up to entry %llu",
		    last);
		break;
	case TIMELINE_OUTAGE:
		(void)snprintf(text, size,
		    "clients: no successful write for %.3f s",
		    (double)(m->until - m->at) / 1e3);
		break;
	case TIMELINE_OMITTED:
		(void)snprintf(text, size,
		    "events that ended in the first %.3f s are omitted",
		    (double)(m->until - m->at) / 1e3);
		break;
	case TIMELINE_END:
	case TIMELINE_WHATS:
		(void)snprintf(text, size, "end of the recording");
		break;
	}
}

/* ---- files --------------------------------------------------------------- */

static json_t *
number_or_null(uint64_t n)
{
	return n == 0 ? json_null() : json_integer((json_int_t)n);
}

int
timeline_save(const struct timeline *s, FILE *to)
{
	for (size_t i = 0; i < s->count; i++) {
		const struct timeline_moment *m = &s->moment[i];
		char text[256];
		json_t *j;

		timeline_describe(m, text, sizeof(text));
		j = json_pack("{s:I,s:o,s:s,s:o,s:o,s:o,s:o,s:o,s:s}", "at",
		    (json_int_t)m->at, "until",
		    m->until == TIMELINE_OPEN ? json_null()
					      : json_integer(m->until),
		    "event", event_name[m->what], "server",
		    number_or_null(m->server), "peer", number_or_null(m->peer),
		    "term", number_or_null(m->term), "first",
		    number_or_null(m->first), "last", number_or_null(m->last),
		    "text", text);
		if (j == NULL)
			return -ENOMEM;
		(void)json_dumpf(j, to, JSON_COMPACT);
		(void)fputc('\n', to);
		json_decref(j);
	}
	return ferror(to) ? -EIO : 0;
}

static uint64_t
get_number(const json_t *j, const char *key, uint64_t max)
{
	json_int_t n = json_integer_value(json_object_get(j, key));

	return n < 0 || (uint64_t)n > max ? 0 : (uint64_t)n;
}

/* Highest server ID that a saved timeline may contain. */
#define SERVERS_MAX 64

static int
add_line(struct timeline *s, const json_t *j)
{
	const char *event = json_string_value(json_object_get(j, "event"));
	const char *text = json_string_value(json_object_get(j, "text"));
	const json_t *until = json_object_get(j, "until");
	int64_t at = (int64_t)get_number(j, "at", INT64_MAX / 2);
	struct timeline_moment *m;
	int what = 0;

	if (event == NULL || text == NULL || at == 0)
		return -EBADMSG;
	while (what < TIMELINE_WHATS && strcmp(event_name[what], event) != 0)
		what++;
	/* Ignore unknown events, because later versions may write them. */
	if (what == TIMELINE_WHATS)
		return 0;
	m = timeline_add(s, (enum timeline_what)what, at,
	    (unsigned)get_number(j, "server", SERVERS_MAX));
	if (m == NULL)
		return -ENOMEM;
	m->until = json_is_integer(until)
		       ? (int64_t)get_number(j, "until", INT64_MAX / 2)
		       : TIMELINE_OPEN;
	if (m->until < at)
		return -EBADMSG;
	m->peer = (unsigned)get_number(j, "peer", SERVERS_MAX);
	m->term = get_number(j, "term", UINT64_MAX);
	m->first = get_number(j, "first", UINT64_MAX);
	m->last = get_number(j, "last", UINT64_MAX);
	(void)snprintf(m->text, sizeof(m->text), "%s", text);
	if (m->what == TIMELINE_END)
		s->end = at;
	if (m->what == TIMELINE_OMITTED)
		s->since = m->until;
	return 0;
}

static int
load_file(struct timeline *s, const char *path, struct errtext *et)
{
	FILE *f = fopen(path, "re");
	unsigned number = 0;
	char *line = NULL;
	size_t cap = 0;
	int ret = 0;
	json_t *j;

	if (f == NULL)
		return errtext(
		    et, -errno, "cannot open '%s': %s", path, strerror(errno));
	while (ret == 0 && getline(&line, &cap, f) > 0) {
		number++;
		j = json_loads(line, 0, NULL);
		ret = add_line(s, j);
		json_decref(j);
	}
	free(line);
	(void)fclose(f);
	if (ret < 0)
		return errtext(et, ret,
		    "'%s', line %u: not an event from 'raftlab timeline -j'",
		    path, number);
	if (s->count == 0 || s->end == 0)
		return errtext(et, -EBADMSG,
		    "'%s' is not the output of 'raftlab timeline -j'", path);
	timeline_sort(s);
	s->begin = s->moment[0].at;
	if (s->since < s->begin || s->since > s->end)
		s->since = s->begin;
	return 0;
}

int
timeline_read(
    struct timeline *s, const char *path, uint32_t group, struct errtext *et)
{
	struct stat st;
	size_t len = strlen(path);
	int ret;

	memset(s, 0, sizeof(*s));
	while (len > 1 && path[len - 1] == '/')
		len--;
	(void)snprintf(s->name, sizeof(s->name), "%.*s", (int)len, path);
	if (stat(path, &st) < 0)
		return errtext(
		    et, -errno, "cannot open '%s': %s", path, strerror(errno));
	ret = S_ISDIR(st.st_mode) ? build_timeline(s, path, group, et)
				  : load_file(s, path, et);
	if (ret < 0)
		timeline_release(s);
	return ret;
}

/* ---- clients ------------------------------------------------------------- */

static int
add_outages(struct timeline *s, const json_t *j)
{
	double began = json_number_value(json_object_get(j, "began_ms"));
	const json_t *o;
	size_t i;

	json_array_foreach(json_object_get(j, "outages"), i, o)
	{
		double t = json_number_value(json_object_get(o, "t"));
		double ms = json_number_value(json_object_get(o, "ms"));
		double at = began + t * 1e3;
		struct timeline_moment *m;

		if (!(at >= (double)s->begin && at <= (double)s->end) ||
		    !(ms >= 0 && ms < 1e12))
			continue;
		m = timeline_add(s, TIMELINE_OUTAGE, (int64_t)at, 0);
		if (m == NULL)
			return -ENOMEM;
		m->until = m->at + (int64_t)ms;
	}
	return 0;
}

int
timeline_clients(struct timeline *s, const char *path, struct errtext *et)
{
	FILE *f = fopen(path, "re");
	int ret = 0, results = 0;
	json_error_t why;
	json_t *j;

	if (f == NULL)
		return errtext(
		    et, -errno, "cannot open '%s': %s", path, strerror(errno));
	while (ret == 0 &&
	       (j = json_loadf(f, JSON_DISABLE_EOF_CHECK, &why)) != NULL) {
		if (!json_is_array(json_object_get(j, "outages")) ||
		    !json_is_number(json_object_get(j, "began_ms")))
			ret = -EBADMSG;
		else
			ret = add_outages(s, j);
		results++;
		json_decref(j);
	}
	if (ret == 0 && (results == 0 || !feof(f)))
		ret = -EBADMSG;
	(void)fclose(f);
	if (ret == -EBADMSG)
		return errtext(et, ret,
		    "'%s' is not the output of 'loadgen run -j'", path);
	timeline_sort(s);
	return ret < 0 ? ret : results;
}

/*
 * job_keys.c - the keys in which a queue stores its jobs.
 */
#include "raftctl/lib/records/job_keys.h"

#include <assert.h>

#define DIGITS_MAX 20

static const char *const parts[] = {
    [JOB_PART_OPEN] = "open/",
    [JOB_PART_TAKEN] = "taken/",
    [JOB_PART_ATTEMPTS] = "attempts/",
    [JOB_PART_FAILED] = "failed/",
};

static char *
copy_bytes(char *to, const void *from, size_t len)
{
	if (len > 0)
		memcpy(to, from, len);
	return to + len;
}

static char *
copy_text(char *to, const char *text)
{
	return copy_bytes(to, text, strlen(text));
}

/* ---- keys ---------------------------------------------------------------- */

bool
job_key_is_name(struct mp_span s)
{
	return s.len > 0 && s.len <= JOB_NAME_MAX &&
	       memchr(s.p, '\0', s.len) == NULL;
}

/* Move "jobs/QUEUE/" from the beginning of *s to *queue, or return false. */
static bool
skip_queue(struct mp_span *s, struct mp_span *queue)
{
	struct mp_span rest = *s;
	const uint8_t *slash;

	if (!mp_span_skip(&rest, JOBS_PREFIX))
		return false;
	slash = memchr(rest.p, '/', rest.len);
	if (slash == NULL ||
	    !job_key_is_name(mp_span(rest.p, (size_t)(slash - rest.p))))
		return false;
	*queue = mp_span(s->p, (size_t)(slash + 1 - s->p));
	*s = mp_span(slash + 1, s->len - queue->len);
	return true;
}

bool
job_key_is_queue(struct mp_span s)
{
	struct mp_span queue;

	return skip_queue(&s, &queue) && s.len == 0;
}

bool
job_key_read_topic(struct mp_span topic, struct mp_span *queue)
{
	return skip_queue(&topic, queue) && mp_span_eq(topic, "open");
}

bool
job_key_read(struct mp_span key, struct job_name *name, enum job_part *part)
{
	if (!skip_queue(&key, &name->queue))
		return false;
	for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
		if (mp_span_skip(&key, parts[i])) {
			*part = (enum job_part)i;
			name->id = key;
			return job_key_is_name(key);
		}
	return false;
}

bool
job_key_read_result(struct mp_span key, struct job_name *name)
{
	if (!skip_queue(&key, &name->queue) || !mp_span_skip(&key, "done/"))
		return false;
	name->id = key;
	return job_key_is_name(key);
}

struct mp_span
job_key_write(struct job_name name, enum job_part part, char key[JOB_KEY_MAX])
{
	char *p = key;

	assert(name.queue.len <= JOBS_PREFIX_LEN + JOB_NAME_MAX + 1);
	assert(name.id.len <= JOB_NAME_MAX);
	p = copy_bytes(p, name.queue.p, name.queue.len);
	p = copy_text(p, parts[part]);
	p = copy_bytes(p, name.id.p, name.id.len);
	*p = '\0';
	return mp_span(key, (size_t)(p - key));
}

/* ---- attempts ------------------------------------------------------------ */

static const struct {
	const char *name;
	size_t at;
} fields[] = {
    {"\"attempts\":", offsetof(struct job_attempts, count)},
    {"\"status\":", offsetof(struct job_attempts, status)},
    {"\"limit\":", offsetof(struct job_attempts, limit)},
    {"\"worker_limit\":", offsetof(struct job_attempts, worker_limit)},
    {"\"added\":", offsetof(struct job_attempts, added)},
    {"\"started\":", offsetof(struct job_attempts, started)},
    {"\"ended\":", offsetof(struct job_attempts, ended)},
    {"\"due\":", offsetof(struct job_attempts, due)},
};
#define FIELDS (sizeof(fields) / sizeof(fields[0]))
static_assert(
    FIELDS * (sizeof("\"worker_limit\":") + DIGITS_MAX) <= JOB_ATTEMPTS_LEN_MAX,
    "room for all fields");

/* Read the digits at the beginning of a text.  A larger number becomes 2^53. */
static uint64_t
read_digits(struct mp_span s)
{
	const uint64_t max = UINT64_C(1) << 53;
	uint64_t n = 0;

	(void)mp_span_skip(&s, " ");
	for (size_t i = 0; i < s.len && s.p[i] >= '0' && s.p[i] <= '9'; i++) {
		n = n * 10 + (uint64_t)(s.p[i] - '0');
		if (n > max)
			return max;
	}
	return n;
}

struct job_attempts
job_attempts_read(struct mp_span text)
{
	struct job_attempts a = {0};

	if (text.len > JOB_ATTEMPTS_LEN_MAX)
		text.len = JOB_ATTEMPTS_LEN_MAX;
	for (size_t at = 0; at < text.len; at++)
		for (size_t i = 0; i < FIELDS && text.p[at] == '"'; i++) {
			struct mp_span s = mp_span(text.p + at, text.len - at);
			uint64_t n;

			if (!mp_span_skip(&s, fields[i].name))
				continue;
			n = read_digits(s);
			memcpy((char *)&a + fields[i].at, &n, sizeof(n));
		}
	return a;
}

static char *
copy_number(char *to, uint64_t n)
{
	char digits[DIGITS_MAX];
	size_t at = sizeof(digits);

	for (; n > 0; n /= 10)
		digits[--at] = (char)('0' + n % 10);
	return copy_bytes(to, digits + at, sizeof(digits) - at);
}

struct mp_span
job_attempts_write(
    const struct job_attempts *a, char text[JOB_ATTEMPTS_LEN_MAX])
{
	char *p = copy_text(text, "{");

	for (size_t i = 0; i < FIELDS; i++) {
		uint64_t n;

		memcpy(&n, (const char *)a + fields[i].at, sizeof(n));
		if (n == 0)
			continue;
		p = copy_text(p, p == text + 1 ? "" : ",");
		p = copy_number(copy_text(p, fields[i].name), n);
	}
	return mp_span(text, (size_t)(copy_text(p, "}") - text));
}

uint64_t
job_attempts_limit(const struct job_attempts *a, uint64_t usual, bool overrides)
{
	if (a->limit != 0)
		return a->limit;
	return a->worker_limit == 0 || overrides ? usual : a->worker_limit;
}

void
job_attempts_begin(struct job_attempts *a, uint64_t usual, uint64_t now)
{
	if (a->limit == 0 && a->worker_limit == 0)
		a->worker_limit = usual;
	a->count++;
	a->started = now;
	a->status = a->ended = a->due = 0;
}

void
job_attempts_undo(struct job_attempts *a)
{
	if (a->count > 0)
		a->count--;
	if (a->count == 0)
		a->worker_limit = 0;
	a->started = 0;
}

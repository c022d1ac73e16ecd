/*
 * merge_metrics.c - one page with the metrics of all groups of a server.
 */
#include "raftd/server/monitor/merge_metrics.h"

#include <stdlib.h>
#include <string.h>

#define FAMILIES_MAX 512
#define UP "raftd_group_up"

/* The HELP and TYPE lines of a metric, followed by all its samples. */
struct family {
	const char *name;
	size_t len;
	struct mp_buf text;
};

struct merge {
	struct family family[FAMILIES_MAX];
	unsigned count;
};

static struct family *
find_family(struct merge *m, const char *name, size_t len, bool *is_new)
{
	struct family *f;

	*is_new = false;
	for (unsigned i = 0; i < m->count; i++)
		if (m->family[i].len == len &&
		    memcmp(m->family[i].name, name, len) == 0)
			return &m->family[i];
	if (m->count == FAMILIES_MAX)
		return NULL;
	*is_new = true;
	f = &m->family[m->count++];
	*f = (struct family){.name = name, .len = len};
	mp_buf_init(&f->text);
	return f;
}

static void
put_text(struct mp_buf *b, const char *text)
{
	mp_put_raw(b, text, strlen(text));
}

/*
 * Append a sample, NAME{LABELS} VALUE, with the group as its first label.  A
 * sample that describes another group has that label already.
 */
static void
put_sample(struct mp_buf *b, const char *line, size_t len, const char *group)
{
	size_t name = strcspn(line, "{ ");

	if (name >= len)
		return;
	if (strncmp(line + name, "{group=", strlen("{group=")) == 0) {
		mp_put_raw(b, line, len + 1);
		return;
	}
	mp_put_raw(b, line, name);
	put_text(b, "{group=\"");
	put_text(b, group);
	put_text(b, line[name] == '{' ? "\"," : "\"}");
	name += line[name] == '{';
	mp_put_raw(b, line + name, len - name);
	mp_put_raw(b, "\n", 1);
}

static void
merge_part(struct merge *m, const struct group_page *p)
{
	static const char help[] = "# HELP ";
	const char *line = (const char *)p->text.data, *end, *name;
	struct family *f = NULL;
	bool is_new = false;

	for (; line != NULL && *line != '\0'; line = end + 1) {
		end = strchr(line, '\n');
		if (end == NULL)
			return;
		if (strncmp(line, help, strlen(help)) == 0) {
			name = line + strlen(help);
			f = find_family(m, name, strcspn(name, " \n"), &is_new);
		}
		if (f == NULL)
			continue;
		if (*line != '#')
			put_sample(
			    &f->text, line, (size_t)(end - line), p->name);
		else if (is_new)
			mp_put_raw(&f->text, line, (size_t)(end - line) + 1);
	}
}

void
group_up_begin(struct mp_buf *b)
{
	put_text(b, "# HELP " UP " 1 if the replica runs and responds.\n"
		    "# TYPE " UP " gauge\n");
}

void
group_up_put(struct mp_buf *b, const char *group, bool is_up)
{
	put_text(b, UP "{group=\"");
	put_text(b, group);
	put_text(b, is_up ? "\"} 1\n" : "\"} 0\n");
}

void
merge_metrics(const struct group_page *p, unsigned count, struct mp_buf *out)
{
	struct merge *m = calloc(1, sizeof(*m));

	if (m == NULL) {
		out->failed = true;
		return;
	}
	group_up_begin(out);
	for (unsigned i = 0; i < count; i++) {
		group_up_put(out, p[i].name, p[i].text.len > 0);
		if (p[i].text.len > 0)
			merge_part(m, &p[i]);
	}
	for (unsigned i = 0; i < m->count; i++) {
		mp_put_raw(out, m->family[i].text.data, m->family[i].text.len);
		out->failed |= m->family[i].text.failed;
		mp_buf_release(&m->family[i].text);
	}
	free(m);
}

/*
 * scenario.c - run files of scenarios and compare their traces.
 *
 * A file consists of blocks.  Each block has commands, then a line of four
 * dashes, then the expected trace.  An empty line ends the block. raftstep(1)
 * describes the format.
 */
#include <err.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/text_file.h"
#include "raftd/step/script.h"

#define FILE_LEN_MAX (8u << 20)

struct text {
	char *data;
	size_t len;
	FILE *file;
};

struct scenario {
	const char *path;
	bool rewrite;
	struct script script;
	struct text all; /* content of the file, but with the actual traces */
	bool ok;
};

static void
text_open(struct text *t)
{
	*t = (struct text){.data = NULL};
	if ((t->file = open_memstream(&t->data, &t->len)) == NULL)
		err(71, "cannot allocate");
}

static void
text_close(struct text *t)
{
	if (fclose(t->file) != 0)
		err(71, "cannot allocate");
}

/*
 * Run the commands of a block, and write their trace to `got`.  `first` is the
 * line number of the block in the file.
 */
static int
run_block(struct scenario *s, char *block, unsigned first, struct text *got)
{
	struct script *k = &s->script;
	char *line, *rest = block;
	int ret = 0;

	text_open(got);
	k->out = got->file;
	for (; ret == 0 && (line = strsep(&rest, "\n")) != NULL; first++)
		if ((ret = script_run(k, line)) < 0)
			fprintf(
			    stderr, "%s:%u: %s\n", s->path, first, k->error);
	if (k->cluster != NULL && k->cluster->broken[0] != '\0')
		fprintf(k->out, "BROKEN: %s\n", k->cluster->broken);
	if (ftell(k->out) == 0)
		fputs("ok\n", k->out);
	text_close(got);
	if (k->cluster != NULL)
		k->cluster->trace = NULL;
	return ret < 0 ? -EBADMSG : 0;
}

static void
print_difference(
    const struct scenario *s, unsigned line, const char *want, const char *got)
{
	size_t a, b;

	for (;; line++) {
		a = strcspn(want, "\n");
		b = strcspn(got, "\n");
		if (a != b || strncmp(want, got, a) != 0)
			break;
		want += a + (want[a] != '\0');
		got += b + (got[b] != '\0');
		if (*want == '\0' && *got == '\0')
			break;
	}
	printf("%s:%u: expected \"%.*s\", got \"%.*s\"\n", s->path, line,
	    (int)a, want, (int)b, got);
}

/*
 * Run a block of commands.  Compare the resulting trace with the expected
 * trace, or replace the expected trace.  A violation of Raft's guarantees is an
 * error, unless the cluster uses an unsafe option.
 */
static int
finish_block(struct scenario *s, char *commands, unsigned first,
    const char *want, unsigned want_line)
{
	const struct cluster *c;
	struct text got;
	int ret;

	fprintf(s->all.file, "%s----\n", commands);
	if ((ret = run_block(s, commands, first, &got)) < 0) {
		free(got.data);
		return ret;
	}
	fputs(got.data, s->all.file);
	c = s->script.cluster;
	if (c != NULL && c->broken[0] != '\0' && !c->is_unsafe) {
		printf("%s:%u: %s\n", s->path, want_line, c->broken);
		s->ok = false;
	} else if (!s->rewrite && strcmp(got.data, want) != 0) {
		print_difference(s, want_line, want, got.data);
		s->ok = false;
	}
	free(got.data);
	return 0;
}

/* Return the line at *p without its newline, and set *p to the next line. */
static char *
read_line(char **p, unsigned *number)
{
	char *line = *p;
	size_t len = strcspn(line, "\n");

	*p += len + (line[len] == '\n');
	line[len] = '\0';
	++*number;
	return line;
}

/*
 * Read lines until one of them is equal to `end`.  Set *ended to true if there
 * was such a line.
 */
static void
read_lines(
    char **p, unsigned *number, const char *end, struct text *t, bool *ended)
{
	text_open(t);
	*ended = false;
	while (**p != '\0' && !*ended) {
		char *line = read_line(p, number);

		*ended = strcmp(line, end) == 0;
		if (!*ended)
			fprintf(t->file, "%s\n", line);
	}
	text_close(t);
}

static int
run_text(struct scenario *s, char *p)
{
	struct text commands, want;
	unsigned number = 0, first, want_line;
	bool ended;
	int ret = 0;

	while (ret == 0 && *p != '\0') {
		if (*p == '#' || *p == '\n') {
			fprintf(s->all.file, "%s\n", read_line(&p, &number));
			continue;
		}
		first = number + 1;
		read_lines(&p, &number, "----", &commands, &ended);
		want_line = number + 1;
		if (!ended) {
			fprintf(stderr,
			    "%s:%u: the line '----' is missing after these "
			    "commands\n",
			    s->path, first);
			free(commands.data);
			return -EBADMSG;
		}
		read_lines(&p, &number, "", &want, &ended);
		ret =
		    finish_block(s, commands.data, first, want.data, want_line);
		if (ended)
			fputc('\n', s->all.file);
		free(commands.data);
		free(want.data);
	}
	return ret;
}

static void
rewrite_file(const char *path, const struct text *all)
{
	FILE *f = fopen(path, "we");

	if (f == NULL || fwrite(all->data, 1, all->len, f) != all->len ||
	    fclose(f) != 0)
		err(74, "cannot write '%s'", path);
}

int
scenario_run(const char *path, bool rewrite)
{
	struct scenario s = {.path = path, .rewrite = rewrite, .ok = true};
	struct errtext et = {""};
	char *text;
	int ret;

	ret = text_load(path, FILE_LEN_MAX, TEXT_COMMENTED, &text, &et);
	if (ret < 0) {
		fprintf(stderr, "raftstep: %s\n", et.text);
		return ret == -EBADMSG || ret == -EFBIG ? -EBADMSG : -ENOENT;
	}
	text_open(&s.all);
	ret = run_text(&s, text);
	text_close(&s.all);
	if (ret == 0 && rewrite)
		rewrite_file(path, &s.all);
	free(s.all.data);
	free(text);
	script_release(&s.script);
	return ret < 0 ? ret : s.ok;
}

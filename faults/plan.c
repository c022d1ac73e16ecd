/*
 * plan.c - read and write scenarios.
 */
#include "faults/plan.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/units.h"

static int
line_error(
    struct errtext *et, unsigned line, const char *what, const char *word)
{
	return errtext(et, -EBADMSG, "line %u: %s: '%s'", line, what, word);
}

static int
parse_action(struct action *a, char *words[], int count, unsigned line,
    struct errtext *et)
{
	if (count < 3 || strcmp(words[0], "at") != 0)
		return line_error(et, line,
		    "expected 'at TIME FAULT ...', but found", words[0]);
	/* 0 without a unit is a valid time */
	if (strcmp(words[1], "0") != 0 &&
	    units_duration_ms(words[1], &a->at_ms) < 0)
		return line_error(et, line, "not a time", words[1]);
	if (count >= 5 && strcmp(words[count - 2], "for") == 0) {
		if (units_duration_ms(words[count - 1], &a->for_ms) < 0 ||
		    a->for_ms == 0)
			return line_error(
			    et, line, "not a time", words[count - 1]);
		count -= 2;
	} else if (count == 5 && strcmp(words[2], "pause") == 0 &&
		   strcmp(words[4], "for") != 0) {
		/* "pause N TIME", as on the command line */
		if (units_duration_ms(words[4], &a->for_ms) < 0 ||
		    a->for_ms == 0)
			return line_error(et, line, "not a time", words[4]);
		count--;
	}
	for (int i = 2; i < count; i++) {
		if (a->argc == PLAN_WORDS_MAX ||
		    strlen(words[i]) >= PLAN_WORD_LEN)
			return line_error(et, line,
			    "the action has too many words, or this word is "
			    "too long",
			    words[i]);
		(void)snprintf(
		    a->word[a->argc++], PLAN_WORD_LEN, "%s", words[i]);
	}
	return 0;
}

/* Insert an action.  Actions with the same time stay in order. */
static void
insert_action(struct plan *p, const struct action *a)
{
	unsigned i = p->count++;

	for (; i > 0 && p->action[i - 1].at_ms > a->at_ms; i--)
		p->action[i] = p->action[i - 1];
	p->action[i] = *a;
}

/* Parse one line, which is split into words in place. */
static int
parse_line(struct plan *p, char *text, unsigned line, struct errtext *et)
{
	char *words[PLAN_WORDS_MAX + 6], *save;
	struct action a = {.line = line};
	int count = 0, ret;

	text[strcspn(text, "#")] = '\0';
	for (char *w = strtok_r(text, " \t", &save); w != NULL;
	     w = strtok_r(NULL, " \t", &save)) {
		if (count == PLAN_WORDS_MAX + 6)
			return line_error(et, line, "too many words", w);
		words[count++] = w;
	}
	if (count == 0)
		return 0;
	if (p->count == PLAN_ACTIONS_MAX)
		return errtext(et, -EBADMSG,
		    "line %u: too many actions, limit %d", line,
		    PLAN_ACTIONS_MAX);
	ret = parse_action(&a, words, count, line, et);
	if (ret == 0)
		insert_action(p, &a);
	return ret;
}

int
plan_read(struct plan *p, char *text, struct errtext *et)
{
	int ret = 0;

	p->count = 0;
	for (unsigned line = 1; ret == 0 && text != NULL; line++)
		ret = parse_line(p, strsep(&text, "\n"), line, et);
	return ret;
}

void
plan_write(const struct plan *p, FILE *to)
{
	for (unsigned i = 0; i < p->count; i++) {
		const struct action *a = &p->action[i];

		(void)fprintf(to, "at %" PRIu64 "ms", a->at_ms);
		for (int w = 0; w < a->argc; w++)
			(void)fprintf(to, " %s", a->word[w]);
		if (a->for_ms != 0)
			(void)fprintf(to, " for %" PRIu64 "ms", a->for_ms);
		(void)fputc('\n', to);
	}
}

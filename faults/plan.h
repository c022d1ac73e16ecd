/*
 * plan.h - scenarios: a list of faults with their times.
 *
 * A scenario is a text with one action per line:
 *
 *	at 5s partition 1|2,3 for 10s
 *	at 20s kill leader
 *	at 30s heal
 *
 * Times are relative to the start.  A fault without "for" lasts until the next
 * "heal" or the end of the scenario.  '#' begins a comment.  faults(8)
 * documents the format.
 */
#ifndef FAULTS_PLAN_H
#define FAULTS_PLAN_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "raftctl/lib/base/errtext.h"

#define PLAN_ACTIONS_MAX 4096
#define PLAN_TEXT_MAX (4u << 20)
#define PLAN_WORDS_MAX 6
#define PLAN_WORD_LEN 128

struct action {
	/* if for_ms is 0, the fault lasts until the next "heal" action or the
	 * end of the scenario */
	uint64_t at_ms, for_ms;
	unsigned line; /* line number in the file */
	int argc;
	char word[PLAN_WORDS_MAX][PLAN_WORD_LEN];
};

struct plan {
	unsigned count;
	struct action action[PLAN_ACTIONS_MAX]; /* sorted by time */
};

/*
 * Parse a scenario.  `text` is the result of text_load(), and is modified.
 * Return -EBADMSG with an error such as "line 3: ..." if the text is invalid.
 */
int plan_read(struct plan *, char *text, struct errtext *);
void plan_write(const struct plan *, FILE *);

enum nemesis_kinds {
	NEMESIS_NETWORK = 1,
	NEMESIS_PROCESS = 2,
	NEMESIS_DISK = 4,
};

struct nemesis {
	uint64_t seed, for_ms;
	unsigned servers;
	const char *const *kinds; /* names of faults, with NULL at the end */
	uint32_t removed;	  /* set of removed servers */
};

/*
 * Parse a list of fault names and categories, such as "network,kill,disk".
 * Return -EINVAL if a name is unknown.
 */
#define NEMESIS_KINDS_MAX 64
int nemesis_kinds(
    const char *words, const char *kinds[NEMESIS_KINDS_MAX], struct errtext *);
/* Generate a scenario.  The same settings produce the same scenario. */
void nemesis_plan(struct plan *, const struct nemesis *);

#endif

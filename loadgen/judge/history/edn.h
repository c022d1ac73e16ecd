/*
 * edn.h - parse EDN, the data format of Clojure, to the extent that recorded
 * histories use it.
 *
 * A form is a value of any type, such as a number or a map.  Each call of
 * edn_read() parses one form into a small tree.  The nodes and texts of the
 * tree are valid until the next call.  Comments, commas, discarded forms (#_)
 * and tags are skipped.  For example, #jepsen.history.Op{...} becomes a map.
 */
#ifndef LOADGEN_JUDGE_HISTORY_EDN_H
#define LOADGEN_JUDGE_HISTORY_EDN_H

#include "loadgen/judge/history/intern.h"
#include "raftctl/lib/base/errtext.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define EDN_DEPTH_MAX 32
#define EDN_NONE UINT32_MAX

enum edn_type {
	EDN_NIL,
	/* a number, symbol, boolean or character; its text is not decoded */
	EDN_ATOM,
	EDN_KEYWORD, /* without the colon */
	EDN_STRING,  /* without quotes and escape sequences */
	EDN_LIST,    /* also a vector or a set */
	EDN_MAP	     /* key, value, key, value ... */
};

struct edn_node {
	enum edn_type type;
	const char *text;
	size_t len;
	uint32_t first, next; /* child and sibling, or EDN_NONE */
	uint32_t count;	      /* number of children */
};

struct edn {
	const char *p, *end;
	uint64_t line; /* line number of p, starting at 1 */
	struct membudget *budget;
	struct edn_node *nodes;
	uint32_t nodes_n, nodes_cap;
	uint32_t depth;
};

void edn_init(struct edn *, const char *text, size_t len, struct membudget *);
void edn_release(struct edn *);

/*
 * Skip whitespace, commas and comments.  Return false at the end of the text.
 * If `in_line` is set, also return false at the end of the line.
 */
bool edn_skip(struct edn *, bool in_line);

/*
 * Parse the next form, and store it in nodes[0].  Strings with escape sequences
 * are decoded in place, which changes the text.  Return 0, -EBADMSG with the
 * reason, or -ENOMEM.
 */
int edn_read(struct edn *, struct errtext *);

bool edn_is(const struct edn_node *, enum edn_type, const char *text);
/* Return the value for a keyword in the map nodes[map], or NULL. */
const struct edn_node *edn_get(
    const struct edn *, uint32_t map, const char *keyword);
/* Return child i of a list, or NULL. */
const struct edn_node *edn_at(
    const struct edn *, const struct edn_node *list, uint32_t i);
/* Read a non-negative integer.  Return false for anything else. */
bool edn_number(const struct edn_node *, uint64_t *);

#endif

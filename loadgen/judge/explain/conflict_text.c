/*
 * conflict_text.c - describe operations and conflicts, as plain text or HTML.
 */
#include "loadgen/judge/explain/conflict_text.h"

#include <ctype.h>
#include <string.h>

#include "raftctl/lib/base/text/utf8.h"

/* A longer value appears as its head, its tail, its length and its hash. */
#define VALUE_LEN_MAX 64
#define HEAD_LEN 16
#define TAIL_LEN 24

/* ---- keys and values ---------------------------------------------------- */

static void
put_escaped(const struct conflict_writer *w, const uint8_t *p, size_t len)
{
	uint32_t code;

	for (size_t i = 0, n; i < len; i += n) {
		n = utf8_decode(p + i, len - i, &code);
		/* Also escape the controls that reorder the text. */
		if (utf8_printable_len(p + i, len - i) == 0 ||
		    (code >= 0x2028 && code <= 0x202e) ||
		    (code >= 0x2066 && code <= 0x2069)) {
			fprintf(w->out, "\\x%02x", p[i]);
			n = 1;
			continue;
		}
		if (p[i] == '"' || p[i] == '\\')
			fputc('\\', w->out);
		if (w->is_html && (n > 1 || strchr("&<>\"'", p[i]) != NULL))
			fprintf(w->out, "&#%u;", code);
		else
			fwrite(p + i, 1, n, w->out);
	}
}

void
conflict_put_bytes(
    const struct conflict_writer *w, const struct intern_item *it)
{
	bool is_long = it->len > VALUE_LEN_MAX;
	size_t tail;

	fputs(w->is_html ? "<code>\"" : "\"", w->out);
	put_escaped(
	    w, it->data, is_long ? utf8_start(it->data, HEAD_LEN) : it->len);
	if (is_long) {
		tail = utf8_start(it->data, it->len - TAIL_LEN);
		fputs("...", w->out);
		put_escaped(w, it->data + tail, it->len - tail);
	}
	fputs(w->is_html ? "\"</code>" : "\"", w->out);
	if (is_long)
		fprintf(w->out, " (%u bytes, hash %08x)", it->len, it->hash);
}

/* Write a text, followed by a value. */
static void
put_value(const struct conflict_writer *w, const char *text, uint32_t value)
{
	fputs(text, w->out);
	if (value == HISTORY_NULL)
		fputs("no key", w->out);
	else
		conflict_put_bytes(w, &w->h->values.items[value]);
}

/* ---- operations --------------------------------------------------------- */

static void
put_steps(const struct conflict_writer *w, const struct history_op *op)
{
	const struct history_step *step = &w->h->steps[op->arg];

	for (uint32_t i = 0; i < op->arg2; i++, step++) {
		fprintf(w->out, "%s %s ", i > 0 ? "," : "",
		    step->kind == HISTORY_STEP_WRITE ? "write" : "read");
		conflict_put_bytes(w, &w->h->keys.items[step->key]);
		if (step->kind != HISTORY_STEP_UNKNOWN)
			put_value(w, " = ", step->value);
	}
}

void
conflict_put_op(const struct conflict_writer *w, const struct history_op *op)
{
	const char *arrow = w->is_html ? " &#8594; " : " -> ";

	fputs(history_f_name(op->f), w->out);
	if (op->f == HISTORY_TXN)
		put_steps(w, op);
	else if (op->f != HISTORY_GET && op->f != HISTORY_DELETE)
		put_value(w, op->f == HISTORY_CAS ? " from " : " ", op->arg);
	if (op->f == HISTORY_CAS)
		put_value(w, " to ", op->arg2);
	fputs(arrow, w->out);
	if (op->result != HISTORY_OK)
		fputs(op->result == HISTORY_FAIL ? "failed" : "outcome unknown",
		    w->out);
	else if (op->f == HISTORY_GET)
		put_value(w, "", op->out);
	else
		fputs(history_is_refused(op) ? "refused" : "ok", w->out);
}

void
conflict_put_origin(
    const struct conflict_writer *w, const struct history_op *op)
{
	fprintf(w->out, "process %llu, line%s %llu",
	    (unsigned long long)op->process,
	    op->ret != HISTORY_NEVER ? "s" : "", (unsigned long long)op->call);
	if (op->ret != HISTORY_NEVER)
		fprintf(w->out, " to %llu", (unsigned long long)op->ret);
	if (op->has_rev)
		fprintf(w->out, ", revision %llu", (unsigned long long)op->rev);
}

/* Write the effect or the result of a successful operation, as a predicate. */
static void
put_deed(const struct conflict_writer *w, const struct history_op *op)
{
	switch (op->f) {
	case HISTORY_GET:
		put_value(
		    w, op->out == HISTORY_NULL ? " found " : " read ", op->out);
		break;
	case HISTORY_PUT:
		put_value(w, " wrote ", op->arg);
		break;
	case HISTORY_APPEND:
		put_value(w, " appended ", op->arg);
		break;
	case HISTORY_DELETE:
		fputs(" deleted the key", w->out);
		break;
	default:
		if (!op->swapped && op->arg == HISTORY_NULL) {
			fputs(" found that the key existed", w->out);
		} else if (!op->swapped) {
			put_value(w, " found that the value was not ", op->arg);
		} else if (op->arg == HISTORY_NULL) {
			put_value(w, " found no key and set it to ", op->arg2);
		} else {
			put_value(w, " changed the value from ", op->arg);
			put_value(w, " to ", op->arg2);
		}
	}
}

/* ---- conflicts ---------------------------------------------------------- */

bool
conflict_has_many_keys(const struct history *h, const struct conflict *c)
{
	for (size_t i = 0; i < c->ops_n; i++)
		if (h->ops[c->ops[i].op].key != h->ops[c->culprit].key)
			return true;
	return false;
}

void
conflict_put_name(
    const struct conflict_writer *w, const struct conflict *c, size_t op)
{
	for (size_t i = 0; i < c->ops_n; i++) {
		if (c->ops[i].op != op)
			continue;
		if (w->is_html)
			fprintf(w->out, "<b class=\"name r%d\">%c</b>",
			    (int)c->ops[i].role, (int)('A' + i));
		else
			fprintf(w->out, "[%c]", (int)('A' + i));
	}
}

static size_t
op_of_letter(const struct conflict *c, char letter)
{
	switch (toupper((unsigned char)letter)) {
	case 'W':
		return c->witness;
	case 'S':
		return c->source;
	case 'E':
		return c->seer;
	case 'B':
		return c->barrier;
	default:
		return c->culprit;
	}
}

/*
 * Write a text about the operations.  @C is the name of the culprit, and @c is
 * the name with a predicate, such as: [C] read "a".  Likewise, @W is the
 * witness, @S the source, @E the seer, and @B the barrier.  Write nothing if
 * the conflict lacks one of these operations.  Return true after writing.
 */
static bool
say(const struct conflict_writer *w, const struct conflict *c, const char *text)
{
	const char *p;

	for (p = text; (p = strchr(p, '@')) != NULL; p++)
		if (op_of_letter(c, p[1]) == CONFLICT_NONE)
			return false;
	for (p = text; *p != '\0'; p++) {
		if (*p != '@') {
			fputc(*p, w->out);
			continue;
		}
		p++;
		conflict_put_name(w, c, op_of_letter(c, *p));
		if (islower((unsigned char)*p))
			put_deed(w, &w->h->ops[op_of_letter(c, *p)]);
	}
	return true;
}

static void
say_unwritten(const struct conflict_writer *w, const struct conflict *c)
{
	say(w, c, "@c, but no operation had written the value that @C saw.");
	if (c->kind == CONFLICT_FUTURE_WRITE)
		say(w, c,
		    " @S writes that value, but began only after @C had "
		    "completed.");
	else if (c->kind == CONFLICT_FAILED_WRITE)
		say(w, c,
		    history_is_refused(&w->h->ops[c->source])
			? " @S tried to write it but was refused, so @S must "
			  "have no effect."
			: " @S tried to write it but failed, so @S must have "
			  "no effect.");
	say(w, c,
	    " It cannot be the initial value, because @w before @C began.");
}

static void
say_one_source(const struct conflict_writer *w, const struct conflict *c)
{
	if (c->source == CONFLICT_NONE)
		say(w, c, " The key had that state only once, at the start.");
	else if (w->h->ops[c->source].f == HISTORY_DELETE)
		say(w, c,
		    " Only @S deleted the key, and no second delete followed.");
	else
		say(w, c,
		    " Only @S wrote that value, and no other write could have "
		    "restored it.");
	say(w, c, " No older value can explain it, because earlier @b.");
}

static void
say_general(const struct conflict_writer *w, const struct conflict *c)
{
	size_t parties = c->omitted;

	for (size_t i = 0; i < c->ops_n; i++)
		parties += c->ops[i].role == CONFLICT_PARTY;
	if (parties == 0) {
		say(w, c,
		    "No order of the operations on this key explains the "
		    "result of @C.");
		return;
	}
	say(w, c,
	    c->is_unfinished ? "There is a contradiction among "
			     : "The result of @C contradicts ");
	for (size_t i = 0, n = 0; i < c->ops_n; i++) {
		if (c->ops[i].role != CONFLICT_PARTY)
			continue;
		n++;
		fputs(n == 1 ? "" : n == parties ? " and " : ", ", w->out);
		conflict_put_name(w, c, c->ops[i].op);
	}
	if (c->omitted > 0)
		fprintf(w->out, " and %zu more, not shown here", c->omitted);
	fputs(". No order that respects their start and end times explains all "
	      "their results, whatever effect the other operations had.",
	    w->out);
}

/*
 * Return true if the witness is a cas that expected the value of a write which
 * the conflict does not show.
 */
static bool
has_hidden_writes(const struct history *h, const struct conflict *c)
{
	const struct history_op *cas = &h->ops[c->witness],
				*culprit = &h->ops[c->culprit];

	return cas->f == HISTORY_CAS && cas->swapped &&
	       cas->arg !=
		   (culprit->f == HISTORY_GET ? culprit->out : culprit->arg);
}

static void
say_kind(const struct conflict_writer *w, const struct conflict *c)
{
	static const char contrast[] =
	    "@w and completed before @C began. Yet @c.";

	switch (c->kind) {
	case CONFLICT_NEVER_WRITTEN:
	case CONFLICT_FAILED_WRITE:
	case CONFLICT_FUTURE_WRITE:
		say_unwritten(w, c);
		break;
	case CONFLICT_STALE:
		say(w, c,
		    has_hidden_writes(w->h, c)
			? "@s. Other writes, not shown here, replaced that "
			  "value. Later, "
			: "@s. Later, ");
		say(w, c, contrast);
		say(w, c,
		    c->source != CONFLICT_NONE
			? " No write could have restored the old value in "
			  "between."
			: " No write in between could have produced the value "
			  "that @C saw.");
		break;
	case CONFLICT_LOST:
		say(w, c, contrast);
		say(w, c,
		    " No operation could have deleted the key in between.");
		break;
	case CONFLICT_LOST_APPEND:
		say(w, c, contrast);
		say(w, c,
		    " The value that @C saw lacks the appended text, and no "
		    "write could have removed it.");
		break;
	case CONFLICT_APPEND_ORDER:
		say(w, c, "@s. Later, ");
		say(w, c, contrast);
		say(w, c,
		    " The value that @C saw does not have the two texts in "
		    "this order.");
		break;
	case CONFLICT_REPEATED:
		say(w, c, "@e. Later, ");
		say(w, c,
		    "@w. After that, @c, so the earlier state had returned.");
		say_one_source(w, c);
		break;
	case CONFLICT_DISAGREEMENT:
		say(w, c,
		    "@w, but @c. No write could have taken effect during these "
		    "reads, so they must agree.");
		break;
	case CONFLICT_DOUBLE_CAS:
		say(w, c,
		    "@w, and @c. Only one of them may succeed, because the "
		    "first replaces the value that both expect.");
		say_one_source(w, c);
		break;
	case CONFLICT_WRONG_REFUSAL:
		say(w, c,
		    "@w and completed before @C began. Yet @C was refused, "
		    "although it expected exactly that state. No write could "
		    "have changed the key in between.");
		break;
	case CONFLICT_REVISIONS:
		fprintf(w->out,
		    "The revisions do not define a valid order: %s.", c->why);
		break;
	default:
		say_general(w, c);
		say(w, c, " One possible cause is that @S took effect twice.");
	}
}

void
conflict_put_reason(const struct conflict_writer *w, const struct conflict *c)
{
	say_kind(w, c);
	if (c->assumes_absent)
		fputs(" The check assumed an empty store. If the key existed "
		      "before the history, use --initial any.",
		    w->out);
	if (c->is_unfinished)
		fputs(
		    " The search for the smallest set of operations reached a "
		    "limit, so some of these may be irrelevant.",
		    w->out);
}

const char *
conflict_title(const struct history *h, const struct conflict *c)
{
	static const char *const titles[CONFLICT_KINDS] = {
	    [CONFLICT_GENERAL] = "Contradictory results",
	    [CONFLICT_REVISIONS] = "Contradictory revisions",
	    [CONFLICT_NEVER_WRITTEN] = "Value that was never written",
	    [CONFLICT_FAILED_WRITE] = "Value of a failed write",
	    [CONFLICT_FUTURE_WRITE] = "Value seen before it was written",
	    [CONFLICT_STALE] = "Stale read",
	    [CONFLICT_LOST] = "Lost write",
	    [CONFLICT_LOST_APPEND] = "Missing append",
	    [CONFLICT_APPEND_ORDER] = "Appends in the wrong order",
	    [CONFLICT_REPEATED] = "Old state returned",
	    [CONFLICT_DISAGREEMENT] = "Reads that disagree",
	    [CONFLICT_DOUBLE_CAS] = "Double compare-and-swap",
	    [CONFLICT_WRONG_REFUSAL] = "Wrongly refused compare-and-swap"};

	if (c->kind == CONFLICT_STALE && c->source == CONFLICT_NONE)
		return "Unexplained change of the value";
	if (c->kind == CONFLICT_STALE && h->ops[c->culprit].f == HISTORY_CAS)
		return "Compare-and-swap on a stale value";
	return titles[c->kind];
}

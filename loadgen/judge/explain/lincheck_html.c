/*
 * lincheck_html.c - write the result of a check as an HTML page.
 */
#include "loadgen/judge/explain/lincheck_html.h"

#include <errno.h>

#include "loadgen/judge/explain/conflict_text.h"
#include "loadgen/judge/explain/html.h"

/* Width of the time axis in SVG units.  Browsers stretch it to the page. */
#define AXIS_WIDTH 1000u
/* The table lists this many neighbors on each side of a drawn operation. */
#define NEIGHBORS 25

struct page {
	struct conflict_writer w;
	const struct conflict *c;
};

/* The classes r0 to r2 are the values of enum conflict_role. */
static const char style[] =
    "body{font:15px/1.45 system-ui,sans-serif;margin:1.2em auto;"
    "max-width:1100px;padding:0 .9em;color:#1d2733;background:#fff;"
    "overflow-wrap:anywhere}\n"
    "h1{font-size:1.4em;line-height:1.25;margin:.2em 0 .4em}"
    "p{margin:.5em 0}.reason{font-size:1.1em;line-height:1.6}\n"
    ".violation{color:#b00020}.ok{color:#1b6e20}"
    ".note,small{color:#52606d;font-size:13px}small{display:block}\n"
    "code{font:600 .95em ui-monospace,monospace;white-space:pre-wrap}\n"
    ".r0,.bad{--fill:#f8b4b4;--line:#b00020}"
    ".r1,.in{--fill:#ffe2a8;--line:#a86400}"
    ".r2,.context{--fill:#e3e8ee;--line:#6b7886}\n"
    ".name,.mark{background:var(--fill);border:1px solid var(--line);"
    "border-radius:4px;padding:0 .35em;white-space:nowrap}"
    ".mark{color:#1d2733}\n"
    ".op,.axis{display:grid;grid-template-columns:360px 1fr;gap:3px 15px;"
    "align-items:center;padding:.4em .6em}\n"
    ".op{border:1px solid #d9e0e7;border-left:5px solid var(--line);"
    "border-radius:4px;margin:.3em 0}.axis{padding:6px 14px 0}\n"
    "svg{display:block;width:100%;height:22px;overflow:visible}\n"
    "rect,path{vector-effect:non-scaling-stroke}path{stroke:#d9e0e7}"
    "rect{fill:var(--fill);stroke:var(--line);stroke-width:1.5}\n"
    ".unknown rect{stroke-dasharray:5 4;fill-opacity:.5}"
    ".failed rect{fill:none}\n"
    "@media(max-width:700px){.op,.axis{grid-template-columns:1fr}"
    "svg{height:14px}.reason{font-size:1em}h1{font-size:1.25em}}\n"
    "details{margin-top:1em}table{border-collapse:collapse;font-size:13px}"
    "td{padding:2px 10px 2px 0;border-bottom:1px solid #e6ebf0;"
    "min-width:2em}\n" HTML_DARK;

/* Count the invocations and completions of the conflict before this event. */
static unsigned
events_before(const struct page *g, uint64_t event)
{
	unsigned n = 0;

	for (size_t i = 0; i < g->c->ops_n; i++) {
		const struct history_op *op = &g->w.h->ops[g->c->ops[i].op];

		n += op->call < event;
		n += op->result != HISTORY_UNKNOWN && op->ret < event;
	}
	return n;
}

/* Draw the period in which the operation can take effect. */
static void
draw_bar(const struct page *g, const struct history_op *op)
{
	unsigned steps = events_before(g, HISTORY_NEVER);
	unsigned step = AXIS_WIDTH / steps;
	unsigned from = step / 2 + step * events_before(g, op->call);
	unsigned to = op->result == HISTORY_UNKNOWN
			  ? AXIS_WIDTH
			  : step / 2 + step * events_before(g, op->ret);

	fprintf(g->w.out,
	    "<svg viewBox=\"0 0 %u 10\" preserveAspectRatio=\"none\" "
	    "aria-hidden=\"true\"><path d=\"M0 5H%u",
	    AXIS_WIDTH, AXIS_WIDTH);
	for (unsigned i = 0; i < steps; i++)
		fprintf(g->w.out, "M%u 0V10", step / 2 + step * i);
	fprintf(g->w.out,
	    "\"/><rect x=\"%u\" width=\"%u\" height=\"10\"/></svg>", from,
	    to - from);
}

static void
put_row(const struct page *g, const struct conflict_op *row)
{
	static const char *const roles[] = {[CONFLICT_CULPRIT] = "bad",
	    [CONFLICT_PARTY] = "in",
	    [CONFLICT_CONTEXT] = "context"};
	static const char *const results[] = {[HISTORY_UNKNOWN] = " unknown",
	    [HISTORY_OK] = "",
	    [HISTORY_FAIL] = " failed"};
	const struct history_op *op = &g->w.h->ops[row->op];
	FILE *out = g->w.out;

	fprintf(out, "<div class=\"op %s%s\"><div>", roles[row->role],
	    results[op->result]);
	conflict_put_name(&g->w, g->c, row->op);
	fputc(' ', out);
	conflict_put_op(&g->w, op);
	fputs("<small>", out);
	if (conflict_has_many_keys(g->w.h, g->c)) {
		fputs("key ", out);
		conflict_put_bytes(&g->w, &g->w.h->keys.items[op->key]);
		fputs(", ", out);
	}
	conflict_put_origin(&g->w, op);
	fputs("</small></div>", out);
	draw_bar(g, op);
	fputs("</div>\n", out);
}

static void
put_legend(const struct page *g)
{
	bool has_role[CONFLICT_CONTEXT + 1] = {false}, has_unknown = false;
	const struct history *h = g->w.h;
	FILE *out = g->w.out;
	size_t others = 0;

	for (size_t i = 0; i < h->ops_n; i++)
		others += h->ops[i].key == h->ops[g->c->culprit].key;
	others -= g->c->ops_n;
	for (size_t i = 0; i < g->c->ops_n; i++) {
		has_role[g->c->ops[i].role] = true;
		has_unknown |=
		    h->ops[g->c->ops[i].op].result == HISTORY_UNKNOWN;
	}
	fputs("<p class=\"note\">", out);
	if (has_role[CONFLICT_CULPRIT])
		fputs("<span class=\"mark r0\">impossible result</span>", out);
	if (has_role[CONFLICT_PARTY])
		fprintf(out, " <span class=\"mark r1\">%s</span>",
		    has_role[CONFLICT_CULPRIT]
			? "contradicts that result"
			: "may be part of the contradiction");
	if (has_role[CONFLICT_CONTEXT])
		fputs(" <span class=\"mark r2\">context</span>", out);
	fputs("</p>\n<p class=\"note\">Each bar runs from the request to the "
	      "response.",
	    out);
	if (has_unknown)
		fputs(" A dashed bar has no end: the write can take effect at "
		      "any later time, or never.",
		    out);
	if (others > 0 && !conflict_has_many_keys(h, g->c))
		fprintf(out,
		    " The picture omits %zu other operation%s on this key.",
		    others, others == 1 ? "" : "s");
	fputs("</p>\n", out);
}

/* Return the operation on the same key that is NEIGHBORS steps away. */
static size_t
find_neighbor(const struct history *h, size_t op, bool is_later)
{
	size_t found = op, i = op;

	for (unsigned n = 0;
	     n < NEIGHBORS && i != (is_later ? h->ops_n - 1 : 0);) {
		i = is_later ? i + 1 : i - 1;
		if (h->ops[i].key == h->ops[op].key) {
			found = i;
			n++;
		}
	}
	return found;
}

/* List the operations that began shortly before or after the drawn ones. */
static void
put_neighbors(const struct page *g)
{
	const struct history *h = g->w.h;
	uint32_t key = h->ops[g->c->culprit].key;
	FILE *out = g->w.out;
	size_t next = 0, skipped;

	fputs("<details><summary>Nearby operations on this "
	      "key</summary>\n<table>\n",
	    out);
	for (size_t k = 0; k < g->c->ops_n; k++) {
		size_t op = g->c->ops[k].op;
		size_t first = find_neighbor(h, op, false);
		size_t last = find_neighbor(h, op, true);

		for (skipped = 0; next < first; next++)
			skipped += h->ops[next].key == key;
		if (skipped > 0)
			fprintf(out,
			    "<tr><td></td><td colspan=\"2\" class=\"note\">%zu "
			    "omitted</td></tr>\n",
			    skipped);
		for (; next <= last; next++) {
			if (h->ops[next].key != key)
				continue;
			fputs("<tr><td>", out);
			conflict_put_name(&g->w, g->c, next);
			fputs("</td><td>", out);
			conflict_put_op(&g->w, &h->ops[next]);
			fputs("</td><td>", out);
			conflict_put_origin(&g->w, &h->ops[next]);
			fputs("</td></tr>\n", out);
		}
	}
	fputs("</table></details>\n", out);
}

static void
put_conflict(const struct page *g)
{
	const struct history *h = g->w.h;
	bool has_one_key = !conflict_has_many_keys(h, g->c);
	FILE *out = g->w.out;

	fprintf(out, "<h1>%s", conflict_title(h, g->c));
	if (has_one_key) {
		fputs(" on key ", out);
		conflict_put_bytes(
		    &g->w, &h->keys.items[h->ops[g->c->culprit].key]);
	}
	fputs("</h1>\n<p class=\"reason\">", out);
	conflict_put_reason(&g->w, g->c);
	fputs("</p>\n<div class=\"axis note\"><span></span><span>time &#8594; "
	      "(order of events, not to scale)</span></div>\n",
	    out);
	for (size_t i = 0; i < g->c->ops_n; i++)
		put_row(g, &g->c->ops[i]);
	put_legend(g);
	if (has_one_key)
		put_neighbors(g);
}

int
linhtml_write(
    FILE *out, const struct history *h, const struct linhtml_view *view)
{
	const struct page g = {{out, h, true}, view->conflict};

	fputs(
	    "<!DOCTYPE html>\n<html lang=\"en\"><head><meta "
	    "charset=\"utf-8\">\n"
	    "<meta name=\"viewport\" content=\"width=device-width\">\n<title>",
	    out);
	html_cstr(out, view->title);
	fprintf(out, "</title>\n<style>\n%s</style></head><body>\n<p>", style);
	html_cstr(out, view->title);
	fprintf(out,
	    ": <b class=\"%s\">%s</b> (%zu operation%s, %u key%s)</p>\n",
	    view->verdict, view->verdict, h->ops_n, h->ops_n == 1 ? "" : "s",
	    h->keys.items_n, h->keys.items_n == 1 ? "" : "s");
	if (view->conflict != NULL) {
		put_conflict(&g);
	} else if (view->why != NULL) {
		fputs("<p>Reason: ", out);
		html_cstr(out, view->why);
		fputs(".</p>\n", out);
	}
	fputs("</body></html>\n", out);
	return ferror(out) ? -EIO : 0;
}

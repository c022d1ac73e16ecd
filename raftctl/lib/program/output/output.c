/*
 * output.c - print bytes, tables, JSON lines and fields.
 */
#include "raftctl/lib/program/output/output.h"

#include <assert.h>
#include <errno.h>
#include <locale.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>
#include <wchar.h>

#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/utf8.h"
#include "raftctl/lib/program/output/output_spool.h"

#define NAME_MAX_LEN 64 /* field name, including a suffix such as _b64 */
#define CELL_MAX 255	/* maximum bytes per cell in text output */
#define REAL_DIGITS 6
#define DUMP_FLAGS \
	(JSON_COMPACT | JSON_ENCODE_ANY | JSON_REAL_PRECISION(REAL_DIGITS))

static int write_errno;	 /* first error writing to standard output */
static bool is_reported; /* that error was printed */
static bool is_spooled;	 /* see output_read_ahead() */

/* ---- formats and encodings ----------------------------------------------- */

static int
find_name(const char *const *names, int count, const char *name)
{
	for (int i = 0; i < count; i++)
		if (strcmp(names[i], name) == 0)
			return i;
	return -EINVAL;
}

int
output_format_by_name(const char *name, enum output_format *format)
{
	static const char *const names[] = {"text", "json", "raw", "fields"};
	int i = find_name(names, 4, name);

	if (i < 0)
		return i;
	*format = (enum output_format)(OUTPUT_TEXT + i);
	return 0;
}

int
output_encoding_by_name(const char *name, enum output_encoding *encoding)
{
	static const char *const names[] = {"auto", "base64", "hex"};
	int i = find_name(names, 3, name);

	if (i < 0)
		return i;
	*encoding = (enum output_encoding)i;
	return 0;
}

/* ---- bytes to JSON ---------------------------------------------------- */

int
output_set_bytes(json_t *object, const char *name, struct mp_span s,
    enum output_encoding encoding)
{
	char twin[NAME_MAX_LEN];
	json_t *j = NULL;
	const char *suffix = "";

	/* jansson refuses strings that are not UTF-8. */
	if (encoding == OUTPUT_AUTO)
		j = json_stringn(s.len == 0 ? "" : (const char *)s.p, s.len);
	if (j == NULL) {
		suffix = encoding == OUTPUT_HEX ? "_hex" : "_b64";
		j = encoding == OUTPUT_HEX ? jsontext_hex(s.p, s.len)
					   : jsontext_base64(s.p, s.len);
	}
	if (j == NULL)
		return -ENOMEM;
	(void)snprintf(twin, sizeof(twin), "%s%s", name, suffix);
	return json_object_set_new(object, twin, j) == 0 ? 0 : -ENOMEM;
}

static json_t *json_from_wire(struct mp_cur *, enum output_encoding);

/*
 * Convert bytes to a JSON string.  Use base64 if the bytes are not valid UTF-8.
 * This function does not know the field's name, so it cannot add the suffix
 * _b64 to that name.
 */
static json_t *
string_of(struct mp_span s)
{
	json_t *j = json_stringn(s.len == 0 ? "" : (const char *)s.p, s.len);

	return j != NULL ? j : jsontext_base64(s.p, s.len);
}

static json_t *
array_of(struct mp_cur *c, enum output_encoding encoding)
{
	json_t *a = json_array();
	uint32_t count;

	if (mp_read_array(c, &count) < 0)
		goto fail;
	for (uint32_t i = 0; i < count; i++)
		if (json_array_append_new(a, json_from_wire(c, encoding)) < 0)
			goto fail;
	return a;
fail:
	json_decref(a);
	return NULL;
}

static int
pair_of(struct mp_cur *c, json_t *object, enum output_encoding encoding)
{
	char name[NAME_MAX_LEN - 4]; /* space for "_b64" */
	struct mp_span key, bytes;

	if (mp_read_bytes(c, &key) < 0 || key.len >= sizeof(name))
		return -EPROTO;
	memcpy(name, key.p, key.len);
	name[key.len] = '\0';
	if (mp_peek(c) == MP_BIN) {
		if (mp_read_bytes(c, &bytes) < 0)
			return -EPROTO;
		return output_set_bytes(object, name, bytes, encoding);
	}
	return json_object_set_new(object, name, json_from_wire(c, encoding));
}

static json_t *
object_of(struct mp_cur *c, enum output_encoding encoding)
{
	json_t *o = json_object();
	uint32_t count;

	if (mp_read_map(c, &count) < 0)
		goto fail;
	for (uint32_t i = 0; i < count; i++)
		if (pair_of(c, o, encoding) < 0)
			goto fail;
	return o;
fail:
	json_decref(o);
	return NULL;
}

/*
 * Convert a MessagePack value to JSON.  The recursion is limited, because
 * mp_scan() has checked how deeply the response is nested.
 */
static json_t *
json_from_wire(struct mp_cur *c, enum output_encoding encoding)
{
	struct mp_span s;
	uint64_t u;
	int64_t i;
	double d;
	bool b;

	switch (mp_peek(c)) {
	case MP_NIL:
		return mp_read_nil(c) < 0 ? NULL : json_null();
	case MP_BOOL:
		return mp_read_bool(c, &b) < 0 ? NULL : json_boolean(b);
	case MP_UINT:
		if (mp_read_u64(c, &u) < 0)
			return NULL;
		return u <= INT64_MAX
			   ? json_integer((json_int_t)u)
			   : json_sprintf("%llu", (unsigned long long)u);
	case MP_INT:
		return mp_read_i64(c, &i) < 0 ? NULL : json_integer(i);
	case MP_FLOAT:
		return mp_read_double(c, &d) < 0 ? NULL : json_real(d);
	case MP_STR:
	case MP_BIN:
		return mp_read_bytes(c, &s) < 0 ? NULL : string_of(s);
	case MP_ARRAY:
		return array_of(c, encoding);
	case MP_MAP:
		return object_of(c, encoding);
	case MP_INVALID:
		break;
	}
	return NULL;
}

json_t *
output_json(struct mp_span raw, enum output_encoding encoding)
{
	struct mp_cur c = mp_cur_span(raw);

	return json_from_wire(&c, encoding);
}

json_t *
output_error(const struct wire_error *e)
{
	const struct wire_status_info *info = wire_status_info(e->status);

	return json_pack("{s:s, s:i, s:b, s:o, s:o, s:s?}", "code", info->name,
	    "exit", info->exit, "retry", info->retry, "message",
	    jsontext_string(e->message), "cause",
	    e->cause[0] == '\0' ? json_null() : jsontext_string(e->cause),
	    "reason", wire_reason_name(e->reason));
}

/* ---- standard output ----------------------------------------------------- */

static void
store_write_error(void)
{
	if (write_errno == 0)
		write_errno = errno == 0 ? EIO : errno;
}

void
output_read_ahead(void)
{
	struct stat st;

	is_spooled = output_flush() && fstat(STDOUT_FILENO, &st) == 0 &&
		     (S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode));
}

void
output_bytes(const void *p, size_t len)
{
	if (len == 0 || !output_ok())
		return;
	if (is_spooled)
		write_errno = -output_spool_write(p, len);
	else if (fwrite(p, 1, len, stdout) != len)
		store_write_error();
}

static void
output_text(const char *s)
{
	output_bytes(s, strlen(s));
}

struct jsonwriter *
output_begin_line(enum output_encoding encoding)
{
	static struct jsonwriter line = {.real_digits = REAL_DIGITS};

	line.encoding = encoding;
	mp_buf_reset(&line.text);
	jsonwriter_begin(&line, NULL);
	return &line;
}

void
output_end_line(struct jsonwriter *w)
{
	jsonwriter_raw(w, "}\n");
	if (w->text.failed && output_ok())
		write_errno = ENOMEM;
	output_bytes(w->text.data, w->text.len);
}

bool
output_ok(void)
{
	return write_errno == 0;
}

bool
output_flush(void)
{
	if (output_ok() && is_spooled)
		write_errno = -output_spool_flush();
	if (output_ok() && fflush(stdout) != 0)
		store_write_error();
	return output_ok();
}

bool
output_is_read(void)
{
	struct pollfd p = {.fd = STDOUT_FILENO};

	return output_ok() &&
	       (poll(&p, 1, 0) <= 0 || (p.revents & POLLERR) == 0);
}

int
output_close(void)
{
	if (output_flush() || write_errno == EPIPE)
		return 0;
	if (!is_reported)
		fprintf(stderr, "raftctl: cannot write: %s\n",
		    strerror(write_errno));
	is_reported = true;
	return 74;
}

void
output_reset(void)
{
	if (is_spooled)
		output_spool_reset();
	write_errno = 0;
	is_reported = is_spooled = false;
	__fpurge(stdout);
	clearerr(stdout);
}

static int
dump_cb(const char *p, size_t len, void *ctx)
{
	(void)ctx;
	output_bytes(p, len);
	return output_ok() ? 0 : -1;
}

static void
dump_line(const json_t *j)
{
	(void)json_dump_callback(j, dump_cb, NULL, DUMP_FLAGS);
	output_text("\n");
}

/* ---- fields ----------------------------------------------------------- */

/* Print a string on one line.  Escape backslashes and control characters. */
static void
print_escaped(const char *s, size_t len)
{
	size_t from = 0;
	char buf[8];

	for (size_t i = 0; i < len; i++) {
		unsigned char c = (unsigned char)s[i];

		if (c >= 0x20 && c != 0x7f && c != '\\')
			continue;
		output_bytes(s + from, i - from);
		from = i + 1;
		if (c == '\\')
			output_text("\\\\");
		else if (c == '\n')
			output_text("\\n");
		else {
			(void)snprintf(buf, sizeof(buf), "\\x%02x", c);
			output_text(buf);
		}
	}
	output_bytes(s + from, len - from);
}

static void
print_fields(json_t *record)
{
	const char *name;
	json_t *v;

	json_object_foreach(record, name, v)
	{
		output_text(name);
		output_text("=");
		if (json_is_string(v))
			print_escaped(
			    json_string_value(v), json_string_length(v));
		else if (!json_is_null(v))
			(void)json_dump_callback(v, dump_cb, NULL, DUMP_FLAGS);
		output_text("\n");
	}
}

/* ---- tables ----------------------------------------------------------- */

static json_t *
find_cell(json_t *row, const char *path)
{
	char name[NAME_MAX_LEN];
	const char *dot;
	size_t len;

	for (;;) {
		dot = strchrnul(path, '.');
		len = (size_t)(dot - path);
		assert(len < sizeof(name));
		memcpy(name, path, len);
		name[len] = '\0';
		row = json_object_get(row, name);
		if (row == NULL || *dot == '\0')
			return row;
		path = dot + 1;
	}
}

static void
write_value(FILE *f, json_t *v)
{
	char *dump;
	size_t i;
	json_t *item;

	if (json_is_boolean(v)) {
		(void)fputs(json_is_true(v) ? "yes" : "no", f);
	} else if (json_is_string(v)) {
		(void)fwrite(json_string_value(v), 1, json_string_length(v), f);
	} else if (json_is_array(v) && json_is_string(json_array_get(v, 0))) {
		json_array_foreach(v, i, item)
		{
			(void)fputs(i > 0 ? "," : "", f);
			write_value(f, item);
		}
	} else if (!json_is_null(v) &&
		   (!json_is_array(v) || json_array_size(v) > 0)) {
		dump = json_dumps(v, DUMP_FLAGS);
		(void)fputs(dump == NULL ? "?" : dump, f);
		free(dump);
	}
}

/* Replace the controls in a text that ends with a NUL.  Return its length. */
static size_t
hide_controls(char *text, size_t len)
{
	unsigned char *s = (unsigned char *)text;
	size_t kept = 0;

	for (size_t i = 0; i < len; i++) {
		/* Terminals also obey U+0080 to U+009F. */
		const bool is_c1 = s[i] == 0xc2 && (s[i + 1] & 0xe0) == 0x80;

		s[kept++] = is_c1 || s[i] < 0x20 || s[i] == 0x7f ? '?' : s[i];
		i += is_c1;
	}
	s[kept] = '\0';
	return kept;
}

void
output_message(const char *fmt, ...)
{
	va_list ap;
	char *text;
	int len;

	va_start(ap, fmt);
	len = vasprintf(&text, fmt, ap);
	va_end(ap);
	if (len < 0) {
		fprintf(stderr, "raftctl: out of memory\n");
		return;
	}
	(void)hide_controls(text, (size_t)len);
	fprintf(stderr, "raftctl: %s\n", text);
	free(text);
}

/*
 * Return the text of a cell, or NULL if memory runs out.  The caller frees the
 * text.  In text output, truncate long cells, but never within a character.
 */
static char *
cell_text(json_t *v, enum output_format format)
{
	char *text = NULL;
	size_t len = 0;
	FILE *f = open_memstream(&text, &len);

	if (f == NULL)
		return NULL;
	if (v != NULL)
		write_value(f, v);
	/* An empty cell would shift the columns after it. */
	if (ftell(f) == 0)
		(void)fputs("-", f);
	if (fclose(f) != 0) {
		free(text);
		return NULL;
	}
	len = hide_controls(text, len);
	if (format != OUTPUT_RAW && len > CELL_MAX)
		text[utf8_start(text, CELL_MAX)] = '\0';
	return text;
}

/* Measure the first character.  The output is UTF-8 in every locale. */
static size_t
get_character_width(const char *s, size_t len)
{
	static locale_t utf8;
	locale_t before;
	uint32_t code;
	int width;

	if (utf8 == NULL)
		utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", NULL);
	before = uselocale(utf8);
	width = utf8_decode(s, len, &code) > 0 ? wcwidth((wchar_t)code) : -1;
	(void)uselocale(before);
	return width < 0 ? 1 : (size_t)width;
}

size_t
output_text_width(const char *s, size_t len)
{
	const char *end = s + len;
	size_t n = 0;

	for (; s < end; s++)
		if ((unsigned char)*s >= 0xc0)
			n += get_character_width(s, (size_t)(end - s));
		else
			n += (unsigned char)*s < 0x80;
	return n;
}

static size_t
width_of(const char *s)
{
	return output_text_width(s, strlen(s));
}

/* Return the width of a column, or 0 if no row has a value for it. */
static size_t
column_width(json_t *rows, const struct output_column *col)
{
	size_t width = 0, w, i;
	json_t *row, *v;
	char *text;

	json_array_foreach(rows, i, row)
	{
		v = find_cell(row, col->path);
		text = cell_text(v, OUTPUT_TEXT);
		w = text != NULL ? width_of(text) : 1;
		free(text);
		if (v != NULL && w > width)
			width = w;
	}
	w = strlen(col->title);
	return width > 0 && w > width ? w : width;
}

static void
print_cell(const char *text, size_t width, bool first, bool last)
{
	if (!first)
		output_text("  ");
	output_text(text);
	for (size_t w = width_of(text); !last && w < width; w++)
		output_text(" ");
}

/* Shorten a text that is wider than `width`, and end it with dots. */
static void
cut_cell(char *text, size_t width)
{
	static const char dots[] = "...";
	size_t len = strlen(text);

	if (width < sizeof(dots) || len < sizeof(dots) ||
	    width_of(text) <= width)
		return;
	len -= strlen(dots);
	do {
		len = utf8_start(text, len);
		memcpy(text + len, dots, sizeof(dots));
	} while (width_of(text) > width && len-- > 0);
}

/* The columns to print, in this order. */
struct shown {
	const struct output_column *column[OUTPUT_COLUMNS_MAX];
	size_t width[OUTPUT_COLUMNS_MAX], count;
	size_t last_width_max; /* 0: no limit */
};

/* Print one line of a table, or the titles if row is NULL. */
static void
print_row(enum output_format format, const struct shown *s, json_t *row)
{
	const char *text;
	char *cell;

	for (size_t i = 0; i < s->count; i++) {
		cell =
		    row == NULL
			? NULL
			: cell_text(find_cell(row, s->column[i]->path), format);
		if (cell != NULL && i + 1 == s->count)
			cut_cell(cell, s->last_width_max);
		text = cell != NULL  ? cell
		       : row == NULL ? s->column[i]->title
				     : "?";
		if (format == OUTPUT_RAW) {
			output_text(i == 0 ? "" : "\t");
			output_text(text);
		} else
			print_cell(
			    text, s->width[i], i == 0, i + 1 == s->count);
		free(cell);
	}
	output_text("\n");
}

/*
 * Select the nonempty columns for text output.  If `errors` is true, add only
 * the "error.*" columns; otherwise, add all the others.  Return true if a
 * column was not shown before.
 */
static bool
show_columns(struct shown *s, struct output_table *t, bool errors)
{
	bool has_new = false;
	size_t width;

	for (size_t i = 0; t->columns[i].title != NULL; i++) {
		const struct output_column *c = &t->columns[i];

		assert(i < OUTPUT_COLUMNS_MAX);
		if ((strncmp(c->path, "error.", 6) == 0) != errors)
			continue;
		width = column_width(t->rows, c);
		has_new |= width > 0 && t->width[i] == 0;
		if (width > t->width[i])
			t->width[i] = width;
		if (t->width[i] == 0)
			continue;
		s->width[s->count] = t->width[i];
		s->column[s->count++] = c;
	}
	return has_new;
}

void
output_print_rows(struct output_table *t)
{
	struct shown s = {.count = 0};
	bool has_new = show_columns(&s, t, false);
	json_t *row;
	size_t i;

	has_new |= show_columns(&s, t, true);
	s.last_width_max = t->line_width;
	for (i = 0; i + 1 < s.count; i++)
		s.last_width_max -= MIN(s.last_width_max, s.width[i] + 2);
	if (has_new)
		print_row(OUTPUT_TEXT, &s, NULL);
	json_array_foreach(t->rows, i, row) print_row(OUTPUT_TEXT, &s, row);
	(void)json_array_clear(t->rows);
}

/* Keep a copy of a row, without the ends of strings that a cell cannot show. */
static void
keep_row(struct output_table *t, json_t *record)
{
	json_t *row = json_copy(record), *v;
	const char *name;

	json_object_foreach(record, name, v)
	{
		if (json_string_length(v) > CELL_MAX + 1)
			(void)json_object_set_new(row, name,
			    json_stringn_nocheck(
				json_string_value(v), CELL_MAX + 1));
	}
	(void)json_array_append_new(t->rows, row);
	if (json_array_size(t->rows) == OUTPUT_ROWS_MAX)
		output_print_rows(t);
}

static void
print_raw_row(const struct output_table *t, json_t *row)
{
	struct shown s = {.count = 0};

	for (; t->columns[s.count].title != NULL; s.count++) {
		assert(s.count < OUTPUT_COLUMNS_MAX);
		s.column[s.count] = &t->columns[s.count];
	}
	print_row(OUTPUT_RAW, &s, row);
}

size_t
output_width(const struct output_table *t)
{
	size_t sum = 0, width;

	for (const struct output_column *c = t->columns; c->title != NULL; c++)
		if ((width = column_width(t->rows, c)) > 0)
			sum += (sum > 0 ? 2 : 0) + width;
	return sum;
}

void
output_begin(struct output_table *t, enum output_format format,
    const struct output_column *columns)
{
	if (format == OUTPUT_DEFAULT)
		format = isatty(STDOUT_FILENO) ? OUTPUT_TEXT : OUTPUT_JSON;
	if (columns == NULL && format != OUTPUT_FIELDS)
		format = OUTPUT_JSON;
	*t = (struct output_table){
	    .format = format, .columns = columns, .rows = json_array()};
}

void
output_record(struct output_table *t, json_t *record)
{
	if (t->format == OUTPUT_JSON)
		dump_line(record);
	else if (t->format == OUTPUT_FIELDS) {
		if (t->any)
			output_text("\n");
		print_fields(record);
	} else if (t->format == OUTPUT_RAW)
		print_raw_row(t, record);
	else
		keep_row(t, record);
	t->any = true;
	json_decref(record);
}

void
output_end(struct output_table *t)
{
	if (t->format == OUTPUT_TEXT)
		output_print_rows(t);
	json_decref(t->rows);
}

void
output_drop(struct output_table *t)
{
	json_decref(t->rows);
}

/*
 * print.c - print the errors and the JSON lines of raftwal.
 */
#include "raftwal/tool/show/print.h"

#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/records/registry.h"
#include "raftwal/tool/waltool.h"

static const char *
status_name(int status)
{
	switch (status) {
	case 3:
		return "UNKNOWN";
	case EX_USAGE:
		return "USAGE";
	case EX_DATAERR:
		return "DATA";
	case EX_NOINPUT:
		return "NO_INPUT";
	case EX_NOPERM:
		return "DENIED";
	case EX_IOERR:
		return "IO";
	case EX_CANTCREAT:
		return "IN_USE";
	case EX_UNAVAILABLE:
		return "UNREACHABLE";
	default:
		return "OS";
	}
}

int
tool_fail(const struct tool *t, int status, const char *fmt, ...)
{
	char text[512];
	va_list ap;
	json_t *o;
	char *line;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	if (!t->json_errors) {
		fprintf(stderr, "raftwal: %s\n", text);
		return status;
	}
	o = json_pack("{s:{s:s,s:i,s:b,s:o,s:o}}", "error", "code",
	    status_name(status), "exit", status, "retry", 0, "message",
	    jsontext_string(text), "cause", jsontext_string(text));
	line = o == NULL ? NULL : json_dumps(o, JSON_COMPACT);
	fprintf(stderr, "%s\n", line == NULL ? text : line);
	free(line);
	json_decref(o);
	return status;
}

void
tool_warn(const struct tool *t, const char *fmt, ...)
{
	char text[512], *line = NULL;
	json_t *o = NULL;
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	meter_hide();
	if (t->json_errors)
		o = json_pack("{s:o}", "warning", jsontext_string(text));
	if (o != NULL)
		line = json_dumps(o, JSON_COMPACT);
	if (line != NULL)
		fprintf(stderr, "%s\n", line);
	else
		fprintf(stderr, "raftwal: warning: %s\n", text);
	free(line);
	json_decref(o);
}

/* Search for the key as a str and as a bin, wherever a method may have it. */
static bool
names_secret(const struct record *r)
{
	static const char str[] = "\xb1" REGISTRY_AUTH;
	static const char bin[] = "\x11" REGISTRY_AUTH;

	static_assert(sizeof(REGISTRY_AUTH) - 1 == 0x11, "the length above");
	return r->payload != NULL &&
	       (memmem(r->payload, r->len, str, sizeof(str) - 1) != NULL ||
		   memmem(r->payload, r->len, bin, sizeof(bin) - 1) != NULL);
}

const struct record *
tool_hide_secret(
    const struct tool *t, const struct record *r, struct record *copy)
{
	static const uint8_t command[] = "\xa6secret\x90";
	static bool has_warned;

	if (t->secrets || !names_secret(r))
		return r;
	if (!has_warned)
		tool_warn(t,
		    "omitting the password hashes and the token secret "
		    "in '" REGISTRY_AUTH "'; --secrets prints them");
	has_warned = true;
	*copy = *r;
	copy->payload = command;
	copy->len = sizeof(command) - 1;
	return copy;
}

bool
tool_has_file(const struct tool *t, const char *name)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%.3000s/%.300s", t->dir, name);
	return access(path, F_OK) == 0;
}

int
tool_status(int error)
{
	switch (-error) {
	case ENOENT:
	case ENOTDIR:
		return EX_NOINPUT;
	case EBADMSG:
	case EPROTO:
		return EX_DATAERR;
	case EACCES:
	case EPERM:
		return EX_NOPERM;
	case EIO:
		return EX_IOERR;
	case EWOULDBLOCK:
		return EX_CANTCREAT;
	case EHOSTUNREACH:
		return EX_UNAVAILABLE;
	default:
		return EX_OSERR;
	}
}

int
tool_finish(const struct tool *t, int error, const struct errtext *et)
{
	if (error == 0 || error == -EPIPE)
		return 0;
	return tool_fail(t, tool_status(error), "'%s': %s", t->dir,
	    et->text[0] != '\0' ? et->text : strerror(-error));
}

const char *
tool_hex(const uint8_t id[16], char text[33])
{
	return hex_encode(id, 16, text);
}

int
tool_print_json(json_t *o)
{
	char *line = o == NULL ? NULL : json_dumps(o, JSON_COMPACT);

	json_decref(o);
	if (line == NULL)
		return -ENOMEM;
	(void)fputs(line, stdout);
	(void)putchar('\n');
	free(line);
	return ferror(stdout) ? -EPIPE : 0;
}

struct jsonwriter
tool_begin_line(const struct tool *t)
{
	struct jsonwriter w = {.encoding = t->encoding, .is_verbatim = true};

	jsonwriter_begin(&w, NULL);
	return w;
}

int
tool_end_line(struct jsonwriter *w)
{
	int error = -ENOMEM;

	jsonwriter_raw(w, "}\n");
	if (!w->text.failed) {
		(void)fwrite(w->text.data, 1, w->text.len, stdout);
		error = ferror(stdout) ? -EPIPE : 0;
	}
	mp_buf_release(&w->text);
	return error;
}

/*
 * otlp.c - write spans in the JSON encoding of OTLP.
 */
#include "raftd/server/monitor/otlp.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/hex.h"

#define STATUS_CODE_ERROR 2

/* Formats of an attribute.  The value must need no escapes. */
#define TEXT(key) "{\"key\":\"" key "\",\"value\":{\"stringValue\":\"%s\"}}"
#define NUMBER(key) \
	"{\"key\":\"" key "\",\"value\":{\"intValue\":\"%" PRIu64 "\"}}"

static void
put_text(struct mp_buf *b, const char *text)
{
	mp_put_raw(b, text, strlen(text));
}

/* Append the name of the server.  Omit it if it is not UTF-8. */
static void
put_instance(struct mp_buf *b, const char *name)
{
	json_t *j = json_pack("{s:s,s:{s:s}}", "key", "service.instance.id",
	    "value", "stringValue", name);
	char *text = j != NULL ? json_dumps(j, JSON_COMPACT) : NULL;

	if (text != NULL)
		mp_put_fmt(b, ",%s", text);
	free(text);
	json_decref(j);
}

void
otlp_put_head(
    struct mp_buf *b, const char *name, const char *version, uint32_t group)
{
	put_text(b, "{\"resourceSpans\":[{\"resource\":{\"attributes\":[");
	mp_put_fmt(b, TEXT("service.name"), "raftd");
	mp_put_fmt(b, "," TEXT("service.version"), version);
	put_instance(b, name);
	mp_put_fmt(b, "," NUMBER("raftkit.group"), (uint64_t)group);
	put_text(b, "]},\"scopeSpans\":[{\"scope\":{\"name\":\"raftkit\"},"
		    "\"spans\":[");
}

static void
put_span(struct mp_buf *b, const struct span *s, uint64_t offset_ns)
{
	const struct wire_status_info *status = wire_status_info(s->status);
	char trace[2 * TRACE_ID_LEN + 1];

	mp_put_fmt(b,
	    "{\"traceId\":\"%s\",\"spanId\":\"%016" PRIx64 "\","
	    "\"parentSpanId\":\"%016" PRIx64 "\",\"name\":\"%s\",\"kind\":%d,",
	    hex_encode(s->context.trace, TRACE_ID_LEN, trace), s->id,
	    s->context.parent, s->name, (int)s->kind);
	mp_put_fmt(b,
	    "\"startTimeUnixNano\":\"%" PRIu64 "\","
	    "\"endTimeUnixNano\":\"%" PRIu64 "\","
	    "\"attributes\":[" NUMBER("raftkit.server"),
	    s->start_ns + offset_ns, s->end_ns + offset_ns, s->server);
	if (s->index != 0)
		mp_put_fmt(b, "," NUMBER("raftkit.index"), s->index);
	if (s->kind != SPAN_INTERNAL)
		mp_put_fmt(b, "," TEXT("raftkit.status"), status->name);
	put_text(b, "]");
	/* A negative answer, such as "no such key", is no failure.  Omit the
	 * message of an error, because it can contain a key. */
	if (status->exit > 1)
		mp_put_fmt(b, ",\"status\":{\"code\":%d,\"message\":\"%s\"}",
		    STATUS_CODE_ERROR, status->name);
	put_text(b, "}");
}

void
otlp_put_line(struct mp_buf *b, struct mp_span head, const struct span *span,
    size_t count, uint64_t offset_ns)
{
	mp_put_raw(b, head.p, head.len);
	for (size_t i = 0; i < count; i++) {
		if (i > 0)
			put_text(b, ",");
		put_span(b, &span[i], offset_ns);
	}
	put_text(b, "]}]}]}\n");
}

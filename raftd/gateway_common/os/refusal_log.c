/*
 * refusal_log.c - report failed TLS handshakes to raftd's log.
 */
#include "raftd/gateway_common/os/refusal_log.h"

#include <stdio.h>
#include <string.h>

#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"

#define REPEAT_NS UINT64_C(60000000000)
#define CALL_MS 5000

static void
send_line(struct process *d, const char *text)
{
	struct upstream *self = upstream_get(d, WIRE_SERVER, "", "1");
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_str(&b, "");
	mp_put_str(&b, "TLS");
	mp_put_bin(&b, text, strlen(text));
	if (self != NULL && !b.failed)
		(void)upstream_call(self, "access.denied",
		    mp_span(b.data, b.len), CLIENT_ONCE | CLIENT_READ, CALL_MS,
		    process_ignore_reply, NULL);
	mp_buf_release(&b);
	upstream_release(self);
}

void
refusal_log_add(struct refusal_log *log, const struct conn *c, const char *why)
{
	const uint64_t now_ns = process_now(c->process);
	struct refusal_line line = {.expires_ns = now_ns + REPEAT_NS};
	struct refusal_line *unused = NULL;

	(void)snprintf(line.text, sizeof(line.text), "client of %s at %s: %s",
	    c->process->service->program, c->address, why);
	for (size_t i = 0; i < REFUSAL_LINES_MAX; i++) {
		if (log->line[i].expires_ns <= now_ns)
			unused = &log->line[i];
		else if (strcmp(log->line[i].text, line.text) == 0)
			return;
	}
	if (unused == NULL)
		return;
	*unused = line;
	send_line(c->process, line.text);
}

/*
 * many_calls.c - send many requests at the same time.
 */
#include "raftctl/cli/many_calls.h"

#include <errno.h>
#include <string.h>

#include "raftctl/lib/base/event_loop.h"

/*
 * The number of open requests begins low, and then depends on the longest
 * message, so that the last request does not time out behind the others.
 */
#define WINDOW_FIRST 16
#define WINDOW_MAX 512
#define WINDOW_BYTES (1024 * 1024)
/* A busy machine may need too long for more handshakes of TLS. */
#define QUESTIONS_FEW 4

/* ---- one connection ------------------------------------------------------ */

struct cli_window {
	struct cli *cli;
	struct cli_request *const *requests;
	size_t count, begun, open;
	size_t longest;	       /* bytes; 0: no response has arrived */
	size_t held, held_max; /* bytes of all results; held_max 0: no limit */
	unsigned flags;
	enum cli_limit_scope scope;
	const struct client_answer *outage; /* or NULL */
};

static void fill_window(struct cli_window *);

static bool
has_room(const struct cli_window *w)
{
	if (w->held_max != 0 && w->held >= w->held_max)
		return false;
	if (w->longest == 0)
		return w->open < WINDOW_FIRST;
	return w->open < WINDOW_MAX && w->open * w->longest < WINDOW_BYTES;
}

static void
request_cb(const struct client_reply *reply, void *ctx)
{
	struct cli_request *r = ctx;
	struct cli_window *w = r->window;
	const size_t len = r->params.len + reply->result.len;

	client_store_answer(reply, &r->answer);
	cli_correct_old_error(r->method, &r->answer);
	if (reply->status != WIRE_OK &&
	    (reply->endpoint == NULL || reply->status == WIRE_UNKNOWN))
		w->outage = &r->answer;
	if (len > w->longest)
		w->longest = len;
	w->held += reply->result.len;
	w->open--;
	fill_window(w);
}

static void
begin_request(struct cli_window *w, struct cli_request *r)
{
	r->window = w;
	r->answer = (struct client_answer){0};
	if (w->scope == CLI_LIMIT_EACH)
		cli_restart_timeout(w->cli);
	if (w->outage != NULL)
		r->answer = *w->outage;
	else if (w->cli->explain) /* a report covers one request at a time */
		(void)cli_try_call(w->cli, r->method, &r->params, w->flags,
		    UINT32_MAX, &r->answer);
	else if (r->params.failed ||
		 client_call(client_sync_client(w->cli->sync), r->method,
		     mp_span(r->params.data, r->params.len), w->flags,
		     cli_left_ms(w->cli), request_cb, r) < 0)
		(void)cli_set_error(&r->answer, WIRE_BUG, "out of memory");
	else
		w->open++;
	w->held += r->answer.result.len;
	if (w->cli->explain && r->answer.endpoint[0] == '\0')
		w->outage = &r->answer;
}

static void
fill_window(struct cli_window *w)
{
	while (w->begun < w->count && has_room(w))
		begin_request(w, w->requests[w->begun++]);
}

static void
run_window(struct cli_window *w)
{
	struct client_answer failure;

	if (cli_connect(w->cli, &failure) != WIRE_OK)
		w->outage = &failure;
	fill_window(w);
	if (w->open > 0)
		client_sync_finish(w->cli->sync);
	w->outage = NULL;
}

void
cli_call_many(struct cli *cli, struct cli_request *const *requests,
    size_t count, unsigned flags, enum cli_limit_scope scope)
{
	struct cli_window w = {.cli = cli,
	    .requests = requests,
	    .count = count,
	    .flags = flags,
	    .scope = scope};

	run_window(&w);
}

size_t
cli_read_some(
    struct cli *cli, struct cli_request *const *requests, size_t count)
{
	struct cli_window w = {.cli = cli,
	    .requests = requests,
	    .count = count,
	    .held_max = CLI_HELD_BYTES,
	    .flags = CLIENT_READ,
	    .scope = CLI_LIMIT_EACH};

	run_window(&w);
	return w.begun;
}

void
cli_request_release(struct cli_request *r)
{
	mp_buf_release(&r->params);
	mp_buf_release(&r->answer.result);
}

/* ---- a connection for each request --------------------------------------- */

unsigned
cli_questions_at_once(void)
{
	return link_delay_ms(cli_link_delay()) > 0 ? CLI_QUESTIONS_MAX
						   : QUESTIONS_FEW;
}

static void
open_question(const struct cli *cli, struct event_base *base,
    struct cli_question *q, uint32_t limit_ms)
{
	struct client_config config = cli_client_config(cli, limit_ms);
	struct errtext et = {""};
	int r;

	config.finds_replicas = q->endpoints == NULL;
	if (q->endpoints != NULL)
		config.endpoints = q->endpoints;
	config.group = q->group;
	config.lookup_ms = (uint32_t)cli_request_ms(limit_ms);
	config.explain = false;
	/* Begin with the current server, because the others may be down. */
	if (cli->sync != NULL)
		config.first = client_sync_server(cli->sync);
	r = base == NULL ? -ENOMEM
			 : client_set_new(base, &config, &q->set, &et);
	if (r == 0 && (q->client = client_new(q->set, config.first)) == NULL)
		r = -ENOMEM;
	if (r < 0)
		(void)cli_set_error(&q->answer, cli_client_status(r),
		    et.text[0] != '\0' ? et.text : strerror(-r));
}

static void
question_cb(const struct client_reply *reply, void *ctx)
{
	client_store_answer(reply, ctx);
}

void
cli_ask_many(const struct cli *cli, const char *method, struct cli_question *q,
    size_t count, uint32_t limit_ms, unsigned connections)
{
	static const uint8_t no_options[] = {0x91, 0x80}; /* [{}] */
	struct event_base *base = event_loop_new();
	const uint32_t ms = cli_attempt_ms(
	    cli, limit_ms + (connections - 1) * cli_request_ms(0));

	for (size_t i = 0; i < count; i++)
		open_question(cli, base, &q[i], ms < limit_ms ? ms : limit_ms);
	for (size_t i = 0; i < count; i++)
		if (q[i].client != NULL &&
		    client_call(q[i].client, method,
			mp_span(no_options, sizeof(no_options)), CLIENT_READ,
			ms, question_cb, &q[i].answer) < 0)
			(void)cli_set_error(
			    &q[i].answer, WIRE_BUG, "out of memory");
	for (size_t i = 0; i < count; i++)
		while (q[i].client != NULL && client_pending(q[i].client) > 0)
			if (event_base_loop(base, EVLOOP_ONCE) != 0) {
				(void)cli_set_error(&q[i].answer, WIRE_BUG,
				    "the event loop has failed");
				break;
			}
	for (size_t i = 0; i < count; i++) {
		client_free(q[i].client);
		client_set_free(q[i].set);
	}
	if (base != NULL)
		event_base_free(base);
}

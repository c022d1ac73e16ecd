/*
 * handle.c - struct raftkit: settings, and the client that they describe.
 */
#include "raftctl/lib/public/handle.h"

#include <stdlib.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/units.h"

#define TIMEOUT_MS_DEFAULT 5000

/* ---- settings --------------------------------------------------------- */

struct raftkit *
raftkit_new(void)
{
	struct raftkit *rk = calloc(1, sizeof(*rk));

	if (rk == NULL)
		(void)status_no_memory();
	else
		rk->pid = getpid();
	return rk;
}

static void
disconnect(struct raftkit *rk)
{
	client_sync_close(rk->sync);
	rk->sync = NULL;
}

void
handle_release(struct raftkit *rk)
{
	disconnect(rk);
	settings_release(&rk->settings);
}

void
raftkit_free(struct raftkit *rk)
{
	/* A child shares the event loop with its parent, and has no threads. */
	if (rk == NULL || rk->pid != getpid())
		return;
	handle_release(rk);
	free(rk);
}

int
handle_check(const struct raftkit *rk)
{
	return rk == NULL ? status_null_argument()
			  : status_check_process(rk->pid);
}

int
handle_copy(struct raftkit *to, const struct raftkit *from)
{
	to->pid = from->pid;
	return settings_copy(&to->settings, &from->settings) < 0
		   ? status_no_memory()
		   : RAFTKIT_OK;
}

int
raftkit_set(struct raftkit *rk, const char *name, const char *value)
{
	struct errtext et = {""};
	int error,
	    status = name == NULL ? status_null_argument() : handle_check(rk);

	if (name == NULL || status != RAFTKIT_OK)
		return status;
	error = settings_set(&rk->settings, name, value, &et);
	if (error < 0)
		return status_of_errno(error, &et);
	if (strcmp(name, "timeout") != 0)
		disconnect(rk);
	return RAFTKIT_OK;
}

int
raftkit_load_settings(struct raftkit *rk)
{
	struct errtext et = {""};
	struct settings loaded;
	int error, status = handle_check(rk);

	if (status != RAFTKIT_OK)
		return status;
	error = settings_copy(&loaded, &rk->settings);
	if (error == 0)
		error = settings_load(&loaded, &et);
	if (error < 0) {
		settings_release(&loaded);
		return status_of_errno(error, &et);
	}
	handle_release(rk);
	rk->settings = loaded;
	return RAFTKIT_OK;
}

uint32_t
handle_timeout_ms(const struct raftkit *rk)
{
	const char *text = settings_value(&rk->settings, "RAFT_TIMEOUT");
	uint64_t ms = TIMEOUT_MS_DEFAULT;

	if (text != NULL) /* settings.c has checked the range */
		(void)units_duration_ms(text, &ms);
	return (uint32_t)ms;
}

int
handle_config(const struct raftkit *rk, struct client_config *config)
{
	const struct settings *s = &rk->settings;
	const char *group = settings_value(s, "RAFT_GROUP");
	const int tls_files = (settings_value(s, "RAFT_TLS_CA") != NULL) +
			      (settings_value(s, "RAFT_TLS_CERT") != NULL) +
			      (settings_value(s, "RAFT_TLS_KEY") != NULL);

	*config = (struct client_config){
	    .endpoints = settings_value(s, "RAFT_ENDPOINTS"),
	    /* With NULL, the client would read the environment. */
	    .group = group != NULL ? group : "1",
	    .lookup_ms = handle_timeout_ms(rk),
	    .settings = s};
	if (config->endpoints == NULL)
		return status_set(RAFTKIT_INVALID,
		    "no server given: the setting 'endpoints' is missing");
	if (tls_files != 0 && tls_files != 3)
		return status_set(RAFTKIT_INVALID,
		    "TLS requires all three of tls-ca, tls-cert and tls-key");
	return RAFTKIT_OK;
}

/* ---- calls ------------------------------------------------------------ */

int
handle_connect(struct raftkit *rk)
{
	struct client_config config;
	struct errtext et = {""};
	int error, status;

	if (rk->sync == NULL) {
		status = handle_config(rk, &config);
		if (status != RAFTKIT_OK)
			return status;
		config.seeks_leader = true;
		error = client_sync_open(&config, &rk->sync, &et);
		if (error < 0)
			return status_of_errno(error, &et);
	}
	client_sync_fit(rk->sync, handle_timeout_ms(rk));
	return RAFTKIT_OK;
}

uint64_t
handle_deadline_ms(const struct raftkit *rk)
{
	return mono_ms() + handle_timeout_ms(rk);
}

int
handle_call(struct raftkit *rk, const char *method, struct mp_buf *params,
    unsigned flags, uint64_t end_ms, struct mp_buf *result)
{
	int status = params->failed ? status_no_memory() : handle_connect(rk);
	struct client_answer a;
	uint64_t now_ms;

	mp_buf_init(result);
	if (status == RAFTKIT_OK) {
		client_sync_catch_up(rk->sync);
		now_ms = mono_ms();
		if (client_sync_call(rk->sync, method,
			mp_span(params->data, params->len), flags,
			end_ms > now_ms ? (uint32_t)(end_ms - now_ms) : 1,
			&a) != WIRE_OK)
			status = status_of_error(
			    &a.error, (flags & CLIENT_READ) == 0);
		*result = a.result;
		client_sync_discard(rk->sync);
	}
	mp_buf_release(params);
	return status;
}

int
handle_write(struct raftkit *rk, const char *method, struct mp_buf *params,
    const struct mp_map *options, const char *request_id, struct mp_buf *result)
{
	const struct mp_map own =
	    options != NULL ? *options : (struct mp_map){0};

	if (request_id != NULL &&
	    (request_id[0] == '\0' ||
		strlen(request_id) > CLIENT_REQUEST_ID_MAX)) {
		mp_buf_release(params);
		mp_buf_init(result);
		return status_set(RAFTKIT_INVALID,
		    "a request ID must be 1 to %d bytes long",
		    CLIENT_REQUEST_ID_MAX);
	}
	mp_put_map(params,
	    own.count + (request_id != NULL ? CLIENT_REQUEST_ID_PAIRS : 0));
	if (own.count > 0)
		mp_put_raw(
		    params, own.body.p, (size_t)(own.body.end - own.body.p));
	if (request_id != NULL)
		client_put_request_id(params, request_id);
	return handle_call(rk, method, params,
	    request_id != NULL ? CLIENT_IDEMPOTENT : CLIENT_SESSION,
	    handle_deadline_ms(rk), result);
}

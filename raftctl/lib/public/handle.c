/*
 * handle.c - struct raftkit: settings, and the client that they describe.
 */
#include "raftctl/lib/public/handle.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/units.h"

#define TIMEOUT_MS_DEFAULT 5000

/* ---- settings --------------------------------------------------------- */

struct raftkit *
raftkit_new(void)
{
	struct raftkit *rk = calloc(1, sizeof(*rk));

	if (rk == NULL)
		(void)status_no_memory();
	else
		*rk = (struct raftkit){.pid = getpid(), .cancel_fd = -1};
	return rk;
}

static void
disconnect(struct raftkit *rk)
{
	pool_disconnect(rk->conn);
	pool_close(rk->pool);
	rk->conn = NULL;
	rk->pool = NULL;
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
	/* A child shares the sockets with its parent, and has no threads. */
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
handle_check_key(const struct raftkit *rk, const void *key, size_t key_len)
{
	if (status_lacks_bytes(key, key_len))
		return status_null_argument();
	if (key_len > WIRE_KEY_LEN_MAX)
		return status_set(RAFTKIT_INVALID,
		    "the key is too long: %zu bytes, limit %d", key_len,
		    WIRE_KEY_LEN_MAX);
	return handle_check(rk);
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

/* ---- connections ------------------------------------------------------ */

static int
get_config(const struct raftkit *rk, struct client_config *config)
{
	const struct settings *s = &rk->settings;
	const char *group = settings_value(s, "RAFT_GROUP");
	const int tls_files = (settings_value(s, "RAFT_TLS_CA") != NULL) +
			      (settings_value(s, "RAFT_TLS_CERT") != NULL) +
			      (settings_value(s, "RAFT_TLS_KEY") != NULL);

	*config = (struct client_config){
	    .endpoints = settings_value(s, "RAFT_ENDPOINTS"),
	    .cluster_id = settings_value(s, "RAFT_CLUSTER_ID"),
	    /* With NULL, the client would read the environment. */
	    .group = group != NULL ? group : "1",
	    .lookup_ms = handle_timeout_ms(rk)};
	if (config->endpoints == NULL)
		return status_set(RAFTKIT_INVALID,
		    "no server given: the setting 'endpoints' is missing");
	if (tls_files != 0 && tls_files != 3)
		return status_set(RAFTKIT_INVALID,
		    "TLS requires all three of tls-ca, tls-cert and tls-key");
	return RAFTKIT_OK;
}

static int
open_connection(struct raftkit *rk, bool seeks_leader, struct connection **out)
{
	struct client_config config;
	struct errtext et = {""};
	int fd, error, status = get_config(rk, &config);

	if (status != RAFTKIT_OK)
		return status;
	/* The client would blame the servers or the TLS files for this. */
	fd = eventfd(0, EFD_CLOEXEC);
	if (fd < 0)
		return status_no_descriptor();
	(void)close(fd);
	if (rk->pool == NULL)
		rk->pool = pool_open(&rk->settings);
	if (rk->pool == NULL)
		return status_no_memory();
	config.seeks_leader = seeks_leader;
	error = pool_connect(rk->pool, &config, out, &et);
	return error < 0 ? status_of_errno(error, &et) : RAFTKIT_OK;
}

int
handle_copy(struct raftkit *to, struct raftkit *from)
{
	to->pid = from->pid;
	to->cancel_fd = from->cancel_fd;
	if (settings_copy(&to->settings, &from->settings) < 0)
		return status_no_memory();
	if (from->conn != NULL)
		(void)pool_share_cluster(from->conn);
	if (from->pool != NULL)
		to->conn = pool_take_idle(from->pool);
	return to->conn != NULL ? RAFTKIT_OK
				: open_connection(from, false, &to->conn);
}

/* ---- waits ------------------------------------------------------------ */

int
raftkit_set_cancel_fd(struct raftkit *rk, int fd)
{
	const int status = handle_check(rk);

	if (rk == NULL || status != RAFTKIT_OK)
		return status;
	if (fd != -1 && fcntl(fd, F_GETFD) < 0)
		return status_set(
		    RAFTKIT_INVALID, "descriptor %d is not open", fd);
	rk->cancel_fd = fd;
	return RAFTKIT_OK;
}

bool
handle_is_cancelled(const struct raftkit *rk)
{
	struct pollfd p = {.fd = rk->cancel_fd, .events = POLLIN};

	return p.fd >= 0 && poll(&p, 1, 0) > 0;
}

int
handle_wait(const struct raftkit *rk, int fd, uint32_t wait_ms)
{
	struct pollfd p[] = {{rk->cancel_fd, POLLIN, 0}, {fd, POLLIN, 0}};
	const uint64_t end_ms = mono_ms() + wait_ms;

	while (wait_ms > 0) {
		const int ready =
		    poll(p, 2, wait_ms < INT_MAX ? (int)wait_ms : INT_MAX);

		if (ready > 0)
			return p[0].revents != 0 ? status_cancelled()
						 : RAFTKIT_OK;
		if (ready < 0 && errno != EINTR)
			return status_set(RAFTKIT_FAILED, "cannot wait: %m");
		wait_ms = mono_ms() < end_ms ? handle_time_left_ms(end_ms) : 0;
	}
	return RAFTKIT_OK;
}

/* ---- calls ------------------------------------------------------------ */

uint32_t
handle_time_left_ms(uint64_t end_ms)
{
	const uint64_t now_ms = mono_ms();

	return end_ms > now_ms ? (uint32_t)(end_ms - now_ms) : 1;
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
	int status = params->failed ? status_no_memory() : RAFTKIT_OK;
	struct client_answer a;

	mp_buf_init(result);
	/* An earlier call or a watch has found the cluster replaced.
	 * A copy has no pool, and its lease keeps it in the old cluster. */
	if (rk->pool != NULL && rk->conn != NULL &&
	    !pool_share_cluster(rk->conn)) {
		pool_disconnect(rk->conn);
		rk->conn = NULL;
	}
	if (status == RAFTKIT_OK && rk->conn == NULL)
		status = open_connection(rk, true, &rk->conn);
	if (status == RAFTKIT_OK) {
		struct client_sync *sync;

		assert(rk->conn != NULL);
		sync = rk->conn->sync;
		client_sync_fit(sync, handle_timeout_ms(rk));
		client_sync_catch_up(sync);
		if (client_sync_call(sync, method,
			mp_span(params->data, params->len), flags,
			handle_time_left_ms(end_ms), &a) == WIRE_OK)
			pool_confirm(rk->conn);
		else
			status = status_of_error(
			    &a.error, (flags & CLIENT_READ) == 0);
		*result = a.result;
		client_sync_discard(sync);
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

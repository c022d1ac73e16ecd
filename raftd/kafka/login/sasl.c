/*
 * sasl.c - let Kafka clients log in with a password.
 */
#include "raftd/kafka/login/sasl.h"

#include <stdio.h>

#include "raftctl/lib/base/text/base64.h"
#include "raftd/gateway_common/blocked_conns.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/login/sasl_messages.h"

#define FETCH_KEY 1
#define LOG_MAX 20 /* failures per second, as for etcd clients */
#define NONCE_BYTES 18
#define WRONG_LOGIN "Authentication failed: invalid user name or password"

enum mechanism { SCRAM_256, SCRAM_512, PLAIN, MECHANISMS };

static const char *const mechanism_name[MECHANISMS] = {
    "SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"};

/* ---- what a connection may do -------------------------------------------- */

static bool
is_in_exchange(const struct request_queue *q)
{
	return q->login.step == LOGIN_FIRST || q->login.step == LOGIN_FINAL;
}

bool
sasl_is_pending(const struct request_queue *q)
{
	return q->login.step == LOGIN_OPEN ? q->conn->needs_login
					   : q->login.step != LOGIN_SETTLED;
}

bool
sasl_expects_raw(const struct request_queue *q)
{
	return q->login.is_raw && is_in_exchange(q);
}

/* Fetch changes nothing, so it is enough to check its response. */
static bool
needs_users(const struct request *r)
{
	return r->queue->conn->has_login
		   ? !r->api->precedes_login && r->api->key != FETCH_KEY
		   : r->api->key == SASL_AUTHENTICATE_KEY &&
			 is_in_exchange(r->queue);
}

bool
sasl_accept_request(struct request *r)
{
	struct request_queue *q = r->queue;

	/* Begin the read now, so that it overlaps with earlier requests. */
	if (needs_users(r))
		(void)users_are_confirmed(r);
	return !sasl_is_pending(q) || ++q->login.requests <= SASL_REQUESTS_MAX;
}

static void
on_logged(struct request *r, struct part *p, const struct client_reply *reply)
{
	(void)r, (void)p, (void)reply;
}

static void
log_failure(struct request *r, struct mp_span user, const char *why)
{
	const struct conn *c = r->queue->conn;
	char name[AUTH_LOGIN_NAME_MAX + 8] = "client", text[512];
	struct mp_buf b;

	if (r->kafka->users.logged >= LOG_MAX)
		return;
	r->kafka->users.logged++;
	if (user.len > AUTH_LOGIN_NAME_MAX)
		user.len = AUTH_LOGIN_NAME_MAX;
	if (user.len > 0)
		(void)snprintf(name, sizeof(name), "user '%.*s'", (int)user.len,
		    (const char *)user.p);
	(void)snprintf(text, sizeof(text), "Kafka %s%s%s: %s", name,
	    c->address[0] != '\0' ? " at " : "", c->address, why);
	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_bin(&b, c->who, strlen(c->who));
	mp_put_str(&b, r->api->name);
	mp_put_bin(&b, text, strlen(text));
	request_call_quick(r, 1, "access.denied", &b, on_logged);
}

bool
sasl_may_start(struct request *r)
{
	struct request_queue *q = r->queue;

	if (q->login.step == LOGIN_FAILED) {
		conn_abort(q->conn);
		return false;
	}
	if (!r->api->precedes_login && sasl_is_pending(q)) {
		log_failure(r, mp_span(NULL, 0), "request without a login");
		conn_abort(q->conn);
		return false;
	}
	if (!r->api->precedes_login)
		q->login.step = LOGIN_SETTLED;
	return !needs_users(r) || users_are_confirmed(r);
}

bool
sasl_may_respond(struct request *r)
{
	if (!r->queue->conn->has_login || r->api->precedes_login ||
	    r->api->changes)
		return true;
	if (!r->awaits_second_read)
		r->users_read = 0;
	r->awaits_second_read = true;
	return users_are_confirmed(r);
}

void
sasl_release(struct request_queue *q)
{
	users_forget(q);
	mp_buf_release(&q->login.messages);
}

/* Close the connection after the response, as Kafka does. */
static void
give_up(struct request_queue *q)
{
	q->login.step = LOGIN_FAILED;
	conn_finish(q->conn);
}

/* ---- SaslHandshake ------------------------------------------------------- */

static unsigned
count_mechanisms(const struct kafka *k)
{
	if (!k->process.has_logins)
		return 0;
	return k->process.has_tls || k->is_insecure ? MECHANISMS : PLAIN;
}

static enum kafka_error
choose_mechanism(struct request *r, struct mp_span name)
{
	struct login *l = &r->queue->login;

	if (l->step != LOGIN_OPEN)
		return KAFKA_ILLEGAL_SASL_STATE;
	for (unsigned i = 0; i < count_mechanisms(r->kafka); i++)
		if (mp_span_eq(name, mechanism_name[i])) {
			l->mechanism = i;
			l->is_raw = r->version == 0;
			l->step = LOGIN_FIRST;
			return KAFKA_NONE;
		}
	log_failure(r, mp_span(NULL, 0),
	    !r->kafka->process.has_logins ? "SASL needs the setting kafka-login"
	    : mp_span_eq(name, mechanism_name[PLAIN])
		? "the mechanism PLAIN needs TLS"
		: "unknown SASL mechanism");
	return KAFKA_UNSUPPORTED_SASL_MECHANISM;
}

static void
start_handshake(struct request *r)
{
	const struct mp_span name = field_text(r);

	if (field_end_request(r))
		r->error = choose_mechanism(r, name);
}

static void
respond_to_handshake(struct request *r)
{
	kt_put_i16(&r->out, (int16_t)r->error);
	field_put_count(r, &r->out, count_mechanisms(r->kafka));
	for (unsigned i = 0; i < count_mechanisms(r->kafka); i++)
		field_put_str(r, &r->out, mechanism_name[i]);
	if (r->error != KAFKA_NONE)
		give_up(r->queue);
	request_respond(r);
}

const struct api_handler sasl_handshake_handler = {
    .start = start_handshake,
    .respond = respond_to_handshake,
};

/* ---- results of SaslAuthenticate ----------------------------------------- */

/* Write the response.  It is sent when no call is open. */
static void
put_result(struct request *r, enum kafka_error error, const char *text,
    struct mp_span message)
{
	r->error = error;
	if (r->version == SASL_RAW_VERSION) {
		mp_put_raw(&r->out, message.p, message.len);
		return;
	}
	kt_put_i16(&r->out, (int16_t)error);
	field_put_text(
	    r, &r->out, mp_span(text, text != NULL ? strlen(text) : 0));
	field_put_bytes(r, &r->out, message);
	if (r->version >= 1)
		kt_put_i64(&r->out, 0); /* the session has no lifetime */
	field_put_end(r, &r->out);
}

/* `why` is for the log, and `text` for the client. */
static void
fail_login(
    struct request *r, struct mp_span user, const char *why, const char *text)
{
	put_result(r, KAFKA_SASL_AUTHENTICATION_FAILED, text, mp_span("", 0));
	log_failure(r, user, why);
	(void)request_delay(r, SASL_FAILURE_DELAY_MS);
}

static void
refuse_message(struct request *r)
{
	fail_login(r, mp_span(NULL, 0), "invalid SASL message",
	    "Authentication failed: invalid SASL message");
}

/* End a login.  `user` is NULL if it is unknown. */
static void
end_login(struct request *r, struct mp_span name, const struct auth_row *user,
    bool is_right, struct mp_span message)
{
	struct request_queue *q = r->queue;

	if (user == NULL || !is_right)
		fail_login(r, name,
		    user == NULL ? "unknown user" : "wrong password",
		    WRONG_LOGIN);
	else if (!conn_format_login(q->conn->who, name))
		fail_login(r, name, "name too long",
		    "Authentication failed: the name is longer than 64 bytes");
	else {
		/* A block begins after the login, whose failure is final. */
		conn_check_blocks(q->conn, BLOCK_NAMED);
		q->conn->has_login = true;
		q->login.number = user->number;
		q->login.step = LOGIN_SETTLED;
		put_result(r, KAFKA_NONE, NULL, message);
	}
}

/* ---- PLAIN --------------------------------------------------------------- */

static struct mp_span
user_of_plain(const struct request *r)
{
	const struct mp_buf *b = &r->queue->login.messages;

	return mp_span(b->data, b->len);
}

static const struct conn *
conn_of(void *ctx)
{
	const struct request *r = ctx;

	return r->queue != NULL ? r->queue->conn : NULL;
}

/* Compare with the current table, because it can change during the hash. */
static void
check_hash(struct request *r, const char *hash)
{
	const struct mp_span name = user_of_plain(r);
	const struct auth_row *user = auth_user(&r->kafka->users.table, name);

	end_login(r, name, user,
	    user != NULL &&
		secrets_are_equal(mp_span(hash, strlen(hash)), user->key),
	    mp_span("", 0));
}

static void
hashed_cb(const struct password_work *w, void *ctx)
{
	struct request *r = ctx;

	if (r->queue != NULL && w != NULL)
		check_hash(r, w->hash);
	else if (r->queue != NULL)
		request_reject(r);
	if (--r->calls == 0 && r->queue == NULL)
		kafka_request_free(r);
	else
		request_continue(r);
}

/* If the server is busy, disconnect.  Clients do not retry a failed login. */
static void
begin_plain(struct request *r, struct mp_span message)
{
	const struct password_waiter waiter = {conn_of, hashed_cb, r};
	struct users_copy *u = &r->kafka->users;
	struct mp_buf *name = &r->queue->login.messages;
	struct password_input in = {.table = &u->table};
	struct sasl_plain plain;

	if (!sasl_read_plain(message, &plain)) {
		refuse_message(r);
		return;
	}
	in.user = plain.user;
	in.password = plain.password;
	mp_put_raw(name, plain.user.p, plain.user.len);
	if (!name->failed &&
	    password_queue_add(&u->hashes, &r->kafka->process, in, &waiter))
		r->calls++;
	else
		request_reject(r);
	explicit_bzero(r->in.data, r->in.len);
}

/* ---- SCRAM --------------------------------------------------------------- */

static enum scram_hash
hash_of(const struct login *l)
{
	return l->mechanism == SCRAM_256 ? SCRAM_SHA_256 : SCRAM_SHA_512;
}

static void
put_base64(struct mp_buf *b, const uint8_t *data, size_t len)
{
	char text[BASE64_LEN(SCRAM_SALT_MAX)];

	base64_encode(data, len, text);
	mp_put_raw(b, text, BASE64_LEN(len));
}

/* Respond to the first message.  Keep "CLIENT-FIRST,SERVER-FIRST". */
static void
begin_scram(struct request *r, struct mp_span message)
{
	const struct process *d = &r->kafka->process;
	struct login *l = &r->queue->login;
	struct mp_buf *b = &l->messages;
	uint8_t nonce[NONCE_BYTES];
	struct scram_first first;
	struct scram_salt salt;
	char iterations[16];

	if (!scram_read_first(message, &first)) {
		refuse_message(r);
		return;
	}
	if (!process_random(d, nonce, sizeof(nonce)) ||
	    !scram_find_salt(hash_of(l), &r->kafka->users.table,
		mp_span(first.user, first.user_len), d->env->password_cost,
		&salt)) {
		request_reject(r);
		return;
	}
	l->first_len = message.len;
	mp_put_raw(b, message.p, message.len);
	mp_put_raw(b, ",r=", 3);
	mp_put_raw(b, first.nonce.p, first.nonce.len);
	put_base64(b, nonce, sizeof(nonce));
	mp_put_raw(b, ",s=", 3);
	put_base64(b, salt.bytes, salt.len);
	(void)snprintf(
	    iterations, sizeof(iterations), ",i=%u", salt.iterations);
	mp_put_raw(b, iterations, strlen(iterations));
	l->step = LOGIN_FINAL;
	if (b->failed)
		request_reject(r);
	else
		put_result(r, KAFKA_NONE, NULL,
		    mp_span(
			b->data + message.len + 1, b->len - message.len - 1));
}

/* Check the proof of the client over `signed_text`, and end the login. */
static void
check_proof(struct request *r, struct mp_span name, struct mp_span signed_text,
    struct mp_span proof)
{
	const enum scram_hash hash = hash_of(&r->queue->login);
	const struct auth_row *user = auth_user(&r->kafka->users.table, name);
	char text[2 + BASE64_LEN(SCRAM_KEY_MAX)] = "v=";
	uint8_t signature[SCRAM_KEY_MAX];
	const bool is_right =
	    scram_verify(hash, user != NULL ? user->end : mp_span(NULL, 0),
		signed_text, proof, signature);

	if (is_right)
		base64_encode(signature, proof.len, text + 2);
	if (user != NULL && scram_iterations(hash, user) == 0)
		fail_login(r, name,
		    "the user has no secrets for this mechanism of SCRAM: set "
		    "its password again",
		    WRONG_LOGIN);
	else
		end_login(r, name, user, is_right,
		    mp_span(text, 2 + BASE64_LEN(proof.len)));
}

static void
finish_scram(struct request *r, struct mp_span message)
{
	const struct login *l = &r->queue->login;
	const struct mp_buf *kept = &l->messages;
	struct scram_first first;
	struct scram_final final;
	struct mp_span nonce;
	struct mp_buf b;

	(void)scram_read_first(mp_span(kept->data, l->first_len), &first);
	nonce = mp_span(kept->data + l->first_len + strlen(",r="),
	    first.nonce.len + BASE64_LEN(NONCE_BYTES));
	if (!scram_read_final(message, first.header, nonce, &final)) {
		refuse_message(r);
		return;
	}
	mp_buf_init(&b);
	mp_put_raw(&b, first.bare.p, kept->len - first.header.len);
	mp_put_raw(&b, ",", 1);
	mp_put_raw(&b, final.signed_part.p, final.signed_part.len);
	if (b.failed)
		request_reject(r);
	else
		check_proof(r, mp_span(first.user, first.user_len),
		    mp_span(b.data, b.len),
		    mp_span(final.proof, final.proof_len));
	mp_buf_release(&b);
}

/* ---- SaslAuthenticate ---------------------------------------------------- */

static void
start_authenticate(struct request *r)
{
	const struct login *l = &r->queue->login;
	struct mp_span message = mp_span(
	    r->in.data + REQUEST_LENGTH_LEN, r->in.len - REQUEST_LENGTH_LEN);

	if (r->version != SASL_RAW_VERSION) {
		message = field_bytes(r);
		if (!field_end_request(r))
			return;
	}
	if (!is_in_exchange(r->queue))
		put_result(r, KAFKA_ILLEGAL_SASL_STATE,
		    "SaslAuthenticate must follow SaslHandshake",
		    mp_span("", 0));
	else if (l->mechanism == PLAIN)
		begin_plain(r, message);
	else if (l->step == LOGIN_FIRST)
		begin_scram(r, message);
	else
		finish_scram(r, message);
}

/* A raw message cannot carry an error. */
static void
respond_to_authenticate(struct request *r)
{
	if (r->error != KAFKA_NONE) {
		give_up(r->queue);
		r->is_silent = r->version == SASL_RAW_VERSION;
	}
	if (!is_in_exchange(r->queue))
		mp_buf_release(&r->queue->login.messages);
	request_respond(r);
}

const struct api_handler sasl_authenticate_handler = {
    .start = start_authenticate,
    .respond = respond_to_authenticate,
};

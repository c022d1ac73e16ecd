/*
 * credentials.c - DescribeUserScramCredentials and AlterUserScramCredentials.
 *
 * Like `raftctl user`, the requests read the table of users and write it back
 * in the name of the client.  raftd therefore checks the right and logs the
 * change.  The limits and errors are those of Kafka's ScramControlManager.
 *
 * Each user is a part with its name in `topic`.  For a change, `number` is
 * Kafka's mechanism, and `is_new` tells a new credential from a deletion.
 * `data` has the unread credential, or the message of an error.
 */
#include <stdlib.h>

#include "raftctl/lib/users/password.h"
#include "raftctl/lib/wire/feature_level.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/kafka.h"

#define ITERATIONS_MIN 4096
#define ITERATIONS_MAX 16384
#define CONFLICT_PAUSE_MS 20
#define MECHANISM(hash) ((int)(hash) + 1) /* Kafka's number */
#define CHANGES_LEVEL 17

static_assert(CHANGES_LEVEL > FSM_LEVEL_FLOOR, "delete check_level()");

struct credentials {
	struct auth_table table;
	uint64_t table_rev;
	const char *why; /* the message of r->error, or NULL */
	/* the step after read_table() */
	void (*next)(struct request *);
};

/* ---- steps of both requests ---------------------------------------------- */

static void
fail(struct request *r, enum kafka_error error, const char *why)
{
	struct credentials *c = r->state;

	r->error = error;
	c->why = why;
}

/* Return true if a call has succeeded.  Otherwise fail the request. */
static bool
check_reply(struct request *r, const struct client_reply *reply)
{
	const enum kafka_error error = reply->status == WIRE_OK
					   ? KAFKA_NONE
					   : kafka_error_of(reply->error);

	if (reply->status == WIRE_DENIED)
		fail(r, KAFKA_CLUSTER_AUTHORIZATION_FAILED,
		    "managing users needs the right admin in group 1");
	else if (error == KAFKA_NOT_LEADER ||
		 error == KAFKA_NOT_ENOUGH_REPLICAS)
		fail(r, KAFKA_REQUEST_TIMED_OUT,
		    "group 1 is unavailable or busy");
	else if (error != KAFKA_NONE)
		fail(r, error, NULL);
	return error == KAFKA_NONE;
}

static void
on_table(struct request *r, struct part *p, const struct client_reply *reply)
{
	struct credentials *c = r->state;
	struct mp_span value;
	uint64_t store_rev;

	(void)p;
	auth_table_release(&c->table);
	if (!check_reply(r, reply))
		return;
	if (!auth_read_result(
		reply->result, &store_rev, &c->table_rev, &value) ||
	    (c->table_rev != 0 && auth_table_read(&c->table, value) < 0))
		fail(r, KAFKA_UNKNOWN_SERVER_ERROR, "cannot read the users");
	else if (r->queue->conn->has_login && !users_admit(&c->table, r->queue))
		fail(r, KAFKA_CLUSTER_AUTHORIZATION_FAILED,
		    "the login has ended");
	else
		r->next = c->next;
}

static void
read_table(struct request *r)
{
	struct mp_buf b;

	/* Without rules raftd allows everything, but a login is meant to be a
	 * restriction: it must not be enough to take over the other users. */
	if (r->queue->conn->has_login && rules_are_open(&r->kafka->rules)) {
		rights_log_refusal(r, "manage users", mp_span("", 0));
		fail(r, KAFKA_CLUSTER_AUTHORIZATION_FAILED,
		    "a login needs an access rule with the right admin to "
		    "manage users: see raftd.access(5)");
		return;
	}
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_map(&b, 0);
	request_call(
	    r, NULL, 1, USERS_GET, &b, CLIENT_READ, REQUEST_MS, on_table);
}

static void
refuse(struct part *p, enum kafka_error error, const char *why)
{
	p->error = error;
	p->data = mp_span(why, strlen(why));
}

/* Sort the parts by name, and keep one of each name. */
static void
merge_duplicates(struct request *r)
{
	uint32_t count = 0;

	if (r->parts > 0)
		qsort(r->part, r->parts, sizeof(*r->part), part_compare);
	for (uint32_t i = 0; i < r->parts; i++)
		if (count > 0 &&
		    kt_equal(r->part[count - 1].topic, r->part[i].topic))
			refuse(&r->part[count - 1], KAFKA_DUPLICATE_RESOURCE,
			    "the request names the user twice");
		else
			r->part[count++] = r->part[i];
	r->parts = count;
}

/* Read the table, and continue with next() unless that fails. */
static void
begin(struct request *r, void (*next)(struct request *))
{
	struct credentials *c;

	/* Ignore extra bytes at the end, as Kafka does.  librdkafka 2.14 sends
	 * the tagged fields of a change twice. */
	field_end(r);
	r->state = c = calloc(1, sizeof(*c));
	if (c == NULL || r->reader.is_bad) {
		request_reject(r);
		return;
	}
	c->next = next;
	merge_duplicates(r);
	read_table(r);
}

static void
put_error(struct request *r, enum kafka_error error, struct mp_span why)
{
	kt_put_i16(&r->out, (int16_t)error);
	field_put_text(
	    r, &r->out, error != KAFKA_NONE ? why : mp_span(NULL, 0));
}

static void
put_request_error(struct request *r)
{
	const struct credentials *c = r->state;

	put_error(
	    r, r->error, mp_span(c->why, c->why != NULL ? strlen(c->why) : 0));
}

/* A salted password is enough to log in, so erase the request. */
static void
release(struct request *r)
{
	struct credentials *c = r->state;

	explicit_bzero(r->in.data, r->in.len);
	if (c != NULL)
		auth_table_release(&c->table);
	free(c);
}

/* ---- DescribeUserScramCredentials ---------------------------------------- */

static uint32_t
count_mechanisms(const struct auth_row *user)
{
	return (uint32_t)(scram_iterations(SCRAM_SHA_256, user) != 0) +
	       (scram_iterations(SCRAM_SHA_512, user) != 0);
}

static void
put_user(struct request *r, struct part *p)
{
	const struct credentials *c = r->state;
	const struct auth_row *user =
	    p->error == KAFKA_NONE ? auth_user(&c->table, p->topic) : NULL;

	if (p->error == KAFKA_NONE && count_mechanisms(user) == 0)
		refuse(p, KAFKA_RESOURCE_NOT_FOUND,
		    "the user has no credential for SCRAM");
	field_put_text(r, &r->out, p->topic);
	put_error(r, p->error, p->data);
	field_put_count(r, &r->out, count_mechanisms(user));
	for (enum scram_hash h = SCRAM_SHA_256; h < SCRAM_HASHES; h++) {
		if (scram_iterations(h, user) == 0)
			continue;
		kt_put_i8(&r->out, (int8_t)MECHANISM(h));
		kt_put_i32(&r->out, (int32_t)scram_iterations(h, user));
		field_put_end(r, &r->out);
	}
	field_put_end(r, &r->out);
}

static void
read_name(struct request *r, struct part *p)
{
	p->topic = field_name(r);
	field_end(r);
}

/* Without names, the request is for all users that have a credential. */
static void
add_all_users(struct request *r)
{
	const struct auth_table *t = &((struct credentials *)r->state)->table;
	const struct auth_row all = {.kind = AUTH_USER};
	struct part *p;

	if (r->parts > 0)
		return;
	for (const struct auth_row *user = auth_first(t, all); user != NULL;
	     user = auth_next(t, all, user)) {
		if (count_mechanisms(user) == 0)
			continue;
		p = request_add_part(r);
		if (p == NULL)
			return;
		p->topic = user->name;
	}
}

static void
describe_start(struct request *r)
{
	if (request_read_list(r, 1, read_name))
		begin(r, add_all_users);
}

static void
describe_respond(struct request *r)
{
	const uint32_t count = r->error == KAFKA_NONE ? r->parts : 0;

	request_put_throttle_time(r, 0);
	put_request_error(r);
	field_put_count(r, &r->out, count);
	for (uint32_t i = 0; i < count; i++)
		put_user(r, &r->part[i]);
	field_put_end(r, &r->out);
	request_respond(r);
}

const struct api_handler describe_credentials_handler = {
    .start = describe_start,
    .respond = describe_respond,
    .release = release,
};

/* ---- AlterUserScramCredentials ------------------------------------------- */

static struct scram_credential
read_credential(struct kt_reader *f)
{
	struct scram_credential c;
	const int32_t iterations = kt_i32(f);

	c.iterations = iterations > 0 ? (uint32_t)iterations : 0;
	c.salt = kt_compact(f);
	c.salted_password = kt_compact(f);
	return c;
}

static void
read_deletion(struct request *r, struct part *p)
{
	p->topic = field_name(r);
	p->number = (uint8_t)kt_i8(&r->reader);
	field_end(r);
}

static void
read_upsertion(struct request *r, struct part *p)
{
	p->topic = field_name(r);
	p->number = (uint8_t)kt_i8(&r->reader);
	p->is_new = true;
	p->data = mp_span(r->reader.p, (size_t)(r->reader.end - r->reader.p));
	(void)read_credential(&r->reader);
	field_end(r);
}

/* Return NULL, or the reason why a user cannot get a credential. */
static const char *
check_credential(enum scram_hash h, const struct scram_credential *c,
    struct mp_span name, const struct auth_row *old)
{
	if (old == NULL && !auth_is_login_name(name))
		return "invalid name: use 1 to 64 bytes, without blanks or "
		       "control characters";
	if (old != NULL && old->key.len == 0)
		return "the user was created without a password, and cannot "
		       "get one";
	if (c->iterations < ITERATIONS_MIN || c->iterations > ITERATIONS_MAX)
		return "the number of iterations must be from 4096 to 16384";
	if (c->salt.len > SCRAM_SALT_MAX)
		return "the salt is longer than 1024 bytes";
	return c->salted_password.len != scram_key_len(h)
		   ? "the salted password has the wrong length"
		   : NULL;
}

/* Write the user's new secrets to p->records, or refuse the change. */
static void
change_secrets(struct part *p, const struct auth_row *old)
{
	const enum scram_hash h = p->number == MECHANISM(SCRAM_SHA_256)
				      ? SCRAM_SHA_256
				      : SCRAM_SHA_512;
	struct kt_reader f = kt_reader(p->data);
	const struct scram_credential c = read_credential(&f);
	const char *why =
	    p->is_new ? check_credential(h, &c, p->topic, old) : NULL;

	mp_buf_reset(&p->records);
	if (p->topic.len == 0)
		refuse(p, KAFKA_UNACCEPTABLE_CREDENTIAL, "the name is empty");
	else if (p->number != MECHANISM(h))
		refuse(p, KAFKA_UNSUPPORTED_SASL_MECHANISM,
		    "unknown mechanism of SCRAM");
	else if (why != NULL)
		refuse(p, KAFKA_UNACCEPTABLE_CREDENTIAL, why);
	else if (!p->is_new && scram_iterations(h, old) == 0)
		refuse(p, KAFKA_RESOURCE_NOT_FOUND,
		    "the user has no credential for this mechanism");
	else if (!scram_change_secrets(
		     h, old, p->is_new ? &c : NULL, &p->records))
		refuse(
		    p, KAFKA_UNKNOWN_SERVER_ERROR, "cannot compute the keys");
}

/* Return true if a user stays.  Its etcd roles outlast its credentials. */
static bool
keeps_user(const struct auth_table *t, const struct part *p)
{
	const struct auth_row roles = {.kind = AUTH_MEMBER, .name = p->topic};

	return p->records.len > 0 || auth_first(t, roles) != NULL;
}

static bool
is_before_user(const struct auth_row *row, struct mp_span name)
{
	return row->kind < AUTH_USER ||
	       (row->kind == AUTH_USER && mp_span_compare(row->name, name) < 0);
}

/*
 * Fill `out` with the rows after all valid changes.  Each changed user gets the
 * hash, and a new number that ends its logins.  Return false after an error.
 */
static bool
merge_changes(struct request *r, const char *hash, struct auth_table *out)
{
	const struct auth_table *t = &((struct credentials *)r->state)->table;
	size_t at = 0;

	for (uint32_t i = 0; i < r->parts; i++) {
		const struct part *p = &r->part[i];
		struct auth_row user = {.kind = AUTH_USER,
		    .name = p->topic,
		    .key = mp_span(hash, strlen(hash)),
		    .end = mp_span(p->records.data, p->records.len)};

		if (p->error != KAFKA_NONE)
			continue;
		while (at < t->count && is_before_user(&t->row[at], p->topic))
			out->row[out->count++] = t->row[at++];
		at += auth_user(t, p->topic) != NULL;
		if (!process_random(
			&r->kafka->process, &user.number, sizeof(user.number)))
			return false;
		if (keeps_user(t, p))
			out->row[out->count++] = user;
	}
	while (at < t->count)
		out->row[out->count++] = t->row[at++];
	return true;
}

static void
on_written(struct request *r, struct part *p, const struct client_reply *reply)
{
	uint64_t rev;

	(void)p;
	if (!check_reply(r, reply) || own_keys_succeeded(reply, &rev))
		return;
	if (request_is_younger(r, REQUEST_MS) &&
	    request_delay(r, CONFLICT_PAUSE_MS))
		r->next = read_table;
	else
		fail(r, KAFKA_REQUEST_TIMED_OUT,
		    "the users change too often: nothing was changed");
}

/* Replace the table unless it has changed.  That also guards the login. */
static void
write_table(struct request *r, const struct auth_table *t)
{
	const struct credentials *c = r->state;
	struct mp_buf value, b;

	mp_buf_init(&value);
	auth_table_write(t, &(struct auth_change){.has_add = false}, &value);
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, value.data, value.len);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "if_rev", c->table_rev);
	b.failed |= value.failed;
	mp_buf_release(&value);
	request_call(r, NULL, 1, USERS_PUT, &b, 0, REQUEST_MS, on_written);
}

static void
change_users(struct request *r)
{
	const struct credentials *c = r->state;
	const struct process *d = &r->kafka->process;
	struct auth_table t = {.count = 0};
	uint8_t random[PASSWORD_RANDOM_LEN];
	bool changes = false, adds = false;
	char hash[PASSWORD_HASH_SIZE];

	for (uint32_t i = 0; i < r->parts; i++) {
		struct part *p = &r->part[i];

		if (p->error == KAFKA_NONE)
			change_secrets(p, auth_user(&c->table, p->topic));
		changes |= p->error == KAFKA_NONE;
		adds |= p->error == KAFKA_NONE && p->is_new;
	}
	if (!changes)
		return;
	t.row = calloc(c->table.count + r->parts + 1, sizeof(*t.row));
	if (t.row == NULL || !process_random(d, random, sizeof(random)) ||
	    !password_lock(d->env->password_cost, random, hash) ||
	    !merge_changes(r, hash, &t))
		fail(r, KAFKA_UNKNOWN_SERVER_ERROR, "cannot change the users");
	else if (adds &&
		 !auth_size_fits(auth_table_measure(&t,
				     &(struct auth_change){.has_add = false}),
		     d->value_len_max))
		fail(r, KAFKA_POLICY_VIOLATION,
		    "too many users, roles and permissions: their total size "
		    "is limited to 512 KiB and by --value-max");
	else
		write_table(r, &t);
	auth_table_release(&t);
}

static void
on_status(struct request *r, struct part *p, const struct client_reply *reply)
{
	uint64_t level = 0;
	struct mp_map m;

	(void)p;
	if (!check_reply(r, reply))
		return;
	if (reply_map(reply, &m) == 0)
		(void)mp_opt_u64(&m, "level", &level);
	if (level >= CHANGES_LEVEL)
		r->next = change_users;
	else
		fail(r, KAFKA_UNSUPPORTED_VERSION,
		    "changing credentials needs feature level 17: finish the "
		    "upgrade, or use 'raftctl user'");
}

/* A server of an older release would refuse the new credentials. */
static void
check_level(struct request *r)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 0);
	request_call_internal(r, NULL, 1, "status", &b, CLIENT_READ, on_status);
}

static void
alter_start(struct request *r)
{
	if (request_read_list(r, 1, read_deletion) &&
	    request_read_list(r, 1, read_upsertion))
		begin(r, check_level);
}

static void
alter_respond(struct request *r)
{
	request_put_throttle_time(r, 0);
	field_put_count(r, &r->out, r->parts);
	for (uint32_t i = 0; i < r->parts; i++) {
		field_put_text(r, &r->out, r->part[i].topic);
		if (r->error != KAFKA_NONE)
			put_request_error(r);
		else
			put_error(r, r->part[i].error, r->part[i].data);
		field_put_end(r, &r->out);
	}
	field_put_end(r, &r->out);
	request_respond(r);
}

const struct api_handler alter_credentials_handler = {
    .start = alter_start,
    .respond = alter_respond,
    .release = release,
};

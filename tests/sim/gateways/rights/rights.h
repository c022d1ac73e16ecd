/*
 * rights.h - clients whose rights change, and the checks of their requests.
 *
 * The keys and locks belong to three zones, each with its own prefix.  Rights
 * are granted per zone, by the table of users (raftkit-etcd-auth(7)) and by the
 * access file of each node (raftd.access(5)).  rules/check_rules.h adds the
 * rules that the cluster stores.
 *
 *	ledger.c		the state of group 1 after each committed entry
 *	access_files.c		the access file of each node, and its reloads
 *	check_rights.c		compare requests and entries with the rights
 *	http_client.c		HTTP/1.1 on a simulated socket
 *	gateway_requests.c	send a request as etcd's JSON, or like curl
 *	raftd_requests.c	send a request to raftd itself
 *	kafka_requests.c	send a request as a Kafka client
 *	kafka_login.c		log in as a Kafka client
 *	change_users.c		root, which changes the table of users
 *	rights_clients.c	the other clients, and the start of all tasks
 */
#ifndef TESTS_SIM_GATEWAYS_RIGHTS_RIGHTS_H
#define TESTS_SIM_GATEWAYS_RIGHTS_RIGHTS_H

#include "tests/sim/gateways/tasks.h"

#define ZONES 3
#define ALL_ZONES ((1u << ZONES) - 1)
#define EVERY_KEY (1u << ZONES) /* in a set of zones: all other names */
#define ZONE_LEN 3 /* "za/"; three bytes are a prefix in base64, too */
#define NAME_LEN_MAX 32

/* Client n is the user "un" with the role "rn".  Its certificate is "cn:un".
 * The access file has the same rules for "login:un". */
#define USERS 5
#define STEADY_USER 0 /* never loses a right that it has */
#define TOKEN_LEN_MAX 256
#define REQUEST_MS 4000

/* Sets of zones, with one bit for each zone. */
struct zones {
	unsigned read, write;
};

enum api { API_ETCD, API_CURL, API_RAFTD, API_KAFKA };

enum request_kind {
	REQUEST_READ,
	REQUEST_WATCH,
	REQUEST_PUT,
	REQUEST_TXN, /* compare and read `other_zone`, and perhaps put */
	REQUEST_DELETE,
	REQUEST_GRANT,
	REQUEST_SHOW,
	REQUEST_RENEW,
	REQUEST_REVOKE,
	REQUEST_LOCK,
	REQUEST_TAKE, /* wait for a job, see rules/workers.c */
	REQUEST_KINDS
};

/* A token, and the password and secret that it depends on. */
struct token {
	char text[TOKEN_LEN_MAX]; /* "": no token */
	uint64_t password, secret;
};

struct request {
	uint64_t id; /* position in rights.request, from 1; part of a value */
	enum request_kind kind;
	enum api api;
	unsigned user, node;
	bool has_certificate;
	bool has_login; /* a Kafka client has logged in with token.password */
	struct token token;
	unsigned zone, other_zone;
	char key[NAME_LEN_MAX]; /* a key or a lock in `zone` */
	uint64_t lease;
	uint64_t rev;  /* to read at, or to watch after; 0: the current one */
	bool is_stale; /* a serializable read */
	bool returns_previous;

	/* set by check_request_start(): */
	uint64_t began_ns;
	uint64_t committed; /* index of the last committed entry */
	uint64_t applied;   /* the same for the state of the node */
	uint64_t
	    gateway_table; /* the entry of the gateway's copy of the users */
	uint64_t
	    kafka_ns;  /* since when raftd-kafka's copy of the rules holds */
	uint32_t life; /* of the node's server */

	bool is_denied, is_applied;
	bool has_ended;	  /* the server has ended the watch */
	uint64_t watched; /* revision of the last event; at first `rev` */
};

/* What the clients know about the Kafka topic of a zone. */
struct topic_view {
	bool has_leader;
	unsigned leader;
	int64_t last_offset;
};

struct rights {
	struct world *world;
	struct ledger *ledger;
	struct access_files *files;
	struct stored_history *stored;
	struct request **request;
	size_t request_count, request_cap;
	struct task *client[USERS]; /* NULL: not running */
	unsigned client_count, watcher_count, kafka_count, login_count;
	uint64_t newest_lease;
	struct topic_view topic[ZONES];
	unsigned watched_zone[USERS];
	/* a user that is about to lose rights; STEADY_USER: none */
	unsigned suspect;
	/* the last committed entry when a node started for the first time */
	uint64_t joined[SIM_SERVERS_MAX];
};

extern const struct workload rights_workload;

/* Record a copy of a request that is about to be sent, and return the copy. */
struct request *rights_start_request(struct rights *, const struct request *);

/* Return the prefix of a zone. */
static inline const char *
zone_prefix(unsigned zone)
{
	static const char *const prefix[ZONES] = {"za/", "zb/", "zc/"};

	return prefix[zone];
}

/* Return the first key after a zone. */
static inline const char *
zone_end(unsigned zone)
{
	static const char *const end[ZONES] = {"za0", "zb0", "zc0"};

	return end[zone];
}

/* Return the zone of a name as a set, which is empty for other names. */
static inline unsigned
zone_of(struct mp_span name)
{
	for (unsigned z = 0; z < ZONES && name.len >= ZONE_LEN; z++)
		if (memcmp(name.p, zone_prefix(z), ZONE_LEN) == 0)
			return 1u << z;
	return 0;
}

/* Return the name of the client as in raftd.access(5). */
static inline const char *
request_who(const struct request *q)
{
	static const char *const who[USERS] = {
	    "cn:u0", "cn:u1", "cn:u2", "cn:u3", "cn:u4"};

	return q->has_certificate ? who[q->user] : "";
}

/* Wake some clients, so that their next requests race with a change. */
static inline void
rights_alert(struct rights *r, struct task *t)
{
	for (unsigned i = 0; i < USERS; i++)
		if (r->client[i] != NULL &&
		    (i == STEADY_USER || prng_below(&t->prng, 2) == 0))
			task_wake(r->client[i]);
}

#endif

/*
 * hosthelp.h - a single server, or one of three, on a disk in memory.
 *
 * The disk completes its jobs when the test tells it to.
 */
#ifndef TESTS_UNIT_HOST_HOSTHELP_H
#define TESTS_UNIT_HOST_HOSTHELP_H

#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/core/raft_internal.h"
#include "raftd/fsm/kv/kv.h"
#include "raftd/host/base/base.h"
#include "raftd/host/base/message.h"
#include "raftd/host/disk/disk_pressure.h"
#include "raftd/host/disk/repair_online.h"
#include "raftd/host/dispatch/dispatch.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/members/judge_server.h"
#include "raftd/host/members/link_probes.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/report/metrics.h"
#include "raftd/host/report/report.h"
#include "raftd/host/requests/requests.h"
#include "raftd/host/snapshots/snapshot_chunk.h"
#include "raftd/host/snapshots/snapshots.h"
#include "raftd/server/storage/scrub.h"
#include "raftwal/directory/identity.h"
#include "raftwal/file/bytes.h"
#include "raftwal/log/record.h"
#include "raftwal/repair/recover.h"
#include "tests/common/suite.h"
#include "tests/crash/memserver.h"
#include "tests/unit/keys/kvtext.h"

static struct memdisk *mem;
static struct server server;
static uint64_t sender; /* server that sends the next messages */

static inline void
setup(void)
{
	struct errtext et = {""};

	sender = 2;
	mem = mem_new();
	ck_assert_msg(server_open(&server, mem, &et) == 0, "%s", et.text);
	ck_assert(becomes_leader(&server));
}

static inline void
teardown(void)
{
	server_close(&server);
	mem_free(mem);
}

/* Send the request in b to the server, and release b. */
static inline void
send_request(struct mp_buf *b)
{
	struct frame f;

	ck_assert_int_eq(frame_parse(b->data, b->len, &f), 0);
	host_client_request(server.host, 1, &f, false);
	mp_buf_release(b);
}

static inline void
send_put_to(const char *key, size_t value_len)
{
	char *value = calloc(1, value_len);
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, "put");
	mp_put_array(&b, 2);
	mp_put_str(&b, key);
	mp_put_bin(&b, value, value_len);
	send_request(&b);
	free(value);
}

static inline void
send_put(size_t value_len)
{
	send_put_to("key", value_len);
}

/*
 * Run a turn without completing disk jobs.  Return the time of the next turn.
 */
static inline uint64_t
turn_without_disk(void)
{
	server.now_ns += 1000000;
	return host_turn(server.host, time_of(&server));
}

/* Complete only the oldest disk job, which must be of this kind. */
static inline void
run_one_job(enum job_kind kind)
{
	struct job *j = STAILQ_FIRST(&server.jobs);

	ck_assert_ptr_nonnull(j);
	ck_assert_int_eq(j->kind, kind);
	STAILQ_REMOVE_HEAD(&server.jobs, link);
	job_run(host_wal(server.host), &j, 1);
	host_stored(server.host, j);
}

/* If learner is set, an added member stays a learner. */
static inline bool
change_member(const char *op, uint64_t id, bool learner)
{
	char address[HOST_ADDR_MAX];
	struct frame f;
	struct mp_buf b;
	bool added = strcmp(op, "add") == 0, ok;

	(void)snprintf(
	    address, sizeof(address), "peer:%llu", (unsigned long long)id);
	mp_buf_init(&b);
	frame_put_request(&b, 7, "member.change");
	mp_put_array(&b, 1);
	mp_put_map(&b, 2 + 2 * added);
	mp_put_kv_str(&b, "op", op);
	mp_put_kv_u64(&b, "id", id);
	if (added) {
		mp_put_kv_str(&b, "address", address);
		mp_put_kv_bool(&b, "learner", learner);
	}
	ok = send_and_wait(&server, &b, &f);
	mp_buf_release(&b);
	return ok;
}

static inline void
start_with_three_members(void)
{
	struct errtext et = {""};

	server_close(&server);
	mem_free(mem);
	mem = mem_new();
	ck_assert_int_eq(server_open_of(&server, mem, 3, &et), 0);
}

/*
 * Process the hello of a peer; known is what the peer remembers of this server,
 * or NULL.
 */
static inline void
receive_hello(const struct peer_record *known)
{
	struct host_hello theirs;

	host_hello_fill(server.host, 2, &theirs);
	theirs.id = 2;
	theirs.to = 1;
	theirs.nonce = 77;
	if (known != NULL)
		theirs.known = *known;
	(void)snprintf(theirs.address, HOST_ADDR_MAX, "peer:2");
	ck_assert_ptr_null(
	    host_hello_check(server.host, &theirs, time_of(&server)));
}

static inline void
send_from(uint64_t peer, const struct mp_buf *b)
{
	struct frame f;

	ck_assert_int_eq(frame_parse(b->data, b->len, &f), 0);
	ck_assert_int_eq(host_peer_message(server.host, peer, &f), 0);
}

/* Send an entry of term 1 from server 2. */
static inline void
send_entry(uint64_t index)
{
	struct raft_msg m = {.type = RAFT_APPEND, .term = 1};
	struct record r = {
	    .group = 1, .kind = RECORD_NOOP, .index = index, .term = 1};
	uint8_t sealed[RECORD_HEADER_LEN] = {0};
	struct mp_buf b;

	m.u.append.prev_index = index - 1;
	m.u.append.prev_term = index > 1;
	record_seal(sealed, &r);
	mp_buf_init(&b);
	message_put_append(&b, 1, &m, sizeof(sealed));
	mp_put_raw(&b, sealed, sizeof(sealed));
	send_from(2, &b);
	mp_buf_release(&b);
}

/* Send the second entry: the first configuration with an additional learner. */
static inline void
send_learner(uint64_t leader, uint64_t term, uint64_t learner)
{
	struct raft_msg m = {.type = RAFT_APPEND, .term = term};
	struct config_entry e = server.host->group.config[0].e;
	struct raft_member *added = &e.config.member[e.config.count];
	struct record r = {
	    .group = 1, .kind = RECORD_CONFIG, .index = 2, .term = term};
	struct mp_buf b, payload;

	m.u.append.prev_index = 1;
	m.u.append.prev_term = 1;
	*added = (struct raft_member){.id = learner};
	(void)snprintf(e.address[e.config.count++], HOST_ADDR_MAX, "peer:%llu",
	    (unsigned long long)learner);
	mp_buf_init(&payload);
	config_put(&payload, &e);
	r.payload = payload.data;
	r.len = (uint32_t)payload.len;
	mp_buf_init(&b);
	message_put_append(&b, 1, &m, record_size(r.len));
	record_put(&b, &r);
	send_from(leader, &b);
	mp_buf_release(&b);
	mp_buf_release(&payload);
}

static inline void
send_vote_request(uint64_t term, uint64_t last_index)
{
	struct raft_msg m = {.type = RAFT_VOTE, .term = term};
	struct mp_buf b;

	m.u.vote.term = term;
	m.u.vote.last_index = last_index;
	m.u.vote.last_term = 1;
	m.u.vote.transfer = true;
	mp_buf_init(&b);
	message_put(&b, 1, &m);
	send_from(3, &b);
	mp_buf_release(&b);
}

static inline size_t
no_backlog(void *ctx, uint64_t peer)
{
	(void)ctx;
	(void)peer;
	return 0;
}

static uint64_t doubt; /* in the next messages */

static inline void
send_message(const struct raft_msg *m)
{
	struct mp_buf b;

	mp_buf_init(&b);
	message_put(&b, 1, m);
	send_from(sender, &b);
	mp_buf_release(&b);
}

/* Send the positive response of the sender to a candidate or leader. */
static inline void
send_success(const struct raft_status *st)
{
	struct raft_msg m = {.term = st->hard.term, .doubt = doubt};

	if (st->role == RAFT_LEADER) {
		m.type = RAFT_APPEND_REPLY;
		m.u.append_reply.ok = true;
		m.u.append_reply.match = m.u.append_reply.last = st->last;
		m.u.append_reply.round = UINT64_MAX; /* not an old answer */
	} else {
		m.type = st->role == RAFT_CANDIDATE ? RAFT_VOTE_REPLY
						    : RAFT_PREVOTE_REPLY;
		m.u.vote_reply.term =
		    st->hard.term + (st->role != RAFT_CANDIDATE);
		m.u.vote_reply.granted = true;
	}
	send_message(&m);
}

/* Process the hello of the sender. Return the reason for a refusal, or NULL. */
static inline const char *
receive_hello_from(
    const char *address, uint64_t boot, uint64_t nonce, uint8_t directory)
{
	struct host_hello theirs;

	host_hello_fill(server.host, sender, &theirs);
	theirs.id = sender;
	theirs.to = 1;
	theirs.heard = theirs.nonce;
	theirs.boot = boot;
	theirs.nonce = nonce;
	theirs.known = (struct peer_record){0};
	memset(theirs.uuid, directory, sizeof(theirs.uuid));
	(void)snprintf(theirs.address, HOST_ADDR_MAX, "%s", address);
	return host_hello_check(server.host, &theirs, time_of(&server));
}

/*
 * Let both other servers follow this leader.  Server 2 sends this value as its
 * doubt.
 */
static inline void
gain_followers(uint64_t doubt_of_2)
{
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t applied;

	for (int i = 0; i < 60; i++) {
		turn(&server);
		for (sender = 3; sender > 1; sender--) {
			doubt = sender == 2 ? doubt_of_2 : 0;
			inspect(&server, &st, &digest, &applied);
			send_success(&st);
		}
	}
	sender = 2;
	doubt = 0;
	ck_assert_int_eq(st.role, RAFT_LEADER);
}

#define SLOW_STEP_NS UINT64_C(50000000)

static inline void
lead_three_members(void)
{
	start_with_three_members();
	ck_assert_ptr_null(receive_hello_from("peer:2", 3, 30, 7));
	host_link_up(server.host, 2);
	host_peer_linked(server.host, 2, time_of(&server));
	gain_followers(0);
}

/* Let `ms` pass.  Server 2 answers heartbeats, and no disk completes a job. */
static inline void
wait_without_disks(uint64_t ms)
{
	struct raft_msg m = {
	    .type = RAFT_HEARTBEAT_REPLY, .term = server.host->hard.term};

	for (uint64_t i = 0; i < ms * MS_NS / SLOW_STEP_NS; i++) {
		server.now_ns += SLOW_STEP_NS;
		send_message(&m);
		(void)host_turn(server.host, time_of(&server));
	}
}

#endif

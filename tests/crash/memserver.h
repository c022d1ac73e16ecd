/*
 * memserver.h - a server on a disk in memory (memdisk.h), without threads and
 * sockets.  Each turn advances its clock.
 */
#ifndef TESTS_CRASH_MEMSERVER_H
#define TESTS_CRASH_MEMSERVER_H

#include "raftctl/lib/wire/frame.h"
#include "raftd/core/raft.h"
#include "raftd/fsm/fsm.h"
#include "raftd/fsm/kv/kv.h"
#include "raftd/fsm/stream/stream.h"
#include "raftd/host/host.h"
#include "tests/crash/memdisk.h"

#define TURNS 60

struct server {
	struct host *host;
	struct disk disk;
	struct job_queue jobs;
	uint64_t now_ns;
	uint64_t look_ns;    /* time that passes when it reads the clock */
	struct mp_buf reply; /* the last response */
	struct request_times
	    spent; /* times in the last response; may be empty */
	uint64_t replies;
	struct span span[8]; /* of the last traced request */
	unsigned spans;
	const struct snap_meta *snapshot;	     /* requested */
	struct host_member linked[HOST_MEMBERS_MAX]; /* to be dialed */
	unsigned linked_count;
	bool fatal;
};

static inline const struct fsm_ops *
env_machine(const struct identity *id)
{
	return id->streams ? &stream_ops : &kv_ops;
}

static inline void
env_submit(void *ctx, struct job *j)
{
	struct server *s = ctx;

	STAILQ_INSERT_TAIL(&s->jobs, j, link);
}

static inline void
env_peer_send(void *ctx, uint64_t peer, const struct piece *p, unsigned count)
{
	(void)ctx;
	(void)peer;
	(void)p;
	(void)count;
}

static inline size_t
env_backlog(void *ctx, uint64_t peer)
{
	(void)ctx;
	(void)peer;
	return SIZE_MAX;
}

static inline void
env_peers(void *ctx, const struct host_member *m, unsigned count)
{
	struct server *s = ctx;

	memcpy(s->linked, m, count * sizeof(m[0]));
	s->linked_count = count;
}

static inline void
env_client_send(void *ctx, uint64_t client, const struct host_reply *reply)
{
	struct server *s = ctx;
	struct piece p[REPLY_PIECES_MAX];
	struct mp_buf head;
	unsigned count;

	(void)client;
	mp_buf_init(&head);
	count = reply_pack(reply, &head, p);
	mp_buf_reset(&s->reply);
	for (unsigned i = 0; i < count; i++)
		mp_put_raw(&s->reply, p[i].p, p[i].len);
	mp_buf_release(&head);
	s->spent.count = 0;
	if (reply->spent != NULL)
		s->spent = *reply->spent;
	s->replies++;
}

static inline uint64_t
env_clock(void *ctx)
{
	struct server *s = ctx;

	return s->now_ns += s->look_ns;
}

static inline void
env_log(void *ctx, enum host_log_level level, const char *fields)
{
	(void)ctx;
	(void)level;
	(void)fields;
}

static inline void
env_spans(void *ctx, const struct span *span, unsigned count)
{
	struct server *s = ctx;

	for (s->spans = 0; s->spans < count && s->spans < 8; s->spans++)
		s->span[s->spans] = span[s->spans];
}

static inline int
env_snapshot(void *ctx, const struct snap_meta *meta)
{
	((struct server *)ctx)->snapshot = meta;
	return 0;
}

static inline int
snapshot_fill(void *ctx, struct snap_writer *w)
{
	struct server *s = ctx;
	struct mp_buf b;
	int more = 1, error = 0;

	mp_buf_init(&b);
	while (more > 0 && error == 0) {
		mp_buf_reset(&b);
		more = host_snapshot_read(s->host, &b, 4096);
		error = more < 0 ? more : snap_write(w, b.data, b.len);
	}
	mp_buf_release(&b);
	return error;
}

static inline void
env_fatal(void *ctx, int status, const char *cause)
{
	(void)status;
	(void)cause;
	((struct server *)ctx)->fatal = true;
}

static inline struct host_time
time_of(struct server *s)
{
	return (struct host_time){
	    s->now_ns, 1700000000000 + s->now_ns / 1000000};
}

/* Return the options of server 1 in a cluster with this number of members. */
static inline struct host_options
server_options(const char *address, unsigned members)
{
	struct host_options o = {.id = 1,
	    .version = "test",
	    .seed = 11,
	    .heartbeat_ns = 50000000,
	    .election_ns = 500000000,
	    .request_timeout_ns = 5000000000,
	    .key_len_max = WIRE_KEY_LEN_MAX,
	    .value_len_max = WIRE_VALUE_LEN_DEFAULT,
	    .cache_bytes_max = 1 << 20,
	    .inflight_bytes_max = 1 << 20,
	    .uncommitted_bytes_max = 1 << 20,
	    .append_entries_max = 64,
	    .wal_segment_size = WAL_SEGMENT_SIZE_MIN,
	    .bootstrap_count = members};

	(void)snprintf(o.address, sizeof(o.address), "%s", address);
	for (unsigned i = 0; i < members; i++) {
		o.bootstrap[i].id = i + 1;
		(void)snprintf(
		    o.bootstrap[i].address, HOST_ADDR_MAX, "peer:%u", i + 1);
	}
	return o;
}

static inline int
server_open_as(struct server *s, struct memdisk *m,
    const struct host_options *o, struct errtext *et)
{
	struct host_env env = {.ctx = s,
	    .choose_machine = env_machine,
	    .job_submit = env_submit,
	    .peer_send = env_peer_send,
	    .peer_backlog = env_backlog,
	    .peers_changed = env_peers,
	    .client_send = env_client_send,
	    .clock = env_clock,
	    .log = env_log,
	    .spans = env_spans,
	    .snapshot_start = env_snapshot,
	    .fatal = env_fatal};

	memset(s, 0, sizeof(*s));
	STAILQ_INIT(&s->jobs);
	mp_buf_init(&s->reply);
	s->disk = mem_disk(m);
	s->now_ns = 1000000000;
	return host_open(o, &s->disk, &env, time_of(s), &s->host, et);
}

/*
 * Open a server.  If drift_ppm is not 0, it uses leases with this limit on
 * clock drift.
 */
static inline int
server_open_at(struct server *s, struct memdisk *m, const char *address,
    unsigned members, uint64_t election_ns, uint32_t drift_ppm,
    struct errtext *et)
{
	struct host_options o = server_options(address, members);

	o.election_ns = election_ns;
	o.lease_drift_ppm = drift_ppm;
	return server_open_as(s, m, &o, et);
}

static inline int
server_open_with(struct server *s, struct memdisk *m, unsigned members,
    uint64_t election_ns, uint32_t drift_ppm, struct errtext *et)
{
	return server_open_at(
	    s, m, "peer:1", members, election_ns, drift_ppm, et);
}

static inline int
server_open_of(
    struct server *s, struct memdisk *m, unsigned members, struct errtext *et)
{
	return server_open_with(s, m, members, 500000000, 0, et);
}

static inline int
server_open(struct server *s, struct memdisk *m, struct errtext *et)
{
	return server_open_of(s, m, 1, et);
}

static inline void
server_close(struct server *s)
{
	struct job *j;

	while ((j = STAILQ_FIRST(&s->jobs)) != NULL) {
		STAILQ_REMOVE_HEAD(&s->jobs, link);
		j->error = -EIO;
		host_stored(s->host, j);
	}
	host_close(s->host);
	mp_buf_release(&s->reply);
}

static inline void
turn(struct server *s)
{
	struct job *j;
	struct snap_sum sum;
	int error;

	s->now_ns += 100000000;
	(void)host_turn(s->host, time_of(s));
	while ((j = STAILQ_FIRST(&s->jobs)) != NULL) {
		STAILQ_REMOVE_HEAD(&s->jobs, link);
		job_run(host_wal(s->host), &j, 1);
		host_stored(s->host, j);
	}
	if (s->snapshot != NULL) {
		error = snap_save_checked(
		    &s->disk, s->snapshot, snapshot_fill, s, &sum);
		s->snapshot = NULL;
		host_snapshot_done(s->host, error, &sum);
	}
	(void)host_turn(s->host, time_of(s));
}

static inline void
inspect(struct server *s, struct raft_status *st, struct fsm_digest *digest,
    uint64_t *applied)
{
	raft_status(host_core(s->host, 1), st);
	*digest = host_digest(s->host);
	*applied = host_applied(s->host);
}

static inline bool
becomes_leader(struct server *s)
{
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t applied;

	for (int i = 0; i < TURNS && !s->fatal; i++) {
		inspect(s, &st, &digest, &applied);
		if (st.role == RAFT_LEADER && st.ready &&
		    !host_is_below_floor(s->host))
			return true;
		if (st.damaged && i > 20)
			return false;
		turn(s);
	}
	return false;
}

/* Send a packed request.  Return false if there is no response, or an error. */
static inline bool
send_and_wait(struct server *s, const struct mp_buf *b, struct frame *f)
{
	uint64_t before = s->replies;

	if (b->failed || frame_parse(b->data, b->len, f) != 0)
		return false;
	host_client_request(s->host, 1, f, false);
	for (int i = 0; i < TURNS && s->replies == before; i++)
		turn(s);
	return s->replies > before &&
	       frame_parse(s->reply.data, s->reply.len, f) == 0 &&
	       f->error.len == 1 && f->error.p[0] == 0xc0;
}

/* Send a request with the arguments key and value, if they are not NULL. */
static inline bool
call(struct server *s, const char *method, const char *key, const char *value)
{
	struct frame f;
	struct mp_buf b;
	bool ok;

	mp_buf_init(&b);
	frame_put_request(&b, 7, method);
	mp_put_array(&b, (key != NULL) + (value != NULL));
	if (key != NULL)
		mp_put_bin(&b, key, strlen(key));
	if (value != NULL)
		mp_put_bin(&b, value, strlen(value));
	ok = send_and_wait(s, &b, &f);
	mp_buf_release(&b);
	return ok;
}

#endif

/*
 * server.c - the event loop of a running server: turns, signals and stopping.
 *
 * The event loop waits until a socket, a timer or another thread needs
 * attention.  The callbacks read and decode the input, and queue it.  Then the
 * server runs one turn: the host handles all queued input, the storage layer
 * gets one batch of jobs, and the server writes the output of each connection
 * in one piece.
 */
#include "raftd/server/server.h"

#include <errno.h>
#include <event2/event.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/compare.h"
#include "raftd/host/report/metrics.h"
#include "raftd/server/children/group_process.h"
#include "raftd/server/children/start_gateways.h"
#include "raftd/server/children/start_groups.h"
#include "raftd/server/clients/client_memory.h"
#include "raftd/server/clients/service.h"
#include "raftd/server/host_env.h"
#include "raftd/server/monitor/lag_metrics.h"
#include "raftd/server/monitor/monitor.h"
#include "raftd/server/os/clocks.h"
#include "raftd/server/os/fdpass.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/memory.h"
#include "raftd/server/os/net.h"
#include "raftd/server/os/notify_manager.h"
#include "raftd/server/os/traffic.h"
#include "raftd/server/peers/address_cache.h"
#include "raftd/server/peers/peer.h"
#include "raftd/server/reload.h"
#include "raftd/server/storage/scrub.h"
#include "raftd/server/storage/snapshot_thread.h"
#include "raftd/server/storage/storage.h"

/*
 * Maximum number of turns between two checks of the sockets, when storage jobs
 * run on the event thread.
 */
#define SERVER_TURNS_MAX 4
#define SERVER_STOP_SIGNALS 2 /* the first two signals: SIGTERM and SIGINT */
/* Interval for measuring the input rate, see SERVER_QUIET_MAX. */
#define SERVER_COUNT_NS 5000000
/*
 * When the server stops, it keeps the connections open until the clients have
 * been silent for SERVER_SILENCE_NS.  It waits at most SERVER_SILENCE_MAX_NS.
 * A late request therefore gets an error response, and the client can retry it
 * on another server.
 */
#define SERVER_SILENCE_NS 30000000ull
#define SERVER_SILENCE_MAX_NS 200000000ull
/*
 * Maximum number of turns by which unread input delays the exit.  A TCP client
 * may never stop sending.
 */
#define SERVER_LAST_READS_MAX 64
/* Lower bound for the default value of `history-size`, see raftd.conf(5). */
#define SERVER_HISTORY_MIN (16ull << 20)
/* Upper bound for the default value of `history-size`. */
#define SERVER_HISTORY_MAX (256ull << 20)
/* Interval for measuring the free space, which other programs can use up. */
#define SERVER_MEASURE_NS 10000000000ull
#define STOP_EXTRA_NS \
	30000000000ull /* time to close everything after the grace period */

uint64_t
server_history_bytes(const struct server *s)
{
	uint64_t all = memory_limit() / 10;

	if (s->conf->host.history_bytes != 0)
		return s->conf->host.history_bytes;
	if (all == 0 || all > SERVER_HISTORY_MAX)
		all = SERVER_HISTORY_MAX;
	all /= s->share;
	return all < SERVER_HISTORY_MIN ? SERVER_HISTORY_MIN : all;
}

/* ---- signals ------------------------------------------------------------- */

static void
log_counters(struct server *s)
{
	struct storage_stat st;
	struct service_stat sv;
	struct peers_stat ps;
	char state[LOG_LINE_MAX - 256];

	storage_stat(s->storage, &st);
	service_stat(s->service, &sv);
	peers_stat(s->peers, &ps);
	log_event(HOST_INFO,
	    "event=counters turns=%llu clients=%llu accepted=%llu "
	    "refused=%llu requests=%llu flooded=%llu malformed=%llu "
	    "slow=%llu unread=%zu dials=%llu links=%llu strangers_refused=%llu "
	    "jobs=%llu runs=%llu in_place=%llu replaced=%llu "
	    "wakes_thread=%llu wakes_event=%llu marks=%llu prepares=%llu",
	    (unsigned long long)s->monitor.turns,
	    (unsigned long long)sv.connections, (unsigned long long)sv.accepted,
	    (unsigned long long)sv.refused, (unsigned long long)sv.requests,
	    (unsigned long long)sv.flooded, (unsigned long long)sv.malformed,
	    (unsigned long long)sv.slow, sv.output_bytes,
	    (unsigned long long)ps.dials, (unsigned long long)ps.links,
	    (unsigned long long)ps.refused, (unsigned long long)st.jobs,
	    (unsigned long long)st.runs, (unsigned long long)st.in_place,
	    (unsigned long long)st.replaced,
	    (unsigned long long)st.wakes_thread,
	    (unsigned long long)st.wakes_event, (unsigned long long)st.marks,
	    (unsigned long long)st.prepares);
	host_describe(s->host, state, sizeof(state));
	/*
	 * The state needs no quotes, because it is the last field of the log
	 * line.
	 */
	log_event(HOST_INFO, "event=state state=%s", state);
}

/*
 * Report to the service manager that the server is stopping, and how long this
 * can take.
 */
static void
notify_stopping(const struct server *s)
{
	char text[64];

	(void)snprintf(text, sizeof(text),
	    "STOPPING=1\nEXTEND_TIMEOUT_USEC=%llu",
	    (unsigned long long)(s->conf->grace_ns + STOP_EXTRA_NS) / 1000);
	notify_send(text);
}

static bool
has_running_gateway(const struct server *s)
{
	for (unsigned i = 0; i < GATEWAYS; i++)
		if (s->gateway[i] != NULL &&
		    gateway_process_is_running(s->gateway[i]))
			return true;
	return false;
}

/* Refuse new requests, hand over the leadership, and stop the other groups. */
static void
stop_serving(struct server *s, uint64_t now_ns)
{
	s->drain_ns = 0;
	s->stopping_ns = now_ns;
	/* A client in the backlog may already have sent a request.  Closing the
	 * listener would reset its connection without a response. */
	service_accept_waiting(s->service);
	service_stop_listening(s->service);
	if (s->groups != NULL)
		groups_stop(s->groups);
	host_stop(s->host);
}

/*
 * Stop the gateways first, because they need this server to finish their
 * requests.  They get half of the grace period, so that a gateway that hangs
 * leaves time to hand over the leadership.  A restart cannot wait for them.
 */
static void
start_stopping(struct server *s)
{
	uint64_t now_ns = boot_ns();

	s->stopping = true;
	s->stop_ns = now_ns + s->conf->grace_ns;
	log_event(HOST_INFO, "event=stopping");
	/* A restart does not wait for the gateways. */
	for (unsigned i = 0; i < GATEWAYS && !s->restarts; i++)
		if (s->gateway[i] != NULL)
			gateway_process_drain(s->gateway[i]);
	if (has_running_gateway(s) && !s->restarts)
		s->drain_ns = now_ns + s->conf->grace_ns / 2;
	else
		stop_serving(s, now_ns);
}

static void
stop_server(struct server *s)
{
	if (s->stopping && !s->restarts) {
		log_event(HOST_WARN, "event=exit cause=\"second signal\"");
		env_exit_now(s, EXIT_OK);
	}
	if (!s->stopping)
		start_stopping(s);
	s->restarts = false;
	notify_stopping(s);
}

/*
 * Restart the server within the same process.  Do not report the stop to the
 * service manager, because the manager would wait for the process to exit.
 */
static void
restart_server(struct server *s)
{
	s->restarts = true;
	start_stopping(s);
}

static void
signal_cb(evutil_socket_t sig, short what, void *arg)
{
	struct server *s = arg;

	(void)what;
	switch (sig) {
	case SIGTERM:
	case SIGINT:
		stop_server(s);
		break;
	case SIGHUP:
		reload_conf(s);
		break;
	case SIGUSR1:
		log_counters(s);
		break;
	}
	if (s->groups != NULL && (sig == SIGHUP || sig == SIGUSR1))
		groups_signal(s->groups, sig);
}

/* set if a stop signal has arrived during startup */
static volatile sig_atomic_t stop_requested;

/*
 * Handle a signal during startup: stop the server as soon as startup is
 * complete.  After a second signal or a timeout, exit immediately.
 */
static void
start_signal_cb(int sig)
{
	if (sig == SIGALRM || stop_requested)
		_exit(EXIT_OK);
	stop_requested = 1;
	(void)alarm((unsigned)(STOP_EXTRA_NS / 1000000000));
}

int
server_open_signals(struct server *s)
{
	static const int which[SERVER_SIGNALS] = {
	    SIGTERM, SIGINT, SIGHUP, SIGUSR1};
	sigset_t ready;
	int i;

	(void)sigemptyset(&ready);
	/* Ignore these signals, so that write(2) returns an error when a client
	 * has disconnected or a file exceeds its size limit. */
	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGXFSZ, SIG_IGN);
	for (i = 0; i < SERVER_SIGNALS && which[i] != 0; i++) {
		s->signal[i] = evsignal_new(s->base, which[i], signal_cb, s);
		if (s->signal[i] == NULL)
			return -ENOMEM;
		if (i < SERVER_STOP_SIGNALS)
			(void)signal(which[i], start_signal_cb);
		else if (event_add(s->signal[i], NULL) < 0)
			return -ENOMEM;
		(void)sigaddset(&ready, which[i]);
	}
	(void)signal(SIGALRM, start_signal_cb);
	/* Unblock these signals, because start_groups.c blocks some of them
	 * before it starts the process of a group. */
	return -pthread_sigmask(SIG_UNBLOCK, &ready, NULL);
}

int
server_handle_stop_signals(struct server *s)
{
	for (int i = 0; i < SERVER_STOP_SIGNALS; i++)
		if (event_add(s->signal[i], NULL) < 0)
			return -ENOMEM;
	(void)alarm(0);
	(void)signal(SIGALRM, SIG_DFL);
	if (stop_requested)
		event_active(s->signal[0], EV_SIGNAL, 1);
	return 0;
}

/* ---- the process of a group -------------------------------------------- */

static void
add_client(struct server *s, struct fdpass_message *h)
{
	char who[SERVICE_PASSED_NAME_MAX];
	size_t len = strnlen((const char *)h->data, h->len);

	if (len == h->len || len >= sizeof(who)) {
		(void)close(h->fd);
		free(h->data);
		return;
	}
	memcpy(who, h->data, len + 1);
	memmove(h->data, h->data + len + 1, h->len - len - 1);
	service_add_connection(
	    s->service, h->fd, who, h->data, h->len - len - 1);
}

/*
 * Set the number of groups that share the memory, and adjust this process's
 * memory limit for old revisions.
 */
static void
set_share(struct server *s, uint32_t groups)
{
	if (groups == s->share || groups == 0)
		return;
	s->share = groups;
	host_set_history(s->host, server_history_bytes(s));
}

void
server_handle_message(void *server, struct fdpass_message *h)
{
	struct server *s = server;
	uint32_t share;

	switch (h->kind) {
	case FDPASS_CLIENT:
		add_client(s, h);
		return;
	case FDPASS_PEER:
		peers_add_connection(s->peers, h->fd, h->data, h->len);
		return;
	case FDPASS_TLS_CLIENT:
		service_add_tls_socket(s->service, h->fd);
		break;
	case FDPASS_TLS_PEER:
		peers_add_tls_socket(s->peers, h->fd);
		break;
	case FDPASS_HTTP:
		http_add_connection(s->monitor.http, h->fd, h->data, h->len);
		break;
	case FDPASS_SHARE:
		if (h->len == sizeof(share)) {
			memcpy(&share, h->data, sizeof(share));
			set_share(s, share);
		}
		break;
	case FDPASS_LEVEL:
		if (h->len == sizeof(s->group_process->setup.level))
			memcpy(&s->group_process->setup.level, h->data, h->len);
		break;
	case FDPASS_NOTICE:
		if (h->len != sizeof(s->group_process->notice))
			break;
		memcpy(&s->group_process->notice, h->data, h->len);
		host_handle_notice(s->host, &s->group_process->notice);
		break;
	case FDPASS_POLICY:
		spread_policy_receive(s, h);
		return;
	case FDPASS_REMOVE:
		s->is_group_removed = true;
		if (!s->stopping)
			stop_server(s);
		break;
	default:
		if (h->fd >= 0)
			(void)close(h->fd);
	}
	free(h->data);
}

static void
channel_cb(evutil_socket_t fd, short what, void *arg)
{
	struct server *s = arg;
	struct fdpass_message h;
	int ret;

	(void)what;
	while ((ret = fdpass_receive(fd, &h)) > 0)
		server_handle_message(s, &h);
	if (ret != -EPIPE)
		return;
	/* The first process has exited.  Normally the kernel would have killed
	 * this process, but the exit came before group_process_begin() set
	 * PR_SET_PDEATHSIG. */
	(void)event_del(s->channel);
	if (!s->stopping)
		stop_server(s);
}

int
server_open_channel(struct server *s)
{
	s->channel = event_new(s->base, s->group_process->channel,
	    EV_READ | EV_PERSIST, channel_cb, s);
	return s->channel == NULL || event_add(s->channel, NULL) < 0 ? -ENOMEM
								     : 0;
}

/* ---- the event loop ---------------------------------------------------- */

static void
timer_cb(evutil_socket_t fd, short what, void *arg)
{
	struct server *s = arg;

	(void)fd;
	(void)what;
	/* server_run_loop() runs a turn after each event */
	s->timer_ns = UINT64_MAX;
}

/*
 * Set the timer to `at_ns`, unless it is already set to an earlier time.  An
 * early timer only causes an extra iteration of the event loop, which is cheap.
 */
static void
set_timer(struct server *s, uint64_t at_ns, uint64_t now_ns)
{
	uint64_t left = at_ns - now_ns;
	struct timeval tv;

	if (at_ns >= s->timer_ns)
		return;
	tv.tv_sec = (time_t)(left / 1000000000);
	tv.tv_usec = (suseconds_t)(left % 1000000000 / 1000);
	if (event_add(s->timer, &tv) == 0)
		s->timer_ns = at_ns;
}

static bool
is_quiet(struct server *s, uint64_t now_ns)
{
	uint64_t passed = now_ns - s->input_ns, before = s->input;
	struct service_stat sv;
	struct peers_stat ps;

	if (passed >= SERVER_COUNT_NS) {
		service_stat(s->service, &sv);
		peers_stat(s->peers, &ps);
		s->input = sv.requests + ps.messages;
		s->input_ns = now_ns;
		s->input_rate = (s->input - before) * 1000000 / passed;
	}
	return s->input_rate <= SERVER_QUIET_MAX && !host_busy(s->host);
}

static bool
has_no_new_requests(struct server *s, uint64_t now_ns)
{
	struct service_stat sv;

	service_stat(s->service, &sv);
	if (sv.requests != s->requests || s->request_ns == 0) {
		s->requests = sv.requests;
		s->request_ns = now_ns;
	}
	return now_ns - s->request_ns >= SERVER_SILENCE_NS ||
	       sv.connections == 0 ||
	       now_ns - s->stopping_ns >= SERVER_SILENCE_MAX_NS;
}

/*
 * Set s->done if the stopping server has answered all requests, or if the grace
 * period is over.  Return the time of the next check.
 */
static uint64_t
exit_if_finished(struct server *s, uint64_t now_ns)
{
	if (s->drain_ns != 0) {
		if (now_ns < s->drain_ns && has_running_gateway(s))
			return s->drain_ns;
		stop_serving(s, now_ns);
		return now_ns;
	}
	if (now_ns >= s->stop_ns) {
		s->done = true;
		return now_ns;
	}
	if (!has_no_new_requests(s, now_ns))
		return min_u64(s->stop_ns, s->request_ns + SERVER_SILENCE_NS);
	if (!host_drained(s->host) ||
	    (s->groups != NULL && !groups_exited(s->groups)) ||
	    !service_is_flushed(s->service) ||
	    storage_open_jobs(s->storage) > 0)
		return s->stop_ns;
	/* If this process was stalled, the clients only seem to be silent, and
	 * their requests wait in the sockets. */
	s->done = service_end_input(s->service) ||
		  s->last_reads++ >= SERVER_LAST_READS_MAX;
	return now_ns;
}

/* Report the free disk space and the log size to s->host. */
static void
report_disk_space(struct server *s)
{
	struct storage_stat st;
	uint64_t spare;

	storage_stat(s->storage, &st);
	host_set_unmeasured(s->host, !st.has_measured);
	if (st.disk_bytes == 0)
		return;
	spare = host_spare_archive(s->host, st.archive_bytes);
	if (st.archive_disk_bytes == 0)
		st.free_bytes += spare;
	host_set_space(
	    s->host, st.free_bytes, st.wal_bytes + st.archive_bytes - spare);
	/* Warn of the disk that has the smaller share left. */
	if (st.archive_disk_bytes != 0 &&
	    host_set_archive_space(
		s->host, st.archive_free_bytes, st.wal_bytes) &&
	    (double)st.archive_free_bytes / (double)st.archive_disk_bytes <
		(double)st.free_bytes / (double)st.disk_bytes)
		host_check_space(
		    s->host, st.archive_free_bytes, st.archive_disk_bytes);
	else
		host_check_space(s->host, st.free_bytes, st.disk_bytes);
	/* This comes last, because a copy must know where its archive is. */
	host_set_disk(
	    s->host, (struct host_disk){.size = st.copies.disk_bytes,
			 .free = st.copies.free_bytes,
			 .used = st.copies.wal_bytes + st.snap_bytes +
				 st.archive_bytes - spare,
			 .largest = st.copies.largest_bytes,
			 .has_empty_archive = st.copies.has_empty_archive});
}

/* Measure the free space regularly.  Return the next deadline. */
static uint64_t
measure_disk_space(struct server *s, struct host_time t)
{
	const uint64_t every_ns =
	    min_u64(SERVER_MEASURE_NS, host_measure_ns(s->host));

	s->measure_ns = min_u64(s->measure_ns, t.mono_ns + every_ns);
	if (t.mono_ns >= s->measure_ns) {
		storage_measure_if_rested(s->storage);
		s->measure_ns = t.mono_ns + every_ns;
	}
	return s->measure_ns;
}

/*
 * Stop the server if this replica was never added to its group.  Return the
 * time of the next check.
 */
static uint64_t
stop_if_unneeded(struct server *s, struct host_time t)
{
	uint64_t at = s->stopping ? UINT64_MAX : host_unused_exit_ns(s->host);

	if (t.mono_ns < at)
		return at;
	log_event(HOST_INFO, "event=unneeded text=\"no member has added this "
			     "server to the group\"");
	s->is_unneeded = true;
	stop_server(s);
	return 0;
}

/* Report to the log and the service manager why an empty server waits. */
static void
report_waiting(struct server *s)
{
	const char *why = host_waits_for(s->host);
	char text[256];

	if (why == s->waits_for)
		return;
	s->waits_for = why;
	if (why != NULL)
		log_event(HOST_INFO, "event=waiting text=\"%s\"", why);
	(void)snprintf(text, sizeof(text), "STATUS=%s", why != NULL ? why : "");
	notify_send(text);
}

/*
 * Handle all queued input and output.  Return false if another thread has taken
 * over as the event thread.
 */
static bool
run_turn(struct server *s)
{
	enum storage_result ran = STORAGE_LATER;
	struct host_time t;
	uint64_t next, open;
	bool here, writes, is_lone;
	int i = 0;

	is_lone = host_advance_lone_read(s->host, now());
	if (is_lone)
		peers_flush(s->peers);
	/* Send the leader's answers to forwarded requests first.  These clients
	 * need not wait until this server has applied the entries. */
	service_flush(s->service);
	host_answers_sent(s->host);
	peers_acknowledge(s->peers, is_lone);
	report_disk_space(s);
	do {
		t = now();
		open = storage_open_jobs(s->storage);
		next = host_turn(s->host, t);
		writes = storage_open_jobs(s->storage) > open;
		monitor_turn(&s->monitor, t.mono_ns);
		/* The disk is slower than the network, so pass the writes to
		 * the disk first.  Disk and network I/O then overlap.  If there
		 * are writes, send the entries to other servers before sending
		 * answers to clients. */
		here = storage_kick(s->storage, is_quiet(s, t.mono_ns));
		if (!writes)
			service_flush(s->service);
		peers_flush(s->peers);
		service_flush(s->service);
		host_answers_sent(s->host);
		if (here)
			ran = storage_run_inline(s->storage);
		if (ran == STORAGE_REPLACED)
			return false;
	} while (here && ran == STORAGE_DONE && ++i < SERVER_TURNS_MAX);
	/* After its removal from the first group, the server stops only if it
	 * serves no other group. */
	if (host_removed(s->host) && !s->stopping &&
	    (s->groups == NULL || groups_unused(s->groups))) {
		stop_server(s);
		/* Read the clock again, because `t` must not be earlier than
		 * stopping_ns. */
		t = now();
	}
	report_waiting(s);
	reload_repeat_check(s, t.wall_ms);
	store_memory_tick(s, t.mono_ns);
	if (s->group_process != NULL)
		traffic_report(s->group_process->channel,
		    host_counters(s->host)->placed_bytes, t.mono_ns);
	if (host_needs_restart(s->host) && !s->stopping) {
		restart_server(s);
		t = now();
	}
	next = min_u64(next, stop_if_unneeded(s, t));
	next = min_u64(next, measure_disk_space(s, t));
	next = min_u64(next, peers_tick(s->peers, t));
	next = min_u64(next, service_tick(s->service, t));
	client_memory_tick(s->service);
	if (s->group_process != NULL)
		next = min_u64(next, group_health_send(&s->health, s->host,
					 s->group_process->channel, t.mono_ns));
	if (s->groups != NULL) {
		next = min_u64(next, groups_tick(s->groups, t));
		next = min_u64(next, spread_policy_tick(s, t.mono_ns));
		open_port_check(s);
		set_share(s, groups_count(s->groups));
	}
	if (s->stopping)
		next = min_u64(next, exit_if_finished(s, t.mono_ns));
	s->due = next <= t.mono_ns || host_busy(s->host);
	if (!s->due)
		set_timer(s, next, t.mono_ns);
	return true;
}

int
server_open_base(struct server *s)
{
	struct event_config *cfg = event_config_new();

	if (cfg == NULL)
		return -ENOMEM;
	/* The event base needs no locks, because only one thread at a time uses
	 * it. */
	(void)event_config_set_flag(cfg, EVENT_BASE_FLAG_NOLOCK);
	s->base = event_base_new_with_config(cfg);
	event_config_free(cfg);
	if (s->base == NULL)
		return -ENOMEM;
	s->timer = evtimer_new(s->base, timer_cb, s);
	s->timer_ns = UINT64_MAX;
	return s->timer == NULL ? -ENOMEM : 0;
}

void
server_close_connections(struct server *s)
{
	unsigned i;

	for (i = 0; i < s->clients; i++)
		net_listener_close(&s->client[i]);
	net_listener_close(&s->http);
	for (i = 0; i < GATEWAYS; i++) {
		gateway_process_free(s->gateway[i]);
		net_listener_close(&s->gateway_listener[i]);
	}
	for (i = 0; i < s->kafka_listeners; i++)
		net_listener_close(&s->kafka_listener[i]);
	net_listener_close(&s->internal);
	http_free(s->monitor.http);
	lag_metrics_free(s->monitor.lag);
	groups_free(s->groups);
	if (s->channel != NULL)
		event_free(s->channel);
	snapshot_thread_stop(s->snapshot);
	scrub_free(s->scrub);
	service_free(s->service);
	peers_free(s->peers);
	address_cache_free(s->addresses);
	wildcard_hint_release(&s->wildcard);
}

static void
exit_cb(int sig)
{
	(void)sig;
	_exit(EXIT_OK);
}

/*
 * Make the process exit after a timeout or at the next signal.  This is needed
 * because the event loop no longer handles signals, and the remaining work may
 * wait for a disk that hangs.
 */
static void
limit_exit_time(void)
{
	(void)signal(SIGTERM, exit_cb);
	(void)signal(SIGINT, exit_cb);
	(void)signal(SIGALRM, exit_cb);
	(void)alarm((unsigned)(STOP_EXTRA_NS / 1000000000));
}

bool
server_run_loop(void *ctx)
{
	struct server *s = ctx;
	int flags;

	while (run_turn(s)) {
		if (s->done) {
			limit_exit_time();
			log_event(HOST_INFO, "event=stopped");
			server_close_connections(s);
			return true;
		}
		flags = EVLOOP_ONCE;
		if (s->due)
			flags |= EVLOOP_NONBLOCK;
		(void)event_base_loop(s->base, flags);
	}
	return false;
}

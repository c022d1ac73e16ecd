/*
 * test_host_limping.c - leaders with a slow disk or with slow links.
 */
#include "tests/unit/host/hosthelp.h"

/* Report that server 2 has stored all entries, and how long it needed. */
static void
send_stored(uint64_t took_ns)
{
	const struct raft_status *st = &server.host->st;
	struct raft_msg m = {.type = RAFT_APPEND_REPLY, .term = st->hard.term};
	struct mp_buf b;

	m.u.append_reply.ok = true;
	m.u.append_reply.match = m.u.append_reply.last = server.host->log.last;
	mp_buf_init(&b);
	message_put_reply(&b, 1, &m, &(struct message_times){took_ns, took_ns});
	send_from(2, &b);
	mp_buf_release(&b);
}

static bool
keeps_leading(void)
{
	return server.host->st.role == RAFT_LEADER &&
	       server.host->st.transfer_to == RAFT_NONE;
}

/* Once the leader knows that writes are slow, they may become slower still. */
START_TEST(test_slow_leader_stays_if_no_voter_is_faster)
{
	lead_three_members();
	for (uint64_t ms = 600; ms <= 2400; ms *= 2) {
		send_put(1);
		wait_without_disks(ms);
		ck_assert(keeps_leading());
		send_stored(ms * MS_NS);
		wait_without_disks(100);
		ck_assert(keeps_leading());
		while (!STAILQ_EMPTY(&server.jobs))
			run_one_job(JOB_WRITE);
		(void)turn_without_disk();
	}
}
END_TEST

/* The slow write contains an entry (1), or only another record (0). */
START_TEST(test_slow_leader_yields_to_a_faster_voter)
{
	lead_three_members();
	if (_i)
		send_put(1);
	else
		records_put_peer(server.host, host_peer(server.host, 2));
	wait_without_disks(300);
	ck_assert(keeps_leading());
	wait_without_disks(50);
	send_stored(MS_NS);
	wait_without_disks(50);
	ck_assert_uint_eq(server.host->st.transfer_to, 2);
	wait_without_disks(200);
	ck_assert_int_eq(server.host->st.role, RAFT_FOLLOWER);
}
END_TEST

/* The voter with the higher priority is slow (1) or fast (0). */
START_TEST(test_slow_voter_is_not_preferred)
{
	uint64_t last;

	lead_three_members();
	last = server.host->log.last;
	host_peer(server.host, 2)->priority = 1;
	send_stored(_i ? 300 * MS_NS : MS_NS);
	for (int i = 0; i < 100 && keeps_leading(); i++) {
		send_stored(0);
		turn(&server);
	}
	ck_assert(keeps_leading() == _i);
	/* New entries show when the voter is fast again. */
	ck_assert((server.host->log.last > last) == _i);
}
END_TEST

START_TEST(test_leader_with_a_hung_disk_steps_down)
{
	lead_three_members();
	send_put(1);
	wait_without_disks(1500);
	ck_assert(keeps_leading());
	wait_without_disks(100);
	ck_assert_int_eq(server.host->st.role, RAFT_FOLLOWER);
}
END_TEST

static void
send_echo(const struct peer *p)
{
	struct mp_buf b;
	struct frame f;

	mp_buf_init(&b);
	echo_put(&b, server.host->group_id, p->times.ours.sent_ns);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	ck_assert_int_eq(host_peer_message(server.host, p->id, &f), 0);
	mp_buf_release(&b);
}

/*
 * The voter with the higher priority answers one heartbeat late.  Afterwards,
 * constant writes replace the regular heartbeats.
 */
START_TEST(test_voter_is_preferred_again_after_a_pause)
{
	struct raft_msg m = {.type = RAFT_HEARTBEAT_REPLY};
	struct peer *p;

	lead_three_members();
	server.host->env.peer_backlog = no_backlog;
	m.term = server.host->hard.term;
	p = host_peer(server.host, 2);
	core_reset_rtt(p);
	p->link_up = true;
	for (int i = 0; i < 1000 && keeps_leading(); i++) {
		if (i == 20) {
			p->priority = 1;
			p->rtt_ns = 3000 * MS_NS;
		}
		if (p->unanswered > 0)
			send_message(&m);
		send_echo(p);
		send_stored(MS_NS);
		(void)turn_without_disk();
		(void)core_propose_tick(server.host, 0);
		server.now_ns += 10 * MS_NS;
		(void)turn_without_disk();
		while (!STAILQ_EMPTY(&server.jobs))
			run_one_job(STAILQ_FIRST(&server.jobs)->kind);
	}
	ck_assert_uint_eq(server.host->st.transfer_to, 2);
}
END_TEST

static struct host_traffic
no_traffic(void *ctx)
{
	(void)ctx;
	return (struct host_traffic){0};
}

/* Let server 2 send this probe, with quick links to the other servers. */
static void
send_probes(struct probe probe, uint64_t seconds)
{
	const uint64_t end_ns = server.now_ns + seconds * 1000 * MS_NS;
	struct mp_buf b;

	probe.quorum_ns = MS_NS;
	mp_buf_init(&b);
	probe_put(&b, server.host->group_id, &probe);
	while (server.now_ns < end_ns && keeps_leading()) {
		send_from(2, &b);
		send_stored(MS_NS);
		wait_without_disks(SLOW_STEP_NS / MS_NS);
		while (!STAILQ_EMPTY(&server.jobs))
			run_one_job(STAILQ_FIRST(&server.jobs)->kind);
	}
	mp_buf_release(&b);
}

START_TEST(test_leader_tries_unless_a_trial_explains_the_delay)
{
	static const struct {
		uint64_t slow_ms, tried_ms, busy_ms, left_s;
		bool tries;
	} row[] = {{0, 0, 0, 0, false}, {250, 0, 0, 0, true},
	    {250, 100, 0, 0, false}, {400, 100, 0, 0, true},
	    {250, 0, 100, 600, false}, {400, 0, 100, 600, true},
	    {250, 0, 100, 1, true}};

	lead_three_members();
	server.host->env.traffic = no_traffic;
	send_probes((struct probe){.slow_ns = row[_i].slow_ms * MS_NS,
			.tried_ns = row[_i].tried_ms * MS_NS,
			.busy_ns = row[_i].busy_ms * MS_NS,
			.busy_ms = row[_i].left_s * 1000},
	    8);
	ck_assert_str_eq(judge_verdict_name(server.host), _i ? "busy" : "ok");
	ck_assert_uint_eq(
	    server.host->st.transfer_to, row[_i].tries ? 2 : RAFT_NONE);
}
END_TEST

START_TEST(test_busy_cluster_tries_again_after_an_hour)
{
	const struct probe slow = {.slow_ns = 250 * MS_NS};

	lead_three_members();
	server.host->env.traffic = no_traffic;
	send_probes(
	    (struct probe){.slow_ns = slow.slow_ns, .tried_ns = slow.slow_ns},
	    1);
	send_probes(slow, 3595);
	ck_assert(keeps_leading());
	send_probes(slow, 10);
	ck_assert_uint_eq(server.host->st.transfer_to, 2);
}
END_TEST

/* Only group 1 knows the traffic, and decides on a trial. */
START_TEST(test_other_group_follows_the_trial_of_its_server)
{
	lead_three_members();
	server.host->group.notice.is_on_trial = _i;
	send_probes((struct probe){.slow_ns = 250 * MS_NS}, 5);
	ck_assert_uint_eq(server.host->st.transfer_to, _i ? 2 : RAFT_NONE);
	ck_assert(!host_sheds_clients(server.host));
}
END_TEST

/* A slow link can be the leader's own load, so only the follower can tell. */
START_TEST(test_follower_is_unfit_only_by_its_own_report)
{
	struct link_times *t;

	lead_three_members();
	t = &host_peer(server.host, 2)->times;
	t->slow_ns = 160 * MS_NS;
	ck_assert(!probes_is_resting(server.host, 2));
	t->theirs.is_resting = true;
	ck_assert(probes_is_resting(server.host, 2));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("host_limping");
	TCase *t = tcase_create("host_limping");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_slow_leader_stays_if_no_voter_is_faster);
	tcase_add_loop_test(t, test_slow_leader_yields_to_a_faster_voter, 0, 2);
	tcase_add_loop_test(t, test_slow_voter_is_not_preferred, 0, 2);
	tcase_add_test(t, test_leader_with_a_hung_disk_steps_down);
	tcase_add_test(t, test_voter_is_preferred_again_after_a_pause);
	tcase_add_loop_test(
	    t, test_leader_tries_unless_a_trial_explains_the_delay, 0, 7);
	tcase_add_test(t, test_busy_cluster_tries_again_after_an_hour);
	tcase_add_loop_test(
	    t, test_other_group_follows_the_trial_of_its_server, 0, 2);
	tcase_add_test(t, test_follower_is_unfit_only_by_its_own_report);
	suite_add_tcase(s, t);
	return run_suite(s);
}

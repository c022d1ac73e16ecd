/*
 * model.pml - a model of raftd/host/members/data_loss.c for spin.
 *
 * Server V loses its data directory, or gets an old copy of it, while the
 * servers elect leaders, commit entries and change their members.  Two
 * variables of the environment select a search, so that it is compiled once:
 *
 *	SCOPE	a scope of choose_scope()
 *	WITHOUT	a rule of choose_rules() to remove; empty: none
 *
 * test_model.sh runs the searches.  After a violation, "./pan -r -S" in the
 * same environment prints the steps that lead to it.
 *
 * Raft is reduced to what the rules need.  A request and its response are one
 * step, and so is each hello.  Writes are durable at once.  Only V restarts, so
 * only the records about V exist.  There are no snapshots, reads, damaged logs
 * or foreign clusters.  tests/script/explore.c covers late messages in the real
 * core.  The model omits the vote in rule 4 of forgotten_votes.c, and is safe
 * without it.  It has one group, which `raftctl init` has not founded.  The
 * exceptions for such founders and for suspect replicas only prolong a doubt,
 * or omit a record about a directory that has promised nothing.
 *
 * A loss happens only if it meets the premise of the guarantee.  The premise is
 * computed from the history, so it stays the same when a rule is removed.  A
 * loss after which V joins has no premise.
 *
 * The model describes the code with these checksums, which lint compares:
 *
 * source raftd/host/members/data_loss.c 1408797401
 * source raftwal/directory/judge_replica.c 1045108313
 * source raftd/core/forgotten_votes.c 3590438619
 */

#include "state.pml"
#include "scopes.pml"
#include "raft.pml"
#include "data_loss.pml"

/* ---- the loss ------------------------------------------------------------ */

/* Set n to true if the guarantee of data_loss.c applies to this loss. */
inline check_premise(kind)
{
	find_aware();
	/* An only voter also notices a configuration that it lacks. */
	for (k : 1 .. servers - 1) {
		aware = aware | (IS_QUORUM(S(V), disk[COPIED].config) &&
		    SURE(k) > disk[COPIED].config -> S(k) : 0);
	}
	aware = (kind == COPY -> aware : seen_ever);
	n = true;
	m = false; /* a configuration in use has learners */
	set = 0;   /* members of all configurations in use */
	for (k : 1 .. servers - 1) {
		quorum = VOTERS(disk[k].config) & ~S(V);
		n = n && (quorum == 0 || IS_MAJORITY(aware, quorum) ||
		    !premise_voters);
		sure = SURE(k);
		m = m || members[sure] != VOTERS(sure);
		set = set | members[disk[k].config] & ~S(V);
	}
	n = needs_contact || kind == JOIN || kind == VOLUME ||
	    (n && (!m || (set & ~aware) == 0 || !premise_learners));
	/* A volume is its own only until another directory was trusted. */
	n = n && (kind != VOLUME || has_lost);
}

/* Until the change is complete, no majority exists without an only voter. */
#define IS_ONLY_COPY (old_voters[FIRST] == S(V) && disk[V].config != FIRST && \
	disk[V].settled != FINAL)

inline lose(kind)
{
	printf("V loses its directory\n");
	close_links();
	if
	:: loss_kinds[losses + 1] == VOLUME ->
		copy_log(COPIED, V);
		copy_identity(copied_id, id);
	:: else
	fi;
	/* A record about the new directory counts only in the copy's life. */
	for (k : 1 .. servers - 1) {
		seen_since = seen_since &
		    ~(seen_life[k] < copied_id.life -> S(k) : 0);
	}
	if
	:: kind == COPY || kind == VOLUME ->
		copy_log(V, COPIED);
		copy_identity(id, copied_id);
	:: else ->
		empty_log(V);
		empty_identity(id);
		id.uuid = starts + 1;
		id.joining = kind == JOIN && loss7_join;
		disk[V].entry[0] = (kind == JOIN -> NO_CONFIG : 0);
	fi;
	losses++;
	if
	:: loss_kinds[losses] == 0 ->
		/* Merge the states that differ only in the history. */
		empty_log(COPIED);
		empty_identity(copied_id);
		has_copy = false;
		seen_since = 0;
		for (k : 1 .. servers - 1) {
			seen_life[k] = 0;
		}
		seen_ever = (needs_contact -> seen_ever : 0);
	:: else
	fi;
	has_lost = loss_kinds[losses - 1] != VOLUME;
	is_warned = false;
	start();
}

/* ---- the steps ----------------------------------------------------------- */

#define STEP(condition, action) d_step { (condition) -> action; }
#define IS_READY(i) (server[i].role == LEADER && \
	TERM_OF(disk[i].entry[server[i].commit]) == disk[i].term)

inline deliver_append(i, j)
{
	printf("%d sends its log to %d\n", i, j);
	if
	:: j == V && wrote_alone && loss6_discard && loss6_leader ->
		discard_log(); /* data_loss_check_leader() */
	:: else -> append(i, j);
	fi
}

inline greet(p)
{
	printf("V receives a hello of %d\n", p);
	if
	:: HAS_REMOVED_V(p) -> hear_of_removal();
	:: else -> receive_hello(p);
	fi
}

inline make_copy()
{
	printf("the directory of V is copied\n");
	copy_log(COPIED, V);
	copy_identity(copied_id, id);
	has_copy = true;
}

inline try_loss(kind)
{
	check_premise(kind);
	if
	:: n -> lose(kind);
	:: else
	fi
}

inline restart()
{
	printf("V restarts\n");
	restarts++;
	close_links();
	start();
}

proctype pair(byte i, j)
{
end:	do
	:: STEP(MAY_ASK(i, j), ask_for_vote(i, j))
	:: STEP(MAY_APPEND(i, j), deliver_append(i, j))
	:: STEP(j == V && MAY_GREET(i), greet(i))
	:: STEP(j == V && MAY_VOUCH(i), vouch(i))
	:: STEP(i == V && !HAS_REMOVED_V(j) && !HAS(offered, j) &&
	    (record[j].nonce != id.nonce[id.boot] ||
	    record[j].life < id.life) &&
	    (HAS(heard, j) -> KEEPS_RECORDS : !loss1_echo), update_record(j))
	od
}

proctype single(byte i)
{
end:	do
	:: STEP(MAY_CAMPAIGN(i), campaign(i))
	:: STEP(server[i].role == LEADER && writes < writes_max,
	    writes++; add_entry(i, 0))
	/* trust_tick() */
	:: STEP(server[i].doubt_since != 0 &&
	    server[i].doubt_since == disk[i].last, add_entry(i, 0))
	:: STEP(may_change && IS_READY(i) && disk[i].config != FINAL &&
	    disk[i].settled == disk[i].config && !(i == V && has_lost),
	    m = disk[i].config + 1; add_entry(i, m))
	:: STEP(i == V && restarts < restarts_max, restart())
	:: STEP(i == V && !has_copy && loss_kinds[losses] != 0 &&
	    (loss_kinds[losses] | loss_kinds[losses + 1]) & COPY, make_copy())
	:: STEP(i == V && loss_kinds[losses] != 0 && !IS_ONLY_COPY &&
	    (loss_kinds[losses] != COPY || has_copy),
	    try_loss(loss_kinds[losses]))
	od
}

/* Begin in term 1.  All members have the committed entries of its leader. */
inline set_first_state()
{
	starts = 1;
	id.uuid = 1;
	id.boot = 1;
	id.nonce[1] = 1;
	leader_of[1] = S(first_leader);
	n = (has_changed -> 3 : 1);
	for (m : 0 .. servers - 1) {
		if
		:: has_changed || HAS(members[FIRST], m) ->
			disk[m].term = 1;
			disk[m].last = n;
			disk[m].config = n - 1;
			disk[m].settled = n - 1;
			for (k : 1 .. n) {
				disk[m].entry[k] = (1 << 3) | (k - 1);
				committed[k] = disk[m].entry[k];
			}
		:: else
		fi
	}
	if
	:: has_old_copy ->
		make_copy();
		starts = 2;
		id.boot = 2;
		id.nonce[2] = 2;
		is_later_start = true;
	:: else
	fi;
	for (m : 1 .. servers - 1) {
		if
		:: has_no_records -> heard = heard | S(m);
		:: !has_no_records && !HAS(strangers, m) ->
			heard = heard | S(m);
			update_record(m);
		:: else
		fi
	}
	id.life = first_life;
	id.life_boot = first_life;
	if
	:: !loses_report -> report_life();
	:: else
	fi;
	server[first_leader].role = LEADER;
	server[first_leader].commit = n;
}

init {
	byte i, j;

	atomic {
		choose_rules();
		choose_scope();
		d_step { set_first_state(); }
		for (i : 0 .. servers - 1) {
			run single(i);
			for (j : 0 .. servers - 1) {
				if
				:: i != j -> run pair(i, j);
				:: else
				fi
			}
		}
	}
}

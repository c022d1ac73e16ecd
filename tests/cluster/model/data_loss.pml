/*
 * data_loss.pml - the rules of raftd/host/members/data_loss.c and
 * raftwal/directory/judge_replica.c.  Comments name the functions that a step
 * models.
 */

/* update_quorum() */
inline update_quorum(config, size)
{
	if
	:: hello_quorum == 0 || config > hello_config ||
	    (config == hello_config && size < hello_quorum) ->
		hello_config = config;
		hello_quorum = size;
	:: else
	fi
}

/* data_loss_put_quorum() */
inline take_quorum_of(i)
{
	sure = SURE(i);
	quorum = QUORUM_SIZE(sure);
	update_quorum(sure, quorum);
	quorum = QUORUM_SIZE(disk[i].config);
	update_quorum(sure, quorum);
}

/* has_heard_quorum() in data_loss_turn() */
inline check_heard()
{
	if
	:: in_doubt && !(forgetful && votes4_leader_ends) && !id.joining &&
	    !(is_removed && loss5_removed) ->
		take_quorum_of(V);
		in_doubt = loss3_wait && 1 + COUNT(heard) < hello_quorum;
	:: else
	fi;
	if
	:: !in_doubt || forgetful -> hello_config = 0; hello_quorum = 0;
	:: else
	fi
}

#define HAS_RECORD(p) (HAS(heard, p) && record[p].boot != 0)
#define SAVES_TERM(p) (HAS_RECORD(p) && HAS(following, p) && \
	disk[p].term > record[p].term)
#define SAVES_ACKED(p) (HAS_RECORD(p) && server[p].match[V] != 0)

/*
 * Set `aware` to the value of seen_since after close_links().  An only voter
 * can reach a recorded term again before the first hello, so that does not
 * count.
 */
inline find_aware()
{
	aware = seen_since;
	for (m : 1 .. servers - 1) {
		if
		:: has_copy && losses == 0 &&
		    record[m].nonce == id.nonce[id.boot] &&
		    !IS_QUORUM(S(V), disk[COPIED].config) &&
		    (((SAVES_TERM(m) || SAVES_ACKED(m)) &&
		    disk[m].term > disk[COPIED].term) ||
		    (SAVES_ACKED(m) && disk[m].term == disk[COPIED].term &&
		    server[m].match[V] > disk[COPIED].last)) ->
			aware = aware | S(m);
		:: else
		fi
	}
}

/* data_loss_save_acked() for all links, because V stops. */
inline close_links()
{
	find_aware();
	seen_since = aware;
	for (m : 1 .. servers - 1) {
		if
		:: loss1_save_term && SAVES_TERM(m) ->
			record[m].term = disk[m].term;
			record[m].last = 0;
		:: loss1_save_acked && SAVES_ACKED(m) ->
			record[m].term = disk[m].term;
			record[m].last = server[m].match[V];
		:: else
		fi
	}
	heard = 0;
	offered = 0;
	following = 0;
}

/* data_loss_start() */
inline start()
{
	starts++;
	id.boot++;
	id.nonce[id.boot] = starts;
	is_later_start = has_copy;
	is_removed = false;
	forgetful = id.forgetful;
	wrote_alone = forgetful && IS_ALONE && disk[V].last > 0;
	hello_config = 0;
	hello_quorum = 0;
	begin_doubt();
	check_heard();
}

/* Restart V with an empty log, because of identity.has_own_entries. */
inline discard_log()
{
	n = false;
	for (k : 1 .. SERVERS - 1) {
		n = n || disk[k].config != FIRST;
	}
	CHECK(only_log_is_kept, n);
	close_links();
	empty_log(V);
	disk[V].entry[0] = NO_CONFIG;
	start();
}

/* has_lost_data() and replica_has_lost_data() */
inline has_lost_data(p)
{
	n = (record[p].boot <= id.boot && id.boot - record[p].boot < nonces_kept
	    -> id.nonce[record[p].boot] : 0);
	if
	:: loss6_config && IS_ALONE && SURE(p) > disk[V].config ->
		is_lost = true;
	:: else ->
		is_lost = record[p].boot != 0 &&
		    ((loss4_higher_life && record[p].life > id.life) ||
		    (!(loss4_earlier_life && record[p].life < id.life &&
		    (!loss4_same_start || record[p].boot < id.life_boot ||
		    record[p].nonce != n)) &&
		    ((loss2_uuid && record[p].uuid != id.uuid) ||
		    (loss2_boot && record[p].boot > id.boot) ||
		    (loss2_nonce && n != 0 && record[p].nonce != n) ||
		    (loss2_term && disk[V].term < record[p].term) ||
		    (loss2_last && disk[V].term == record[p].term &&
		    disk[V].last < record[p].last))));
	fi
}

/* Note in the history that p has seen V outside a quarantine. */
inline note_seen(p)
{
	if
	:: HAS(heard, p) && loss_kinds[losses] != 0 ->
		seen_ever = seen_ever | S(p);
		seen_life[p] = MAX(seen_life[p], id.life);
		seen_since = seen_since | (has_copy &&
		    (is_later_start || id.life > copied_id.life) &&
		    seen_life[p] >= copied_id.life -> S(p) : 0);
	:: else
	fi
}

/* accept_record() */
inline accept_record(p)
{
	printf("%d updates its record about V\n", p);
	if
	:: forgetful || id.life != record[p].life ->
		record[p].term = 0;
		record[p].last = 0;
	:: else
	fi;
	record[p].uuid = id.uuid;
	record[p].boot = id.boot;
	record[p].nonce = id.nonce[id.boot];
	record[p].life =
	    (loss1_keep_life -> MAX(record[p].life, id.life) : id.life);
}

/* data_loss_update_peer(): p receives a hello of V. */
inline update_record(p)
{
	if
	:: forgetful && loss1_wait && !has_old_peers ->
		offered = offered | S(p);
	:: else -> note_seen(p); accept_record(p);
	fi
}

/* report_life() and data_loss_handle_life() */
inline report_life()
{
	for (k : 1 .. servers - 1) {
		if
		:: HAS(offered, k) ->
			note_seen(k);
			if
			:: loss4_report -> accept_record(k);
			:: else
			fi
		:: HAS(heard, k) && record[k].nonce == id.nonce[id.boot] ->
			record[k].life = (loss4_report ->
			    MAX(record[k].life, id.life) : record[k].life);
			seen_life[k] = (loss_kinds[losses] != 0 ->
			    MAX(seen_life[k], id.life) : 0);
		:: else
		fi
	}
	offered = 0;
}

#define MAY_VOUCH(p) (id.joining && HAS(heard, p) && \
	HAS(VOTERS(disk[p].config), p) && HAS(VOTERS(disk[p].config), V) && \
	(!loss8_needed || !IS_QUORUM(FIVE & ~S(V), disk[p].config)))

/*
 * vouch_for_joiners() and data_loss_handle_vouch().  Each scope begins after an
 * election, so p vouches even if it has had a leader.
 */
inline vouch(p)
{
	printf("%d vouches for V\n", p);
	id.joining = false;
	check_heard();
}

#define HAS_REMOVED_V(p) (disk[p].settled == FINAL && !HAS(members[FINAL], V))
/* A repeated hello can matter only if V has lost data or has a new life. */
#define MAY_GREET(p) \
	(HAS(members[disk[p].config] | members[disk[V].config], p) && \
	(HAS_REMOVED_V(p) -> !is_removed : \
	(!HAS(heard, p) || (!forgetful && (has_lost || id.life != 0)))) && \
	(!needs_contact || !has_lost || is_warned || HAS(seen_ever, p) || \
	HAS_REMOVED_V(p)))

/* host_hello_check() and data_loss_check_hello(): V receives a hello of p. */
inline receive_hello(p)
{
	is_known = HAS(members[disk[V].config], p);
	is_warned = has_lost && (needs_contact || first_leader == V);
	has_lost_data(p);
	if
	:: !is_known && server[V].role == LEADER &&
	    !(loss6_unknown && IS_ALONE && is_lost) ->
		skip; /* refused as not a member */
	:: else ->
		heard = heard | S(p);
		if
		:: loss3_peer_quorum -> take_quorum_of(p);
		:: else
		fi;
		if
		:: is_lost && !forgetful ->
			CHECK(no_false_alarm, has_lost);
			forgetful = true;
			id.forgetful = loss2_save;
			id.joining = false;
			wrote_alone = IS_ALONE && disk[V].last > 0;
			begin_doubt();
		:: else -> is_lost = false;
		fi;
		check_heard();
		/* Further hellos would only open links, so open all at once. */
		heard = ((forgetful || id.joining) && !WILL_RESTART ->
		    FIVE & ~S(V) : heard);
		if
		:: is_lost && wrote_alone && loss6_discard &&
		    (!is_known || SURE(p) > disk[V].config || !loss6_keep) ->
			discard_log();
		:: else
		fi
	fi
}

/* members_set_removed() and start_removed_doubt() */
inline hear_of_removal()
{
	is_warned = has_lost;
	is_removed = true;
	if
	:: loss5_removed -> begin_doubt();
	:: else
	fi
}

/*
 * raft.pml - Raft, with the rules of raftd/core/forgotten_votes.c.
 */

inline follow(i, new_term)
{
	if
	:: new_term > disk[i].term ->
		disk[i].term = new_term;
		disk[i].vote = 0;
		following = following & ~S(i);
	:: else
	fi;
	server[i].role = FOLLOWER;
	server[i].votes = 0;
	server[i].commit = 0;
	server[i].doubt_since = 0;
	for (k : 0 .. SERVERS - 1) {
		server[i].match[k] = 0;
	}
}

inline begin_doubt()
{
	in_doubt = true;
	follow(V, disk[V].term);
	for (k : 0 .. SERVERS - 1) {
		server[k].doubt_since = 0;
	}
}

/* Other acknowledgements of committed entries have no effect, so drop them. */
#define RECORDS_MATCH(j) (j == V && KEEPS_RECORDS)

inline advance_commit(i)
{
	n = disk[i].last;
	do
	:: n > server[i].commit && TERM_OF(disk[i].entry[n]) == disk[i].term ->
		set = S(i);
		for (k : 0 .. SERVERS - 1) {
			set = set | (server[i].match[k] >= n -> S(k) : 0);
		}
		if
		:: IS_QUORUM(set, disk[i].config) -> server[i].commit = n;
		:: else -> n--;
		fi
	:: else -> break;
	od;
	for (k : 0 .. servers - 1) {
		server[i].match[k] = (server[i].match[k] > server[i].commit ||
		    RECORDS_MATCH(k) -> server[i].match[k] : 0);
	}
	for (k : 1 .. server[i].commit) {
		disk[i].settled =
		    MAX(disk[i].settled, CONFIG_OF(disk[i].entry[k]));
		if
		:: !IS_EXCUSED(i) ->
			CHECK(commits_are_kept, committed[k] == 0 ||
			    committed[k] == disk[i].entry[k]);
			committed[k] = disk[i].entry[k];
		:: else
		fi
	}
	if
	:: !HAS(VOTERS(disk[i].settled), i) && disk[i].settled == FINAL ->
		follow(i, disk[i].term);
	:: else
	fi
}

inline add_entry(i, kind)
{
	disk[i].last++;
	printf("%d writes entry %d of kind %d\n", i, disk[i].last, kind);
	disk[i].entry[disk[i].last] = (disk[i].term << 3) | kind |
	    (i == V && has_lost && IS_ALONE -> SOLO : 0);
	disk[i].config = MAX(disk[i].config, kind);
	advance_commit(i);
}

inline count_votes(i)
{
	if
	:: IS_QUORUM(server[i].votes, disk[i].config) ->
		if
		:: !IS_EXCUSED(i) ->
			CHECK(one_leader_per_term,
			    leader_of[disk[i].term] == 0);
			leader_of[disk[i].term] = S(i);
		:: else
		fi;
		server[i].role = LEADER;
		server[i].votes = 0;
		add_entry(i, 0);
	:: else
	fi
}

#define MAY_CAMPAIGN(i) (HAS(candidates[elections], i) && \
	HAS(VOTERS(disk[i].settled) | VOTERS(disk[i].config), i) && \
	disk[i].entry[0] != NO_CONFIG && \
	(i != V || !in_doubt || !votes1_no_campaign))

inline campaign(i)
{
	elections++;
	m = disk[i].term + 1;
	printf("%d campaigns in term %d\n", i, m);
	follow(i, m);
	disk[i].vote = S(i);
	server[i].role = CANDIDATE;
	server[i].votes = S(i);
	count_votes(i);
}

#define MAY_ASK(i, j) (server[i].role == CANDIDATE && IS_LINKED(i, j) && \
	HAS(VOTERS(disk[i].config), j) && !HAS(server[i].votes, j) && \
	(disk[j].term < disk[i].term || \
	(disk[j].term == disk[i].term && disk[j].vote == 0)))

inline ask_for_vote(i, j)
{
	printf("%d asks %d for its vote\n", i, j);
	if
	:: disk[j].term < disk[i].term -> follow(j, disk[i].term);
	:: else
	fi;
	if
	:: disk[j].vote == 0 && (j != V || !in_doubt || !votes1_no_vote) &&
	    (LAST_TERM(i) > LAST_TERM(j) ||
	    (LAST_TERM(i) == LAST_TERM(j) && disk[i].last >= disk[j].last)) ->
		disk[j].vote = S(i);
		server[i].votes = server[i].votes | S(j);
		count_votes(i);
	:: else
	fi
}

/* Take the leader's log, but keep entries with the same index and term. */
inline take_entries(i, j)
{
	n = false;
	disk[j].entry[0] = 0;
	disk[j].config = FIRST;
	for (k : 1 .. LOG_MAX) {
		n = n || (k <= disk[i].last &&
		    TERM_OF(disk[j].entry[k]) != TERM_OF(disk[i].entry[k]));
		/* The core never replaces a committed entry. */
		CHECK(logs_match, !n || !(disk[j].entry[k] & SOLO));
		if
		:: n -> disk[j].entry[k] = disk[i].entry[k];
		:: else
		fi;
		CHECK(logs_match, k > disk[i].last ||
		    disk[j].entry[k] == disk[i].entry[k]);
		disk[j].config =
		    MAX(disk[j].config, CONFIG_OF(disk[j].entry[k]));
	}
	disk[j].last = (n -> disk[i].last : disk[j].last);
	disk[j].settled = MAX(disk[j].settled, disk[i].settled);
}

/* end_doubt() */
inline end_doubt(i)
{
	id.life = server[i].commit;
	id.life_boot = id.boot;
	id.forgetful = false;
	id.joining = false;
	forgetful = false;
	in_doubt = false;
	has_lost = false;
	is_warned = false;
	report_life();
	for (k : 0 .. SERVERS - 1) {
		server[k].doubt_since = 0;
	}
}

/* Handle the response of V while it is in doubt. */
inline hear_doubt(i)
{
	server[i].match[V] = (votes2_no_count -> 0 : disk[i].last);
	if
	:: server[i].doubt_since == 0 -> server[i].doubt_since = disk[i].last;
	:: else
	fi;
	if
	:: (server[i].commit > server[i].doubt_since || !votes3_new_entry) &&
	    !(is_removed && loss5_removed) ->
		end_doubt(i);
	:: else
	fi
}

/* The last conditions only skip steps that would change nothing. */
#define MAY_APPEND(i, j) (server[i].role == LEADER && IS_LINKED(i, j) && \
	HAS(members[disk[i].config], j) && disk[j].term <= disk[i].term && \
	(disk[j].last != disk[i].last || disk[j].term != disk[i].term || \
	LAST_TERM(j) != LAST_TERM(i) || (server[i].match[j] != disk[i].last && \
	(server[i].commit != disk[i].last || RECORDS_MATCH(j))) || \
	disk[j].settled != disk[i].settled || (j == V && in_doubt)))

inline append(i, j)
{
	follow(j, disk[i].term);
	take_entries(i, j);
	if
	:: j == V && in_doubt -> hear_doubt(i);
	:: else -> server[i].match[j] = disk[i].last;
	fi;
	following = following | (i == V && KEEPS_RECORDS -> S(j) : 0);
	advance_commit(i);
}

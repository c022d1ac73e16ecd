/*
 * scopes.pml - the bounds of each search, and the rules that it can remove.
 */

/* ---- the rules that a search can remove ---------------------------------- */

c_decl {
	\#include <stdlib.h>
	\#include <string.h>
	static int
	is_chosen(const char *variable, const char *name)
	{
		const char *value = getenv(variable);

		return value != NULL && strcmp(value, name) == 0;
	}
}

hidden byte loss1_echo, loss1_keep_life, loss1_save_acked, loss1_save_term;
hidden byte loss2_uuid, loss2_boot, loss2_nonce, loss2_term, loss2_last;
hidden byte loss2_save, loss3_wait, loss3_peer_quorum, loss4_higher_life;
hidden byte loss4_earlier_life, loss4_same_start, loss5_removed;
hidden byte loss6_unknown, loss6_config, loss6_discard, loss6_keep;
hidden byte loss6_leader, votes1_no_vote, votes1_no_campaign, votes2_no_count;
hidden byte votes3_new_entry, votes4_leader_ends, premise_voters;
hidden byte premise_learners, loss4_report, loss1_wait, loss7_join;
hidden byte loss8_needed;

#define RULE(name) c_code { name = !is_chosen("WITHOUT", #name); }

/*
 * lossN is a part of rule N in data_loss.c, and votesN of rule N in
 * forgotten_votes.c.  The premises are the conditions of the guarantee in
 * data_loss.c.  After each rule is the scope that needs it, and the check that
 * fails without it.
 */
inline choose_rules()
{
	RULE(loss1_echo);		/* empty commits_are_kept */
	RULE(loss1_keep_life);		/* older commits_are_kept */
	RULE(loss1_save_acked);		/* running commits_are_kept */
	RULE(loss1_save_term);		/* terms one_leader_per_term */
	RULE(loss1_wait);		/* late no_false_alarm */
	RULE(loss2_uuid);		/* empty commits_are_kept */
	RULE(loss2_boot);		/* restarts commits_are_kept */
	RULE(loss2_nonce);		/* copy commits_are_kept */
	RULE(loss2_term);		/* terms one_leader_per_term */
	RULE(loss2_last);		/* running commits_are_kept */
	RULE(loss2_save);		/* rerun commits_are_kept */
	RULE(loss3_wait);		/* five one_leader_per_term */
	RULE(loss3_peer_quorum);	/* five one_leader_per_term */
	RULE(loss4_higher_life);	/* again commits_are_kept */
	RULE(loss4_earlier_life);	/* empty no_false_alarm */
	RULE(loss4_same_start);		/* running commits_are_kept */
	RULE(loss4_report);		/* twice commits_are_kept */
	RULE(loss5_removed);		/* removal one_leader_per_term */
	RULE(loss6_unknown);		/* alone commits_are_kept */
	RULE(loss6_config);		/* grown one_leader_per_term */
	RULE(loss6_discard);		/* alone logs_match */
	RULE(loss6_keep);		/* alone only_log_is_kept */
	RULE(loss6_leader);		/* alone logs_match */
	RULE(loss7_join);		/* unmet commits_are_kept */
	RULE(loss8_needed);		/* unmet commits_are_kept */
	RULE(votes1_no_vote);		/* empty commits_are_kept */
	RULE(votes1_no_campaign);	/* empty one_leader_per_term */
	RULE(votes2_no_count);		/* empty commits_are_kept */
	RULE(votes3_new_entry);		/* change commits_are_kept */
	RULE(votes4_leader_ends);	/* empty commits_are_kept */
	RULE(premise_voters);		/* copy commits_are_kept */
	RULE(premise_learners);		/* change one_leader_per_term */
}

/* ---- the scopes ---------------------------------------------------------- */

/* Kinds of a loss. */
#define EMPTY 1 /* and V is bootstrapped again */
#define COPY 2
#define JOIN 4	 /* V joins with an empty directory */
#define VOLUME 8 /* the directory from before the last loss returns */

hidden byte servers, old_voters[3], new_voters[3], members[3];
hidden byte first_leader;    /* leads term 1 at the beginning */
hidden byte has_changed;     /* the change is complete at the beginning */
hidden byte may_change;
hidden byte has_old_copy;    /* from before the first start of the scope */
hidden byte first_life;      /* has begun after V was linked */
hidden byte loses_report;    /* no peer has heard of first_life */
hidden byte strangers;       /* have never linked with V */
hidden byte has_no_records;  /* no server remembers V */
hidden byte has_old_peers;   /* they replace a record during a quarantine */
hidden byte candidates[4];   /* of each election; 0: no more elections */
hidden byte loss_kinds[3];   /* of each loss; 0: no more losses */
hidden byte restarts_max, writes_max;
hidden byte nonces_kept;     /* IDENTITY_NONCES_MAX */
/* The premise is that V's first contact knows of its loss or removal. */
hidden byte needs_contact;

inline set_change(first_voters, learners, final_voters)
{
	old_voters[FIRST] = first_voters;
	new_voters[FIRST] = first_voters;
	members[FIRST] = first_voters | learners;
	old_voters[JOINT] = first_voters;
	new_voters[JOINT] = final_voters;
	members[JOINT] = first_voters | final_voters;
	old_voters[FINAL] = final_voters;
	new_voters[FINAL] = final_voters;
	members[FINAL] = final_voters;
	servers = COUNT(members[JOINT]);
}

/* The only voter V makes its learner A and the new server B voters. */
inline set_growth()
{
	set_change(S(V), S(A), THREE);
	may_change = true;
	first_leader = V;
	strangers = S(B);
	loss_kinds[0] = COPY;
	candidates[0] = S(B);
	candidates[1] = S(V);
}

/* The parentheses tell spin that the call has no side effects. */
#define SCOPE(name) c_expr { (is_chosen)("SCOPE", #name) }

/*
 * Unless a scope says otherwise, A leads three voters, and any of them can
 * begin each of two elections.
 */
inline choose_scope()
{
	set_change(THREE, 0, THREE);
	first_leader = A;
	candidates[0] = THREE;
	candidates[1] = THREE;
	nonces_kept = BOOTS;
	if
	:: SCOPE(empty) ->
		/* A restart drops the last nonce, so only the uuid differs. */
		loss_kinds[0] = EMPTY;
		restarts_max = 1;
		nonces_kept = 1;
	:: SCOPE(unmet) ->
		/* B has never met V. */
		strangers = S(B);
		loss_kinds[0] = JOIN;
		restarts_max = 1;
		writes_max = 1;
		candidates[0] = S(B);
		candidates[1] = 0;
	:: SCOPE(learner) ->
		/* As `change`, but no server remembers V. */
		set_change(THREE, S(C), S(V) | S(A) | S(C));
		may_change = true;
		has_no_records = true;
		loss_kinds[0] = JOIN;
		candidates[0] = S(B);
		candidates[1] = S(C);
	:: SCOPE(promoted) ->
		/* V is a learner, and becomes the third voter. */
		set_change(S(A) | S(B), S(V), THREE);
		may_change = true;
		has_no_records = true;
		loss_kinds[0] = JOIN;
		writes_max = 1;
		candidates[0] = S(B);
		candidates[1] = 0;
	:: SCOPE(pair) ->
		/* No majority exists without V, so A vouches for it. */
		set_change(S(V) | S(A), 0, S(V) | S(A));
		has_no_records = true;
		loss_kinds[0] = JOIN;
		writes_max = 1;
	:: SCOPE(late) ->
		/* V runs once before its volume is mounted. */
		loss_kinds[0] = EMPTY;
		loss_kinds[1] = VOLUME;
		candidates[0] = S(B);
		candidates[1] = S(V);
	:: SCOPE(copy) ->
		loss_kinds[0] = COPY;
		restarts_max = 1;
	:: SCOPE(restarts) ->
		/* The copy is two starts old. */
		loss_kinds[0] = COPY;
		has_old_copy = true;
		restarts_max = 1;
		candidates[0] = S(B);
		candidates[1] = S(A);
	:: SCOPE(running) ->
		/* V acknowledges a write after the copy. */
		loss_kinds[0] = COPY;
		restarts_max = 1;
		writes_max = 1;
		first_life = 1;
		loses_report = true;
		candidates[0] = S(B);
		candidates[1] = S(A);
	:: SCOPE(terms) ->
		/* V leads a term after the copy. */
		loss_kinds[0] = COPY;
		restarts_max = 1;
		candidates[0] = S(V);
		candidates[1] = S(B);
		candidates[2] = S(A);
	:: SCOPE(twice) ->
		/* The copy is from a later life than the empty directory. */
		loss_kinds[0] = EMPTY;
		loss_kinds[1] = COPY;
		first_life = 1;
		candidates[0] = S(B);
		candidates[1] = S(A);
	:: SCOPE(older) ->
		/* As `twice`, with peers of an earlier release. */
		has_old_peers = true;
		loss_kinds[0] = EMPTY;
		loss_kinds[1] = COPY;
		first_life = 1;
		candidates[0] = S(B);
		candidates[1] = S(A);
	:: SCOPE(rerun) ->
		/* V restarts among such peers. */
		has_old_peers = true;
		loss_kinds[0] = EMPTY;
		restarts_max = 1;
		candidates[0] = S(B);
		candidates[1] = S(A);
	:: SCOPE(again) ->
		/* The copy can be from a directory that is still in doubt. */
		loss_kinds[0] = EMPTY;
		loss_kinds[1] = COPY;
		candidates[0] = S(B);
		candidates[1] = S(A);
	:: SCOPE(change) ->
		/* The learner C replaces B. */
		set_change(THREE, S(C), S(V) | S(A) | S(C));
		may_change = true;
		strangers = S(C);
		loss_kinds[0] = EMPTY;
		candidates[0] = S(B);
		candidates[1] = S(C);
	:: SCOPE(five) ->
		/* With fewer voters, rule 3 has no effect on safety. */
		set_change(THREE, 0, FIVE);
		has_changed = true;
		strangers = S(D);
		loss_kinds[0] = EMPTY;
		candidates[0] = S(A);
		candidates[1] = S(D);
	:: SCOPE(removal) ->
		/* A removes V and B. */
		set_change(THREE, 0, S(A));
		may_change = true;
		strangers = S(B);
		needs_contact = true;
		candidates[0] = S(A);
		candidates[1] = S(B);
		loss_kinds[0] = EMPTY;
	:: SCOPE(alone) ->
		set_growth();
		has_old_copy = true;
		candidates[2] = S(V);
	:: SCOPE(grown) ->
		/* V has not restarted since the copy. */
		set_growth();
	fi
}

/*
 * state.pml - the servers, and the history that the checks need.
 */

#define SERVERS 5
#define V 0
#define A 1
#define B 2
#define C 3
#define D 4
#define LOG_MAX 8
#define TERMS 5
#define BOOTS 5

/* Sets of servers. */
#define S(i) (1 << (i))
#define HAS(set, i) (((set) >> (i)) & 1)
#define COUNT(s) (HAS(s, 0) + HAS(s, 1) + HAS(s, 2) + HAS(s, 3) + HAS(s, 4))
#define IS_MAJORITY(set, of) (2 * COUNT((set) & (of)) > COUNT(of))
#define THREE (S(V) | S(A) | S(B))
#define FOUR (THREE | S(C))
#define FIVE (FOUR | S(D))
#define MAX(a, b) ((a) > (b) -> (a) : (b))

/* The configurations of one change of members, in their order. */
#define FIRST 0
#define JOINT 1
#define FINAL 2
#define IS_QUORUM(set, c) \
	(IS_MAJORITY(set, old_voters[c]) && IS_MAJORITY(set, new_voters[c]))
#define VOTERS(c) (old_voters[c] | new_voters[c])
#define QUORUM_SIZE(c) (MAX(COUNT(old_voters[c]), COUNT(new_voters[c])) / 2 + 1)

/* An entry has a term, a configuration or 0, and the mark SOLO. */
#define SOLO 4 /* V wrote the entry alone, with an old copy */
#define TERM_OF(e) ((e) >> 3)
#define CONFIG_OF(e) ((e) & 3)

#define FOLLOWER 0
#define CANDIDATE 1
#define LEADER 2

typedef Log {
	byte entry[LOG_MAX + 1];
	byte last;
	byte config;  /* the newest configuration */
	byte settled; /* the newest one that is known to be committed */
	byte term, vote;
}

typedef Identity {
	byte uuid, boot, life, life_boot;
	byte nonce[BOOTS];
	bool forgetful, joining;
}

/* A server's record about V. */
typedef Record {
	byte uuid, boot, nonce, life, term, last;
}

typedef Server {
	byte role;
	byte votes;	     /* candidate */
	byte commit;	     /* leader */
	byte match[SERVERS]; /* leader */
	byte doubt_since;    /* leader: 0 if V has not reported this doubt */
}

Log disk[SERVERS + 1]; /* the last one is in the copy */
Server server[SERVERS];
Record record[SERVERS];
Identity id, copied_id;
#define COPIED SERVERS

/* The process of V. */
bool in_doubt, forgetful, wrote_alone, is_removed;
byte heard;	/* V has received the hello of these servers */
byte offered;	/* these servers wait with a record until the doubt ends */
byte following; /* these servers know V as their leader */
byte hello_config, hello_quorum;

/* The history, which only the premises and the checks use. */
byte elections, losses, restarts, writes, starts;
byte leader_of[TERMS], committed[LOG_MAX + 1];
byte seen_ever;	 /* have a record about V */
byte seen_since; /* have recorded something of V that the copy lacks */
byte seen_life[SERVERS]; /* V's highest life while it was linked */
bool has_copy, is_later_start;
bool has_lost;	 /* and no leader has ended the doubt */
bool is_warned;	 /* a hello has arrived since the loss */

/* Temporary values of one step. */
hidden byte k, n, m, set, aware, sure, quorum, is_lost, is_known;

/* pan prints the name of the check that fails. */
hidden byte one_leader_per_term, commits_are_kept, logs_match, no_false_alarm;
hidden byte only_log_is_kept;
#define CHECK(name, condition) name = (condition); assert(name)

/* A configuration in the log proves that the previous one is committed. */
#define SURE(i) (disk[i].settled == disk[i].config -> \
	disk[i].config : disk[i].config - 1)
#define LAST_TERM(i) TERM_OF(disk[i].entry[disk[i].last])
#define IS_ALONE (disk[V].entry[0] == 0 && IS_QUORUM(S(V), disk[V].config))
/* The manual allows V to lead with an old copy until a server connects. */
#define IS_EXCUSED(i) (i == V && has_lost && !is_warned && IS_ALONE)
#define IS_LINKED(i, j) ((i != V || HAS(heard, j)) && (j != V || HAS(heard, i)))
#define WILL_RESTART (restarts < restarts_max || loss_kinds[losses] != 0)
#define KEEPS_RECORDS (WILL_RESTART && !has_no_records)
#define NO_CONFIG 1 /* in entry[0]: the log is empty */

inline copy_log(to, from)
{
	for (k : 0 .. LOG_MAX) {
		disk[to].entry[k] = disk[from].entry[k];
	}
	disk[to].last = disk[from].last;
	disk[to].config = disk[from].config;
	disk[to].settled = disk[from].settled;
	disk[to].term = disk[from].term;
	disk[to].vote = disk[from].vote;
}

inline empty_log(i)
{
	for (k : 0 .. LOG_MAX) {
		disk[i].entry[k] = 0;
	}
	disk[i].last = 0;
	disk[i].config = FIRST;
	disk[i].settled = FIRST;
	disk[i].term = 0;
	disk[i].vote = 0;
}

inline copy_identity(to, from)
{
	to.uuid = from.uuid;
	to.boot = from.boot;
	to.life = from.life;
	to.life_boot = from.life_boot;
	to.forgetful = from.forgetful;
	to.joining = from.joining;
	for (k : 0 .. BOOTS - 1) {
		to.nonce[k] = from.nonce[k];
	}
}

inline empty_identity(x)
{
	x.uuid = 0;
	x.boot = 0;
	x.life = 0;
	x.life_boot = 0;
	x.forgetful = false;
	x.joining = false;
	for (k : 0 .. BOOTS - 1) {
		x.nonce[k] = 0;
	}
}

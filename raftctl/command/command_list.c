/*
 * command_list.c - the commands of raftctl, in the order in which its help
 * lists them.
 *
 * A new command needs a file in the folder of its subject, rows here and in
 * command_examples.c, and its page.  An option needs only the file and the
 * page.
 */
#include "raftctl/cli/command_form.h"
#include "raftctl/command/cert/commands.h"
#include "raftctl/command/commands.h"
#include "raftctl/command/compact/commands.h"
#include "raftctl/command/erase/commands.h"
#include "raftctl/command/inspect/commands.h"
#include "raftctl/command/jobs/commands.h"
#include "raftctl/command/keys/commands.h"
#include "raftctl/command/locks/commands.h"
#include "raftctl/command/members/commands.h"
#include "raftctl/command/recover/commands.h"
#include "raftctl/command/topics/commands.h"
#include "raftctl/command/users/commands.h"

static const struct program_option cmd_none_options[] = {{0}};

static const struct command_form plain[] = {{0}};
static const struct command_form a_key[] = {{.kinds = {KEYS}}};
static const struct command_form a_member[] = {{.kinds = {MEMBERS}}};
static const struct command_form key_value[] = {
    {.kinds = {KEYS}, .text_at = 2, .options_end = 3}};
static const struct command_form topic_value[] = {
    {.kinds = {GROUP_TOPICS}, .text_at = 2, .options_end = 3}};
static const struct command_form lock_value[] = {
    {.kinds = {LOCKS}, .text_at = 2, .options_end = 3}};
/* A second operand begins a command that lacks its "--". */
static const struct command_form key_command[] = {
    {.kinds = {KEYS}, .options_end = 2}};
static const struct command_form topic_command[] = {
    {.kinds = {GROUP_TOPICS}, .options_end = 2}};
static const struct command_form lock_command[] = {
    {.kinds = {LOCKS}, .options_end = 2}};
/* A late option could also be a key to delete, or a word to complete. */
static const struct command_form many_keys[] = {
    {.kinds = {KEYS, KEYS, KEYS, KEYS}, .options_end = 1}};
static const struct command_form any_words[] = {
    {.kinds = {COMMANDS}, .options_end = 1}};

static const struct command_form topic_verbs[] = {
    {.verb = "ls", .kinds = {TOPICS}},
    {.verb = "show", .kinds = {TOPICS}},
    {.verb = "set", .kinds = {TOPICS}},
    {.verb = "rm", .kinds = {TOPICS}},
    {0},
};
static const struct command_form lease_verbs[] = {
    {.verb = "grant"},
    {.verb = "ls"},
    {.verb = "show", .kinds = {LEASES}},
    {.verb = "renew", .kinds = {LEASES}},
    {.verb = "revoke", .kinds = {LEASES}},
    {0},
};
static const struct command_form job_verbs[] = {
    {.verb = "add", .kinds = {QUEUES}, .text_at = 3},
    {.verb = "run", .kinds = {QUEUES}},
    {.verb = "ls", .kinds = {QUEUES}},
    {.verb = "queues", .kinds = {QUEUES}},
    {.verb = "wait", .kinds = {QUEUES, JOBS, JOBS, JOBS}},
    {.verb = "retry", .kinds = {QUEUES, FAILED_JOBS, FAILED_JOBS, FAILED_JOBS}},
    {.verb = "rm", .kinds = {QUEUES, JOBS, JOBS, JOBS}},
    {0},
};
static const struct command_form recover_verbs[] = {
    {.verb = "plan"},
    {0},
};
static const struct command_form group_verbs[] = {
    {.verb = "add"},
    {.verb = "ls"},
    {.verb = "keep", .kinds = {GROUPS}},
    {.verb = "rm", .kinds = {GROUPS}},
    {.verb = "grow", .kinds = {GROUPS, MEMBERS}},
    {.verb = "move", .kinds = {GROUPS, MEMBERS, MEMBERS}},
    {.verb = "drain", .kinds = {MEMBERS}},
    {.verb = "balance"},
    {.verb = "changes"},
    {.verb = "cancel", .kinds = {GROUPS, GROUPS, GROUPS, GROUPS}},
    {0},
};
static const struct command_form cert_verbs[] = {
    {.verb = "init"},
    {.verb = "server"},
    {.verb = "client"},
    {.verb = "ls"},
    {.verb = "renew",
	.kinds = {CERTIFICATES, CERTIFICATES, CERTIFICATES, CERTIFICATES}},
    {.verb = "revoke", .kinds = {CERTIFICATES}},
    {.verb = "rotate", .kinds = {STEPS}},
    {0},
};
static const struct command_form access_verbs[] = {
    {.verb = "set"},
    {.verb = "show"},
    {.verb = "rights"},
    {.verb = "check", .kinds = {NOTHING, NOTHING, KEYS}},
    {0},
};
static const struct command_form user_verbs[] = {
    {.verb = "add"},
    {.verb = "ls"},
    {.verb = "passwd", .kinds = {USERS}},
    {.verb = "rm", .kinds = {USERS}},
    {0},
};
static const struct command_form wait_verbs[] = {
    {.verb = "leader"},
    {.verb = "ready"},
    {.verb = "healthy"},
    {.verb = "applied"},
    {.verb = "member", .kinds = {MEMBERS}},
    {.verb = "key", .kinds = {KEYS}, .text_at = 2},
    {0},
};

const struct command_subject cli_subject_table[] = {
    {"get", "keys"},
    {"append", "topics"},
    {"lease", "leases, locks and jobs"},
    {"members", "members of the cluster"},
    {"group", "groups and certificates"},
    {"status", "monitoring"},
    {"snapshot", "maintenance"},
    {"shell", "interactive use"},
    {0},
};

const struct command cli_command_table[] = {
    {"get", "KEY | --prefix PREFIX",
	"print the value of a key, or all keys and values below a prefix",
	cmd_get, cmd_get_options, a_key, AGENT_TLS},
    {"put", "KEY VALUE|-|@FILE [-- COMMAND...]",
	"set a key; with COMMAND, the key exists only while COMMAND runs",
	cmd_put, cmd_put_options, key_value, AGENT_TLS},
    {"del", "KEY... | --prefix P | --range A B | --all", "delete keys", cmd_del,
	cmd_del_options, many_keys, AGENT_TLS},
    {"ls", "[PREFIX]", "list the keys, sorted by name", cmd_ls, cmd_ls_options,
	a_key, AGENT_TLS},
    {"du", "[PREFIX]", "show the keys and bytes of each level below PREFIX",
	cmd_du, cmd_du_options, a_key, OWN_TLS},
    {"ttl", "KEY [TIME|forever]",
	"print the seconds until a key expires, or set its time to live",
	cmd_ttl, cmd_none_options, a_key, AGENT_TLS},
    {"incr", "KEY [N]",
	"add N (default 1) to the number stored in KEY and print the result",
	cmd_incr, cmd_incr_options, a_key, AGENT_TLS},
    {"edit", "KEY", "edit a value in your editor", cmd_edit, cmd_none_options,
	a_key, OWN_TLS},
    {"txn", "[FILE|-]",
	"run an atomic transaction: test conditions, then read or write keys",
	cmd_txn, cmd_txn_options, plain, AGENT_TLS},
    {"export", "[PREFIX]",
	"print keys and values as JSON lines, in the format of 'import'",
	cmd_export, cmd_export_options, a_key, OWN_TLS},
    {"import", "[FILE|-]", "import keys and values from a file of JSON objects",
	cmd_import, cmd_import_options, plain, OWN_TLS},
    {"watch", "KEY [-- COMMAND...]",
	"print each change to a key, or run COMMAND for each change", cmd_watch,
	cmd_watch_options, key_command, OWN_TLS},
    {"append", "TOPIC [VALUE|-|@FILE]",
	"append VALUE to a topic; without VALUE, append each line of stdin",
	cmd_append, cmd_append_options, topic_value, OWN_TLS},
    {"tail", "TOPIC [-- COMMAND...]",
	"print the last entries of a topic, or run COMMAND for each entry",
	cmd_tail, cmd_tail_options, topic_command, OWN_TLS},
    {"topic", "ls [PREFIX] | show TOPIC | set TOPIC NAME=VALUE... | rm TOPIC",
	"list, show, configure or delete topics", cmd_topic, cmd_topic_options,
	topic_verbs, OWN_TLS},
    {"replicate", "TOPIC -- COMMAND...",
	"run COMMAND as one replica of a program that answers 'raftctl ask'",
	cmd_replicate, cmd_replicate_options, topic_command, OWN_TLS},
    {"ask", "TOPIC [QUESTION|-|@FILE]",
	"send QUESTION, or each line of stdin, to a program run by 'replicate'",
	cmd_ask, cmd_ask_options, topic_value, OWN_TLS},
    {"lease", "grant TIME | ls | show ID | renew ID | revoke ID",
	"manage leases; a lease and its keys expire unless the lease is "
	"renewed",
	cmd_lease, cmd_lease_options, lease_verbs, OWN_TLS},
    {"lock", "NAME [-- COMMAND...] | --list [PREFIX]",
	"run COMMAND while holding a lock, or list the locks", cmd_lock,
	cmd_lock_options, lock_command, OWN_TLS},
    {"elect", "NAME VALUE [-- COMMAND...] | --observe NAME",
	"run COMMAND after winning the election NAME, or watch leader changes",
	cmd_elect, cmd_elect_options, lock_value, OWN_TLS},
    {"job",
	"add QUEUE [VALUE|-|@FILE] | run QUEUE -- COMMAND... | ls QUEUE | "
	"queues [QUEUE] | wait QUEUE ID... | retry QUEUE [ID...] | "
	"rm QUEUE ID...",
	"use a job queue: add jobs, run them with retries, list failed jobs",
	cmd_job, cmd_job_options, job_verbs, OWN_TLS},
    {"members", "", "list the members of the cluster, as seen by the leader",
	cmd_members, cmd_none_options, plain, AGENT_TLS},
    {"init", "", "found a new cluster with the empty servers at the endpoints",
	cmd_init, cmd_init_options, plain, OWN_TLS},
    {"add", "ID=ADDR", "add a server; it becomes a voter once it has caught up",
	cmd_add, cmd_add_options, plain, OWN_TLS},
    {"promote", "ID",
	"turn a learner into a voter; voters count toward the quorum",
	cmd_promote, cmd_change_options, a_member, OWN_TLS},
    {"demote", "ID",
	"turn a voter into a learner; learners keep all data but do not vote",
	cmd_demote, cmd_change_options, a_member, OWN_TLS},
    {"remove", "ID",
	"remove a server from the cluster permanently; 'del' deletes a key",
	cmd_remove, cmd_leave_options, a_member, OWN_TLS},
    {"replace", "OLD NEW=ADDR",
	"replace server OLD with server NEW in all groups", cmd_replace,
	cmd_leave_options, a_member, OWN_TLS},
    {"set", "ID=ADDR,...",
	"make the listed servers voters, and remove all other members", cmd_set,
	cmd_leave_options, plain, OWN_TLS},
    {"tune", "ID", "change the name, zone or priority of a member", cmd_tune,
	cmd_tune_options, a_member, OWN_TLS},
    {"reconcile", "FILE",
	"change the cluster's membership to match the declaration in FILE",
	cmd_reconcile, cmd_reconcile_options, plain, OWN_TLS},
    {"recover", "plan DIR|ADDR...",
	"plan the recovery of a cluster that has permanently lost its quorum",
	cmd_recover, cmd_recover_options, recover_verbs, OWN_TLS},
    {"transfer", "[ID]", "move leadership to another server", cmd_transfer,
	cmd_none_options, a_member, OWN_TLS},
    {"group",
	"add NAME | ls | keep GROUP | rm GROUP | grow GROUP [ID] | move GROUP "
	"FROM TO | drain ID | balance | changes | cancel [GROUP]",
	"manage Raft groups, which are separate stores on the same servers",
	cmd_group, cmd_group_options, group_verbs, OWN_TLS},
    {"cert",
	"init | server NAME HOST... | client NAME | ls | renew NAME... | "
	"revoke NAME | rotate STEP",
	"create, list and renew the TLS certificates of a cluster", cmd_cert,
	cmd_cert_options, cert_verbs, OWN_TLS},
    {"user", "add NAME | ls | passwd NAME | rm NAME",
	"manage the users and passwords of Kafka and etcd clients", cmd_user,
	cmd_user_options, user_verbs, OWN_TLS},
    {"access", "set FILE|- | show | rights | check CLIENT RIGHT [KEY]",
	"store or print the cluster's access rules, or ask about rights",
	cmd_access, cmd_access_options, access_verbs, OWN_TLS},
    {"status", "", "print the status of one server, or of all members with -a",
	cmd_status, cmd_all_options, plain, AGENT_TLS},
    {"wait",
	"leader | ready | healthy | applied REV | member ID voter | key KEY | "
	"--can-stop ID | --can-stop-zone ZONE",
	"wait until a condition is true", cmd_wait, cmd_health_options,
	wait_verbs, OWN_TLS},
    {"health", "", "check that the cluster is healthy, and list problems",
	cmd_health, cmd_health_options, plain, OWN_TLS},
    {"doctor", "", "diagnose problems in the cluster", cmd_doctor,
	cmd_none_options, plain, OWN_TLS},
    {"top", "", "show the servers and their load, refreshed every second",
	cmd_top, cmd_top_options, plain, OWN_TLS},
    {"clients", "",
	"list a server's clients; with --users, show who causes load",
	cmd_clients, cmd_clients_options, plain, OWN_TLS},
    {"block", "CLIENT TIME | --lift CLIENT | --list",
	"shut out a name or an address on all servers for some time", cmd_block,
	cmd_block_options, plain, OWN_TLS},
    {"hash", "",
	"print a hash of one server's state; with -a, compare all members",
	cmd_hash, cmd_all_options, plain, OWN_TLS},
    {"snapshot", "", "take a snapshot on one server", cmd_snapshot,
	cmd_none_options, plain, OWN_TLS},
    {"compact", "[REV]",
	"take a snapshot and truncate the log, or discard history before REV",
	cmd_compact, cmd_none_options, plain, OWN_TLS},
    {"erase", "", "remove deleted data from the files of all replicas now",
	cmd_erase, cmd_erase_options, plain, OWN_TLS},
    {"shell", "", "read commands from a prompt or from standard input",
	cmd_shell, cmd_none_options, plain, OWN_TLS},
    {"complete", "[WORD...]", "print the possible completions of the last WORD",
	cmd_complete, cmd_none_options, any_words, OWN_TLS},
    {0},
};

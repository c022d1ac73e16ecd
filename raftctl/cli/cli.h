/*
 * cli.h - the framework of the commands of raftctl: options, connection, time
 * limit and errors.
 *
 * A command is a row of the table in raftctl/command/command_list.c.  It reads
 * its options before its operands, see late_options.h.  Global options can
 * precede or follow the command name.
 *
 * raftctl(1) documents the commands.  The usage text is generated from the
 * table.
 */
#ifndef RAFTCTL_CLI_CLI_H
#define RAFTCTL_CLI_CLI_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/program/command_table.h"
#include "raftctl/lib/program/options.h"
#include "raftctl/lib/program/output/output.h"

struct cli {
	const struct program *program;
	const struct command *commands; /* all commands */
	const struct command *command;
	/* option that was given with the letter of a global one, or NULL */
	const struct program_option *hiding;
	const char *endpoints;
	const char *group; /* name or number of the group; NULL: not given */
	/* The command is about the given server, so it must not look for the
	 * group on others.  Set this before the first call. */
	bool is_about_server;
	/* Until a call succeeds, wait for the end of a block of this client, as
	 * cli_should_retry() does later.  Only for commands that first read. */
	bool outlasts_block, has_reported_block;
	uint64_t timeout_ms; /* see cli_limit_ms() */
	bool has_timeout;    /* the user has set a time limit */
	/* when the time limit began; the limit covers the whole command */
	uint64_t started_ns;
	enum output_format format;
	enum output_encoding encoding;
	unsigned first;		  /* index of the endpoint to try first */
	struct client_sync *sync; /* opened by the first call */
	int status;		  /* exit status, valid after CLI_EXIT */
	const char *subject;	  /* group to name in error messages, or NULL */
	bool quiet;		  /* print errors as JSON; print no progress */
	bool explain;		  /* print how long each part of a call took */
	const char *traceparent;  /* from the environment, or NULL */
	const char *progress;	  /* format of --progress, or NULL */
};

struct command {
	COMMAND_TEXTS;
	/* Run the command and return its exit status.  argv[0] is the name of
	 * the command.  Its options and operands follow. */
	int (*run)(struct cli *, int argc, char **argv);
	const struct program_option *options; /* the last row's name is NULL */
	const struct command_form *forms;     /* see command_form.h */
	/* A command that can run for long must not depend on the TLS agent. */
	enum { OWN_TLS, AGENT_TLS } tls;
};

/*
 * Run raftctl and return its exit status.  The tables end with a row of NULLs.
 */
int cli_main(const struct command *commands,
    const struct command_subject *subjects,
    const struct command_examples *examples, int argc, char **argv);
/*
 * Run a line of a shell with the settings of *shell, and return its status.
 * argv[0] is the name of the program.  Options in argv override the settings.
 * The command uses *line, and leaves its connection to kept_connection.h.  Most
 * commands change global variables, and therefore need a child process.
 */
int cli_run_line(
    const struct cli *shell, struct cli *line, int argc, char **argv);
/* Return the command with this name, or NULL. */
const struct command *cli_find_command(const struct cli *, const char *name);
/* Return the global options.  The last row's name is NULL. */
const struct program_option *cli_globals(void);

/*
 * Read the next option of the command.  Return its index in command->options,
 * and store its argument in optarg.  Global options are applied here and are
 * not returned.
 *
 * Return CLI_OPERANDS if there are no more options: the operands begin at
 * argv[optind].  Return CLI_EXIT if the command must exit with cli->status.
 */
enum { CLI_OPERANDS = -1, CLI_EXIT = -2 };
int cli_next_option(struct cli *, int argc, char **argv);

/* ---- time limits ------------------------------------------------------ */

/* Return the measured round trip, for client_config.delay. */
struct link_delay *cli_link_delay(void);
/* Return the time limit.  A slow link extends the default. */
uint32_t cli_limit_ms(const struct cli *);
/* Extend a limit for one request, which may need a connection, to the link. */
uint64_t cli_request_ms(uint64_t fast_ms);
/* Do the same, but return at most the remaining time of the command. */
uint32_t cli_attempt_ms(const struct cli *, uint64_t fast_ms);
/*
 * Return the time for another attempt of a request that got no response within
 * given_ms, or 0 if the link does not explain the silence.
 */
uint32_t cli_retry_ms(const struct cli *, uint64_t fast_ms, uint32_t given_ms);
/* Return the remaining time of the command, but at least 1 ms. */
uint32_t cli_left_ms(const struct cli *);
bool cli_timed_out(const struct cli *);
/*
 * Return true if a long-running command should retry after this error.  A
 * long-running command keeps retrying during an election, a block, or while the
 * cluster has no majority, unless the user has set a time limit.  If *reported
 * is false, print a message about the outage and set *reported.  The caller
 * clears *reported when a server responds again.
 */
bool cli_should_retry(const struct cli *, enum wire_status, bool *reported);
/* restart the time limit with its full duration */
void cli_restart_timeout(struct cli *);
void cli_sleep(uint32_t ms);
/*
 * Set the remaining time of the command to left_ms, for example to a value that
 * cli_left_ms() has returned earlier.
 */
void cli_set_time_left(struct cli *, uint32_t left_ms);

/* ---- requests --------------------------------------------------------- */

/* Return the configuration of a client for calls with this time limit. */
struct client_config cli_client_config(const struct cli *, uint32_t left_ms);
/* Keep a client in the command's cluster, and warn if it leaves that one. */
void cli_guard_cluster(const struct cli *, struct client_config *);
/* Replace the answer by an error, and return its status. */
enum wire_status cli_set_error(
    struct client_answer *, enum wire_status, const char *text);
/*
 * Mark an error as retryable if it occurred because the server runs an earlier
 * release.  An old server rejects newer options and methods, although they are
 * valid.  A retry makes sense, because the request will succeed after all
 * servers are upgraded.
 */
void cli_correct_old_error(const char *method, struct client_answer *);
/*
 * Create cli->sync, unless it exists.  The calls below do this themselves.
 * After an error, fill in the answer, and do not print the error.
 */
enum wire_status cli_connect(struct cli *, struct client_answer *);
/*
 * Send a request, and wait for the response within the time limit.  After an
 * error, print it.  Return WIRE_OK or the error.  params may be NULL.  The
 * caller releases answer->result.
 */
enum wire_status cli_call(struct cli *, const char *method,
    const struct mp_buf *params, unsigned flags, struct client_answer *);
/*
 * Send a request like cli_call(), but wait at most limit_ms on a fast link, and
 * do not print errors.
 */
enum wire_status cli_try_call(struct cli *, const char *method,
    const struct mp_buf *params, unsigned flags, uint64_t limit_ms,
    struct client_answer *);

/*
 * Read the record of a key with cli_try_call().  The result is nil if the key
 * does not exist.
 */
enum wire_status cli_try_get(
    struct cli *, const char *key, uint64_t limit_ms, struct client_answer *);

/*
 * Refuse operands that begin with '-', because they are probably misplaced
 * options.  Accept them if "--" comes before all operands.  This check is for
 * destructive commands that accept any number of operands.  Return a negative
 * number if the command should continue, else the exit status.
 */
int cli_check_operands(struct cli *, int argc, char **argv);

/*
 * Check the arguments of a command that has neither options nor operands.
 * Return a negative number if the command should continue, else the exit
 * status.
 */
int cli_expect_no_operands(struct cli *, int argc, char **argv);

/*
 * Read `-- COMMAND...` from argv[at] to the end of argv.  Set *command to the
 * arguments after "--".  If `at` is argc, leave *command unchanged.  Return a
 * negative number if the command should continue, else the exit status.
 */
int cli_read_command(
    struct cli *, int argc, char **argv, int at, char ***command);

/*
 * Return the first operand, which is a verb such as `grant` in `lease grant`.
 * Return NULL if there is no operand.  Adjust *argc and *argv so that the
 * arguments begin with the verb.  Then cli_next_option() can read the options
 * after the verb.
 */
const char *cli_verb(int *argc, char ***argv);
/* Return the number of the group if a server has reported it, else 1. */
uint32_t cli_group(const struct cli *);

/*
 * cli_put_write_options() begins the options map for a write.  The caller then
 * appends `count` pairs.  cli_write() sends the write like cli_call().
 *
 * If request_id is NULL, the write belongs to the session of this command.
 * Otherwise, the servers apply only the first write with this ID, even if
 * several clients use the same ID.
 */
void cli_put_write_options(
    struct mp_buf *, uint32_t count, const char *request_id);
enum wire_status cli_write(struct cli *, const char *method,
    const struct mp_buf *params, const char *request_id,
    struct client_answer *);
/* Return a negative number if the ID is valid, else the exit status. */
int cli_check_request_id(struct cli *, const char *);

/* The consistency of a read: --read and --max-stale. */
struct cli_read {
	const char *mode; /* NULL: the server default, linearizable */
	bool bounded;
	uint64_t max_stale_ms;
};
int cli_set_read_mode(struct cli *, struct cli_read *, const char *mode);
int cli_set_max_stale(struct cli *, struct cli_read *, const char *value);
/* Check the options.  A stale read shows the state of the given server. */
int cli_check_read(struct cli *, const struct cli_read *);
/* Return the number of pairs that cli_put_read() appends. */
uint32_t cli_read_count(const struct cli_read *);
void cli_put_read(struct mp_buf *, const struct cli_read *);
bool cli_reads_stale(const struct cli_read *);
/*
 * Option --if-lock NAME=TOKEN.  cli_parse_if_lock() returns a negative number
 * if the command should continue, else the exit status.
 */
struct cli_if_lock {
	const char *name; /* NULL: not given */
	size_t name_len;
	uint64_t token;
};
int cli_parse_if_lock(struct cli *, const char *arg, struct cli_if_lock *);
#define CLI_IF_LOCK_PAIRS 2
void cli_put_if_lock(struct mp_buf *, const struct cli_if_lock *);

/* Print to stderr how long each part of the last call took. */
void cli_print_times(
    const struct cli *, const char *method, const char *endpoint);

/* ---- errors ----------------------------------------------------------- */

/* Convert an error from client_set_new() to a wire status. */
enum wire_status cli_client_status(int error);
/* Print an error and return its exit status. */
int cli_error(struct cli *, const struct wire_error *);
__attribute__((format(printf, 3, 4))) int cli_fail(
    struct cli *, enum wire_status, const char *fmt, ...);
/*
 * Print "cannot VERB 'NAME'" with the cause from errno, for a file that the
 * user has named.  `status` is CLI_EXIT_INPUT or CLI_EXIT_IO.  Return `status`.
 */
enum { CLI_EXIT_INPUT = 66, CLI_EXIT_IO = 74, CLI_EXIT_CONFIG = 78 };
int cli_fail_file(struct cli *, int status, const char *verb, const char *name);
/* Print a usage error and how to get help.  Return the exit status. */
__attribute__((format(printf, 2, 3))) int cli_usage(
    struct cli *, const char *fmt, ...);
/* Print a warning, as JSON if that is the format. */
void cli_warn(const struct cli *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/* ---- input ------------------------------------------------------------ */

/*
 * Read a value from the command line: literal text, '-' for standard input, or
 * '@FILE'.  Return a negative number if the command should continue, else the
 * exit status.  The caller frees `owned`.
 */
struct cli_bytes {
	const void *p;
	size_t len;
	void *owned;
};
int cli_read_value(struct cli *, const char *arg, bool raw, struct cli_bytes *);
/* Read a file, or standard input if the name is "-". */
int cli_read_file(struct cli *, const char *name, struct cli_bytes *);
/*
 * Read a file that contains one JSON value.  `flags` are those of
 * json_loadb(3).  On success, store the value in *out and return a negative
 * number.  Otherwise, return the exit status.  The caller must release *out.
 */
int cli_read_json(struct cli *, const char *name, size_t flags, json_t **out);

/* ---- records ---------------------------------------------------------- */

/*
 * Return true if the user has selected the output format "json" or "fields".
 * In this case, a command prints a record even if it normally prints only raw
 * bytes or nothing.
 */
bool cli_wants_record(const struct cli *);
extern const struct output_column cli_record_columns[];
/*
 * Convert a key-value record, a write result or a transaction result to JSON.
 * These functions never return NULL: invalid input yields an empty object.
 */
json_t *cli_record_json(struct cli *, struct mp_span raw);
json_t *cli_outcome_json(struct cli *, struct mp_span raw);
json_t *cli_txn_json(struct cli *, struct mp_span raw);
/* Add the members of cli_outcome_json() to an open object, without a tree. */
void cli_write_record(struct jsonwriter *, struct mp_span raw);
/* Add cli_record_json() to a series.  JSON output needs no tree. */
void cli_add_record(struct cli *, struct output_table *, struct mp_span raw);
extern const struct output_column cli_txn_columns[];
void cli_print_outcome(struct cli *, struct mp_span raw);
/* Print a map in the same way.  A failed buffer counts as a failed write. */
void cli_print_packed(struct cli *, const struct mp_buf *);
/*
 * Call a method that has no parameters, and return its result, which must be a
 * map.  After an error, print it, set *status to the exit status, and return
 * NULL.
 */
json_t *cli_call_object(struct cli *, const char *method, int *status);
/*
 * Print a record in the selected format and release it.  Text and raw output
 * use the given columns.
 */
void cli_print_record(struct cli *, json_t *, const struct output_column *);

#endif

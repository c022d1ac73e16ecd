/*
 * replicated_program.h - definitions for the `ask` and `replicate` commands.
 *
 * The questions to the program are the entries of a topic.  Each replica passes
 * all questions on to its program in the same order, so that all programs are
 * in the same state.  One replica writes the answers into the store, where the
 * clients wait for them:
 *
 *	TOPIC/ID	a question
 *	TOPIC/=ID	"=" followed by the answer, or "?" if a client is
 *			waiting for the answer
 *	TOPIC/=count	"ID N": there were N questions up to this ID
 *
 * The replicas do not elect a writer.  Each replica stops writing answers when
 * it sees that another replica was faster.  If a client has waited for some
 * time, it writes "?" to the key of the answer.  Every replica then resumes
 * writing answers, until it sees again that another replica was faster.
 * Writing the same answer twice does no harm.  Each replica compares all stored
 * answers with the output of its own program.
 *
 * A replica that has read all questions stores their count with its answers.  A
 * later replica that finds fewer would compute another state, and exits.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_REPLICATED_PROGRAM_H
#define RAFTCTL_COMMAND_TOPICS_REPLICATED_PROGRAM_H

#include "raftctl/cli/cli.h"

#define REPLICA_ANSWER '='
#define REPLICA_WANTED '?'
#define REPLICA_COUNT "=count"
/* an answer is kept for 50% to 100% of this time */
#define REPLICA_ANSWER_MS 30000

/*
 * Print the answers to the `count` questions that were appended at revision
 * `rev`, one per line.  Return a negative number if the command should
 * continue, else the exit status.
 */
int print_replica_answers(
    struct cli *, const char *topic, uint64_t rev, uint32_t count);

#endif

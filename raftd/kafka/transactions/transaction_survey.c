/*
 * transaction_survey.c - the steps that ListTransactions and
 * DescribeTransactions share.
 */
#include "raftd/kafka/transactions/transaction_survey.h"

#include <string.h>

const char *const survey_state_names[SURVEY_STATES] = {
    [SURVEY_EMPTY] = "Empty",
    [SURVEY_ONGOING] = "Ongoing",
    [SURVEY_PREPARE_COMMIT] = "PrepareCommit",
    [SURVEY_PREPARE_ABORT] = "PrepareAbort",
    [SURVEY_COMPLETE_COMMIT] = "CompleteCommit",
    [SURVEY_COMPLETE_ABORT] = "CompleteAbort",
    [SURVEY_PREPARE_FENCE] = "PrepareEpochFence",
    [SURVEY_DEAD] = "Dead",
};

/* ---- keys of the first group --------------------------------------------- */

void
survey_walk(struct request *r, const char *prefix, key_walk_cb *visit,
    void (*next)(struct request *))
{
	key_walk_start(r,
	    (struct key_walk){.prefix = prefix,
		.visit = visit,
		.failure = KAFKA_COORDINATOR_LOADING},
	    next);
}

/* ---- states -------------------------------------------------------------- */

/* Return the index at which a number is, or would be inserted. */
static size_t
search_ending(const struct survey *s, uint64_t number, bool *is_found)
{
	size_t low = 0, high = s->ending.len / sizeof(number);

	*is_found = false;
	while (low < high && !*is_found) {
		const size_t mid = low + (high - low) / 2;
		uint64_t n;

		memcpy(&n, s->ending.data + mid * sizeof(n), sizeof(n));
		*is_found = n == number;
		if (n < number)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

/* Add the number of a note, whose name is GROUP/NUMBER. */
static void
add_note(
    struct request *r, struct mp_span name, struct mp_span value, uint64_t rev)
{
	struct survey *s = r->state;
	uint64_t number = 0;
	bool is_known;
	size_t at;

	(void)value, (void)rev;
	for (size_t i = 0; i < name.len; i++)
		number = name.p[i] == '/' ? 0 : number * 10 + name.p[i] - '0';
	at = search_ending(s, number, &is_known) * sizeof(number);
	if (is_known)
		return;
	if (mp_buf_reserve(&s->ending, sizeof(number)) == NULL) {
		r->error = KAFKA_COORDINATOR_LOADING;
		return;
	}
	memmove(s->ending.data + at + sizeof(number), s->ending.data + at,
	    s->ending.len - at);
	memcpy(s->ending.data + at, &number, sizeof(number));
	s->ending.len += sizeof(number);
}

void
survey_read_notes(struct request *r, void (*next)(struct request *))
{
	survey_walk(r, TRANSACTION_NOTES, add_note, next);
}

enum survey_state
survey_state(const struct survey *s, const struct transaction_record *t)
{
	bool is_ending;

	if (t->state == TRANSACTION_READY)
		return SURVEY_EMPTY;
	if (t->state == TRANSACTION_OPEN)
		return SURVEY_ONGOING;
	(void)search_ending(s, t->number, &is_ending);
	if (t->state == TRANSACTION_COMMITTED)
		return is_ending ? SURVEY_PREPARE_COMMIT
				 : SURVEY_COMPLETE_COMMIT;
	return is_ending ? SURVEY_PREPARE_ABORT : SURVEY_COMPLETE_ABORT;
}

bool
survey_is_running(enum survey_state state)
{
	return state == SURVEY_ONGOING || state == SURVEY_PREPARE_COMMIT ||
	       state == SURVEY_PREPARE_ABORT;
}

void
survey_release(struct survey *s)
{
	mp_buf_release(&s->ending);
}

/*
 * list_transactions.c - ListTransactions: list the transactional IDs that this
 * server coordinates.
 */
#include <stdlib.h>

#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/protocol/pattern.h"
#include "raftd/kafka/transactions/transaction_survey.h"

struct transaction_list {
	struct survey survey; /* first member */
	uint64_t version;     /* see coordinator_list_version() */
	/* filters: */
	bool has_states, has_state[SURVEY_STATES];
	int64_t *producer; /* sorted */
	size_t producers;
	int64_t duration_ms; /* negative: none */
	/* NULL without a filter.  `wide` is for IDs beyond ASCII, and is also
	 * NULL if the Unicode classes make it too large. */
	struct pattern *pattern, *wide;
	/* elements of the response: */
	struct mp_buf unknown_states, listed;
	uint32_t unknown_count, count;
};

/* ---- filters ------------------------------------------------------------- */

static void
read_states(struct request *r, struct transaction_list *l)
{
	for (int32_t n = field_count(r, 1); n > 0 && !r->reader.is_bad; n--) {
		const struct mp_span name = field_name(r);
		unsigned i = 0;

		while (i < SURVEY_STATES &&
		       !mp_span_eq(name, survey_state_names[i]))
			i++;
		l->has_states = true;
		if (i < SURVEY_STATES) {
			l->has_state[i] = true;
		} else {
			field_put_text(r, &l->unknown_states, name);
			l->unknown_count++;
		}
	}
}

static int
compare_producers(const void *a, const void *b)
{
	const int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return (x > y) - (x < y);
}

static void
read_producers(struct request *r, struct transaction_list *l)
{
	const int32_t count = kt_compact_count(&r->reader, sizeof(int64_t));

	if (count <= 0)
		return;
	if (count <= REQUEST_PARTS_MAX)
		l->producer = calloc((size_t)count, sizeof(*l->producer));
	if (l->producer == NULL) {
		r->reader.is_bad = true;
		return;
	}
	while (l->producers < (size_t)count)
		l->producer[l->producers++] = kt_i64(&r->reader);
	qsort(l->producer, l->producers, sizeof(int64_t), compare_producers);
}

/* Set r->error if the pattern is too large for an ID beyond ASCII. */
static bool
matches_pattern(struct request *r, struct mp_span id)
{
	struct transaction_list *l = r->state;
	const struct pattern *p = l->pattern;

	if (p == NULL)
		return true;
	for (size_t i = 0; i < id.len; i++)
		p = id.p[i] < 0x80 ? p : l->wide;
	if (p == NULL) {
		r->error = KAFKA_INVALID_PATTERN;
		return false;
	}
	l->survey.walk.steps += pattern_match_steps(p, id.len);
	return pattern_matches(p, id.p, id.len);
}

static bool
passes_filters(const struct request *r, const struct transaction_record *t,
    enum survey_state state)
{
	const struct transaction_list *l = r->state;
	const int64_t now_ms = (int64_t)process_wall_ms(&r->kafka->process);

	if (l->has_states && !l->has_state[state])
		return false;
	if (l->producers > 0 && bsearch(&t->producer, l->producer, l->producers,
				    sizeof(int64_t), compare_producers) == NULL)
		return false;
	return l->duration_ms < 0 ||
	       (survey_is_running(state) && t->time <= now_ms / 1000 &&
		   now_ms - t->time * 1000 > l->duration_ms);
}

/* ---- the request --------------------------------------------------------- */

static void
list_record(
    struct request *r, struct mp_span id, struct mp_span value, uint64_t rev)
{
	struct transaction_list *l = r->state;
	struct transaction_record t;
	enum survey_state state;

	if (!coordinator_leads(r->kafka, coordinator_streams(r->kafka, id)) ||
	    !rights_allow_transaction(r, id))
		return;
	if (!transaction_parse(value, rev, &t)) {
		r->error = KAFKA_UNKNOWN_SERVER_ERROR;
		return;
	}
	state = survey_state(&l->survey, &t);
	if (!passes_filters(r, &t, state) || !matches_pattern(r, id))
		return;
	field_put_text(r, &l->listed, id);
	kt_put_i64(&l->listed, t.producer);
	field_put_str(r, &l->listed, survey_state_names[state]);
	field_put_end(r, &l->listed);
	l->count++;
}

static void
list_records(struct request *r)
{
	survey_walk(r, TRANSACTION_RECORDS, list_record, NULL);
}

static void
begin_list(struct request *r)
{
	struct transaction_list *l = r->state;

	if (coordinator_delays_list(r)) {
		r->next = begin_list;
		return;
	}
	l->version = coordinator_list_version(r->kafka);
	if (l->version == 0)
		r->error = KAFKA_COORDINATOR_LOADING;
	else if (rights_has_any(r, false))
		survey_read_notes(r, list_records);
}

static void
list_transactions_start(struct request *r)
{
	struct transaction_list *l = r->state = calloc(1, sizeof(*l));
	struct mp_span pattern = {NULL, 0};
	char why[PATTERN_WHY_MAX];

	if (l == NULL) {
		request_reject(r);
		return;
	}
	read_states(r, l);
	read_producers(r, l);
	l->duration_ms = r->version >= 1 ? kt_i64(&r->reader) : -1;
	if (r->version >= 2)
		pattern = field_text(r);
	if (!field_end_request(r))
		return;
	if (pattern.len > 0)
		l->pattern =
		    pattern_new(pattern.p, pattern.len, PATTERN_ASCII, why);
	if (l->pattern != NULL)
		l->wide =
		    pattern_new(pattern.p, pattern.len, PATTERN_UTF8, why);
	if (pattern.len > 0 && l->pattern == NULL)
		r->error = KAFKA_INVALID_PATTERN;
	else
		begin_list(r);
}

static void
list_transactions_respond(struct request *r)
{
	const struct transaction_list *l = r->state;

	if (r->error == KAFKA_NONE &&
	    l->version != coordinator_list_version(r->kafka))
		r->error = KAFKA_COORDINATOR_LOADING;
	request_put_throttle_time(r, 0);
	kt_put_i16(&r->out, (int16_t)r->error);
	field_put_list(r, &r->out, l->unknown_count, &l->unknown_states);
	if (r->error == KAFKA_NONE)
		field_put_list(r, &r->out, l->count, &l->listed);
	else
		field_put_count(r, &r->out, 0);
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
list_transactions_release(struct request *r)
{
	struct transaction_list *l = r->state;

	if (l == NULL)
		return;
	survey_release(&l->survey);
	free(l->producer);
	pattern_free(l->pattern);
	pattern_free(l->wide);
	mp_buf_release(&l->unknown_states);
	mp_buf_release(&l->listed);
	free(l);
}

const struct api_handler list_transactions_handler = {
    .start = list_transactions_start,
    .respond = list_transactions_respond,
    .release = list_transactions_release,
};

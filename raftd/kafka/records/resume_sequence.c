/*
 * resume_sequence.c - let an idempotent producer continue its sequence in a
 * partition that does not know it.
 */
#include "raftd/kafka/records/resume_sequence.h"

#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raftctl/lib/kafka/batch_reader.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"

struct refused_batch {
	uint64_t stream; /* hash of the partition, the producer and its epoch */
	uint32_t sequence;
};

/* Return false if the part has no batch that could resume. */
static bool
identify_batch(const struct part *p, struct refused_batch *out)
{
	const struct mp_span topic =
	    p->uuid != NULL ? mp_span(p->uuid, KT_UUID_LEN) : p->topic;
	struct batch b;

	if (batch_parse_head(p->data, &b) < 0 || b.producer < 0 ||
	    b.is_transactional)
		return false;
	out->stream = XXH64((const int64_t[]){p->number, b.producer, b.epoch},
	    3 * sizeof(int64_t), XXH64(topic.p, topic.len, 0));
	out->sequence = (uint32_t)b.sequence;
	return true;
}

/* Return true if `a` comes before `b`.  The numbers wrap around at 2^31. */
static bool
is_earlier(uint32_t a, uint32_t b)
{
	return ((a - b) & INT32_MAX) > INT32_MAX / 2;
}

bool
resume_remember(const struct part *p)
{
	struct request_queue *q = p->request->queue;
	struct refused_batch batch, *list;

	if (q->refusals == RESUME_BATCHES_MAX || !identify_batch(p, &batch))
		return false;
	list = reallocarray(q->refused, q->refusals + 1, sizeof(*list));
	if (list == NULL)
		return false;
	q->refused = list;
	q->refused[q->refusals++] = batch;
	return true;
}

bool
resume_check(const struct part *p)
{
	struct request_queue *q = p->request->queue;
	struct refused_batch batch;
	bool is_repeated = false;
	unsigned kept = 0;

	if (q->refusals == 0 || !identify_batch(p, &batch))
		return false;
	/* Forget this batch and all later ones of its sequence. */
	for (unsigned i = 0; i < q->refusals; i++) {
		const struct refused_batch old = q->refused[i];

		if (old.stream != batch.stream ||
		    is_earlier(old.sequence, batch.sequence))
			q->refused[kept++] = old;
		else
			is_repeated |= old.sequence == batch.sequence;
	}
	q->refusals = kept;
	return is_repeated;
}

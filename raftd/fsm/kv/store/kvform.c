/*
 * kvform.c - read the parts of a saved key-value store.
 */
#include "raftd/fsm/kv/store/kvform.h"

#include <errno.h>

int
kvform_read(const struct kvform_input *in, void *data, size_t len)
{
	return len == 0 ? 0 : in->read(in->ctx, data, len);
}

int
kvform_read_header(const struct kvform_input *in, struct kvform_header *h)
{
	uint8_t p[KVFORM_HEADER_LEN], rules[KVFORM_RULES_LEN] = {0};
	int error = kvform_read(in, p, sizeof(p));

	if (error < 0)
		return error;
	if (memcmp(p, "raftkv", 6) != 0 || p[7] != '\n')
		return -EBADMSG;
	if (p[6] == '4')
		error = kvform_read(in, rules, sizeof(rules));
	*h = (struct kvform_header){.version = p[6] - (unsigned)'0',
	    .group = kvform_get32(p + 8),
	    .level = kvform_get16(p + 12),
	    .streams_upgraded = kvform_get16(p + 14),
	    .rev = kvform_get64(p + 16),
	    .time = kvform_get64(p + 24),
	    .applied = kvform_get64(p + 32),
	    .keys = kvform_get64(p + 40),
	    .bytes = kvform_get64(p + 48),
	    .value_max = kvform_get32(rules),
	    .unstarted = kvform_get32(rules + 4),
	    .compacted = kvform_get64(rules + 8)};
	return error;
}

int
kvform_read_record(const struct kvform_input *in, struct record_info *i)
{
	uint8_t p[KVFORM_RECORD_LEN];
	int error = kvform_read(in, p, sizeof(p));

	if (error < 0)
		return error;
	*i = (struct record_info){.value_len = kvform_get32(p),
	    .key_len = kvform_get16(p + 4),
	    .create_rev = kvform_get64(p + 6),
	    .mod_rev = kvform_get64(p + 14),
	    .version = kvform_get64(p + 22)};
	return i->key_len != 0 && i->key_len <= WIRE_KEY_LEN_MAX &&
		       i->value_len <= WIRE_VALUE_LEN_MAX
		   ? 0
		   : -EBADMSG;
}

int
kvform_read_section(
    const struct kvform_input *in, enum kvform_section type, uint64_t *items)
{
	uint8_t p[KVFORM_SECTION_LEN];
	int error = kvform_read(in, p, sizeof(p));

	if (error < 0)
		return error;
	*items = kvform_get64(p + 8);
	return kvform_get32(p) == (uint32_t)type && kvform_get32(p + 4) == 0 &&
		       *items > 0
		   ? 0
		   : -EBADMSG;
}

int
kvform_read_session(const struct kvform_input *in, struct kvform_session *s)
{
	uint8_t p[KVFORM_SESSION_LEN];
	int error = kvform_read(in, p, sizeof(p));

	if (error == 0)
		*s = (struct kvform_session){.id_len = p[0],
		    .kind = p[1],
		    .zero = kvform_get16(p + 2),
		    .outcomes = kvform_get32(p + 4),
		    .since = kvform_get64(p + 8),
		    .used = kvform_get64(p + 16),
		    .ack = kvform_get64(p + 24)};
	return error;
}

int
kvform_read_outcome(const struct kvform_input *in, struct kvform_outcome *o)
{
	uint8_t p[KVFORM_OUTCOME_LEN];
	int error = kvform_read(in, p, sizeof(p));

	if (error == 0)
		*o = (struct kvform_outcome){.seq = kvform_get64(p),
		    .fingerprint = kvform_get64(p + 8),
		    .len = kvform_get32(p + 16),
		    .status = p[20],
		    .zero = {p[21], p[22], p[23]}};
	return error;
}

int
kvform_read_item(
    const struct kvform_input *in, void *head, size_t len, uint64_t *left)
{
	int error = kvform_read(in, head, len);

	if (error < 0)
		return error;
	*left = kvform_get32(head);
	if (*left < len - 4)
		return -EBADMSG;
	*left -= len - 4;
	return 0;
}

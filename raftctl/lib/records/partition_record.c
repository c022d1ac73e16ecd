/*
 * partition_record.c - the location of a topic's partitions, as a record.
 */
#include "raftctl/lib/records/partition_record.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define POLICY "policy="
#define GIVEN "given="
#define PADDING '_'

/*
 * Read a decimal number followed by the character `end`, and advance `s` past
 * that character.
 */
static int
read_decimal(struct mp_span *s, char end, uint64_t max, uint64_t *out)
{
	uint64_t n = 0, digit;
	size_t i = 0;

	for (; i < s->len && s->p[i] >= '0' && s->p[i] <= '9'; i++) {
		digit = (uint64_t)(s->p[i] - '0');
		if (digit > max || n > (max - digit) / 10)
			return -EBADMSG;
		n = n * 10 + digit;
	}
	if (i == 0 || i == s->len || s->p[i] != end)
		return -EBADMSG;
	*s = mp_span(s->p + i + 1, s->len - i - 1);
	*out = n;
	return 0;
}

static int
find_or_add_group(struct partition_record *p, uint32_t group)
{
	unsigned i = 0;

	while (i < p->groups && p->group[i] != group)
		i++;
	if (i == PARTITION_GROUPS_MAX)
		return -EBADMSG;
	if (i == p->groups)
		p->group[p->groups++] = group;
	return (int)i;
}

/* Read COUNT=GROUP,GROUP,... and the space after it. */
static int
read_run(struct mp_span *s, struct partition_record *p)
{
	uint8_t turn[PARTITION_GROUPS_MAX], *at;
	uint64_t count, group;
	unsigned groups = 0;
	bool more = true;
	int i;

	if (read_decimal(s, '=', PARTITION_PARTS_MAX - p->parts, &count) < 0 ||
	    count == 0)
		return -EBADMSG;
	while (more) {
		more = read_decimal(s, ',', UINT32_MAX, &group) == 0;
		if (!more && read_decimal(s, ' ', UINT32_MAX, &group) < 0)
			return -EBADMSG;
		i = find_or_add_group(p, (uint32_t)group);
		if (i < 0 || groups == PARTITION_GROUPS_MAX)
			return -EBADMSG;
		turn[groups++] = (uint8_t)i;
	}
	at = realloc(p->at, p->parts + count);
	if (at == NULL)
		return -ENOMEM;
	p->at = at;
	for (uint32_t n = 0; n < count; n++)
		at[p->parts++] = turn[n % groups];
	return 0;
}

/* Read the value of the field `given`, and the space after it. */
static int
read_given(struct mp_span *s, struct partition_record *p)
{
	char text[TOPIC_GIVEN_MAX];
	size_t len = 0, i = 0;

	for (; i < s->len && s->p[i] != ' '; i++) {
		if (s->p[i] == PADDING)
			continue;
		if (s->p[i] < ' ' || s->p[i] > '~' || len + 1 == sizeof(text))
			return -EBADMSG;
		text[len++] = (char)s->p[i];
	}
	if (i == s->len || len == 0 || text[len - 1] != ';')
		return -EBADMSG;
	*s = mp_span(s->p + i + 1, s->len - i - 1);
	p->settings.given = p->given = strndup(text, len);
	return p->given != NULL ? 0 : -ENOMEM;
}

/* Read the fields before the partitions, and the space after them. */
static int
read_settings(struct mp_span *s, struct partition_record *p)
{
	struct topic_settings *out = &p->settings;

	*out = (struct topic_settings)TOPIC_SETTINGS_DEFAULT;
	if (read_decimal(s, ' ', UINT64_MAX, &out->retention_ms) < 0)
		return -EBADMSG;
	out->follows_all = s->len > 1 && s->p[0] == '0' && s->p[1] != ' ';
	if (read_decimal(s, ' ', UINT64_MAX, &out->retention_bytes) < 0)
		return -EBADMSG;
	if (mp_span_skip(s, POLICY) &&
	    (read_decimal(s, ',', CLEANUP_BOTH, &out->cleanup) < 0 ||
		read_decimal(s, ',', INT64_MAX, &out->tombstone_ms) < 0 ||
		read_decimal(s, ' ', INT64_MAX, &out->lag_ms) < 0))
		return -EBADMSG;
	return mp_span_skip(s, GIVEN) ? read_given(s, p) : 0;
}

static int
read_fields(struct mp_span record, bool has_parts, struct partition_record *out)
{
	struct partition_record p = {.parts = 0};
	/* Copy of the record with a space appended, so that a separator follows
	 * each number. */
	struct mp_buf text;
	struct mp_span s;
	int ret;

	mp_buf_init(&text);
	mp_put_raw(&text, record.p, record.len);
	mp_put_raw(&text, " ", 1);
	s = mp_span(text.data, text.len);
	ret = text.failed ? -ENOMEM : read_settings(&s, &p);
	if (ret == 0 && has_parts && s.len == 0)
		ret = -EBADMSG;
	while (ret == 0 && has_parts && s.len > 0)
		ret = read_run(&s, &p);
	mp_buf_release(&text);
	if (ret == 0)
		*out = p;
	else
		partition_record_release(&p);
	return ret;
}

int
partition_record_read(struct mp_span record, struct partition_record *out)
{
	return read_fields(record, true, out);
}

int
partition_record_read_settings(
    struct mp_span record, struct partition_record *out)
{
	return read_fields(record, false, out);
}

void
partition_record_release(struct partition_record *p)
{
	free(p->at);
	free(p->given);
	p->at = NULL;
	p->settings.given = p->given = NULL;
	p->parts = 0;
}

static void
put_decimal(struct mp_buf *b, uint64_t n, char separator)
{
	char text[24];
	int len = snprintf(text, sizeof(text), "%" PRIu64 "%c", n, separator);

	mp_put_raw(b, text, (size_t)len);
}

/*
 * Write the field `given`.  The padding has no meaning, but is part of the
 * stored form: raftsnap load recognizes a restored topic by its record's text.
 */
static void
put_given(struct mp_buf *b, const char *given)
{
	const char padding = PADDING;
	bool is_at_count = true; /* GIVEN has an even length */

	mp_put_raw(b, GIVEN, strlen(GIVEN));
	for (const char *c = given; *c != '\0'; c++) {
		const bool is_digit = *c >= '0' && *c <= '9';

		if (is_digit && is_at_count)
			mp_put_raw(b, &padding, 1);
		mp_put_raw(b, c, 1);
		is_at_count = !is_at_count && !is_digit && *c != ',';
	}
	if (is_at_count)
		mp_put_raw(b, &padding, 1);
	mp_put_raw(b, " ", 1);
}

void
partition_record_begin(struct mp_buf *record, const struct topic_settings *s)
{
	const struct topic_settings usual = TOPIC_SETTINGS_DEFAULT;

	put_decimal(record, s->retention_ms, ' ');
	if (s->follows_all)
		mp_put_raw(record, "0", 1);
	put_decimal(record, s->retention_bytes, ' ');
	if (s->cleanup != usual.cleanup ||
	    s->tombstone_ms != usual.tombstone_ms ||
	    s->lag_ms != usual.lag_ms) {
		mp_put_raw(record, POLICY, strlen(POLICY));
		put_decimal(record, s->cleanup, ',');
		put_decimal(record, s->tombstone_ms, ',');
		put_decimal(record, s->lag_ms, ' ');
	}
	if (s->given != NULL && s->given[0] != '\0')
		put_given(record, s->given);
	record->len--;
}

void
partition_record_change(
    struct mp_buf *record, struct mp_span old, const struct topic_settings *s)
{
	struct partition_record before = {.parts = 0};

	record->failed |= read_settings(&old, &before) < 0;
	partition_record_release(&before);
	partition_record_begin(record, s);
	mp_put_raw(record, " ", 1);
	mp_put_raw(record, old.p, old.len);
}

void
partition_record_add(struct mp_buf *record, uint32_t parts,
    const uint32_t *group, unsigned groups)
{
	mp_put_raw(record, " ", 1);
	put_decimal(record, parts, '=');
	for (unsigned i = 0; i < groups; i++)
		put_decimal(record, group[i], ',');
	record->len--;
}

void
partition_record_move(struct mp_buf *record, const struct topic_settings *s,
    const struct partition_record *layout, const uint32_t *group)
{
	partition_record_begin(record, s);
	for (uint32_t first = 0, count; first < layout->parts; first += count) {
		const uint8_t *at = layout->at + first;
		const uint32_t left = layout->parts - first;
		uint32_t turn[PARTITION_GROUPS_MAX];
		unsigned groups = 0;

		/* A run lists each group once, and repeats this list. */
		for (; groups < left && memchr(at, at[groups], groups) == NULL;
		     groups++)
			turn[groups] = group[at[groups]];
		count = groups;
		while (count < left && at[count] == at[count - groups])
			count++;
		partition_record_add(record, count, turn, groups);
	}
}

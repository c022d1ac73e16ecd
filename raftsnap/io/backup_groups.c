/*
 * backup_groups.c - read a backup, which has several groups in one file.
 */
#include "raftsnap/io/backup_groups.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/units.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/io/read_source.h"

#define SKIP_LEN 65536
#define LIST_LEN_MAX (BACKUP_GROUPS_MAX * 256)

static const uint8_t zeroes[BACKUP_BLOCK_LEN];

/* Read exactly `len` bytes.  Return -EBADMSG if there are fewer. */
static int
read_all(struct tool_input *in, void *buf, size_t len)
{
	uint8_t *p = buf;
	int64_t n;

	while (len > 0) {
		n = snaptool_get_raw(in, p, len);
		if (n <= 0)
			return n < 0 ? (int)n : -EBADMSG;
		p += n;
		len -= (size_t)n;
	}
	return 0;
}

static int
check_zeroes(struct tool_input *in, size_t len)
{
	uint8_t buf[BACKUP_BLOCK_LEN];
	int error = read_all(in, buf, len);

	return error == 0 && memcmp(buf, zeroes, len) != 0 ? -EBADMSG : error;
}

/* Skip the remaining bytes of the current entry in a backup. */
static int
skip_rest(struct tool_input *in)
{
	uint8_t *buf = malloc(SKIP_LEN);
	int64_t n = 1;

	if (buf == NULL)
		return -ENOMEM;
	while (in->left > 0 && n > 0)
		n = snaptool_get(in, buf, SKIP_LEN);
	free(buf);
	return n > 0 ? 0 : n < 0 ? (int)n : -EBADMSG;
}

/* Return true if the entry `e` may follow the entry `before`. */
static bool
may_follow(const struct backup_entry *before, const struct backup_entry *e)
{
	if (before->part == BACKUP_SNAPSHOT || before->part == BACKUP_END)
		return e->group == 0 ||
		       (e->part <= BACKUP_HEAD && e->group > before->group &&
			   (before->group != 0 || e->group == BACKUP_FIRST));
	return e->group == before->group &&
	       strcmp(e->name, before->name) == 0 &&
	       (before->part == BACKUP_HEAD ? e->part == BACKUP_BASE
					    : e->part >= BACKUP_LOG);
}

/* Read the header of the next entry in a backup. */
static int
next_entry(struct tool_input *in)
{
	uint8_t block[BACKUP_BLOCK_LEN];
	const struct backup_entry before = in->entry;
	int error = skip_rest(in);

	if (error == 0)
		error = check_zeroes(in, backup_padding(in->entry.len));
	if (error == 0)
		error = read_all(in, block, sizeof(block));
	if (error == 0)
		error = backup_read(block, &in->entry);
	if (error < 0)
		return error;
	in->left = in->entry.len;
	return may_follow(&before, &in->entry) ? 0 : -EBADMSG;
}

int
backup_fail(const struct tool_input *in, int error)
{
	return snaptool_input_fail(in, error,
	    error == -EBADMSG ? "the backup is damaged or truncated" : NULL);
}

int
backup_next_part(struct tool_input *in)
{
	const int error = next_entry(in);

	return error < 0 ? backup_fail(in, error) : TOOL_OK;
}

int
backup_read_content(struct tool_input *in, size_t len_max, struct mp_buf *b)
{
	int error;

	mp_buf_reset(b);
	if (in->left == 0 || in->left > len_max)
		return backup_fail(in, -EBADMSG);
	if (mp_buf_reserve(b, (size_t)in->left) == NULL)
		return backup_fail(in, -ENOMEM);
	error = read_all(in, b->data, (size_t)in->left);
	if (error < 0)
		return backup_fail(in, error);
	b->len = (size_t)in->left;
	in->left = 0;
	return TOOL_OK;
}

/* Check that the last entry has `list`, and count the removed groups. */
static int
check_list(struct tool_input *in, const struct mp_buf *list)
{
	const size_t len = (size_t)in->left;
	uint8_t *text;
	int result;

	if (in->left < list->len || in->left > LIST_LEN_MAX)
		return -EBADMSG;
	text = malloc(len + 1);
	if (text == NULL)
		return -ENOMEM;
	result = read_all(in, text, len);
	if (result == 0)
		result = memcmp(text, list->data, list->len) != 0
			     ? -EBADMSG
			     : backup_count_removed(
				   mp_span(text + list->len, len - list->len));
	free(text);
	if (result < 0)
		return result;
	in->removed = (unsigned)result;
	return check_zeroes(in, backup_padding(len));
}

/* Check the last entry of a backup, and that the backup ends after it. */
static int
check_end(struct tool_input *in, const struct mp_buf *list)
{
	uint8_t more;
	int64_t n;
	int error = check_list(in, list);

	for (int i = 0; i < BACKUP_END_BLOCKS && error == 0; i++)
		error = check_zeroes(in, BACKUP_BLOCK_LEN);
	if (error < 0)
		return error;
	n = snaptool_get_raw(in, &more, 1);
	return n == 0 ? 0 : n < 0 ? (int)n : -EBADMSG;
}

int
backup_walk(struct tool_input *in, backup_each each, void *ctx)
{
	struct snap_sum sum;
	struct mp_buf list;
	int status = TOOL_OK, error = next_entry(in);

	mp_buf_init(&list);
	while (error == 0 && in->entry.group != 0) {
		const struct backup_entry first = in->entry;

		status = each(ctx, in, &sum);
		if (status != TOOL_OK)
			break;
		backup_note(&list, &first, sum.id);
		error = next_entry(in);
	}
	if (status == TOOL_OK && error == 0)
		error = list.failed ? -ENOMEM : check_end(in, &list);
	mp_buf_release(&list);
	return error < 0 ? backup_fail(in, error) : status;
}

static bool
is_selected(const struct backup_entry *e)
{
	uint64_t id;

	if (snaptool.group == NULL)
		return e->group == BACKUP_FIRST;
	return strcmp(e->name, snaptool.group) == 0 ||
	       (units_u64(snaptool.group, &id) == 0 && id == e->group);
}

int
backup_find_group(struct tool_input *in)
{
	char why[96];
	int error;

	do {
		error = next_entry(in);
	} while (
	    error == 0 && in->entry.group != 0 && !is_selected(&in->entry));
	if (error < 0)
		return backup_fail(in, error);
	in->skips_rest = in->entry.group != 0;
	if (in->skips_rest)
		return TOOL_OK;
	(void)snprintf(why, sizeof(why), "the backup has no group '%.64s'",
	    snaptool.group);
	return snaptool_fail(-ENOENT, in->name, why);
}

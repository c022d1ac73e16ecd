/*
 * backup_groups.c - save the snapshots of all key-value groups in one file,
 * and read such a file.
 *
 * Group 1 is saved first, because its store lists the other groups.  The backup
 * therefore includes every key-value group that existed when the backup began.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftctl/lib/base/units.h"
#include "raftsnap/snaptool.h"

#define SKIP_LEN 65536

static const uint8_t zeroes[BACKUP_BLOCK_LEN];

/* ---- reading ----------------------------------------------------------- */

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

/*
 * Read the header of the next entry in a backup.  Check that the group numbers
 * ascend.  The last entry is exempt, because it belongs to no group.
 */
static int
next_entry(struct tool_input *in)
{
	uint8_t block[BACKUP_BLOCK_LEN];
	uint32_t before = in->entry.group;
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
	return in->entry.group != 0 &&
		       (in->entry.group <= before ||
			   (before == 0 && in->entry.group != BACKUP_FIRST))
		   ? -EBADMSG
		   : 0;
}

static int
report_damage(const struct tool_input *in, int error)
{
	return snaptool_input_fail(in, error,
	    error == -EBADMSG ? "the backup is damaged or truncated" : NULL);
}

/*
 * Check the last entry of a backup, which lists the backup's snapshots.  The
 * entry's text must equal `list`, and the backup must end after this entry.
 */
static int
check_end(struct tool_input *in, const struct mp_buf *list)
{
	uint8_t more;
	int64_t n;
	uint8_t *text;
	int error = -EBADMSG;

	if (in->left != list->len)
		return -EBADMSG;
	text = malloc(list->len + 1);
	if (text == NULL)
		return -ENOMEM;
	error = read_all(in, text, list->len);
	if (error == 0 && memcmp(text, list->data, list->len) != 0)
		error = -EBADMSG;
	free(text);
	if (error == 0)
		error = check_zeroes(in, backup_padding(list->len));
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
		status = each(ctx, in, &sum);
		if (status != TOOL_OK)
			break;
		backup_note(&list, &in->entry, sum.id);
		error = next_entry(in);
	}
	if (status == TOOL_OK && error == 0)
		error = list.failed ? -ENOMEM : check_end(in, &list);
	mp_buf_release(&list);
	return error < 0 ? report_damage(in, error) : status;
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
		return report_damage(in, error);
	if (in->entry.group != 0)
		return TOOL_OK;
	(void)snprintf(why, sizeof(why), "the backup has no group '%.64s'",
	    snaptool.group);
	return snaptool_fail(-ENOENT, in->name, why);
}

/* ---- writing ----------------------------------------------------------- */

struct saving {
	int fd;
	uint64_t time_s;
	struct mp_buf list; /* text of the last entry, see backup_note() */
	/* the other groups, as listed in the registry of group 1 */
	struct backup_entry *other;
	unsigned count;
};

/* If `r` is the registry record of a group, add that group to s->other. */
static int
add_listed_group(struct saving *s, const struct image_record *r)
{
	struct registry_group g;
	struct backup_entry *more;

	if (registry_read(mp_span(r->key, r->key_len),
		mp_span(r->value, r->value_len), &g) < 0 ||
	    g.removed)
		return 0;
	/* The records of a stream group are not in its snapshots. */
	if (g.streams) {
		fprintf(stderr,
		    "raftsnap: the backup does not include stream group '%s', "
		    "because snapshots do not contain the records of streams\n",
		    g.name);
		return 0;
	}
	if (s->count == BACKUP_GROUPS_MAX)
		return -E2BIG;
	more = realloc(s->other, (s->count + 1) * sizeof(*more));
	if (more == NULL)
		return -ENOMEM;
	s->other = more;
	more += s->count++;
	memset(more, 0, sizeof(*more));
	more->group = g.id;
	memcpy(more->name, g.name, sizeof(more->name));
	return 0;
}

static int
add_listed_groups(struct saving *s, struct snap_reader *reader)
{
	struct image image;
	struct image_record r;
	uint8_t *key = malloc(WIRE_KEY_LEN_MAX);
	int error = key != NULL ? image_open(&image, reader) : -ENOMEM;

	if (error == 0) {
		while ((error = image_next(&image, &r, key)) == 1 &&
		       (error = add_listed_group(s, &r)) == 0)
			;
		image_close(&image);
	}
	free(key);
	return error;
}

/* Copy a snapshot, and verify it at the same time. */
static int
copy_group_snapshot(struct saving *s, struct tool_input *in,
    const struct backup_entry *e, struct snap_sum *sum)
{
	struct snap_reader *r = NULL;
	struct errtext et = {""};
	int error;

	in->copy = s->fd;
	meter_begin("save", in->total);
	error = snaptool_reader(in, &r, &et);
	if (error == 0 && e->group == BACKUP_FIRST)
		error = add_listed_groups(s, r);
	if (error == 0)
		error = snap_reader_finish(r, sum, &et);
	snap_reader_free(r);
	meter_end();
	return error < 0 ? snaptool_input_fail(in, error, et.text) : TOOL_OK;
}

static int
write_output(const struct saving *s, const void *data, size_t len)
{
	int error = snaptool_write(s->fd, data, len);

	return error < 0 ? snaptool_fail(error, "output", NULL) : TOOL_OK;
}

static int
write_entry_header(const struct saving *s, struct backup_entry *e, uint64_t len)
{
	uint8_t block[BACKUP_BLOCK_LEN];

	e->len = len;
	e->time_s = s->time_s;
	backup_print(e, block);
	return write_output(s, block, sizeof(block));
}

static int
save_group(struct saving *s, struct backup_entry *e)
{
	struct tool_input in = {.name = snaptool.server, .fd = -1, .copy = -1};
	struct snap_sum sum;
	char number[12];
	int status;

	(void)snprintf(number, sizeof(number), "%u", e->group);
	status = download_open(snaptool.server, number, &in.remote, &in.total);
	/* Skip a group that was removed after the first group was read. */
	if (status == TOOL_USAGE && e->group != BACKUP_FIRST)
		return TOOL_OK;
	if (status == TOOL_OK)
		status = write_entry_header(s, e, in.total);
	if (status == TOOL_OK)
		status = copy_group_snapshot(s, &in, e, &sum);
	snaptool_close(&in);
	if (status == TOOL_OK) {
		backup_note(&s->list, e, sum.id);
		status = write_output(s, zeroes, backup_padding(e->len));
	} else if (e->group != BACKUP_FIRST) {
		fprintf(stderr,
		    "raftsnap: backup canceled: cannot save group '%s'\n",
		    e->name);
	}
	return status;
}

static int
write_last_entry(struct saving *s)
{
	struct backup_entry last = {.group = 0};
	int status;

	if (s->list.failed)
		return snaptool_fail(-ENOMEM, "output", NULL);
	status = write_entry_header(s, &last, s->list.len);
	if (status == TOOL_OK)
		status = write_output(s, s->list.data, s->list.len);
	if (status == TOOL_OK)
		status = write_output(s, zeroes, backup_padding(s->list.len));
	for (int i = 0; i < BACKUP_END_BLOCKS && status == TOOL_OK; i++)
		status = write_output(s, zeroes, sizeof(zeroes));
	return status;
}

static int
by_number(const void *a, const void *b)
{
	const struct backup_entry *x = a, *y = b;

	return x->group < y->group ? -1 : x->group > y->group;
}

int
backup_save(int fd)
{
	struct backup_entry first = {.group = BACKUP_FIRST};
	struct saving s = {.fd = fd, .time_s = (uint64_t)time(NULL)};
	int status;

	mp_buf_init(&s.list);
	status = save_group(&s, &first);
	if (s.count > 0)
		qsort(s.other, s.count, sizeof(s.other[0]), by_number);
	for (unsigned i = 0; i < s.count && status == TOOL_OK; i++)
		status = save_group(&s, &s.other[i]);
	if (status == TOOL_OK)
		status = write_last_entry(&s);
	mp_buf_release(&s.list);
	free(s.other);
	return status;
}

/*
 * backup_format.c - headers of the entries in a backup, in the POSIX ustar
 * format.
 */
#include "raftwal/snapshot/backup_format.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/base/text/units.h"
#include "raftwal/snapshot/snapshot_internal.h"

#define FIRST_NAME "1.snap"
#define LAST_NAME "complete"
#define REMOVED "removed  "
#define SUFFIX ".snap"
#define NAME_LEN_MAX 100
/*
 * Largest length that is written as an octal number.  A larger length is
 * written as a binary number, as in GNU tar.
 */
#define OCTAL_LEN_MAX ((UINT64_C(1) << 33) - 1)
/* Largest time that a header can contain. */
#define OCTAL_TIME_MAX OCTAL_LEN_MAX

/* Offsets of the fields in a header. */
enum {
	AT_NAME = 0,
	AT_MODE = 100,
	AT_UID = 108,
	AT_GID = 116,
	AT_SIZE = 124,
	AT_TIME = 136,
	AT_SUM = 148,
	AT_TYPE = 156,
	AT_MAGIC = 257,
	AT_MAJOR = 329,
	AT_MINOR = 337,
};
#define SIZE_DIGITS 11
#define SUM_LEN 8

/* The end of a file name, after the group and the index. */
static const char *const suffixes[] = {
    [BACKUP_SNAPSHOT] = SUFFIX,
    [BACKUP_HEAD] = "head",
    [BACKUP_BASE] = ("base" SUFFIX),
    [BACKUP_LOG] = ".log",
    [BACKUP_END] = ".end",
};

static void
print_name(const struct backup_entry *e, char name[NAME_LEN_MAX])
{
	char index[24] = "";

	if (e->part >= BACKUP_LOG)
		(void)snprintf(index, sizeof(index), "%020llu",
		    (unsigned long long)e->index);
	if (e->group == 0)
		(void)snprintf(name, NAME_LEN_MAX, LAST_NAME);
	else
		(void)snprintf(name, NAME_LEN_MAX, "%u%s%s%s%s%s", e->group,
		    e->name[0] != '\0' ? "-" : "", e->name,
		    e->part != BACKUP_SNAPSHOT ? "/" : "", index,
		    suffixes[e->part]);
}

static void
put_text(uint8_t *block, int at, const char *text)
{
	memcpy(block + at, text, strlen(text));
}

static void
put_octal(uint8_t *block, int at, int digits, uint64_t n)
{
	char text[24];

	(void)snprintf(
	    text, sizeof(text), "%0*llo", digits, (unsigned long long)n);
	put_text(block, at, text);
}

static void
put_size(uint8_t *block, uint64_t len)
{
	if (len <= OCTAL_LEN_MAX) {
		put_octal(block, AT_SIZE, SIZE_DIGITS, len);
		return;
	}
	block[AT_SIZE] = 0x80;
	for (int i = 0; i < 8; i++)
		block[AT_SIZE + SIZE_DIGITS - i] = (uint8_t)(len >> (8 * i));
}

/*
 * Write the checksum: the sum of all header bytes, with the checksum field
 * counted as spaces.
 */
static void
put_sum(uint8_t *block)
{
	uint64_t sum = 0;

	memset(block + AT_SUM, ' ', SUM_LEN);
	for (size_t i = 0; i < BACKUP_BLOCK_LEN; i++)
		sum += block[i];
	put_octal(block, AT_SUM, SUM_LEN - 2, sum);
	block[AT_SUM + SUM_LEN - 2] = '\0';
}

void
backup_print(const struct backup_entry *e, uint8_t block[BACKUP_BLOCK_LEN])
{
	char name[NAME_LEN_MAX];

	memset(block, 0, BACKUP_BLOCK_LEN);
	print_name(e, name);
	put_text(block, AT_NAME, name);
	put_text(block, AT_MODE, "0000600");
	put_text(block, AT_UID, "0000000");
	put_text(block, AT_GID, "0000000");
	put_size(block, e->len);
	put_octal(block, AT_TIME, SIZE_DIGITS,
	    e->time_s <= OCTAL_TIME_MAX ? e->time_s : OCTAL_TIME_MAX);
	put_text(block, AT_TYPE, "0");
	memcpy(block + AT_MAGIC, "ustar\0" /* and the version */ "00", 8);
	put_text(block, AT_MAJOR, "0000000");
	put_text(block, AT_MINOR, "0000000");
	put_sum(block);
}

static uint64_t
get_octal(const uint8_t *p, int digits)
{
	uint64_t n = 0;

	for (int i = 0; i < digits && p[i] >= '0' && p[i] <= '7'; i++)
		n = n << 3 | (uint64_t)(p[i] - '0');
	return n;
}

static uint64_t
get_size(const uint8_t *block)
{
	uint64_t n = 0;

	if (block[AT_SIZE] != 0x80)
		return get_octal(block + AT_SIZE, SIZE_DIGITS);
	for (int i = 4; i <= SIZE_DIGITS; i++)
		n = n << 8 | block[AT_SIZE + i];
	return n;
}

/* Parse the file name after the slash.  Leave an unknown part unchanged. */
static void
read_part(const char *text, struct backup_entry *e)
{
	const char *suffix = text + strspn(text, "0123456789");

	for (unsigned i = BACKUP_HEAD; i <= BACKUP_END; i++)
		if (strcmp(suffix, suffixes[i]) == 0)
			e->part = i;
	if (e->part >= BACKUP_LOG)
		e->index = strtoull(text, NULL, 10);
}

/*
 * Parse a file name of the form N.snap, N-NAME.snap or N-NAME/PART, where N is
 * the group number.  For any other file name, e->group stays 0.
 */
static void
read_name(const char *text, struct backup_entry *e)
{
	const char *slash = strchr(text, '/');
	const size_t digits = strspn(text, "0123456789");
	const size_t end = strlen(slash != NULL ? slash : SUFFIX);
	size_t len = strlen(text);
	char number[12] = "";
	uint64_t group;

	if (digits >= sizeof(number) || len < digits + end)
		return;
	memcpy(number, text, digits);
	len -= digits + end;
	if (units_u64(number, &group) < 0 || group > UINT32_MAX ||
	    len > REGISTRY_NAME_MAX + 1)
		return;
	e->group = (uint32_t)group;
	if (len > 0)
		memcpy(e->name, text + digits + 1, len - 1);
	if (slash != NULL && group > BACKUP_FIRST)
		read_part(slash + 1, e);
}

int
backup_read(const uint8_t block[BACKUP_BLOCK_LEN], struct backup_entry *e)
{
	uint8_t same[BACKUP_BLOCK_LEN];
	char name[NAME_LEN_MAX + 1] = "";

	memset(e, 0, sizeof(*e));
	memcpy(name, block + AT_NAME, NAME_LEN_MAX);
	read_name(name, e);
	e->len = get_size(block);
	e->time_s = get_octal(block + AT_TIME, SIZE_DIGITS);
	/* Accept only headers that backup_print() can create, byte for byte. */
	backup_print(e, same);
	if (memcmp(same, block, sizeof(same)) != 0 ||
	    (e->name[0] != '\0') != (e->group > BACKUP_FIRST) ||
	    (e->name[0] != '\0' && !registry_is_name(e->name)))
		return -EBADMSG;
	return 0;
}

bool
backup_is(const uint8_t block[BACKUP_BLOCK_LEN])
{
	return memcmp(block, FIRST_NAME, sizeof(FIRST_NAME)) == 0 &&
	       memcmp(block + AT_MAGIC, "ustar", 5) == 0;
}

bool
backup_may_be(const uint8_t *p, size_t len)
{
	return memcmp(p, FIRST_NAME,
		   len < sizeof(FIRST_NAME) ? len : sizeof(FIRST_NAME)) == 0;
}

size_t
backup_padding(uint64_t len)
{
	return (size_t)(-len % BACKUP_BLOCK_LEN);
}

void
backup_note(struct mp_buf *b, const struct backup_entry *e,
    const uint8_t id[SNAP_ID_LEN])
{
	char name[NAME_LEN_MAX], hex[2 * SNAP_ID_LEN + 3];

	(void)hex_encode(id, SNAP_ID_LEN, hex);
	memcpy(hex + 2 * SNAP_ID_LEN, "  ", 3);
	print_name(e, name);
	mp_put_raw(b, hex, strlen(hex));
	mp_put_raw(b, name, strlen(name));
	mp_put_raw(b, "\n", 1);
}

void
backup_note_removed(struct mp_buf *b, const struct backup_entry *e)
{
	char name[NAME_LEN_MAX];

	print_name(e, name);
	mp_put_raw(b, REMOVED, strlen(REMOVED));
	mp_put_raw(b, name, strlen(name));
	mp_put_raw(b, "\n", 1);
}

int
backup_count_removed(struct mp_span text)
{
	int count = 0;

	for (; text.len > 0; count++) {
		const uint8_t *end = memchr(text.p, '\n', text.len);

		if (end == NULL || text.len < strlen(REMOVED) ||
		    memcmp(text.p, REMOVED, strlen(REMOVED)) != 0)
			return -EBADMSG;
		text = mp_span(end + 1, text.len - (size_t)(end + 1 - text.p));
	}
	return count;
}

static_assert(BACKUP_FOOTER_LEN == FOOTER_LEN);

enum backup_omits
backup_get_omits(const uint8_t footer[BACKUP_FOOTER_LEN])
{
	const uint8_t omits = footer[FOOTER_AT_OMITS];

	return omits <= BACKUP_OMITS_OTHERS ? omits : BACKUP_OMITS_NONE;
}

void
backup_set_omits(uint8_t footer[BACKUP_FOOTER_LEN], enum backup_omits omits)
{
	footer[FOOTER_AT_OMITS] = (uint8_t)omits;
	footer_put_checksum(footer);
}

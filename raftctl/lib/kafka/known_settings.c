/*
 * known_settings.c - Kafka's settings of topics, and their valid values.
 */
#include "raftctl/lib/kafka/known_settings.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "0123456789"
#define WORD_MAX 32 /* length of a value or an element, with its NUL */

/* ---- validators ---------------------------------------------------------- */

static bool
is_boolean(const char *s)
{
	return strcmp(s, "true") == 0 || strcmp(s, "false") == 0;
}

static bool
is_policy(const char *s)
{
	return strcmp(s, "delete") == 0 || strcmp(s, "compact") == 0;
}

static bool
is_codec(const char *s)
{
	static const char *const name[] = {
	    "uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"};

	for (size_t i = 0; i < sizeof(name) / sizeof(name[0]); i++)
		if (strcmp(s, name[i]) == 0)
			return true;
	return false;
}

static bool
is_gzip_level(const char *s)
{
	return strcmp(s, "0") != 0;
}

static bool
is_timestamp_type(const char *s)
{
	return strcmp(s, "CreateTime") == 0 || strcmp(s, "LogAppendTime") == 0;
}

static bool
is_ratio(const char *s)
{
	char *end;
	const double ratio = strtod(s, &end);

	return s[strspn(s, DIGITS ".eE+-")] == '\0' && end != s &&
	       *end == '\0' && ratio >= 0 && ratio <= 1;
}

/* Advance past at least one digit, and past the text `then`. */
static bool
skip_digits(const char **s, const char *then)
{
	const size_t len = strspn(*s, DIGITS);

	if (len == 0 || strncmp(*s + len, then, strlen(then)) != 0)
		return false;
	*s += len + strlen(then);
	return true;
}

/* Check the form of a release such as 2.8, 0.10.2 or 3.0-IV1. */
static bool
is_release(const char *s)
{
	unsigned dots = 0;

	while (skip_digits(&s, "."))
		dots++;
	(void)skip_digits(&s, "-IV");
	return dots > 0 && skip_digits(&s, "") && *s == '\0';
}

static bool
is_replica(const char *s)
{
	return strcmp(s, "*") == 0 ||
	       (skip_digits(&s, ":") && skip_digits(&s, "") && *s == '\0');
}

/* ---- the table ----------------------------------------------------------- */

/*
 * These are the settings of Kafka 4.4, and a few of other releases.  A program
 * that meets a refusal falls back to a topic with the defaults.  Each valid
 * value is therefore accepted, unless it is a guarantee that we do not give.
 *
 * Applied by the stream groups:
 *	cleanup.policy
 *	delete.retention.ms
 *	max.compaction.lag.ms
 *	min.compaction.lag.ms
 *	retention.bytes
 *	retention.ms
 *
 * Applied to the batches of producers (raftd/kafka/records/produce_settings.h):
 *	max.message.bytes		up to the limit of the server
 *	message.timestamp.after.max.ms	no limit by default, as before Kafka 4
 *	message.timestamp.before.max.ms
 *	message.timestamp.difference.max.ms	removed in Kafka 4
 *	message.timestamp.type
 *
 * Refused above a majority, because a commit waits for no more replicas:
 *	min.insync.replicas
 *
 * Only stored, because we always do as much as any value demands:
 *	flush.messages, flush.ms	each write is synced before its response
 *	unclean.leader.election.enable	a leader has all committed records
 *
 * Only stored, because they tune Kafka's own storage:
 *	compression.type		batches keep the producer's codec
 *	compression.gzip.level, compression.lz4.level, compression.zstd.level
 *	file.delete.delay.ms, index.interval.bytes, preallocate
 *	segment.bytes, segment.index.bytes, segment.jitter.ms, segment.ms
 *	internal.segment.bytes
 *	min.cleanable.dirty.ratio	only says how soon compaction pays off
 *	follower.replication.throttled.replicas	a reassignment moves no data
 *	leader.replication.throttled.replicas
 *	local.retention.bytes		all records are local; only retention.*
 *	local.retention.ms		decides how long they can be read
 *	remote.storage.enable, remote.log.copy.disable
 *	remote.log.delete.on.disable
 *	remote.copy.lag.bytes, remote.copy.lag.ms
 *	max.decompressed.message.bytes	protects the heap of Kafka's brokers
 *	errors.deadletterqueue.group.enable	only for share groups
 *	message.downconversion.enable, message.format.version	unused in 4
 */

#define INT(name, least, most, ...)                                     \
	{                                                               \
		name, SETTING_INT, least, most, NULL,                   \
		    name " must be a number from " #least " to " #most, \
		    __VA_ARGS__                                         \
	}
#define LONG(name, least, ...)                                           \
	{                                                                \
		name, SETTING_LONG, least, INT64_MAX, NULL,              \
		    name " must be a 64-bit number of at least " #least, \
		    __VA_ARGS__                                          \
	}
#define TEXT(name, type, is_valid, valid, ...)                      \
	{                                                           \
		name, type, 0, 0, is_valid, name " must be " valid, \
		    __VA_ARGS__                                     \
	}
#define BOOLEAN(name, value)                                     \
	TEXT(name, SETTING_BOOLEAN, is_boolean, "true or false", \
	    .nominal = (value))
#define REPLICAS(name)                       \
	TEXT(name, SETTING_LIST, is_replica, \
	    "'*' or a list of PARTITION:BROKER", .nominal = "")

const struct known_setting known_settings[] = {
    TEXT("cleanup.policy", SETTING_LIST, is_policy,
	"'delete', 'compact' or 'compact,delete'", .usual = "delete",
	.default_name = "log.cleanup.policy"),
    {"compression.gzip.level", SETTING_INT, -1, 9, is_gzip_level,
	"compression.gzip.level must be -1, or a number from 1 to 9",
	.nominal = "-1"},
    INT("compression.lz4.level", 1, 17, .nominal = "9"),
    TEXT("compression.type", SETTING_STRING, is_codec,
	"uncompressed, zstd, lz4, snappy, gzip or producer",
	.usual = "producer"),
    INT("compression.zstd.level", -131072, 22, .nominal = "3"),
    LONG("delete.retention.ms", 0, .usual = "86400000",
	.default_name = "log.cleaner.delete.retention.ms"),
    TEXT("errors.deadletterqueue.group.enable", SETTING_BOOLEAN, is_boolean,
	"true or false", .is_hidden = true),
    LONG("file.delete.delay.ms", 0, .nominal = "60000"),
    LONG("flush.messages", 1, .nominal = SETTING_UNLIMITED),
    LONG("flush.ms", 0, .nominal = SETTING_UNLIMITED),
    REPLICAS("follower.replication.throttled.replicas"),
    INT("index.interval.bytes", 0, 2147483647, .nominal = "4096"),
    INT("internal.segment.bytes", -2147483648, 2147483647, .is_hidden = true),
    REPLICAS("leader.replication.throttled.replicas"),
    LONG("local.retention.bytes", -2, .nominal = "-2"),
    LONG("local.retention.ms", -2, .nominal = "-2"),
    LONG("max.compaction.lag.ms", 1, .usual = SETTING_UNLIMITED),
    INT("max.decompressed.message.bytes", 1, 2147483639, .is_hidden = true),
    INT("max.message.bytes", 0, 2147483647,
	.default_name = "message.max.bytes"),
    BOOLEAN("message.downconversion.enable", "true"),
    TEXT("message.format.version", SETTING_STRING, is_release,
	"a release of Kafka, such as 2.8 or 3.0-IV1", .nominal = "3.0-IV1"),
    LONG("message.timestamp.after.max.ms", 0, .nominal = SETTING_UNLIMITED),
    LONG("message.timestamp.before.max.ms", 0, .nominal = SETTING_UNLIMITED),
    LONG(
	"message.timestamp.difference.max.ms", 0, .nominal = SETTING_UNLIMITED),
    TEXT("message.timestamp.type", SETTING_STRING, is_timestamp_type,
	"CreateTime or LogAppendTime", .usual = "CreateTime"),
    TEXT("min.cleanable.dirty.ratio", SETTING_DOUBLE, is_ratio,
	"a number from 0 to 1", .nominal = "0.5"),
    LONG("min.compaction.lag.ms", 0, .usual = "0",
	.default_name = "log.cleaner.min.compaction.lag.ms"),
    INT("min.insync.replicas", 1, 2147483647, .usual = NULL),
    BOOLEAN("preallocate", "false"),
    LONG("remote.copy.lag.bytes", -1, .is_hidden = true),
    LONG("remote.copy.lag.ms", -1, .is_hidden = true),
    BOOLEAN("remote.log.copy.disable", "false"),
    BOOLEAN("remote.log.delete.on.disable", "false"),
    BOOLEAN("remote.storage.enable", "false"),
    {"retention.bytes", SETTING_LONG, INT64_MIN, INT64_MAX, NULL,
	"retention.bytes must be a 64-bit number", .usual = "-1",
	.default_name = "log.retention.bytes"},
    LONG("retention.ms", -1, .usual = "604800000",
	.default_name = "log.retention.ms"),
    INT("segment.bytes", 14, 2147483647, .nominal = "1073741824"),
    INT("segment.index.bytes", 4, 2147483647, .nominal = "10485760"),
    LONG("segment.jitter.ms", 0, .nominal = "0"),
    LONG("segment.ms", 1, .nominal = "604800000"),
    BOOLEAN("unclean.leader.election.enable", "false"),
    {.name = NULL},
};

const struct known_setting *
known_setting_find(struct mp_span name)
{
	for (const struct known_setting *k = known_settings; k->name != NULL;
	     k++)
		if (mp_span_eq(name, k->name))
			return k;
	return NULL;
}

/* ---- values -------------------------------------------------------------- */

static struct mp_span
trim_blanks(struct mp_span s)
{
	while (s.len > 0 && s.p[0] <= ' ')
		s = mp_span(s.p + 1, s.len - 1);
	while (s.len > 0 && s.p[s.len - 1] <= ' ')
		s.len--;
	return s;
}

struct mp_span
known_setting_take(struct mp_span *list)
{
	const uint8_t *comma = memchr(list->p, ',', list->len);
	size_t len = comma != NULL ? (size_t)(comma - list->p) : list->len;
	const struct mp_span s = mp_span(list->p, len);

	len += comma != NULL;
	*list = mp_span(list->p + len, list->len - len);
	return trim_blanks(s);
}

static bool
read_integer(const struct known_setting *k, char word[WORD_MAX])
{
	char *end;
	int64_t n;

	errno = 0;
	n = strtoll(word, &end, 10);
	if (errno != 0 || *end != '\0' || n < k->least || n > k->most)
		return false;
	(void)snprintf(word, WORD_MAX, "%" PRId64, n);
	return true;
}

/* Read a value that is no list, or one element of a list. */
static bool
read_word(const struct known_setting *k, struct mp_span s, char word[WORD_MAX])
{
	if (s.len == 0 || s.len >= WORD_MAX || memchr(s.p, 0, s.len) != NULL)
		return false;
	for (size_t i = 0; i < s.len; i++)
		word[i] = (char)(k->type == SETTING_BOOLEAN ? tolower(s.p[i])
							    : s.p[i]);
	word[s.len] = '\0';
	if ((k->type == SETTING_INT || k->type == SETTING_LONG) &&
	    !read_integer(k, word))
		return false;
	return k->is_valid == NULL || k->is_valid(word);
}

bool
known_setting_read(
    const struct known_setting *k, struct mp_span value, char *out, size_t size)
{
	char word[WORD_MAX];
	size_t len = 0;

	value = trim_blanks(value);
	if (k->type != SETTING_LIST)
		return read_word(k, value, word) &&
		       (size_t)snprintf(out, size, "%s", word) < size;
	out[0] = '\0';
	while (value.len > 0 && len < size) {
		if (!read_word(k, known_setting_take(&value), word))
			return false;
		len += (size_t)snprintf(
		    out + len, size - len, "%s%s", len > 0 ? "," : "", word);
	}
	return len < size && (len == 1 || strchr(out, '*') == NULL);
}

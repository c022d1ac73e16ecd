/*
 * known_settings.h - Kafka's settings of topics, and their valid values.
 *
 * The limits are those of Kafka's class LogConfig.  If releases of Kafka
 * differ, the wider limit applies.
 */
#ifndef RAFTCTL_LIB_KAFKA_KNOWN_SETTINGS_H
#define RAFTCTL_LIB_KAFKA_KNOWN_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

#define SETTING_UNLIMITED "9223372036854775807"

/* The values of ConfigType in DescribeConfigs. */
enum setting_type {
	SETTING_BOOLEAN = 1,
	SETTING_STRING = 2,
	SETTING_INT = 3,
	SETTING_LONG = 5,
	SETTING_DOUBLE = 6,
	SETTING_LIST = 7,
};

struct known_setting {
	const char *name;
	enum setting_type type;
	int64_t least, most; /* limits of an integer */
	/* further check of a value, or of an element of a list; can be NULL */
	bool (*is_valid)(const char *);
	const char *refusal; /* message for an invalid value */
	/* The default is in `usual` if raftctl shows it, and otherwise in
	 * `nominal`.  Both are NULL if the server determines it. */
	const char *usual, *nominal;
	/* name of the cluster's default, or NULL if there can be none */
	const char *default_name;
	bool is_hidden; /* listed only if it is set */
};

/* All settings, sorted by name.  The last name is NULL. */
extern const struct known_setting known_settings[];

/* Return the setting with this name, or NULL. */
const struct known_setting *known_setting_find(struct mp_span name);
/*
 * Write a value as Kafka reports it: without blanks, plus signs or leading
 * zeroes.  Return false if the value is invalid, or does not fit with its NUL.
 */
bool known_setting_read(
    const struct known_setting *, struct mp_span value, char *out, size_t size);
/* Remove the first element from a comma-separated list, and return it. */
struct mp_span known_setting_take(struct mp_span *list);

#endif

/*
 * conf_usage.c - the text of raftd --help.
 */
#include "raftd/server/conf/conf_usage.h"

#include <string.h>

#include "raftd/server/conf/conf.h"

#define SYNOPSIS                                                      \
	"usage: raftd -d DIR [-n ID] [-p ADDR] [-c ADDR] [OPTIONS]\n" \
	"             [--bootstrap ID=ADDR,... | --join ADDR,...]\n"  \
	"       raftd -f FILE [OPTIONS]\n"

/*
 * A word in `settings` selects the setting of this name, and all that begin
 * with the word and a dash.  If several words select a setting, the longest
 * counts.  The last subject has all other settings.
 */
static const struct {
	const char *title, *settings;
} subjects[] = {
    {"server and cluster", "id dir bootstrap join cluster name config"},
    {"addresses", "peer advertise client"},
    {"security", "client-users client-tls peer-tls access auth insecure"},
    {"limits", "key-max value-max store-max history txn-ops-max connections "
	       "request-timeout client-requests client-output"},
    {"elections and replication",
	"heartbeat election priority min-insync in-sync lease-drift "
	"follower-reads inflight uncommitted append-entries peer-backlog "
	"keep-slow-leader level-max"},
    {"etcd, HTTP and Kafka clients", "gateway kafka"},
    {"log and snapshots", "storage cache wal-segment snapshot archive scrub"},
    {"monitoring", "http log slow-request trace"},
    {"unsafe options, for tests only", "unsafe"},
    {"other options", ""},
};
#define SUBJECTS (sizeof(subjects) / sizeof(subjects[0]))

/* Return the length of the word that selects a setting, or 0. */
static size_t
match_len(const char *words, const char *name)
{
	while (*words != '\0') {
		size_t len = strcspn(words, " ");

		if (strncmp(name, words, len) == 0 &&
		    (name[len] == '\0' || name[len] == '-'))
			return len;
		words += len + (words[len] == ' ');
	}
	return 0;
}

static size_t
find_subject(const struct conf_setting *s)
{
	size_t best = SUBJECTS - 1, best_len = 0;

	for (size_t i = 0; i < SUBJECTS; i++) {
		size_t len = match_len(subjects[i].settings, s->name);

		if (len > best_len) {
			best = i;
			best_len = len;
		}
	}
	return best;
}

static void
print_option(FILE *f, const struct conf_setting *s)
{
	const char *argument = s->argument != NULL ? s->argument : "";
	char left[64];

	if (s->letter != 0)
		(void)snprintf(left, sizeof(left), "-%c, --%s %s", s->letter,
		    s->name, argument);
	else
		(void)snprintf(
		    left, sizeof(left), "    --%s %s", s->name, argument);
	(void)fprintf(f, "  %-27s %s", left, s->help);
	if (s->value != NULL)
		(void)fprintf(f, "; default %s", s->value);
	(void)fprintf(f, "\n");
}

void
conf_usage(FILE *f)
{
	(void)fputs(SYNOPSIS, f);
	for (size_t subject = 0; subject < SUBJECTS; subject++) {
		(void)fprintf(f, "\n%s:\n", subjects[subject].title);
		for (size_t i = 0; i < conf_settings_count(); i++)
			if (find_subject(&conf_settings[i]) == subject)
				print_option(f, &conf_settings[i]);
	}
}

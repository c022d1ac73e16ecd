/*
 * check_erasure.c - report deleted data that is still in the files, for
 * `doctor`.
 */
#include "raftctl/command/inspect/checks/check_erasure.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/text/jsontext.h"

#define MINUTE_MS UINT64_C(60000)
#define HOUR_MS (60 * MINUTE_MS)
#define DAY_MS (24 * HOUR_MS)
#define TIME_TEXT_MAX 32
#define WAIT_TEXT_MAX 256

struct survey {
	struct findings *findings;
	json_t *oldest; /* status of the replica with the oldest deletion */
	uint64_t oldest_server;
	unsigned unknown; /* replicas that report nothing, or never clean */
	bool has_late;
};

static const char *
format_time(uint64_t ms, char text[TIME_TEXT_MAX])
{
	const uint64_t unit = ms >= 2 * DAY_MS	    ? DAY_MS
			      : ms >= 2 * HOUR_MS   ? HOUR_MS
			      : ms >= 2 * MINUTE_MS ? MINUTE_MS
						    : 1000;

	(void)snprintf(text, TIME_TEXT_MAX, "%llu %s",
	    (unsigned long long)(ms / unit),
	    unit == DAY_MS	? "days"
	    : unit == HOUR_MS	? "hours"
	    : unit == MINUTE_MS ? "minutes"
				: "s");
	return text;
}

void
describe_erasure_wait(json_t *erasure, char *text, size_t size)
{
	const char *detail =
	    json_string_value(json_object_get(erasure, "detail"));
	const unsigned long long server = jsontext_u64(erasure, "server");
	const uint64_t due_ms = jsontext_u64(erasure, "due_ms");
	char time[TIME_TEXT_MAX];

	if (detail == NULL)
		detail = "the cause is unknown";
	if (server != 0)
		(void)snprintf(
		    text, size, "%s, on server %llu", detail, server);
	else if (due_ms != 0)
		(void)snprintf(text, size, "%s, and continues in %s", detail,
		    format_time(due_ms, time));
	else
		(void)snprintf(text, size, "%s", detail);
}

static uint64_t
get_age_ms(json_t *status)
{
	return jsontext_u64(json_object_get(status, "erasure"), "age_ms");
}

static void
report_replica(struct findings *f, json_t *status, uint64_t server, bool ok)
{
	char time[TIME_TEXT_MAX], wait[WAIT_TEXT_MAX];

	describe_erasure_wait(
	    json_object_get(status, "erasure"), wait, sizeof(wait));
	add_finding(f, "erasure", ok,
	    "data that was deleted %s ago may still be in the files of group "
	    "%llu on server %llu: %s%s",
	    format_time(get_age_ms(status), time),
	    (unsigned long long)jsontext_u64(status, "group"),
	    (unsigned long long)server, wait,
	    ok ? "; see 'raftctl erase -n'" : "");
}

static void
add_replica(struct survey *s, json_t *status, uint64_t server)
{
	json_t *erasure = json_object_get(status, "erasure");

	if (!json_is_integer(json_object_get(erasure, "age_ms"))) {
		s->unknown += !json_is_null(json_object_get(erasure, "waits"));
	} else if (json_is_true(json_object_get(erasure, "late"))) {
		report_replica(s->findings, status, server, false);
		s->has_late = true;
	} else if (s->oldest == NULL ||
		   get_age_ms(status) > get_age_ms(s->oldest)) {
		s->oldest = status;
		s->oldest_server = server;
	}
}

void
check_erasure(
    struct findings *f, const struct member_answers *servers, json_t *replicas)
{
	struct survey s = {.findings = f};
	json_t *status;
	size_t k;

	for (unsigned i = 0; i < servers->count; i++)
		add_replica(&s, servers->rows[i].status,
		    member_row_server(&servers->rows[i]));
	json_array_foreach(replicas, k, status)
	    add_replica(&s, status, jsontext_u64(status, "server"));
	if (s.oldest != NULL)
		report_replica(f, s.oldest, s.oldest_server, true);
	if (s.unknown > 0)
		add_finding(f, "erasure", true,
		    NOT_CHECKED "%u replica%s without a report of deleted data",
		    s.unknown, s.unknown == 1 ? "" : "s");
	else if (s.oldest == NULL && !s.has_late)
		add_finding(f, "erasure", true,
		    "no replica that responds has deleted data to erase");
}

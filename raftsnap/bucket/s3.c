/*
 * s3.c - send a request to a bucket.
 *
 * curl(1) transfers the data.  It reads its options, including the signature,
 * from standard input, because other users could see them on the command line.
 *
 * Two hashes of the content allow the object store to detect damage during the
 * transfer.  SHA-256 is a part of the signature.  MD5 is also sent, because a
 * bucket requires it if Object Lock is on by default.
 */
#include "raftsnap/bucket/s3.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <md5.h>
#include <poll.h>
#include <sha2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/lib/base/text/base64.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/program/child.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/bucket/account.h"
#include "raftsnap/bucket/bucket.h"

#define PROGRESS_MS 200 /* interval of progress reports */
#define HEADER_MAX (BUCKET_URL_MAX + 64)
#define SLOW_S 300    /* how long a store may be silent while it joins parts */
#define XML_MAX 16384 /* has room for a key that is escaped twice */
#define READ_LEN (256u * 1024)
#define CURL_WRITE_ERROR 23 /* an exit status of curl(1) */
/* The pauses add up to 15 s, so a server keeps its log: save_stream.h. */
#define RESENDS_MAX 4
#define PAUSE_S_MAX 20	/* limit for Retry-After, as in Amazon's guide */
#define SEND_AGAIN (-1) /* not an exit status */

static struct account account; /* loaded for the first request */

bool
s3_is(const char *name)
{
	return strncmp(name, BUCKET_SCHEME, strlen(BUCKET_SCHEME)) == 0;
}

/* ---- instructions for curl --------------------------------------------- */

/*
 * Write an option with a quoted value.  Escape quotes and backslashes in the
 * value.
 */
static void
put_option(FILE *f, const char *name, const char *value)
{
	fprintf(f, "%s = \"", name);
	for (const char *p = value; *p != '\0'; p++)
		fprintf(f, *p == '"' || *p == '\\' ? "\\%c" : "%c", *p);
	fprintf(f, "\"\n");
}

static void
put_header(FILE *f, const char *name, const char *value)
{
	char header[HEADER_MAX];

	(void)snprintf(header, sizeof(header), "%s: %s", name, value);
	put_option(f, "header", header);
}

static void
put_fd(FILE *f, const char *name, int fd)
{
	fprintf(f, "%s = \"/dev/fd/%d\"\n", name, fd);
}

/* Hashes of the content.  The object store verifies them. */
struct sums {
	char sha256[SHA256_DIGEST_STRING_LENGTH];
	char md5[BASE64_LEN(MD5_DIGEST_LENGTH) + 1]; /* in base64 */
};

/*
 * Calculate the hashes of a whole file.  If `fd` is -1, calculate the hashes of
 * empty content.
 */
static int
hash_content(int fd, struct sums *s)
{
	uint8_t *buf = malloc(READ_LEN), md5[MD5_DIGEST_LENGTH];
	ssize_t n = 0;
	off_t at = 0;
	int error = 0;
	SHA2_CTX sha;
	MD5_CTX md;

	if (buf == NULL)
		return -ENOMEM;
	SHA256Init(&sha);
	MD5Init(&md);
	while (fd >= 0 && (n = pread(fd, buf, READ_LEN, at)) > 0) {
		SHA256Update(&sha, buf, (size_t)n);
		MD5Update(&md, buf, (size_t)n);
		at += n;
	}
	if (n < 0)
		error = -errno;
	free(buf);
	(void)SHA256End(&sha, s->sha256);
	MD5Final(md5, &md);
	base64_encode(md5, sizeof(md5), s->md5);
	s->md5[BASE64_LEN(sizeof(md5))] = '\0';
	return error;
}

/*
 * Write the headers of the request, and sign them.  Without an AWS access key,
 * the request stays unsigned, and works only for a public bucket.
 */
static int
put_headers(FILE *f, const struct s3_request *q, const struct bucket_url *u,
    const struct sums *sums)
{
	const bool sends = strcmp(q->method, "PUT") == 0;
	const struct bucket_signer *s = &account.signer;
	char date[BUCKET_DATE_LEN], text[HEADER_MAX / 2];
	const struct bucket_request r = {.method = q->method,
	    .query = q->query,
	    .url = u,
	    .hash = sums->sha256,
	    .md5 = sends ? sums->md5 : NULL,
	    .date = date,
	    .label = q->label};
	struct bucket_header h[BUCKET_HEADERS_MAX];
	time_t now = time(NULL);
	unsigned count;
	struct tm tm;

	if (s->key == NULL) {
		if (sends)
			put_header(f, "content-md5", sums->md5);
		if (q->label != NULL)
			put_header(f, BUCKET_LABEL, q->label);
		return 0;
	}
	(void)strftime(
	    date, sizeof(date), "%Y%m%dT%H%M%SZ", gmtime_r(&now, &tm));
	if (!bucket_sign(s, &r, text, sizeof(text)))
		return -E2BIG;
	count = bucket_headers(s, &r, h);
	for (unsigned i = 0; i < count; i++)
		put_header(f, h[i].name, h[i].value);
	put_header(f, "Authorization", text);
	return 0;
}

/* Write the options that the signature does not cover. */
static void
put_transfer(FILE *f, const struct s3_request *q)
{
	const unsigned long long limit_s = (snaptool.timeout_ms + 999) / 1000;

	put_option(f, "request", q->method);
	if (q->range != NULL)
		put_header(f, "Range", q->range);
	if (q->if_match != NULL)
		put_header(f, "If-Match", q->if_match);
	if (q->content >= 0)
		put_fd(f, "upload-file", q->content);
	put_fd(f, "output", q->answer);
	fprintf(f,
	    "silent\nshow-error\npath-as-is\ngloboff\n"
	    "connect-timeout = %llu\nspeed-limit = 1\nspeed-time = %llu\n"
	    "write-out = \"\\nstatus %%{http_code}\\n\"\n",
	    limit_s, q->result != NULL && limit_s < SLOW_S ? SLOW_S : limit_s);
}

/*
 * Write the options for curl to a temporary file, and return its descriptor or
 * -errno.  -EINVAL means that the name is invalid.
 */
static int
write_instructions(const struct s3_request *q, int headers)
{
	int fd = memfd_create("curl", MFD_CLOEXEC), error = 0;
	struct bucket_url u;
	struct sums sums;
	FILE *f;

	if (fd < 0 || (f = fdopen(dup(fd), "w")) == NULL) {
		error = -errno;
		if (fd >= 0)
			(void)close(fd);
		return error;
	}
	if (!bucket_url(q->name, account.endpoint, account.signer.region, &u))
		error = -EINVAL;
	if (error == 0)
		error = hash_content(q->content, &sums);
	if (error == 0) {
		fprintf(f, "url = \"%s%s%s%s\"\n", u.origin, u.path,
		    q->query != NULL ? "?" : "",
		    q->query != NULL ? q->query : "");
		error = put_headers(f, q, &u, &sums);
	}
	put_transfer(f, q);
	put_fd(f, "dump-header", headers);
	if (fclose(f) != 0 && error == 0)
		error = -errno;
	if (error == 0 && lseek(fd, 0, SEEK_SET) == 0)
		return fd;
	(void)close(fd);
	return error < 0 ? error : -EIO;
}

/* ---- curl ---------------------------------------------------------------- */

/* Read the beginning of a file as a string. */
static void
read_text(int fd, char *text, size_t size)
{
	ssize_t n = pread(fd, text, size - 1, 0);

	text[n < 0 ? 0 : n] = '\0';
}

/*
 * Return how many bytes the curl process has read.  During an upload, most of
 * these bytes come from the uploaded file.
 */
static uint64_t
bytes_read(pid_t pid)
{
	char text[256];
	const char *line = strstr(
	    text_peek(text, sizeof(text), "/proc/%d/io", (int)pid), "rchar: ");

	return line == NULL ? 0 : strtoull(line + strlen("rchar: "), NULL, 10);
}

/*
 * Report curl's progress.  The parameter `sent` is the total size of the
 * upload, or 0 for a download.
 */
static void
report_progress(pid_t pid, int answer, uint64_t sent, uint64_t *reported)
{
	uint64_t now = sent > 0 ? bytes_read(pid) : 0;
	struct stat st;

	if (sent > 0 && now > sent)
		now = sent;
	if (sent == 0 && fstat(answer, &st) == 0)
		now = (uint64_t)st.st_size;
	if (now > *reported) {
		meter_add(now - *reported);
		*reported = now;
	}
}

/*
 * Wait for curl and return its exit status.  Return -errno if curl was killed
 * by a signal, or if waiting has failed.
 */
static int
wait_for_curl(pid_t pid, struct s3_request *q)
{
	/* pidfd_open() needs glibc 2.36. */
	struct pollfd end = {
	    .fd = (int)syscall(SYS_pidfd_open, pid, 0), .events = POLLIN};
	uint64_t sent = 0;
	struct stat st;
	int status;

	if (q->is_metered && fstat(q->content, &st) == 0)
		sent = (uint64_t)st.st_size;
	while (end.fd >= 0 && poll(&end, 1, PROGRESS_MS) <= 0) {
		if (snaptool_signal != 0 && !q->cleans_up)
			(void)kill(pid, SIGTERM);
		if (q->is_metered)
			report_progress(pid, q->answer, sent, &q->reported);
		meter_poke();
	}
	if (end.fd >= 0)
		(void)close(end.fd);
	while (waitpid(pid, &status, 0) < 0)
		if (errno != EINTR)
			return -errno;
	if (WIFEXITED(status) && WEXITSTATUS(status) == 0 &&
	    sent > q->reported) {
		meter_add(sent - q->reported);
		q->reported = sent;
	}
	return WIFEXITED(status) ? WEXITSTATUS(status) : -EINTR;
}

/* Run curl.  Its messages go to the descriptor `output`. */
static int
run_curl(int instructions_fd, int output, struct s3_request *q)
{
	char words[][5] = {"curl", "-q", "-K", "-"};
	char *argv[] = {words[0], words[1], words[2], words[3], NULL};
	/* Do not use child_start(), because it forks.  During a restore, this
	 * process may have the whole key-value store in memory, which makes a
	 * fork expensive. */
	const struct child_program program = {.path = argv[0],
	    .argv = argv,
	    .fd = {{instructions_fd, 0}, {output, 1}, {output, 2}},
	    .fds = 3};
	pid_t pid;
	int error = child_spawn(&program, &pid);

	return error < 0 ? error : wait_for_curl(pid, q);
}

/*
 * Read the beginning of an XML response.  Skip the white space with which a
 * store keeps a slow request alive.
 */
static void
read_xml(int fd, char *xml, size_t size)
{
	size_t kept = 0;
	char buf[4096];
	ssize_t n;

	for (off_t at = 0;
	     kept < size - 1 && (n = pread(fd, buf, sizeof(buf), at)) > 0;
	     at += n)
		for (ssize_t i = 0; i < n && kept < size - 1; i++)
			if (!isspace((unsigned char)buf[i]) ||
			    (kept > 0 && xml[kept - 1] != '>'))
				xml[kept++] = buf[i];
	xml[kept] = '\0';
}

bool
s3_element(
    const struct s3_request *q, const char *name, char *text, size_t size)
{
	char xml[XML_MAX], tag[64];
	const char *p;

	read_xml(q->answer, xml, sizeof(xml));
	(void)snprintf(tag, sizeof(tag), "<%s", name);
	text[0] = '\0';
	p = strstr(xml, tag);
	if (p == NULL || (p = strchr(p, '>')) == NULL)
		return false;
	(void)snprintf(text, size, "%.*s", (int)strcspn(p + 1, "<"), p + 1);
	return true;
}

static bool
has_error_code(const struct s3_request *q, const char *code)
{
	char error[64];

	(void)s3_element(q, "Code", error, sizeof(error));
	return strcmp(error, code) == 0;
}

/* Return true if a slow response has ended with neither result nor error. */
static bool
is_unfinished(const struct s3_request *q)
{
	return q->code / 100 == 2 && has_error_code(q, "");
}

/*
 * Return true for a response that Amazon's guide "Retry behavior" calls
 * transient or throttled.  Some of these errors come with status 400.
 */
static bool
is_transient(const struct s3_request *q)
{
	static const char *const errors[] = {"BadDigest",
	    "BandwidthLimitExceeded", "InternalError",
	    "PriorRequestNotComplete", "RequestLimitExceeded",
	    "RequestThrottled", "RequestTimeout", "RequestTimeoutException",
	    "ServiceUnavailable", "SlowDown", "Throttling",
	    "ThrottlingException"};

	if (q->code == 408 || q->code == 429 || q->code == 500 ||
	    (q->code >= 502 && q->code <= 504) || is_unfinished(q))
		return true;
	for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++)
		if (has_error_code(q, errors[i]))
			return true;
	return false;
}

/* Print the error in a response, and return its exit status. */
static int
report_refusal(const struct s3_request *q)
{
	const char *bucket = q->name + strlen(BUCKET_SCHEME);
	const long code = q->code;
	const bool is_denied = code == 401 || code == 403;
	char what[128], why[1024];

	(void)s3_element(q, "Code", what, sizeof(what));
	(void)s3_element(q, "Message", why, sizeof(why));
	if (strcmp(what, "NoSuchBucket") == 0)
		(void)snprintf(why, sizeof(why), "bucket '%.*s' does not exist",
		    (int)strcspn(bucket, "/"), bucket);
	if (is_unfinished(q))
		(void)snprintf(why, sizeof(why), "the response has no result");
	fprintf(stderr, "raftsnap: '%s': HTTP status %ld%s%s%s%s\n", q->name,
	    code, what[0] != '\0' ? ": " : "", what, why[0] != '\0' ? ": " : "",
	    why);
	/* Some stores refuse an unsigned request with status 400. */
	if ((is_denied || code == 400) && account.signer.key == NULL)
		fprintf(stderr,
		    "raftsnap: no credentials found: set AWS_ACCESS_KEY_ID and "
		    "AWS_SECRET_ACCESS_KEY, or use a profile: %s\n",
		    account.why_no_key.text);
	if (is_denied)
		return TOOL_DENIED;
	if (code == S3_NOT_FOUND)
		return TOOL_INPUT;
	/* 412: the object was replaced during a download */
	return code == 412 || code >= 500 || is_transient(q) ? TOOL_BUSY
							     : TOOL_IO;
}

/* Return true for a failed connection. */
static bool
is_connection_error(int curl_status)
{
	switch (curl_status) {
	case 5:	 /* cannot resolve the proxy */
	case 6:	 /* cannot resolve the host */
	case 7:	 /* cannot connect */
	case 16: /* HTTP/2 */
	case 18: /* partial response */
	case 28: /* timeout */
	case 35: /* TLS handshake */
	case 52: /* empty response */
	case 55: /* cannot send */
	case 56: /* cannot receive */
	case 92: /* HTTP/2 stream */
		return true;
	default:
		return false;
	}
}

/* Return an exit status, or SEND_AGAIN.  `status` is from run_curl(). */
static int
check_result(struct s3_request *q, int status, int output, bool may_resend)
{
	const char *name = q->name;
	char text[1024], unused[8], *line;
	long code;

	if (status < 0 && status != -EINTR) {
		(void)snprintf(
		    text, sizeof(text), "curl: %s", strerror(-status));
		(void)snaptool_fail(status, name, text);
		return TOOL_OS;
	}
	read_text(output, text, sizeof(text));
	line = strstr(text, "\nstatus ");
	code = line == NULL ? 0 : strtol(line + strlen("\nstatus "), NULL, 10);
	q->code = code;
	/* An empty object has no range. */
	if (code == S3_NO_RANGE && q->range != NULL && q->if_match == NULL)
		return TOOL_OK;
	if (q->absent != NULL && (code == S3_NOT_FOUND || q->result != NULL) &&
	    has_error_code(q, q->absent)) {
		q->code = S3_NOT_FOUND; /* a slow response has status 200 */
		return TOOL_OK;
	}
	if (status == 0 && code / 100 == 2 &&
	    (q->result == NULL ||
		s3_element(q, q->result, unused, sizeof(unused))))
		return TOOL_OK;
	/* A store can refuse an upload early, and close the connection. */
	if ((status == 0 && code > 0) || code >= 300)
		return may_resend && is_transient(q) ? SEND_AGAIN
						     : report_refusal(q);
	if (may_resend && is_connection_error(status))
		return SEND_AGAIN;
	text[strcspn(text, "\n")] = '\0';
	if (snaptool_signal == 0)
		fprintf(stderr, "raftsnap: '%s': %s\n", name,
		    text[0] != '\0' ? text : "curl was killed");
	return status == CURL_WRITE_ERROR ? TOOL_IO : TOOL_UNAVAILABLE;
}

static void
copy_header(const char *line, const char *name, char *value, size_t size)
{
	if (strncasecmp(line, name, strlen(name)) != 0)
		return;
	line += strlen(name);
	line += strspn(line, " \t");
	(void)snprintf(value, size, "%.*s", (int)strcspn(line, "\r\n"), line);
}

/* Read the headers of the last response.  The file has all responses. */
static void
read_headers(struct s3_request *q, int fd)
{
	FILE *f = fdopen(dup(fd), "r");
	char line[1024];

	q->retry_after[0] = '\0';
	while (f != NULL && fgets(line, sizeof(line), f) != NULL) {
		if (strncmp(line, "HTTP/", strlen("HTTP/")) == 0)
			q->etag[0] = q->content_range[0] = q->stored_label[0] =
			    '\0';
		copy_header(line, "Retry-After:", q->retry_after,
		    sizeof(q->retry_after));
		copy_header(line, "ETag:", q->etag, sizeof(q->etag));
		copy_header(line, "Content-Range:", q->content_range,
		    sizeof(q->content_range));
		copy_header(line, BUCKET_LABEL ":", q->stored_label,
		    sizeof(q->stored_label));
	}
	if (f != NULL)
		(void)fclose(f);
}

static int
send_once(struct s3_request *q, bool may_resend)
{
	struct s3_request own = *q;
	int output = memfd_create("said", MFD_CLOEXEC), in, status;
	/* curl inherits this descriptor and the two duplicates. */
	int headers = memfd_create("headers", 0);

	own.content = q->content < 0 ? -1 : dup(q->content);
	own.answer = dup(q->answer);
	if (own.answer < 0 || output < 0 || headers < 0 ||
	    (q->content >= 0 && own.content < 0) || ftruncate(q->answer, 0) < 0)
		in = -errno;
	else
		in = write_instructions(&own, headers);
	if (in == -EINVAL) {
		fprintf(stderr,
		    "raftsnap: invalid name '%s': use s3://BUCKET/KEY\n",
		    q->name);
		status = TOOL_USAGE;
	} else if (in < 0) {
		status = snaptool_fail(in, q->name, NULL);
	} else {
		status = run_curl(in, output, q);
		status = check_result(q, status, output, may_resend);
		read_headers(q, headers);
		(void)close(in);
	}
	(void)close(output);
	(void)close(headers);
	(void)close(own.content);
	(void)close(own.answer);
	return status;
}

/*
 * Wait before a retry, unless a signal arrives.  The pause doubles each time,
 * up to --timeout.  The store can ask for a longer pause.
 */
static void
pause_before_retry(const struct s3_request *q, unsigned retries)
{
	const uint64_t asked_s = strtoull(q->retry_after, NULL, 10);
	uint64_t ms = UINT64_C(1000) << retries;

	if (ms > snaptool.timeout_ms)
		ms = snaptool.timeout_ms;
	if (asked_s > ms / 1000)
		ms = 1000 * (asked_s < PAUSE_S_MAX ? asked_s : PAUSE_S_MAX);
	if (snaptool_signal == 0)
		(void)poll(NULL, 0, (int)ms);
}

int
s3_send(struct s3_request *q)
{
	struct errtext et;

	if (account.endpoint == NULL && account_load(&account, &et) < 0) {
		fprintf(stderr, "raftsnap: %s\n", et.text);
		return TOOL_CONFIG;
	}
	for (unsigned i = 0;; i++) {
		/* After a signal, only a cleanup is repeated, and only once. */
		const int status =
		    send_once(q, snaptool_signal == 0 ? i < RESENDS_MAX
						      : i == 0 && q->cleans_up);

		if (status != SEND_AGAIN)
			return status;
		pause_before_retry(q, i);
		if (snaptool_signal != 0 && !q->cleans_up)
			return TOOL_IO;
	}
}

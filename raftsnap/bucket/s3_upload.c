/*
 * s3_upload.c - write an object of unknown size to a bucket.
 *
 * An object that fits into one part is sent with PutObject, and any other with
 * a multipart upload.  S3 allows 10,000 parts of 5 MiB to 5 GiB; only the last
 * part may be smaller.  Parts therefore start small, and double after each
 * PARTS_PER_SIZE parts.  Cloudflare R2 also requires that all parts but the
 * last are equal, and the last no larger, so --part-size can fix the size.
 *
 * A store forgets an upload when it has joined the parts.  If that response is
 * lost, only the object can tell what happened.  Each multipart upload
 * therefore gives its object a random label.
 */
#include "raftsnap/bucket/s3_upload.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/wire/mp.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/base/write_file.h"
#include "raftsnap/bucket/bucket.h"
#include "raftsnap/bucket/s3.h"

#define PARTS_MAX 10000
#define PARTS_PER_SIZE 1000
#define PART_LEN_FIRST (UINT64_C(8) << 20)
/*
 * Snapshots use a single request up to this size, because a multipart upload to
 * an encrypted bucket needs additional permissions.
 */
#define SINGLE_LEN_MAX (UINT64_C(5) << 30)
#define ID_MAX 2048
#define QUERY_MAX (ID_MAX + 64)
#define LABEL_LEN 16 /* random bytes */
#define COPY_LEN 65536

/* The state to which s3_upload_rewind() returns. */
struct mark {
	unsigned parts;
	uint64_t len;
	size_t list_len;
	int part; /* keeps the marked part after it was sent, or is -1 */
};

struct s3_upload {
	const char *name;
	int part, answer; /* temporary files */
	uint64_t len;	  /* bytes in `part` */
	bool uses_parts;
	char id[ID_MAX]; /* escaped; "": no multipart upload has begun */
	char label[2 * LABEL_LEN + 1];
	unsigned parts;	    /* number of parts that were sent */
	struct mp_buf list; /* XML elements for these parts */
	struct mark mark;
};

uint64_t
s3_part_len(unsigned number)
{
	if (snaptool.part_len != 0)
		return snaptool.part_len;
	return PART_LEN_FIRST << (number - 1) / PARTS_PER_SIZE;
}

static struct s3_request
new_request(const struct s3_upload *u, const char *method, const char *query)
{
	return (struct s3_request){.name = u->name,
	    .method = method,
	    .query = query,
	    .content = u->part,
	    .answer = u->answer};
}

static int
cut_part(struct s3_upload *u, uint64_t len)
{
	u->len = len;
	return ftruncate(u->part, (off_t)len) < 0 ? snaptool_temp_fail(-errno)
						  : TOOL_OK;
}

/* Continue in a new file.  The caller must close the old one. */
static int
replace_part(struct s3_upload *u)
{
	u->part = snaptool_temp_file();
	u->len = 0;
	return u->part < 0 ? snaptool_temp_fail(u->part) : TOOL_OK;
}

/* Write without syncs, because the file does not outlive the process. */
static int
append_to_part(struct s3_upload *u, const uint8_t *p, size_t len)
{
	while (len > 0) {
		const ssize_t n = pwrite(u->part, p, len, (off_t)u->len);

		if (n < 0)
			return snaptool_temp_fail(-errno);
		p += n;
		len -= (size_t)n;
		u->len += (uint64_t)n;
	}
	return TOOL_OK;
}

static int
begin_multipart(struct s3_upload *u)
{
	struct s3_request q = new_request(u, "POST", "uploads=");
	uint8_t label[LABEL_LEN];
	char id[ID_MAX];
	int status;

	if (getrandom(label, sizeof(label), 0) != sizeof(label))
		return snaptool_fail(
		    -EIO, u->name, "cannot get random numbers");
	(void)hex_encode(label, sizeof(label), u->label);
	q.label = u->label;
	/* An empty file makes curl send a length of 0, which a POST needs. */
	q.content = snaptool_temp_file();
	if (q.content < 0)
		return snaptool_temp_fail(q.content);
	/* Wait for the ID even after a signal, to be able to abort. */
	q.cleans_up = true;
	status = s3_send(&q);
	(void)close(q.content);
	if (status != TOOL_OK)
		return status;
	if (s3_element(&q, "UploadId", id, sizeof(id)) && id[0] != '\0' &&
	    bucket_escape(id, u->id, sizeof(u->id)))
		return TOOL_OK;
	u->id[0] = '\0';
	return snaptool_fail(-EIO, u->name, "the store sent no upload ID");
}

static int
send_part(struct s3_upload *u)
{
	char query[QUERY_MAX], element[S3_ETAG_MAX + 80];
	struct s3_request q = new_request(u, "PUT", query);
	int status = u->id[0] == '\0' ? begin_multipart(u) : TOOL_OK;

	if (status != TOOL_OK)
		return status;
	if (u->parts == PARTS_MAX)
		return snaptool_fail(-EFBIG, u->name,
		    "the object needs more than 10000 parts: use a larger "
		    "--part-size");
	(void)snprintf(query, sizeof(query), "partNumber=%u&uploadId=%s",
	    ++u->parts, u->id);
	status = s3_send(&q);
	if (status != TOOL_OK)
		return status;
	if (q.etag[0] == '\0' || strpbrk(q.etag, "<&") != NULL)
		return snaptool_fail(
		    -EIO, u->name, "the store sent no valid ETag for a part");
	(void)snprintf(element, sizeof(element),
	    "<Part><PartNumber>%u</PartNumber><ETag>%s</ETag></Part>", u->parts,
	    q.etag);
	mp_put_raw(&u->list, element, strlen(element));
	if (u->mark.len == 0 || u->mark.part >= 0)
		return cut_part(u, 0);
	u->mark.part = u->part;
	return replace_part(u);
}

static void
put_text(struct mp_buf *b, const char *text)
{
	mp_put_raw(b, text, strlen(text));
}

/* Check that an upload which the store has forgotten has become the object. */
static int
check_object(const struct s3_upload *u)
{
	struct s3_request q = new_request(u, "GET", NULL);
	int status;

	q.content = -1;
	q.range = "bytes=0-0";
	q.absent = "NoSuchKey";
	status = s3_send(&q);
	if (status == TOOL_OK && strcmp(q.stored_label, u->label) == 0)
		return TOOL_OK;
	fprintf(stderr,
	    "raftsnap: '%s': the store no longer knows the upload, and %s: "
	    "save again\n",
	    u->name,
	    status != TOOL_OK
		? "the object cannot be read, so the outcome is unknown"
	    : q.code == S3_NOT_FOUND ? "the object does not exist"
				     : "the object is from another upload");
	return TOOL_BUSY;
}

/* Join the parts.  S3 can report a failure in a response with status 200. */
static int
complete_multipart(struct s3_upload *u)
{
	char query[QUERY_MAX];
	struct s3_request q = new_request(u, "POST", query);
	int status;

	put_text(&u->list, "</CompleteMultipartUpload>");
	if (u->list.failed)
		return snaptool_fail(-ENOMEM, u->name, NULL);
	status = append_to_part(u, u->list.data, u->list.len);
	(void)snprintf(query, sizeof(query), "uploadId=%s", u->id);
	q.result = "CompleteMultipartUploadResult";
	q.absent = "NoSuchUpload";
	if (status == TOOL_OK)
		status = s3_send(&q);
	return status == TOOL_OK && q.code == S3_NOT_FOUND ? check_object(u)
							   : status;
}

static void
abort_multipart(const struct s3_upload *u)
{
	char query[QUERY_MAX];
	struct s3_request q = new_request(u, "DELETE", query);

	(void)snprintf(query, sizeof(query), "uploadId=%s", u->id);
	q.content = -1;
	q.cleans_up = true;
	q.absent = "NoSuchUpload";
	if (s3_send(&q) != TOOL_OK)
		fprintf(stderr,
		    "raftsnap: '%s': cannot abort the multipart upload: its "
		    "parts may remain in the bucket\n",
		    u->name);
}

static int
send_rest(struct s3_upload *u)
{
	struct s3_request q = new_request(u, "PUT", NULL);
	int status;

	if (u->id[0] != '\0') {
		status = send_part(u);
		return status == TOOL_OK ? complete_multipart(u) : status;
	}
	q.is_metered = true;
	meter_begin("upload", u->len);
	status = s3_send(&q);
	meter_end();
	return status;
}

int
s3_upload_open(const char *name, struct s3_upload **out)
{
	struct s3_upload *u;

	/* Stores treat such an object as the marker of a folder. */
	if (name[strlen(name) - 1] == '/') {
		fprintf(stderr,
		    "raftsnap: '%s' is a folder: add a name for the backup\n",
		    name);
		return TOOL_USAGE;
	}
	u = calloc(1, sizeof(*u));
	if (u == NULL)
		return snaptool_fail(-ENOMEM, name, NULL);
	u->name = name;
	u->uses_parts = snaptool.part_len != 0;
	mp_buf_init(&u->list);
	put_text(&u->list, "<CompleteMultipartUpload xmlns="
			   "\"http://s3.amazonaws.com/doc/2006-03-01/\">");
	u->mark = (struct mark){.list_len = u->list.len, .part = -1};
	u->part = snaptool_temp_file();
	u->answer = u->part < 0 ? u->part : snaptool_temp_file();
	if (u->answer < 0)
		return s3_upload_close(u, snaptool_temp_fail(u->answer));
	*out = u;
	return TOOL_OK;
}

static int
write_file(struct s3_upload *u, int fd)
{
	uint8_t buf[COPY_LEN];
	int status = TOOL_OK;
	ssize_t n = 0;

	for (off_t at = 0;
	     status == TOOL_OK && (n = pread(fd, buf, sizeof(buf), at)) > 0;
	     at += n)
		status = s3_upload_write(u, buf, (size_t)n);
	return n < 0 ? snaptool_temp_fail(-errno) : status;
}

int
s3_upload_use_parts(struct s3_upload *u)
{
	const int long_part = u->part;
	int status;

	u->uses_parts = true;
	if (u->len <= s3_part_len(u->parts + 1))
		return TOOL_OK;
	/* Split the earlier content, because some stores need equal parts. */
	status = replace_part(u);
	if (status == TOOL_OK)
		status = write_file(u, long_part);
	(void)close(long_part);
	return status;
}

int
s3_upload_write(struct s3_upload *u, const void *data, size_t len)
{
	const uint8_t *p = data;
	int status = TOOL_OK;

	while (len > 0 && status == TOOL_OK) {
		const uint64_t full = u->uses_parts || u->parts > 0
					  ? s3_part_len(u->parts + 1)
					  : SINGLE_LEN_MAX;
		size_t n;

		/* Send a part only if more follows, so that none is empty. */
		if (u->len >= full) {
			status = send_part(u);
			continue;
		}
		n = len < full - u->len ? len : (size_t)(full - u->len);
		status = append_to_part(u, p, n);
		p += n;
		len -= n;
	}
	return status;
}

void
s3_upload_mark(struct s3_upload *u)
{
	if (u->mark.part >= 0)
		(void)close(u->mark.part);
	u->mark = (struct mark){.parts = u->parts,
	    .len = u->len,
	    .list_len = u->list.len,
	    .part = -1};
}

/* A new part replaces one with the same number.  Unlisted parts vanish. */
int
s3_upload_rewind(struct s3_upload *u)
{
	if (u->mark.part >= 0) {
		(void)close(u->part);
		u->part = u->mark.part;
		u->mark.part = -1;
	}
	u->parts = u->mark.parts;
	u->list.len = u->mark.list_len;
	return cut_part(u, u->mark.len);
}

int
s3_upload_close(struct s3_upload *u, int status)
{
	if (status == TOOL_OK)
		status = snaptool_signal != 0 ? TOOL_IO : send_rest(u);
	if (status != TOOL_OK && u->id[0] != '\0')
		abort_multipart(u);
	if (u->part >= 0)
		(void)close(u->part);
	if (u->mark.part >= 0)
		(void)close(u->mark.part);
	if (u->answer >= 0)
		(void)close(u->answer);
	mp_buf_release(&u->list);
	free(u);
	return status;
}

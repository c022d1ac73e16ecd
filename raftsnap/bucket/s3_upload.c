/*
 * s3_upload.c - write an object of unknown size to a bucket.
 *
 * An object that fits into one part is sent with PutObject, and any other with
 * a multipart upload.  S3 allows 10,000 parts of 5 MiB to 5 GiB; only the last
 * part may be smaller.  Parts therefore start small, and double after each
 * PARTS_PER_SIZE parts.
 */
#include "raftsnap/bucket/s3_upload.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/program/progress_meter.h"
#include "raftctl/lib/wire/mp.h"
#include "raftsnap/base/errors.h"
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

struct s3_upload {
	const char *name;
	int part, answer; /* temporary files */
	uint64_t len;	  /* bytes in `part` */
	bool uses_parts;
	char id[ID_MAX];    /* escaped; "": no multipart upload has begun */
	unsigned parts;	    /* number of parts that were sent */
	struct mp_buf list; /* XML elements for these parts */
};

uint64_t
s3_part_len(unsigned number)
{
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
empty_part(struct s3_upload *u)
{
	u->len = 0;
	return ftruncate(u->part, 0) < 0
		   ? snaptool_fail(-errno, "temporary file", NULL)
		   : TOOL_OK;
}

/* Write without syncs, because the file does not outlive the process. */
static int
append_to_part(struct s3_upload *u, const uint8_t *p, size_t len)
{
	while (len > 0) {
		const ssize_t n = pwrite(u->part, p, len, (off_t)u->len);

		if (n < 0)
			return snaptool_fail(-errno, "temporary file", NULL);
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
	char id[ID_MAX];
	int status;

	/* An empty file makes curl send a length of 0, which a POST needs. */
	q.content = snaptool_temp_file();
	if (q.content < 0)
		return snaptool_fail(q.content, "temporary file", NULL);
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
		return snaptool_fail(
		    -EFBIG, u->name, "the object needs more than 10000 parts");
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
	return empty_part(u);
}

static void
put_text(struct mp_buf *b, const char *text)
{
	mp_put_raw(b, text, strlen(text));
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
	return status == TOOL_OK ? s3_send(&q) : status;
}

static void
abort_multipart(const struct s3_upload *u)
{
	char query[QUERY_MAX];
	struct s3_request q = new_request(u, "DELETE", query);

	(void)snprintf(query, sizeof(query), "uploadId=%s", u->id);
	q.content = -1;
	q.cleans_up = true;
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
	struct s3_upload *u = calloc(1, sizeof(*u));

	if (u == NULL)
		return snaptool_fail(-ENOMEM, name, NULL);
	u->name = name;
	mp_buf_init(&u->list);
	put_text(&u->list, "<CompleteMultipartUpload xmlns="
			   "\"http://s3.amazonaws.com/doc/2006-03-01/\">");
	u->part = snaptool_temp_file();
	u->answer = u->part < 0 ? u->part : snaptool_temp_file();
	if (u->answer < 0)
		return s3_upload_close(
		    u, snaptool_fail(u->answer, "temporary file", NULL));
	*out = u;
	return TOOL_OK;
}

void
s3_upload_use_parts(struct s3_upload *u)
{
	u->uses_parts = true;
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

int
s3_upload_close(struct s3_upload *u, int status)
{
	if (status == TOOL_OK)
		status = snaptool_signal != 0 ? TOOL_IO : send_rest(u);
	if (status != TOOL_OK && u->id[0] != '\0')
		abort_multipart(u);
	if (u->part >= 0)
		(void)close(u->part);
	if (u->answer >= 0)
		(void)close(u->answer);
	mp_buf_release(&u->list);
	free(u);
	return status;
}

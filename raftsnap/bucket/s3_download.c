/*
 * s3_download.c - read an object in a bucket, one range after the other.
 */
#include "raftsnap/bucket/s3_download.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/lib/program/output/progress_meter.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/write_file.h"
#include "raftsnap/bucket/s3.h"

#define RANGE_LEN (UINT64_C(16) << 20)

struct s3_download {
	const char *name;
	int fd; /* has the bytes of the object from `first` up to `end` */
	uint64_t first, end, offset, total;
	char etag[S3_ETAG_MAX];
	int status;
};

/* Check that a response has the next `len` bytes, and learn the total size. */
static bool
accept_range(struct s3_download *d, const struct s3_request *q, uint64_t len)
{
	char expected[64];
	const size_t n = (size_t)snprintf(expected, sizeof(expected),
	    "bytes %llu-%llu/", (unsigned long long)d->end,
	    (unsigned long long)(d->end + len - 1));

	if (len == 0 || strncmp(q->content_range, expected, n) != 0)
		return false;
	if (d->end == 0)
		d->total = strtoull(q->content_range + n, NULL, 10);
	return d->end + len <= d->total;
}

static int
fetch_range(struct s3_download *d)
{
	char range[64];
	struct s3_request q = {.name = d->name,
	    .method = "GET",
	    .range = range,
	    .if_match = d->etag[0] != '\0' ? d->etag : NULL,
	    .content = -1,
	    .answer = d->fd,
	    .is_metered = d->end == 0};
	struct stat st;
	uint64_t len;
	int status;

	(void)snprintf(range, sizeof(range), "bytes=%llu-%llu",
	    (unsigned long long)d->end,
	    (unsigned long long)(d->end + RANGE_LEN - 1));
	status = s3_send(&q);
	if (status != TOOL_OK)
		return status;
	if (fstat(d->fd, &st) < 0)
		return snaptool_temp_fail(-errno);
	len = q.code == S3_NO_RANGE ? 0 : (uint64_t)st.st_size;
	/* A store may ignore the range, and send the whole object. */
	if (q.code != S3_PARTIAL && d->end == 0)
		d->total = len;
	else if (q.code != S3_PARTIAL || !accept_range(d, &q, len))
		return snaptool_fail(
		    -EIO, d->name, "the store sent a wrong range of bytes");
	memcpy(d->etag, q.etag, sizeof(d->etag));
	d->first = d->end;
	d->end += len;
	return TOOL_OK;
}

int
s3_download_open(const char *name, struct s3_download **out, uint64_t *total)
{
	struct s3_download *d = *out = calloc(1, sizeof(*d));

	if (d == NULL)
		return snaptool_fail(-ENOMEM, name, NULL);
	d->name = name;
	d->fd = snaptool_temp_file();
	if (d->fd < 0)
		return snaptool_temp_fail(d->fd);
	meter_begin("download", 0);
	d->status = fetch_range(d);
	meter_end();
	*total = d->total;
	return d->status;
}

int64_t
s3_download_get(struct s3_download *d, void *buf, size_t len)
{
	ssize_t n;

	if (d->status == TOOL_OK && d->offset == d->end && d->end < d->total)
		d->status = fetch_range(d);
	if (d->status != TOOL_OK)
		return -EREMOTEIO;
	if (len > d->end - d->offset)
		len = (size_t)(d->end - d->offset);
	n = pread(d->fd, buf, len, (off_t)(d->offset - d->first));
	if (n < 0)
		return -errno;
	d->offset += (uint64_t)n;
	return n;
}

int
s3_download_status(const struct s3_download *d)
{
	return d->status;
}

void
s3_download_close(struct s3_download *d)
{
	if (d != NULL && d->fd >= 0)
		(void)close(d->fd);
	free(d);
}

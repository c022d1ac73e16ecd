/*
 * s3_download.h - read an object in a bucket, one range after the other.
 *
 * Results are as in s3.h.
 */
#ifndef RAFTSNAP_BUCKET_S3_DOWNLOAD_H
#define RAFTSNAP_BUCKET_S3_DOWNLOAD_H

#include <stddef.h>
#include <stdint.h>

struct s3_download;

/* The caller closes the download, even after an error. */
int s3_download_open(const char *name, struct s3_download **, uint64_t *total);
/* Like read(2), but return -EREMOTEIO and set the status after an error. */
int64_t s3_download_get(struct s3_download *, void *, size_t);
int s3_download_status(const struct s3_download *);
void s3_download_close(struct s3_download *);

#endif

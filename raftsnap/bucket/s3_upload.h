/*
 * s3_upload.h - write an object of unknown size to a bucket.
 *
 * Results are as in s3.h.
 */
#ifndef RAFTSNAP_BUCKET_S3_UPLOAD_H
#define RAFTSNAP_BUCKET_S3_UPLOAD_H

#include <stddef.h>
#include <stdint.h>

/* The limits of S3 and R2 for each part but the last. */
#define S3_PART_LEN_MIN (UINT64_C(5) << 20)
#define S3_PART_LEN_MAX (UINT64_C(5) << 30)

struct s3_upload;

int s3_upload_open(const char *name, struct s3_upload **);
/* Use small parts, although a single request might be enough. */
int s3_upload_use_parts(struct s3_upload *);
int s3_upload_write(struct s3_upload *, const void *, size_t);
void s3_upload_mark(struct s3_upload *);
/* Discard all that was written after the last mark, or without one, all. */
int s3_upload_rewind(struct s3_upload *);
/*
 * Create the object if `status` is 0, and otherwise discard the parts.  The
 * bucket never has a partial object.  Return the final status.
 */
int s3_upload_close(struct s3_upload *, int status);
/* Return the length of a small part.  Part numbers begin at 1. */
uint64_t s3_part_len(unsigned number);

#endif

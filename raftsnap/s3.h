/*
 * s3.h - read and write objects in a bucket: s3://BUCKET/KEY.
 *
 * The content goes through an unnamed temporary file, one part at a time.  For
 * an upload, this is necessary because a request begins with the length and the
 * hash of its content.  For a download, the file allows curl to discard partial
 * content before a retry.
 *
 * Unless stated otherwise, an int result is 0, or an exit status after the
 * error was printed.
 */
#ifndef RAFTSNAP_S3_H
#define RAFTSNAP_S3_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* ---- s3.c ---------------------------------------------------------------- */

#define S3_ETAG_MAX 256
/* HTTP statuses */
#define S3_PARTIAL 206
#define S3_NO_RANGE 416

struct s3_request {
	const char *name, *method;
	const char *query;	      /* see struct bucket_request */
	const char *range, *if_match; /* values of headers, or NULL */
	int content;		      /* file to send, or -1 */
	int answer;		      /* file for the body of the response */
	bool is_metered;	      /* report the progress of the transfer */
	bool is_slow;		      /* the response can take minutes */
	bool cleans_up;		      /* continue after a signal */
	/* the response */
	long code;
	char etag[S3_ETAG_MAX], content_range[96];
};

bool s3_is(const char *name); /* s3://... */
int s3_send(struct s3_request *);
/* Copy the text of an element of the response.  Return false if it is absent. */
bool s3_element(
    const struct s3_request *, const char *name, char *text, size_t size);
/* Print the error in a response, and return its exit status. */
int s3_report_refusal(const struct s3_request *);

/* ---- s3_download.c ------------------------------------------------------- */

struct s3_download;

/* The caller closes the download, even after an error. */
int s3_download_open(const char *name, struct s3_download **, uint64_t *total);
/* Like read(2), but return -EREMOTEIO and set the status after an error. */
int64_t s3_download_get(struct s3_download *, void *, size_t);
int s3_download_status(const struct s3_download *);
void s3_download_close(struct s3_download *);

/* ---- s3_upload.c --------------------------------------------------------- */

struct s3_upload;

int s3_upload_open(const char *name, struct s3_upload **);
/* Use small parts, although a single request might be enough. */
void s3_upload_use_parts(struct s3_upload *);
int s3_upload_write(struct s3_upload *, const void *, size_t);
/*
 * Create the object if `status` is 0, and otherwise discard the parts.  The
 * bucket never has a partial object.  Return the final status.
 */
int s3_upload_close(struct s3_upload *, int status);
/* Return the length of a small part.  Part numbers begin at 1. */
uint64_t s3_part_len(unsigned number);

#endif

/*
 * account.h - find the credentials, the region and the URL of an object store.
 *
 * The sources are those of Amazon's tools: the environment, then a profile in
 * ~/.aws/credentials, then the same profile in ~/.aws/config.  If the
 * environment has an access key and its secret, the files are not read.
 */
#ifndef RAFTSNAP_BUCKET_ACCOUNT_H
#define RAFTSNAP_BUCKET_ACCOUNT_H

#include "raftctl/lib/base/errtext.h"
#include "raftsnap/bucket/bucket.h"

struct account {
	struct bucket_signer signer; /* the key is NULL if none was found */
	const char *endpoint;	     /* "" for AWS */
	struct errtext why_no_key;
	/* The strings above can point into these copies of the files. */
	char *credentials_text, *config_text, *services_text;
};

/*
 * Return 0, or -errno if a file is invalid or AWS_PROFILE names an unknown
 * profile.  Missing credentials are no error, because a bucket can be public.
 */
int account_load(struct account *, struct errtext *);
void account_release(struct account *);

#endif

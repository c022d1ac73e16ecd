/*
 * bucket.c - URL and signature of a request to a bucket.
 */
#include "raftsnap/bucket/bucket.h"

#include <sha2.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/hmac.h"
#include "raftctl/lib/base/text/hex.h"

#define DATE_LEN 8 /* length of the part YYYYMMDD of a date */
#define SCOPE_MAX 128
/* Characters of a bucket's name that can be a part of a host name. */
#define LABEL_CHARS "abcdefghijklmnopqrstuvwxyz0123456789-"
/*
 * Characters that any store allows in a bucket's name.  Google allows
 * underscores, Backblaze upper case, and Ceph has TENANT:BUCKET.
 */
#define NAME_CHARS LABEL_CHARS "ABCDEFGHIJKLMNOPQRSTUVWXYZ._:"

/* ---- URL --------------------------------------------------------------- */

/*
 * Return the domain of a region.  Each AWS partition, such as China, has its
 * own domain.
 */
static const char *
region_domain(const char *region)
{
	static const struct {
		const char *prefix, *domain;
	} clouds[] = {{"cn-", "amazonaws.com.cn"}, {"eusc-", "amazonaws.eu"}};

	for (size_t i = 0; i < sizeof(clouds) / sizeof(clouds[0]); i++)
		if (strncmp(region, clouds[i].prefix,
			strlen(clouds[i].prefix)) == 0)
			return clouds[i].domain;
	return "amazonaws.com";
}

/*
 * Escape a text for signing: replace each byte that is not in `plain` with %XX.
 * Return false if the result was cut off.
 */
static bool
escape(const char *text, bool keeps_slash, char *to, const char *end)
{
	static const char plain[] = "/ABCDEFGHIJKLMNOPQRSTUVWXYZ"
				    "abcdefghijklmnopqrstuvwxyz"
				    "0123456789-._~";

	*to = '\0';
	for (; *text != '\0' && end - to > 3; text++)
		to += snprintf(to, (size_t)(end - to),
		    strchr(keeps_slash ? plain : plain + 1, *text) != NULL
			? "%c"
			: "%%%02X",
		    (unsigned char)*text);
	return *text == '\0';
}

bool
bucket_escape(const char *value, char *to, size_t size)
{
	return escape(value, false, to, to + size);
}

/* Split "https://user@host:1/base/" into the origin, the host and "/base". */
static void
split_endpoint(const char *endpoint, struct bucket_url *u)
{
	const char *host = strstr(endpoint, "://"), *path, *at;
	size_t len = strlen(endpoint);

	while (len > 0 && endpoint[len - 1] == '/')
		len--;
	host = host == NULL ? endpoint : host + strlen("://");
	path = host + strcspn(host, "/");
	if (path > endpoint + len)
		path = endpoint + len;
	(void)snprintf(u->origin, sizeof(u->origin), "%.*s",
	    (int)(path - endpoint), endpoint);
	(void)snprintf(u->path, sizeof(u->path), "%.*s",
	    (int)(endpoint + len - path), path);
	at = memchr(host, '@', (size_t)(path - host));
	if (at != NULL)
		host = at + 1;
	(void)snprintf(
	    u->host, sizeof(u->host), "%.*s", (int)(path - host), host);
}

bool
bucket_url(const char *name, const char *endpoint, const char *region,
    struct bucket_url *u)
{
	const char *bucket = name + strlen(BUCKET_SCHEME);
	size_t len = strcspn(bucket, "/"), at;
	bool in_path = true;

	if (len == 0 || bucket[len] == '\0' || bucket[len + 1] == '\0' ||
	    strspn(bucket, NAME_CHARS) < len ||
	    strlen(bucket) > BUCKET_URL_MAX / 4 ||
	    strlen(endpoint) > BUCKET_URL_MAX / 8 ||
	    strlen(region) > BUCKET_URL_MAX / 8 ||
	    strpbrk(endpoint, "\"\\\r\n") != NULL)
		return false;
	if (endpoint[0] != '\0') {
		split_endpoint(endpoint, u);
	} else {
		/* A wildcard certificate does not match a bucket name that
		 * contains a dot, and old buckets have names that DNS does not
		 * allow.  Put such a name in the path of the URL instead of the
		 * host name.  S3 requires the same for the key "soap". */
		in_path = strspn(bucket, LABEL_CHARS) < len ||
			  strcmp(bucket + len, "/soap") == 0;
		(void)snprintf(u->host, sizeof(u->host), "%.*s%ss3.%s.%s",
		    in_path ? 0 : (int)len, bucket, in_path ? "" : ".", region,
		    region_domain(region));
		(void)snprintf(
		    u->origin, sizeof(u->origin), "https://%.4000s", u->host);
		u->path[0] = '\0';
	}
	at = strlen(u->path);
	if (in_path)
		u->path[at++] = '/';
	(void)escape(in_path ? bucket : bucket + len, true, u->path + at,
	    u->path + sizeof(u->path));
	return true;
}

/* ---- signature --------------------------------------------------------- */

/*
 * Derive the signing key from the date, region and service.  Then sign the
 * text.
 */
static void
sign_text(const struct bucket_signer *s, const char *date, const char *text,
    char hex[SHA256_DIGEST_STRING_LENGTH])
{
	char secret[1024], day[DATE_LEN + 1];
	const char *const parts[] = {s->region, "s3", "aws4_request", text};
	uint8_t key[HMAC_LEN];

	(void)snprintf(secret, sizeof(secret), "AWS4%s", s->secret);
	(void)snprintf(day, sizeof(day), "%.*s", DATE_LEN, date);
	hmac_sha256(secret, strlen(secret), day, strlen(day), key);
	for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
		hmac_sha256(key, sizeof(key), parts[i], strlen(parts[i]), key);
	(void)hex_encode(key, sizeof(key), hex);
}

unsigned
bucket_headers(const struct bucket_signer *s, const struct bucket_request *r,
    struct bucket_header out[BUCKET_HEADERS_MAX])
{
	/* The signature needs the names in lower case, and sorted. */
	const struct bucket_header all[BUCKET_HEADERS_MAX] = {
	    {"content-md5", r->md5},
	    {"host", r->url->host},
	    {"x-amz-content-sha256", r->hash},
	    {"x-amz-date", r->date},
	    {BUCKET_LABEL, r->label},
	    {"x-amz-security-token", s->token},
	};
	unsigned count = 0;

	for (unsigned i = 0; i < BUCKET_HEADERS_MAX; i++)
		if (all[i].value != NULL)
			out[count++] = all[i];
	return count;
}

/* Append a formatted text, and cut it off if the buffer is full. */
static void __attribute__((format(printf, 3, 4)))
append_text(char *text, size_t size, const char *format, ...)
{
	size_t len = strlen(text);
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(text + len, size - len, format, ap);
	va_end(ap);
}

bool
bucket_sign(const struct bucket_signer *s, const struct bucket_request *r,
    char *text, size_t size)
{
	static char canonical[5 * BUCKET_URL_MAX];
	char scope[SCOPE_MAX], to_sign[2 * SCOPE_MAX + 128], names[128] = "";
	char sum[SHA256_DIGEST_STRING_LENGTH];
	struct bucket_header h[BUCKET_HEADERS_MAX];
	unsigned count = bucket_headers(s, r, h);
	const char *date = r->date;
	int len;

	/* With these limits, `canonical` is large enough. */
	if (strlen(s->secret) > 1000 ||
	    (s->token != NULL && strlen(s->token) >= BUCKET_URL_MAX))
		return false;
	(void)snprintf(canonical, sizeof(canonical), "%s\n%s\n%s\n", r->method,
	    r->url->path, r->query != NULL ? r->query : "");
	for (unsigned i = 0; i < count; i++) {
		append_text(canonical, sizeof(canonical), "%s:%s\n", h[i].name,
		    h[i].value);
		append_text(
		    names, sizeof(names), "%s%s", i > 0 ? ";" : "", h[i].name);
	}
	append_text(canonical, sizeof(canonical), "\n%s\n%s", names, r->hash);
	(void)SHA256Data((const uint8_t *)canonical, strlen(canonical), sum);
	len = snprintf(scope, sizeof(scope), "%.*s/%s/s3/aws4_request",
	    DATE_LEN, date, s->region);
	if (len < 0 || (size_t)len >= sizeof(scope))
		return false;
	(void)snprintf(to_sign, sizeof(to_sign), "AWS4-HMAC-SHA256\n%s\n%s\n%s",
	    date, scope, sum);
	sign_text(s, date, to_sign, sum);
	len = snprintf(text, size,
	    "AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, "
	    "Signature=%s",
	    s->key, scope, names, sum);
	return len > 0 && (size_t)len < size;
}

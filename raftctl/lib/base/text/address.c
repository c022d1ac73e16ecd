/*
 * address.c - parse the text of a socket's address.
 */
#include "raftctl/lib/base/text/address.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>
#include <sys/un.h>

#include "raftctl/lib/base/text/units.h"

#define PATH_LEN_MAX (sizeof((struct sockaddr_un){}.sun_path) - 1)

const char *
address_path(const char *text)
{
	if (strncmp(text, "unix:", 5) == 0)
		return text + 5;
	return text[0] == '/' ? text : NULL;
}

/* Return the end of a message that begins with the address, or NULL. */
static const char *
split_host(const char *text, struct address *a)
{
	const char *colon = strrchr(text, ':');
	const bool has_brackets = text[0] == '[';
	uint64_t port;

	if (strstr(text, "://") != NULL)
		return "is a URL: write host:port, without a scheme";
	if (colon == NULL)
		return "has no port: use host:port or /path";
	if (has_brackets ? colon[-1] != ']' : strchr(text, ':') != colon)
		return "must have the form [address]:port for IPv6";
	if (snprintf(a->host, sizeof(a->host), "%.*s",
		(int)(colon - text) - 2 * has_brackets,
		text + has_brackets) >= ADDRESS_TEXT_MAX)
		return "is too long";
	if (a->host[0] == '\0')
		return "has no host";
	if (units_u64(colon + 1, &port) < 0 || port > UINT16_MAX)
		return "must end with a port, a number up to 65535";
	a->port = (uint16_t)port;
	return NULL;
}

int
address_parse(const char *text, struct address *out, struct errtext *et)
{
	struct address a = {.path = address_path(text)};
	const char *fault = a.path == NULL    ? split_host(text, &a)
			    : *a.path == '\0' ? "has no path"
					      : NULL;

	if (fault != NULL)
		return errtext(et, -EINVAL, "'%s' %s", text, fault);
	if (a.path != NULL && strlen(a.path) > PATH_LEN_MAX)
		return errtext(et, -EINVAL,
		    "socket path '%s' is too long: limit %zu bytes", text,
		    PATH_LEN_MAX);
	*out = a;
	return 0;
}

bool
address_is_wildcard(const char *text)
{
	struct in6_addr ip = {};
	struct address a;

	return address_parse(text, &a, NULL) == 0 &&
	       (inet_pton(AF_INET, a.host, &ip) == 1 ||
		   inet_pton(AF_INET6, a.host, &ip) == 1) &&
	       IN6_IS_ADDR_UNSPECIFIED(&ip);
}

bool
address_replace_wildcard(
    char *text, size_t size, const void *peer, size_t peer_len)
{
	char other[ADDRESS_TEXT_MAX] = "";
	const char *port = strrchr(text, ':');
	struct address a = {};
	ptrdiff_t len;

	if (!address_is_wildcard(text))
		return true;
	if (peer_len > 0 && peer_len < sizeof(other))
		memcpy(other, peer, peer_len);
	if (address_parse(other, &a, NULL) < 0 || a.path != NULL)
		return false;
	len = strrchr(other, ':') - other;
	if ((size_t)len + strlen(port) >= size)
		return false;
	memmove(text + len, port, strlen(port) + 1);
	memcpy(text, other, (size_t)len);
	return true;
}

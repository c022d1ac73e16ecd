/*
 * sasl_messages.c - read the messages that clients send for the mechanisms
 * PLAIN and SCRAM.
 */
#include "raftd/kafka/login/sasl_messages.h"

#include "raftctl/lib/base/text/base64.h"

#define HEADER_LEN_MAX (5 + 3 * AUTH_NAME_MAX) /* n,a=NAME, with escapes */

/* Split the text at a separator.  Return false if there is none. */
static bool
take_until(struct mp_span *text, char separator, struct mp_span *part)
{
	const uint8_t *end =
	    text->len > 0 ? memchr(text->p, separator, text->len) : NULL;

	if (end == NULL)
		return false;
	*part = mp_span(text->p, (size_t)(end - text->p));
	*text = mp_span(end + 1, text->len - part->len - 1);
	return true;
}

bool
sasl_read_plain(struct mp_span message, struct sasl_plain *out)
{
	struct mp_span acts_for;

	if (!take_until(&message, '\0', &acts_for) ||
	    !take_until(&message, '\0', &out->user))
		return false;
	out->password = message;
	return out->user.len > 0 && out->user.len <= AUTH_NAME_MAX &&
	       message.len > 0 && password_is_valid(message) &&
	       (acts_for.len == 0 || mp_span_compare(acts_for, out->user) == 0);
}

/* Take the next attribute, which must have this name and a value. */
static bool
take_attribute(struct mp_span *text, char name, struct mp_span *value)
{
	struct mp_span all = *text;

	if (!take_until(text, ',', &all))
		text->len = 0;
	if (all.len < 3 || all.p[0] != (uint8_t)name || all.p[1] != '=')
		return false;
	*value = mp_span(all.p + 2, all.len - 2);
	return true;
}

/* Decode a name, in which "=2C" is a comma and "=3D" an equals sign. */
static bool
decode_name(struct mp_span name, struct scram_first *out)
{
	out->user_len = 0;
	for (size_t i = 0; i < name.len; i++) {
		uint8_t c = name.p[i];

		if (c == '=') {
			const struct mp_span code =
			    mp_span(name.p + i + 1, name.len - i > 2 ? 2 : 0);

			if (mp_span_eq(code, "2C"))
				c = ',';
			else if (!mp_span_eq(code, "3D"))
				return false;
			i += 2;
		}
		if (c == '\0' || out->user_len == sizeof(out->user))
			return false;
		out->user[out->user_len++] = c;
	}
	return true;
}

static bool
is_printable(struct mp_span text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.p[i] <= ' ' || text.p[i] > '~')
			return false;
	return true;
}

/* RFC 5802, 5.1: the attribute "m" must make the login fail. */
static bool
has_mandatory_extension(struct mp_span message)
{
	return memmem(message.p, message.len, ",m=", 3) != NULL;
}

/* Ignore the optional extensions after the nonce, as RFC 5802 demands. */
bool
scram_read_first(struct mp_span message, struct scram_first *out)
{
	struct mp_span rest = message, binding, acts_for, other, name;

	if (!take_until(&rest, ',', &binding) ||
	    !take_until(&rest, ',', &acts_for) ||
	    (!mp_span_eq(binding, "n") && !mp_span_eq(binding, "y")))
		return false;
	out->header = mp_span(message.p, message.len - rest.len);
	out->bare = rest;
	if (!take_attribute(&rest, 'n', &name) || !decode_name(name, out) ||
	    !take_attribute(&rest, 'r', &out->nonce) ||
	    !is_printable(out->nonce) || has_mandatory_extension(message))
		return false;
	return acts_for.len == 0 || (take_attribute(&acts_for, 'a', &other) &&
					mp_span_compare(other, name) == 0);
}

static bool
is_base64_of(struct mp_span text, struct mp_span header)
{
	char expected[BASE64_LEN(HEADER_LEN_MAX)];

	if (header.len > HEADER_LEN_MAX)
		return false;
	base64_encode(header.p, header.len, expected);
	return mp_span_compare(
		   text, mp_span(expected, BASE64_LEN(header.len))) == 0;
}

/*
 * Compare only the end of the nonce, as Kafka does.  Before version 2.6.1,
 * librdkafka puts its own nonce before it once more.
 */
bool
scram_read_final(struct mp_span message, struct mp_span header,
    struct mp_span nonce, struct scram_final *out)
{
	const uint8_t *last =
	    message.len > 0 ? memrchr(message.p, ',', message.len) : NULL;
	struct mp_span rest, binding, given, proof;

	if (last == NULL || has_mandatory_extension(message))
		return false;
	out->signed_part = mp_span(message.p, (size_t)(last - message.p));
	rest = mp_span(last + 1, message.len - out->signed_part.len - 1);
	if (!take_attribute(&rest, 'p', &proof) ||
	    BASE64_ROOM(proof.len) > sizeof(out->proof) ||
	    base64_decode((const char *)proof.p, proof.len, out->proof,
		&out->proof_len) < 0)
		return false;
	rest = out->signed_part;
	return take_attribute(&rest, 'c', &binding) &&
	       is_base64_of(binding, header) &&
	       take_attribute(&rest, 'r', &given) && given.len >= nonce.len &&
	       memcmp(given.p + given.len - nonce.len, nonce.p, nonce.len) == 0;
}

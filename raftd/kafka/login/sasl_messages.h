/*
 * sasl_messages.h - read the messages that clients send for the mechanisms
 * PLAIN (RFC 4616) and SCRAM (RFC 5802).
 *
 * The functions return false for an invalid message.  That includes a client
 * that wants to act for another user, or demands channel binding.
 *
 * Ownership: spans point into the message.
 */
#ifndef RAFTD_KAFKA_LOGIN_SASL_MESSAGES_H
#define RAFTD_KAFKA_LOGIN_SASL_MESSAGES_H

#include "raftctl/lib/users/password.h"

struct sasl_plain {
	struct mp_span user, password;
};

bool sasl_read_plain(struct mp_span message, struct sasl_plain *);

struct scram_first {
	struct mp_span header; /* the final message repeats it */
	struct mp_span bare;   /* the rest, which the proof covers */
	struct mp_span nonce;
	uint8_t user[AUTH_NAME_MAX];
	size_t user_len;
};

bool scram_read_first(struct mp_span message, struct scram_first *);

struct scram_final {
	struct mp_span signed_part; /* all before the proof */
	uint8_t proof[SCRAM_KEY_MAX + 5];
	size_t proof_len;
};

/* Check also that the message repeats the header and the server's nonce. */
bool scram_read_final(struct mp_span message, struct mp_span header,
    struct mp_span nonce, struct scram_final *);

#endif

/*
 * transfer.c - read and write the data of an established connection.
 *
 * OpenSSL reaches the socket through the two callbacks below.  They report each
 * error and the end of the input as "try again", and keep the real cause in the
 * connection.  A failure in one direction therefore leaves the other direction
 * usable, as with TCP.
 *
 * After the handshake, OpenSSL never has to repeat a write: the connection
 * keeps the bytes that the socket does not take.  OpenSSL would otherwise
 * finish a record at a time of its own choice, and fail if it must answer the
 * peer in the middle of a record.  Only transfer_writev() finishes a record
 * with data, and counts it in the same call.
 *
 * The records of a long write are collected in the same buffer, because a copy
 * is cheaper than a system call for each of them.
 */
#include <errno.h>
#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "raftctl/lib/tls/internal.h"

#define RECORD_LEN_MAX ((size_t)SSL3_RT_MAX_PLAIN_LENGTH)
/*
 * Only connections with a lower descriptor keep their buffers of 33 KiB while
 * they are idle.  All others allocate them for each message.
 */
#define KEEPING_FD_MAX 128
/*
 * Room for one record and the answers to hundreds of key updates, after the
 * listed records.  Writing fails if a peer asks for more without reading.
 */
#define UNLISTED_LEN_MAX (2 * RECORD_LEN_MAX)
#define BATCH_LEN (TLS_BATCH_MAX * (RECORD_LEN_MAX + 64)) /* with the headers */

_Static_assert(UNLISTED_LEN_MAX <= UINT16_MAX, "fits into rest_len");

/* ---- the socket ---------------------------------------------------------- */

static BIO_METHOD *socket_method;

/* Return the number of bytes that the socket has delivered. */
static size_t
receive_bytes(struct tls_conn *c, void *data, size_t room)
{
	ssize_t n;

	if (room == 0 || c->has_ended)
		return 0;
	n = recv(c->fd, data, room, 0);
	if (n > 0)
		return (size_t)n;
	if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
		c->has_ended = true;
		c->read_error = n == 0 ? 0 : errno;
	}
	return 0;
}

/* After the handshake, only transfer_read() reads from the socket. */
static int
receive_cb(BIO *bio, char *data, size_t room, size_t *len)
{
	struct tls_conn *c = BIO_get_data(bio);

	*len = 0;
	if (!c->is_open) {
		*len = receive_bytes(c, data, room);
	} else if (c->input_len > 0) {
		*len = room < c->input_len ? room : c->input_len;
		memcpy(data, c->input, *len);
		c->input += *len;
		c->input_len -= *len;
	}
	BIO_clear_retry_flags(bio);
	if (*len == 0)
		BIO_set_retry_read(bio);
	return *len > 0;
}

/* Return the number of bytes that the socket has taken. */
static size_t
send_bytes(struct tls_conn *c, const void *data, size_t len, bool has_more)
{
	ssize_t n;

	if (c->write_error != 0)
		return 0;
	n = send(c->fd, data, len, MSG_NOSIGNAL | (has_more ? MSG_MORE : 0));
	if (n < 0 && errno != EAGAIN && errno != EINTR)
		c->write_error = errno;
	return n < 0 ? 0 : (size_t)n;
}

/* Remove the records that `sent` bytes finish, and return their data length. */
static size_t
count_sent(struct tls_conn *c, size_t sent)
{
	size_t total = 0;
	unsigned n;

	for (n = 0; n < c->records && c->record[n].rest_len <= sent; n++) {
		sent -= c->record[n].rest_len;
		total += c->record[n].data_len;
	}
	c->records -= n;
	memmove(c->record, c->record + n, c->records * sizeof(*c->record));
	if (c->records > 0)
		c->record[0].rest_len -= (uint16_t)sent;
	return total;
}

static bool
resize_unsent(struct tls_conn *c, size_t cap)
{
	uint8_t *all = realloc(c->unsent, cap);

	if (all == NULL)
		return false;
	c->unsent = all;
	c->unsent_cap = cap;
	return true;
}

/* Return the length of the data in the records that are now complete. */
static size_t
send_unsent(struct tls_conn *c, bool has_more)
{
	const size_t n = send_bytes(c, c->unsent, c->unsent_len, has_more);

	c->unsent_len -= n;
	if (c->unsent_len == 0) {
		free(c->unsent);
		c->unsent = NULL;
		c->unsent_cap = 0;
	} else if (n > 0) {
		memmove(c->unsent, c->unsent + n, c->unsent_len);
	}
	/* The peer may stall, and no limit of output counts unused room. */
	if (c->unsent_len < c->unsent_cap)
		(void)resize_unsent(c, c->unsent_len);
	return count_sent(c, n);
}

/* Return the number of unsent bytes after the listed records. */
static size_t
count_unlisted(const struct tls_conn *c)
{
	size_t len = c->unsent_len;

	for (unsigned i = 0; i < c->records; i++)
		len -= c->record[i].rest_len;
	return len;
}

static bool
reserve_unsent(struct tls_conn *c, size_t cap)
{
	if (cap <= c->unsent_cap)
		return true;
	if (c->is_batching && cap < BATCH_LEN)
		cap = BATCH_LEN;
	return resize_unsent(c, cap);
}

static void
keep_unsent(struct tls_conn *c, const char *data, size_t len)
{
	if (len > UNLISTED_LEN_MAX - count_unlisted(c) ||
	    !reserve_unsent(c, c->unsent_len + len)) {
		c->write_error = ENOBUFS;
		return;
	}
	memcpy(c->unsent + c->unsent_len, data, len);
	c->unsent_len += len;
}

static int
send_cb(BIO *bio, const char *data, size_t len, size_t *taken)
{
	struct tls_conn *c = BIO_get_data(bio);
	size_t sent = 0;

	if (c->unsent_len > 0 && c->records == 0)
		(void)send_unsent(c, false);
	if (c->unsent_len == 0 && !c->is_batching)
		sent = send_bytes(c, data, len, false);
	if (sent < len && c->is_open) {
		if (c->write_error == 0)
			keep_unsent(c, data + sent, len - sent);
		sent = len;
	}
	BIO_clear_retry_flags(bio);
	if (sent == 0)
		BIO_set_retry_write(bio);
	*taken = sent;
	return sent > 0;
}

static long
control_cb(BIO *bio, int command, long number, void *pointer)
{
	(void)bio;
	(void)number;
	(void)pointer;
	return command == BIO_CTRL_FLUSH;
}

static void
create_socket_method(void)
{
	socket_method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "raftkit");
	if (socket_method == NULL)
		return;
	(void)BIO_meth_set_read_ex(socket_method, receive_cb);
	(void)BIO_meth_set_write_ex(socket_method, send_cb);
	(void)BIO_meth_set_ctrl(socket_method, control_cb);
}

bool
transfer_init(struct tls_conn *c)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	BIO *bio;

	(void)pthread_once(&once, create_socket_method);
	bio = socket_method != NULL ? BIO_new(socket_method) : NULL;
	if (bio == NULL)
		return false;
	BIO_set_data(bio, c);
	SSL_set_bio(c->ssl, bio, bio);
	if (c->fd >= KEEPING_FD_MAX)
		(void)SSL_set_mode(c->ssl, SSL_MODE_RELEASE_BUFFERS);
	return true;
}

void
transfer_begin(struct tls_conn *c)
{
	const unsigned code =
	    SSL_SESSION_get_max_fragment_length(SSL_get0_session(c->ssl));

	/* RFC 6066, 4: a client can ask for shorter records.  OpenSSL must not
	 * split our records, because a part would arrive without its count. */
	c->record_len_max = code >= TLSEXT_max_fragment_length_512 &&
				    code <= TLSEXT_max_fragment_length_4096
				? (size_t)256 << code
				: RECORD_LEN_MAX;
}

static ssize_t
fail(int error)
{
	errno = error;
	return -1;
}

/* Prepare for SSL_get_error().  The test is much faster than the clearing. */
static void
clear_errors(void)
{
	if (ERR_peek_error() != 0)
		ERR_clear_error();
}

/* ---- reading ------------------------------------------------------------- */

bool
transfer_explain_alert(struct tls_conn *c, unsigned long e)
{
	int alert = ERR_GET_REASON(e) - SSL_AD_REASON_OFFSET;
	const char *text = ERR_reason_error_string(e);

	if (ERR_GET_LIB(e) != ERR_LIB_SSL ||
	    ((alert < SSL3_AD_HANDSHAKE_FAILURE ||
		 alert > TLS1_AD_ACCESS_DENIED) &&
		alert != TLS13_AD_CERTIFICATE_REQUIRED))
		return false;
	(void)snprintf(c->refusal, sizeof(c->refusal), "%s%s",
	    text != NULL ? text : "TLS alert",
	    alert == SSL3_AD_HANDSHAKE_FAILURE
		? ""
		: ": the other side refuses our certificate");
	return true;
}

/* Find out why SSL_read_ex() has returned no data. */
static void
check_read_failure(struct tls_conn *c)
{
	int error = SSL_get_error(c->ssl, 0);

	if (error == SSL_ERROR_WANT_READ)
		return;
	c->has_ended = true;
	if (error == SSL_ERROR_ZERO_RETURN)
		return;
	c->is_broken = true;
	c->read_error = EPROTO;
	/* In TLS 1.3, a refusal arrives after the handshake is complete on our
	 * side, but before the peer has read any data (RFC 8446, 6.2). */
	if (!c->has_received)
		(void)transfer_explain_alert(c, ERR_peek_last_error());
	ERR_clear_error();
}

/*
 * Decrypt every complete record, because no event would announce one that stays
 * in OpenSSL.
 *
 * One recv(2) puts the encrypted input into the caller's buffer, after a gap
 * for the record that the last call has begun.  A record is longer than its
 * data, so the data never reaches the remaining input.  OpenSSL's read-ahead
 * would need a large buffer per connection, and move it after each record.
 */
ssize_t
transfer_read(struct tls_conn *c, void *data, size_t room)
{
	uint8_t *const start = data;
	size_t total = 0, len;

	if (!c->is_open)
		return fail(ENOTCONN);
	if (__atomic_load_n(&c->is_revoked, __ATOMIC_SEQ_CST))
		return fail(EKEYREVOKED);
	if (room < TLS_ROOM_MIN)
		return fail(ENOBUFS);
	clear_errors();
	c->input = start + RECORD_LEN_MAX;
	c->input_len = receive_bytes(c, c->input, room - RECORD_LEN_MAX);
	while (!c->has_ended && (c->input_len > 0 || SSL_has_pending(c->ssl))) {
		const size_t gap = (size_t)(c->input - start) - total;

		if (SSL_read_ex(c->ssl, start + total, gap, &len) != 1) {
			check_read_failure(c);
			break;
		}
		total += len;
		c->has_received = true;
	}
	c->input_len = 0;
	if (total == 0 && !c->has_ended)
		return fail(EAGAIN);
	if (total == 0)
		return c->read_error != 0 ? fail(c->read_error) : 0;
	/* The peer can end TLS and leave the socket open.  Make the socket
	 * readable, so that the caller comes back for the end. */
	if (c->has_ended)
		(void)shutdown(c->fd, SHUT_RD);
	return (ssize_t)total;
}

/* ---- writing ------------------------------------------------------------- */

/* The part of a vector that is not in a record yet. */
struct pieces {
	const struct iovec *at, *end;
	size_t offset; /* in *at */
};

/* Take up to `room` bytes from the first piece, and return their number. */
static size_t
take_bytes(struct pieces *p, size_t room, const uint8_t **data)
{
	size_t len = p->at->iov_len - p->offset;

	if (len > room)
		len = room;
	*data = (const uint8_t *)p->at->iov_base + p->offset;
	p->offset += len;
	while (p->at < p->end && p->offset == p->at->iov_len) {
		p->at++;
		p->offset = 0;
	}
	return len;
}

/*
 * Take the data for one record, and return its length.  Short pieces are joined
 * in `joined`, because each record has a fixed cost.
 */
static size_t
take_record(struct pieces *p, size_t room, uint8_t joined[RECORD_LEN_MAX],
    const uint8_t **data)
{
	size_t len = take_bytes(p, room, data), more;

	if (len == room || p->at == p->end)
		return len;
	memcpy(joined, *data, len);
	while (len < room && p->at < p->end) {
		more = take_bytes(p, room - len, data);
		memcpy(joined + len, *data, more);
		len += more;
	}
	*data = joined;
	return len;
}

/*
 * Continue the records that the last call has left unfinished, and skip their
 * data in the vector.  Return the length of the data in the finished records.
 */
static size_t
finish_records(struct tls_conn *c, struct pieces *p)
{
	const uint8_t *data;
	size_t len = 0;

	for (unsigned i = 0; i < c->records; i++)
		len += c->record[i].data_len;
	while (len > 0 && p->at < p->end)
		len -= take_bytes(p, len, &data);
	if (len > 0) {
		c->write_error = EINVAL;
		return 0;
	}
	return send_unsent(c, p->at < p->end);
}

/*
 * Encrypt and send up to TLS_BATCH_MAX records.  Return the length of the data
 * in the finished records.  A single record is sent without a copy.
 */
static size_t
write_records(struct tls_conn *c, struct pieces *p)
{
	uint8_t joined[RECORD_LEN_MAX];
	const uint8_t *data;
	size_t len;

	while (p->at < p->end && c->records < TLS_BATCH_MAX) {
		len = take_record(p, c->record_len_max, joined, &data);
		c->is_batching = p->at < p->end;
		if (SSL_write_ex(c->ssl, data, len, &len) != 1) {
			c->write_error = EPIPE;
			ERR_clear_error();
		}
		c->is_batching = false;
		if (c->write_error != 0)
			return 0;
		if (c->unsent_len == 0)
			return len;
		c->record[c->records] = (struct unsent_record){
		    (uint16_t)count_unlisted(c), (uint16_t)len};
		c->records++;
	}
	return send_unsent(c, p->at < p->end);
}

/* Count only whole records, because the peer cannot decrypt a part of one. */
ssize_t
transfer_writev(struct tls_conn *c, const struct iovec *piece, int count)
{
	struct pieces p = {piece, piece + count, 0};
	size_t total;

	if (!c->is_open)
		return fail(ENOTCONN);
	if (__atomic_load_n(&c->is_revoked, __ATOMIC_SEQ_CST))
		return fail(EKEYREVOKED);
	if (c->is_broken)
		return fail(EPIPE);
	total = c->records > 0 ? finish_records(c, &p) : 0;
	while (p.at < p.end && c->write_error == 0 && c->records == 0)
		total += write_records(c, &p);
	if (total > 0)
		return (ssize_t)total;
	return fail(c->write_error != 0 ? c->write_error : EAGAIN);
}

bool
transfer_end_output(struct tls_conn *c)
{
	if (!c->is_open)
		return false;
	if (!c->is_broken && c->write_error == 0 && SSL_shutdown(c->ssl) < 0)
		ERR_clear_error();
	c->write_error = EPIPE;
	return shutdown(c->fd, SHUT_WR) == 0;
}

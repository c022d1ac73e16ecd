/*
 * http2_client.c - a client of HTTP/2 that can send malformed requests.
 */
#include "tests/common/http2_client.h"

#include <check.h>
#include <nghttp2/nghttp2.h>
#include <string.h>
#include <unistd.h>

#define FRAME_HEAD_LEN 9

static uint8_t stream = 1;

void
http2_use_stream(unsigned id)
{
	ck_assert_uint_le(id, UINT8_MAX);
	stream = (uint8_t)id;
}

static void
send_frame(int fd, uint8_t type, uint8_t flags, struct mp_span payload)
{
	const uint8_t head[FRAME_HEAD_LEN] = {0, (uint8_t)(payload.len >> 8),
	    (uint8_t)payload.len, type, flags, 0, 0, 0,
	    type != NGHTTP2_SETTINGS ? stream : 0};

	ck_assert_int_eq(write(fd, head, sizeof(head)), sizeof(head));
	ck_assert_int_eq(write(fd, payload.p, payload.len), payload.len);
}

void
http2_send_head(int fd, const char *const *fields, bool is_last)
{
	struct mp_buf b = {0};

	/* RFC 7541, 6.2.2: literal names and values */
	for (size_t i = 0; fields[i] != NULL; i++) {
		const uint8_t len = (uint8_t)strlen(fields[i]);

		mp_put_raw(&b, "", i % 2 == 0);
		mp_put_raw(&b, &len, 1);
		mp_put_raw(&b, fields[i], len);
	}
	if (stream == 1) {
		ck_assert_int_eq(
		    write(fd, NGHTTP2_CLIENT_MAGIC, NGHTTP2_CLIENT_MAGIC_LEN),
		    NGHTTP2_CLIENT_MAGIC_LEN);
		send_frame(fd, NGHTTP2_SETTINGS, 0, mp_span("", 0));
	}
	send_frame(fd, NGHTTP2_HEADERS,
	    NGHTTP2_FLAG_END_HEADERS | (is_last ? NGHTTP2_FLAG_END_STREAM : 0),
	    mp_span(b.data, b.len));
	mp_buf_release(&b);
}

void
http2_send_data(int fd, struct mp_span data, bool is_last)
{
	send_frame(
	    fd, NGHTTP2_DATA, is_last ? NGHTTP2_FLAG_END_STREAM : 0, data);
}

void
http2_cancel(int fd)
{
	const uint8_t code[] = {0, 0, 0, NGHTTP2_CANCEL};

	send_frame(fd, NGHTTP2_RST_STREAM, 0, mp_span(code, sizeof(code)));
}

static void
put_fields(nghttp2_hd_inflater *inflater, const uint8_t *p, size_t len,
    struct mp_buf *text)
{
	int flags = 0;
	nghttp2_nv nv;

	while ((flags & NGHTTP2_HD_INFLATE_FINAL) == 0) {
		const ssize_t n =
		    nghttp2_hd_inflate_hd2(inflater, &nv, &flags, p, len, 1);

		ck_assert_int_ge(n, 0);
		p += n;
		len -= (size_t)n;
		if (flags & NGHTTP2_HD_INFLATE_EMIT)
			mp_put_fmt(text, "%s: %s\n", nv.name, nv.value);
	}
	(void)nghttp2_hd_inflate_end_headers(inflater);
}

const char *
http2_read_response(int fd)
{
	static struct mp_buf text;
	nghttp2_hd_inflater *inflater;
	uint8_t head[FRAME_HEAD_LEN], payload[1024];

	mp_buf_reset(&text);
	ck_assert_int_eq(nghttp2_hd_inflate_new(&inflater), 0);
	while (read(fd, head, sizeof(head)) == sizeof(head)) {
		const size_t len = (size_t)head[1] << 8 | head[2];

		ck_assert_uint_le(len, sizeof(payload));
		ck_assert_int_eq(read(fd, payload, len), len);
		if (head[3] == NGHTTP2_HEADERS)
			put_fields(inflater, payload, len, &text);
		for (size_t i = 0; head[3] == NGHTTP2_DATA && i < len; i++)
			mp_put_fmt(&text, "%02x", payload[i]);
	}
	nghttp2_hd_inflate_del(inflater);
	mp_put_raw(&text, "", 1);
	return (const char *)text.data;
}

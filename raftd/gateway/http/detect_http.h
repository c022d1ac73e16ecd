/*
 * detect_http.h - detect HTTP/1.1 or HTTP/2 by the first bytes of a connection.
 */
#ifndef RAFTD_GATEWAY_HTTP_DETECT_HTTP_H
#define RAFTD_GATEWAY_HTTP_DETECT_HTTP_H

#include "raftd/gateway_common/connection.h"

/*
 * Protocols of connections.  first_protocol detects which of the other
 * protocols a client uses.
 */
extern const struct conn_protocol first_protocol, http1_protocol,
    http2_protocol;

#endif

/*
 * fuzz_pb.c - parse arbitrary bytes as messages of etcd's API, in protobuf or
 * JSON.
 *
 * The first byte selects the message type and the format.  Valid JSON must
 * produce a valid protobuf message, and a conversion to JSON and back must not
 * change it.  Each valid protobuf message can be converted to JSON.
 */
#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/gateway/grpc/etcd_auth_messages.h"
#include "raftd/gateway/grpc/etcd_messages.h"
#include "raftd/gateway/grpc/pbjson.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct pb_schema *const schemas[] = {&etcd_range_request,
    &etcd_put_request, &etcd_txn_request, &etcd_watch_request,
    &etcd_grant_request, &etcd_txn_response, &etcd_watch_response,
    &etcd_status_response, &etcd_lock_request, &etcd_campaign_response,
    &etcd_proclaim_request, &etcd_leader_response, &etcd_authenticate_request,
    &etcd_user_add_request, &etcd_role_grant_request, &etcd_role_revoke_request,
    &etcd_permissions_response};
#define SCHEMAS (sizeof(schemas) / sizeof(schemas[0]))

static void
check_round_trip(const char *json, size_t size, const struct pb_schema *schema)
{
	struct mp_buf first, text, second;
	struct errtext et;

	mp_buf_init(&first);
	mp_buf_init(&text);
	mp_buf_init(&second);
	if (pbjson_read(json, size, schema, &first, &et) == 0) {
		assert(pb_check(mp_span(first.data, first.len), schema) == 0);
		pbjson_write(
		    pb_of(mp_span(first.data, first.len)), schema, &text);
		assert(pbjson_read((const char *)text.data, text.len, schema,
			   &second, &et) == 0);
		assert(first.len == second.len &&
		       (first.len == 0 ||
			   memcmp(first.data, second.data, first.len) == 0));
	}
	mp_buf_release(&first);
	mp_buf_release(&text);
	mp_buf_release(&second);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct pb_schema *schema;
	struct mp_buf text;
	uint8_t *copy;

	if (size == 0)
		return 0;
	schema = schemas[data[0] / 2 % SCHEMAS];
	/* Allocate the exact size, so that a sanitizer detects reads after the
	 * end. */
	copy = malloc(size);
	assert(copy != NULL);
	memcpy(copy, data + 1, size - 1);
	if (data[0] % 2 == 0) {
		check_round_trip((const char *)copy, size - 1, schema);
	} else if (pb_check(mp_span(copy, size - 1), schema) == 0) {
		mp_buf_init(&text);
		pbjson_write(pb_of(mp_span(copy, size - 1)), schema, &text);
		assert(text.len >= 2);
		mp_buf_release(&text);
	}
	free(copy);
	return 0;
}

/*
 * acl_requests.c - refuse DescribeAcls, CreateAcls and DeleteAcls.
 *
 * Each server has its own file of rights, so Kafka's ACLs do not fit.  The
 * response is that of a broker without an authorizer.  Tools handle that error,
 * but fail if the requests are missing.
 */
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"

/* two types, three strings, and the operation */
#define ACL_LEN_MIN (1 + 3 * 2 + 1 + 1)

/* Skip an ACL or a filter, which have the same fields. */
static void
skip_acl_fields(struct request *r)
{
	(void)kt_i8(&r->reader); /* resource */
	(void)field_text(r);
	if (r->version >= 1)
		(void)kt_i8(&r->reader); /* type of the pattern */
	(void)field_text(r);		 /* principal and host */
	(void)field_text(r);
	(void)kt_i16(&r->reader); /* operation and permission */
}

static void
skip_listed_acl(struct request *r, struct part *p)
{
	(void)p;
	skip_acl_fields(r);
	field_end(r);
}

static void
put_refusal(struct request *r, bool has_list)
{
	kt_put_i16(&r->out, KAFKA_SECURITY_DISABLED);
	field_put_str(
	    r, &r->out, "ACLs are not supported: see raftd.access(5)");
	if (has_list)
		field_put_count(r, &r->out, 0);
	field_put_end(r, &r->out);
}

static void
describe_acls_start(struct request *r)
{
	skip_acl_fields(r);
	if (!field_end_request(r))
		return;
	request_put_throttle_time(r, 0);
	put_refusal(r, true);
	request_respond(r);
}

static void
refuse_each(struct request *r, bool has_list)
{
	if (!request_read_list(r, ACL_LEN_MIN, skip_listed_acl) ||
	    !field_end_request(r))
		return;
	request_put_throttle_time(r, 0);
	field_put_count(r, &r->out, r->parts);
	for (uint32_t i = 0; i < r->parts; i++)
		put_refusal(r, has_list);
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
create_acls_start(struct request *r)
{
	refuse_each(r, false);
}

static void
delete_acls_start(struct request *r)
{
	refuse_each(r, true);
}

const struct api_handler describe_acls_handler = {
    .start = describe_acls_start,
};

const struct api_handler create_acls_handler = {
    .start = create_acls_start,
};

const struct api_handler delete_acls_handler = {
    .start = delete_acls_start,
};

/*
 * found_cluster.c - found a cluster with empty directories: the method `init`.
 */
#include "raftd/host/dispatch/found_cluster.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/lib/base/text/hex.h"
#include "raftd/host/base/join_list.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/requests/requests.h"
#define XXH_INLINE_ALL
#include <xxhash.h>

#define ULL(n) ((unsigned long long)(n))
#define HEX_ID_LEN ((size_t)2 * IDENTITY_ID_LEN)
/* A member that is refused connects four times per election timeout. */
#define ASKED_ELECTIONS 10
#define LISTEN_NS (1000 * MS_NS)
#define REFUSE(e, ...) \
	wire_fail(e, WIRE_CONDITION, WIRE_REASON_NONE, __VA_ARGS__)

struct founders {
	struct config_entry first;
	uint8_t uuid[HOST_MEMBERS_MAX][IDENTITY_ID_LEN];
	uint8_t cluster[IDENTITY_ID_LEN];
	bool is_dry_run;
};

static bool
has_address(const struct config_entry *e, const char *address)
{
	for (uint32_t i = 0; i < e->config.count; i++)
		if (strcmp(e->address[i], address) == 0)
			return true;
	return false;
}

/* Append the next founder.  Return false if it is invalid or out of order. */
static bool
read_founder(struct mp_cur *c, struct founders *f)
{
	struct raft_config *config = &f->first.config;
	const uint32_t at = config->count;
	struct mp_span address, uuid;
	struct mp_map m;
	uint64_t id;

	if (mp_read_mapping(c, &m) < 0 || mp_get_u64(&m, "id", &id) < 0 ||
	    mp_get_bytes(&m, "address", &address, HOST_ADDR_MAX - 1) < 0 ||
	    mp_get_bytes(&m, "uuid", &uuid, HEX_ID_LEN) < 0 ||
	    uuid.len != HEX_ID_LEN ||
	    !hex_decode((const char *)uuid.p, IDENTITY_ID_LEN, f->uuid[at]))
		return false;
	memcpy(f->first.address[at], address.p, address.len);
	if (id <= (at > 0 ? config->member[at - 1].id : 0) || id > INT64_MAX ||
	    strlen(f->first.address[at]) != address.len ||
	    has_address(&f->first, f->first.address[at]))
		return false;
	config->member[at].id = id;
	config->member[at].voter = RAFT_VOTER_NEW;
	config->count++;
	return true;
}

static bool
read_params(struct mp_span params, struct founders *f)
{
	struct mp_cur c = mp_cur_span(params);
	uint32_t count, founders;
	struct mp_map options;

	if (mp_read_array(&c, &count) < 0 || count < 1 || count > 2 ||
	    mp_read_array(&c, &founders) < 0 || founders == 0 ||
	    founders > HOST_MEMBERS_MAX)
		return false;
	for (uint32_t i = 0; i < founders; i++)
		if (!read_founder(&c, f))
			return false;
	return count == 1 ||
	       (mp_read_mapping(&c, &options) == 0 &&
		   mp_opt_bool(&options, "dry_run", &f->is_dry_run) == 0);
}

/* Compute the cluster ID from entry 1 and the directories. */
static void
set_cluster_id(struct founders *f, const struct mp_buf *entry)
{
	XXH128_canonical_t out;

	XXH128_canonicalFromHash(
	    &out, XXH3_128bits_withSeed(f->uuid,
		      (size_t)f->first.config.count * IDENTITY_ID_LEN,
		      XXH3_64bits(entry->data, entry->len)));
	memcpy(f->cluster, out.digest, IDENTITY_ID_LEN);
}

/* An address in `join` matches one founder, even if it resolves to more. */
static enum wire_status
check_join_list(const struct host *h, const struct config_entry *first,
    struct wire_error *e)
{
	bool is_listed[HOST_MEMBERS_MAX] = {false}, is_resolving = false;

	for (unsigned i = 0; i < h->opt.join_count; i++) {
		const int at = join_find_address(
		    h, first->address, first->config.count, h->opt.join[i]);

		if (at == -ENOENT)
			return REFUSE(e,
			    "server %llu has %s in 'join', but no endpoint "
			    "leads to a server with that peer address: 'init' "
			    "needs all servers",
			    ULL(h->opt.id), h->opt.join[i]);
		if (at >= 0)
			is_listed[at] = true;
		is_resolving |= at < 0;
	}
	if (is_resolving)
		return wire_fail(e, WIRE_BUSY, WIRE_REASON_NONE,
		    "server %llu is still resolving the names for 'join'",
		    ULL(h->opt.id));
	for (uint32_t i = 0; i < first->config.count; i++)
		if (first->config.member[i].id != h->opt.id && !is_listed[i])
			return REFUSE(e,
			    "server %llu lacks %s, the peer address of server "
			    "%llu, in 'join'",
			    ULL(h->opt.id), first->address[i],
			    ULL(first->config.member[i].id));
	return WIRE_OK;
}

/* Return a time within which each member connects at least once. */
static uint64_t
get_listen_ns(const struct host *h)
{
	return MAX(MIN(h->opt.election_ns, LISTEN_NS), h->opt.election_ns / 3);
}

/* Check that no cluster has this server as a member. */
static enum wire_status
check_unclaimed(const struct host *h, struct wire_error *e)
{
	const struct members_state *s = &h->members;

	if (s->asked_by != 0 &&
	    h->now.mono_ns - s->asked_ns < ASKED_ELECTIONS * h->opt.election_ns)
		return REFUSE(e,
		    "server %llu already belongs to the cluster of server "
		    "%llu, which keeps connecting: put that server's peer "
		    "address into 'join', and restart server %llu",
		    ULL(h->opt.id), ULL(s->asked_by), ULL(h->opt.id));
	/* A server whose name was being resolved can be another founder. */
	if (h->now.mono_ns - MAX(h->started_ns, s->asked_ns) < get_listen_ns(h))
		return wire_fail(e, WIRE_BUSY, WIRE_REASON_NONE,
		    "server %llu still waits for members of an existing "
		    "cluster",
		    ULL(h->opt.id));
	return WIRE_OK;
}

static enum wire_status
check_founders(
    const struct host *h, const struct founders *f, struct wire_error *e)
{
	const int at = config_find_member(&f->first, h->opt.id);
	const bool is_bound = !hello_is_unbound(h->identity.cluster);
	enum wire_status status;

	if (is_bound &&
	    memcmp(h->identity.cluster, f->cluster, IDENTITY_ID_LEN) != 0)
		return REFUSE(e,
		    "server %llu already belongs to a cluster; an empty member "
		    "needs no 'init', and a new server needs 'raftctl add'",
		    ULL(h->opt.id));
	if (at < 0 ||
	    memcmp(f->uuid[at], h->identity.uuid, IDENTITY_ID_LEN) != 0)
		return REFUSE(e,
		    "the request is for another data directory than that of "
		    "server %llu",
		    ULL(h->opt.id));
	if (is_bound)
		return WIRE_OK;
	if (strcmp(f->first.address[at], h->opt.address) != 0)
		return REFUSE(e, "server %llu has the peer address %s",
		    ULL(h->opt.id), h->opt.address);
	status = check_join_list(h, &f->first, e);
	return status == WIRE_OK ? check_unclaimed(h, e) : status;
}

/* Return true if this server has no entry, and has seen no election. */
static bool
is_untouched(const struct host *h)
{
	return h->log.last == 0 && h->hard.term <= BOOT_TERM &&
	       !h->identity.forgetful && !h->group.is_founding;
}

/*
 * Make this server a founder.  The core learns nothing of these records, so the
 * host ignores its peers until the restart.
 */
static void
become_founder(
    struct host *h, const struct founders *f, const struct mp_buf *entry)
{
	struct identity id = h->identity;
	struct record r = {.kind = RECORD_CONFIG,
	    .index = 1,
	    .term = BOOT_TERM,
	    .payload = entry->data,
	    .len = (uint32_t)entry->len};

	memcpy(id.cluster, f->cluster, IDENTITY_ID_LEN);
	id.joining = false;
	host_save_identity(h, &id);
	if (h->broken)
		return;
	records_put_number(h, RECORD_STATE, BOOT_TERM, 0);
	records_write(h, &r);
	records_put_number(h, RECORD_COMMIT, 0, 1);
	h->group.is_founding = true;
	host_log(
	    h, HOST_INFO, "event=founded members=%u", f->first.config.count);
}

static enum wire_status
execute(struct host *h, struct mp_span params, struct founders *f,
    struct wire_error *e)
{
	enum wire_status status;
	struct mp_buf entry;

	if (h->group_id != HOST_GROUP_DEFAULT)
		return wire_fail(e, WIRE_USAGE, WIRE_REASON_NONE,
		    "only group 1 can found a cluster");
	if (!read_params(params, f))
		return wire_fail(e, WIRE_USAGE, WIRE_REASON_NONE,
		    "expected 1 to %d servers with ascending IDs, different "
		    "peer addresses, and the uuids of their directories",
		    HOST_MEMBERS_MAX);
	mp_buf_init(&entry);
	config_put(&entry, &f->first);
	if (entry.failed) {
		status =
		    wire_fail(e, WIRE_BUSY, WIRE_REASON_NONE, "out of memory");
	} else {
		set_cluster_id(f, &entry);
		status = check_founders(h, f, e);
	}
	if (status == WIRE_OK && !f->is_dry_run && is_untouched(h))
		become_founder(h, f, &entry);
	mp_buf_release(&entry);
	if (status == WIRE_OK && h->broken)
		return wire_fail(e, WIRE_UNKNOWN, WIRE_REASON_NONE,
		    "server %llu cannot write to its disk", ULL(h->opt.id));
	return status;
}

void
found_request(struct host *h, struct request *r)
{
	struct founders f = {.is_dry_run = false};
	char hex[HEX_ID_LEN + 1];
	struct wire_error e;
	struct mp_buf *b;

	if (execute(h, r->params, &f, &e) != WIRE_OK) {
		answer_failed(h, r, &e);
		return;
	}
	b = answer_begin(h);
	mp_put_map(b, 2);
	mp_put_kv_str(
	    b, "cluster", hex_encode(f.cluster, IDENTITY_ID_LEN, hex));
	mp_put_kv_bool(b, "started", h->log.last > 1);
	answer_ok(h, r);
}

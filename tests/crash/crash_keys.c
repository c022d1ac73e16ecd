/*
 * crash_keys.c - test a server of a key-value group with a crash at each
 * operation.
 *
 * Large values make the log busy, so that its segments are only allocated.
 * Small and large values then go into such segments, also after a restart.
 * After each crash, the server starts without damage, has all acknowledged
 * values, and accepts a new one.  Smaller syncs must still get zeroes.
 */
#include "tests/crash/memserver.h"

#define KEYS 14
#define LARGE_LEN (WAL_LARGE_SYNC_LEN * 5 / 4)
#define MEDIUM_LEN (100 * 400) /* of a sync with 100 small puts */
#define VARIANTS 4

static size_t acknowledged_at[KEYS]; /* number of disk operations */

static _Noreturn void
fail(size_t at, const char *why)
{
	fprintf(stderr, "crash_keys: op %zu: %s\n", at, why);
	exit(1);
}

static const char *
key_of(unsigned i)
{
	static char key[16];

	(void)snprintf(key, sizeof(key), "key%u", i);
	return key;
}

static const char *
value_of(unsigned i)
{
	static char value[LARGE_LEN + 1];
	const size_t len = i % (KEYS / 2) < 5 ? LARGE_LEN : 100;

	memset(value, 'A' + (int)i, len);
	value[len] = '\0';
	return value;
}

static void
open_server(struct server *s, struct memdisk *m, size_t at)
{
	struct errtext et = {""};

	if (server_open(s, m, &et) != 0)
		fail(at, et.text);
	if (!becomes_leader(s))
		fail(at, "no leader");
}

static void
check_medium_syncs_get_zeroes(void)
{
	struct memdisk *m = mem_new();
	struct server s;

	open_server(&s, m, 0);
	for (unsigned i = 0; i < KEYS; i++)
		if (!call(&s, "put", key_of(i),
			value_of(0) + LARGE_LEN - MEDIUM_LEN))
			fail(m->ops, "a put failed");
	server_close(&s);
	if (m->bytes_allocated > 0)
		fail(m->ops, "medium syncs got a segment without zeroes");
	mem_free(m);
}

static void
run_workload(struct memdisk *m)
{
	struct server s;

	open_server(&s, m, 0);
	for (unsigned i = 0; i < KEYS; i++) {
		if (i == KEYS / 2) {
			server_close(&s);
			open_server(&s, m, m->ops);
		}
		if (!call(&s, "put", key_of(i), value_of(i)))
			fail(m->ops, "a put failed");
		acknowledged_at[i] = m->ops;
	}
	server_close(&s);
	if (m->bytes_allocated < 3 * WAL_SEGMENT_SIZE_MIN)
		fail(m->ops, "too few segments were allocated");
}

static void
check(struct memdisk *m, size_t at)
{
	struct server s;

	open_server(&s, m, at);
	for (unsigned i = 0; i < KEYS && acknowledged_at[i] <= at; i++) {
		const char *value = value_of(i);

		if (!call(&s, "get", key_of(i), NULL) ||
		    memmem(s.reply.data, s.reply.len, value, strlen(value)) ==
			NULL)
			fail(at, "an acknowledged value is missing");
	}
	if (!call(&s, "put", "new", "value"))
		fail(at, "a new value is refused");
	server_close(&s);
}

int
main(void)
{
	struct memdisk *m = mem_new(), *crash;
	struct mem_world world;
	unsigned states = 0;

	check_medium_syncs_get_zeroes();
	m->recording = true;
	run_workload(m);
	mem_world_init(&world, m);
	while (world.at < m->ops) {
		mem_world_step(&world);
		if (world.at < acknowledged_at[0])
			continue;
		/* The share of surviving changes varies from none to all. */
		for (unsigned v = 0; v <= VARIANTS; v += MEM_CASES(1, 3)) {
			crash = mem_world_crash(
			    &world, world.at + v, v * 256 / VARIANTS);
			check(crash, world.at);
			mem_free(crash);
			states++;
		}
	}
	printf("crash_keys: %u crash states, all recovered\n", states);
	mem_world_release(&world);
	mem_free(m);
	return 0;
}

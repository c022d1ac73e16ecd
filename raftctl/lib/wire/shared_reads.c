/*
 * shared_reads.c - memory in which raftd passes records to its Kafka gateway.
 *
 * Two copies remain: from the kernel's cache, and into the socket.  Both ways
 * to avoid the second were measured and rejected.  After sendfile(2) from a
 * buffer, the kernel refers to its pages for an unknown time, and new pages
 * cost more than the copy.  Pages of the segment can change after their check,
 * and mapping them costs almost as much as reading them.
 */
#include "raftctl/lib/wire/shared_reads.h"

#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

/* A restarted gateway can be of another release.  Change with the layout. */
#define MAGIC UINT64_C(0x7261667472656131)
#define TABLE_LEN (64u << 10) /* a multiple of each page size */
#define MEMORY_LEN (TABLE_LEN + (size_t)SHARED_BUFFERS * SHARED_BUFFER_LEN)
#define SEALS (F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL)

/* Holders that are no process IDs. */
#define FREE 0
#define OFFERED UINT32_MAX

/* The start of the memory.  The buffers follow. */
struct table {
	uint64_t magic, id;
	struct {
		/* the number of the use in the high half, and the holder */
		_Atomic uint64_t state;
		_Atomic uint64_t offered_ms;
	} slot[SHARED_BUFFERS];
};

struct shared_reads {
	struct table *table;
	uint32_t pid;
	struct shared_buffer buffer[SHARED_BUFFERS];
};

/* A ticket has the high half of the state, and the number of the buffer. */
static uint64_t
state_of(uint64_t ticket, uint32_t holder)
{
	return ticket >> 32 << 32 | holder;
}

/* ---- the memory ---------------------------------------------------------- */

static int
write_table(int fd)
{
	struct table t = {.magic = MAGIC};

	if (getentropy(&t.id, sizeof(t.id)) < 0)
		return -1;
	t.id = t.id >> 1 | 1;
	errno = ENOSPC; /* for a short write */
	if (write(fd, &t, sizeof(t)) != (ssize_t)sizeof(t) ||
	    ftruncate(fd, (off_t)MEMORY_LEN) < 0)
		return -1;
	return fcntl(fd, F_ADD_SEALS, SEALS);
}

int
shared_reads_create(void)
{
	struct rlimit size;
	int fd, ret;

	/* Avoid SIGXFSZ, which the caller may not ignore yet. */
	if (getrlimit(RLIMIT_FSIZE, &size) == 0 && size.rlim_cur < MEMORY_LEN)
		return -EFBIG;
	fd = memfd_create("raftd-reads", MFD_CLOEXEC | MFD_ALLOW_SEALING);
	if (fd < 0)
		return -errno;
	ret = write_table(fd);
	if (ret == 0)
		ret = fcntl(fd, F_DUPFD_CLOEXEC, SHARED_READS_FD + 1);
	if (ret < 0)
		ret = -errno;
	(void)close(fd);
	return ret;
}

static bool
is_dead(uint32_t holder)
{
	return holder != FREE && holder != OFFERED &&
	       kill((pid_t)holder, 0) < 0 && errno == ESRCH;
}

/*
 * Free the buffers of a predecessor before its process ID is used again, and
 * makes them look held.  The new process itself can already have that ID.
 */
static void
free_orphans(const struct shared_reads *s)
{
	for (unsigned i = 0; i < SHARED_BUFFERS; i++) {
		uint64_t state = s->table->slot[i].state;
		const uint32_t holder = (uint32_t)state;

		if (holder == s->pid || is_dead(holder))
			(void)atomic_compare_exchange_strong(
			    &s->table->slot[i].state, &state,
			    state_of(state, FREE));
	}
}

struct shared_reads *
shared_reads_open(int fd, bool writes)
{
	const int seals = fcntl(fd, F_GET_SEALS);
	struct shared_reads *s = NULL;
	struct stat st;
	uint8_t *data;
	void *memory;

	if (seals < 0 || (seals & SEALS) != SEALS || fstat(fd, &st) < 0 ||
	    st.st_size != (off_t)MEMORY_LEN)
		return NULL;
	memory =
	    mmap(NULL, MEMORY_LEN, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (memory == MAP_FAILED)
		return NULL;
	data = (uint8_t *)memory + TABLE_LEN;
	if (((struct table *)memory)->magic == MAGIC &&
	    (writes || mprotect(data, MEMORY_LEN - TABLE_LEN, PROT_READ) == 0))
		s = calloc(1, sizeof(*s));
	if (s == NULL) {
		(void)munmap(memory, MEMORY_LEN);
		return NULL;
	}
	s->table = memory;
	s->pid = (uint32_t)getpid();
	for (size_t i = 0; i < SHARED_BUFFERS; i++)
		s->buffer[i] = (struct shared_buffer){
		    .memory = s, .data = data + i * SHARED_BUFFER_LEN};
	free_orphans(s);
	return s;
}

void
shared_reads_close(struct shared_reads *s)
{
	if (s != NULL)
		(void)munmap(s->table, MEMORY_LEN);
	free(s);
}

uint64_t
shared_reads_id(const struct shared_reads *s)
{
	return s->table->id;
}

unsigned
shared_reads_count_held(const struct shared_reads *s)
{
	unsigned count = 0;

	for (unsigned i = 0; i < SHARED_BUFFERS; i++)
		count += s->buffer[i].refs > 0;
	return count;
}

/* ---- buffers ------------------------------------------------------------- */

/* Hold the buffer of a ticket, unless its state has changed. */
static struct shared_buffer *
hold(struct shared_reads *s, uint64_t ticket, uint64_t state)
{
	const uint32_t i = (uint32_t)ticket;

	if (i >= SHARED_BUFFERS ||
	    !atomic_compare_exchange_strong(
		&s->table->slot[i].state, &state, state_of(ticket, s->pid)))
		return NULL;
	s->buffer[i].ticket = ticket;
	s->buffer[i].refs = 1;
	return &s->buffer[i];
}

static void
pass_on(const struct shared_buffer *b, uint32_t holder)
{
	b->memory->table->slot[(uint32_t)b->ticket].state =
	    state_of(b->ticket, holder);
}

static bool
is_abandoned(
    const struct shared_reads *s, uint32_t i, uint32_t holder, uint64_t now_ms)
{
	if (holder == OFFERED)
		return now_ms > s->table->slot[i].offered_ms + SHARED_OFFER_MS;
	return holder != s->pid && is_dead(holder);
}

/* Prefer the first buffers, so that the others need no memory. */
struct shared_buffer *
shared_buffer_take(struct shared_reads *s, uint64_t now_ms)
{
	struct shared_buffer *b = NULL;

	for (uint32_t n = 0; n < 2 * SHARED_BUFFERS && b == NULL; n++) {
		const uint32_t i = n % SHARED_BUFFERS;
		const uint64_t state = s->table->slot[i].state;
		const uint32_t holder = (uint32_t)state;

		if (n < SHARED_BUFFERS ? holder == FREE
				       : is_abandoned(s, i, holder, now_ms))
			b = hold(s, ((state >> 32) + 1) << 32 | i, state);
	}
	return b;
}

void
shared_buffer_offer(struct shared_buffer *b, uint64_t now_ms)
{
	assert(b->refs == 1);
	b->refs = 0;
	b->memory->table->slot[(uint32_t)b->ticket].offered_ms = now_ms;
	pass_on(b, OFFERED);
}

struct shared_buffer *
shared_buffer_claim(struct shared_reads *s, uint64_t ticket)
{
	return hold(s, ticket, state_of(ticket, OFFERED));
}

struct shared_buffer *
shared_buffer_ref(struct shared_buffer *b)
{
	assert(b->refs > 0);
	b->refs++;
	return b;
}

void
shared_buffer_unref(struct shared_buffer *b)
{
	if (b == NULL)
		return;
	assert(b->refs > 0);
	if (--b->refs == 0)
		pass_on(b, FREE);
}

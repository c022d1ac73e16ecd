/*
 * crc32c.c - CRC-32C with the CRC instruction of the processor.  For processors
 * without this instruction, the functions use tables and process 8 bytes per
 * step.
 */
#include "raftwal/file/crc32c.h"

#include <stdbool.h>
#include <string.h>

#define POLY 0x82f63b78u /* 0x1edc6f41 with reversed bits */

/*
 * The CRC instruction takes three cycles, but the processor can start a new one
 * in each cycle.  A block is therefore divided into three lanes, which are
 * processed in parallel.  There are two lane lengths.  Three long lanes cover a
 * sector of the log.  Three short lanes cover most of a record of 300 bytes.
 */
#define LANE_SHORT 64
#define LANE_LONG 168

static uint32_t table[8][256];
/*
 * Tables that advance a CRC state over a short or a long lane of zero bytes.
 * Each of the four bytes of the state has its own table.
 */
static uint32_t short_by[4][256], long_by[4][256];

/*
 * Fill the tables that advance a CRC over `lane` zero bytes.  A CRC is linear:
 * the result for a byte is the XOR of the results for its bits.
 */
static void
lane_fill(uint32_t by[4][256], size_t lane)
{
	for (unsigned bit = 0; bit < 32; bit++) {
		uint32_t c = (uint32_t)1 << bit, low = 1u << bit % 8;

		for (size_t n = 0; n < lane; n++)
			c = (c >> 8) ^ table[0][c & 0xff];
		for (uint32_t i = 0; i < low; i++)
			by[bit / 8][low + i] = by[bit / 8][i] ^ c;
	}
}

__attribute__((constructor)) static void
table_fill(void)
{
	for (uint32_t i = 0; i < 256; i++) {
		uint32_t c = i;

		for (int bit = 0; bit < 8; bit++)
			c = (c >> 1) ^ ((c & 1) ? POLY : 0);
		table[0][i] = c;
	}
	for (uint32_t i = 0; i < 256; i++)
		for (int t = 1; t < 8; t++)
			table[t][i] = (table[t - 1][i] >> 8) ^
				      table[0][table[t - 1][i] & 0xff];
	lane_fill(short_by, LANE_SHORT);
	lane_fill(long_by, LANE_LONG);
}

static uint32_t
crc_table(uint32_t c, const uint8_t *p, size_t len)
{
	for (; len >= 8; p += 8, len -= 8) {
		uint32_t lo =
		    c ^ ((uint32_t)p[0] | (uint32_t)p[1] << 8 |
			    (uint32_t)p[2] << 16 | (uint32_t)p[3] << 24);

		c = table[7][lo & 0xff] ^ table[6][lo >> 8 & 0xff] ^
		    table[5][lo >> 16 & 0xff] ^ table[4][lo >> 24] ^
		    table[3][p[4]] ^ table[2][p[5]] ^ table[1][p[6]] ^
		    table[0][p[7]];
	}
	for (; len > 0; p++, len--)
		c = (c >> 8) ^ table[0][(c ^ *p) & 0xff];
	return c;
}

#if defined(__x86_64__)
#include <nmmintrin.h>

#define USES_INSTRUCTION __attribute__((target("sse4.2")))
#define crc_word _mm_crc32_u64
#define crc_byte _mm_crc32_u8

static bool
has_instruction(void)
{
	return __builtin_cpu_supports("sse4.2");
}
#elif defined(__AARCH64EL__)
#include <sys/auxv.h>

/* The compilers differ in how a single function can enable the intrinsics. */
#define USES_INSTRUCTION

static inline uint64_t
crc_word(uint64_t c, uint64_t word)
{
	__asm__ volatile(".arch_extension crc\n\tcrc32cx %w0, %w0, %x1"
			 : "+r"(c)
			 : "r"(word));
	return c;
}

static inline uint32_t
crc_byte(uint32_t c, uint32_t byte)
{
	__asm__ volatile(".arch_extension crc\n\tcrc32cb %w0, %w0, %w1"
			 : "+r"(c)
			 : "r"(byte));
	return c;
}

static bool
has_instruction(void)
{
	return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;
}
#endif

#ifdef USES_INSTRUCTION
static uint32_t
skip_lane(uint32_t by[4][256], uint32_t c)
{
	return by[0][c & 0xff] ^ by[1][c >> 8 & 0xff] ^ by[2][c >> 16 & 0xff] ^
	       by[3][c >> 24];
}

/*
 * Calculate the CRCs of three lanes, and combine them.  skip_lane() advances a
 * CRC state over one lane of zeroes.
 */
USES_INSTRUCTION __attribute__((always_inline)) static inline uint32_t
crc_block(uint32_t c, const uint8_t *p, size_t lane, uint32_t by[4][256])
{
	uint64_t c0 = c, c1 = 0, c2 = 0, w0, w1, w2;

#pragma GCC unroll 21
	for (size_t i = 0; i < lane; i += 8) {
		memcpy(&w0, p + i, 8);
		memcpy(&w1, p + lane + i, 8);
		memcpy(&w2, p + 2 * lane + i, 8);
		c0 = crc_word(c0, w0);
		c1 = crc_word(c1, w1);
		c2 = crc_word(c2, w2);
	}
	c = skip_lane(by, (uint32_t)c0) ^ (uint32_t)c1;
	return skip_lane(by, c) ^ (uint32_t)c2;
}

USES_INSTRUCTION static uint32_t
crc_instruction(uint32_t c, const uint8_t *p, size_t len)
{
	uint64_t wide, word;

	for (; len >= 3 * LANE_LONG; p += 3 * LANE_LONG, len -= 3 * LANE_LONG)
		c = crc_block(c, p, LANE_LONG, long_by);
	for (; len >= 3 * LANE_SHORT;
	     p += 3 * LANE_SHORT, len -= 3 * LANE_SHORT)
		c = crc_block(c, p, LANE_SHORT, short_by);
	wide = c;
	for (; len >= 8; p += 8, len -= 8) {
		memcpy(&word, p, 8);
		wide = crc_word(wide, word);
	}
	c = (uint32_t)wide;
	for (; len > 0; p++, len--)
		c = crc_byte(c, *p);
	return c;
}
#endif

uint32_t
crc32c(uint32_t seed, const void *data, size_t len)
{
#ifdef USES_INSTRUCTION
	if (has_instruction())
		return ~crc_instruction(~seed, data, len);
#endif
	return ~crc_table(~seed, data, len);
}

uint32_t
crc32c_portable(uint32_t seed, const void *data, size_t len)
{
	return ~crc_table(~seed, data, len);
}

/*
 * disk_orders.h - commands ("orders") that faults(8) sends to the disk of a
 * server.
 *
 * An order is an ioctl(2) on the mount point.  Only root can send orders.  A
 * disk has at most one rule; a new rule replaces the old one.
 */
#ifndef FAULTS_DISK_DISK_ORDERS_H
#define FAULTS_DISK_DISK_ORDERS_H

#include <stdint.h>
#include <sys/ioctl.h>

#define ORDER_PPM 1000000u /* shares are in parts per million */

enum order_what : uint32_t {
	/* discard data that was not synced; until the next order, all calls
	 * fail */
	ORDER_LOSE,
	ORDER_SERVE, /* execute all calls normally */
	ORDER_RULE,
};

enum order_rule : uint32_t {
	RULE_FAIL, /* the call fails with EIO */
	RULE_DELAY,
	RULE_CORRUPT, /* flip one bit of the data that is read or written */
};

/* Bits of disk_order.calls, named after the corresponding system calls. */
enum disk_call {
	CALL_OTHER = 0, /* rules never affect these calls */
	CALL_FSYNC = 1 << 0,
	CALL_FDATASYNC = 1 << 1,
	CALL_WRITE = 1 << 2,
	CALL_READ = 1 << 3,
	CALL_OPEN = 1 << 4,
	CALL_TRUNCATE = 1 << 5, /* also fallocate(2) */
	CALL_RENAME = 1 << 6,
	CALL_UNLINK = 1 << 7,
	CALL_MKDIR = 1 << 8,
	CALL_LIST = 1 << 9,
	CALL_CREATE = 1 << 10,
};
#define CALLS_CHANGING                                              \
	(CALL_FSYNC | CALL_FDATASYNC | CALL_WRITE | CALL_TRUNCATE | \
	    CALL_RENAME | CALL_UNLINK | CALL_MKDIR | CALL_CREATE)

struct disk_order {
	enum order_what what;
	enum order_rule rule;
	uint32_t calls; /* affected calls: bits of enum disk_call */
	uint32_t ppm;	/* share of these calls that the rule affects */
	uint64_t delay_us;
	/* ORDER_LOSE keeps sectors_ppm of the unsynced sectors, and names_ppm
	 * of the unsynced names.  The seed determines which sectors and names
	 * are kept. */
	uint64_t seed;
	uint32_t sectors_ppm, names_ppm;
	/* Results of ORDER_LOSE: the number of unsynced sectors (512 bytes
	 * each), the number of unsynced names, and how many of each were
	 * kept. */
	uint32_t sectors, sectors_kept, names, names_kept;
};

#define DISK_ORDER _IOWR('r', 0x66, struct disk_order)

#endif

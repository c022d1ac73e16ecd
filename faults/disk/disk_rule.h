/*
 * disk_rule.h - apply the current rule to calls before they are executed.
 *
 * Any thread can call these functions.
 */
#ifndef FAULTS_DISK_DISK_RULE_H
#define FAULTS_DISK_DISK_RULE_H

#include <stdbool.h>

#include "faults/disk/disk_orders.h"

/*
 * Set the rule, or remove it if the order is not ORDER_RULE.  After ORDER_LOSE,
 * all calls fail until the next order.
 */
void rule_set(const struct disk_order *);
/*
 * Delay the call if the rule requires a delay.  Return 0, or -EIO if the call
 * must fail.  Set *is_corrupt if the caller must flip a bit of the data.
 * is_corrupt can be NULL for calls without data.
 */
int rule_apply(unsigned calls, bool *is_corrupt);

#endif

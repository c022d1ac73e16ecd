/*
 * new_members.h - read the members of a new cluster from the options.
 */
#ifndef RAFTSNAP_RESTORE_NEW_MEMBERS_H
#define RAFTSNAP_RESTORE_NEW_MEMBERS_H

#include <stdint.h>

#include "raftctl/lib/records/registry.h"
#include "raftsnap/base/option_values.h"

struct new_member {
	uint64_t id;
	char address[REGISTRY_ADDRESS_MAX];
};

/*
 * Parse and check the lists of all --member options, and sort the members by
 * ID.  Return the number of members, or 0 after printing an error.
 */
unsigned new_members_read(struct new_member[TOOL_MEMBERS_MAX]);

#endif

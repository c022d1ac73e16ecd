/*
 * old_errors.h - read facts that servers report only as text.
 */
#ifndef RAFTCTL_LIB_WIRE_OLD_ERRORS_H
#define RAFTCTL_LIB_WIRE_OLD_ERRORS_H

#include <stdint.h>

/*
 * Return the ID of the server that has responded instead of a member, according
 * to the member's `link_error`, or 0.  That server belongs to the same cluster,
 * or waits to join it.
 */
uint64_t wire_other_id_of_text(const char *link_error);

#endif

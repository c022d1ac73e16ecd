/*
 * recover_text.h - describe a recovery plan for people.
 */
#ifndef RAFTCTL_COMMAND_RECOVER_RECOVER_TEXT_H
#define RAFTCTL_COMMAND_RECOVER_RECOVER_TEXT_H

#include "raftctl/command/recover/recover_group.h"

/* Print the survivors and the losses. */
void recover_print_donor(const struct recovery *, json_t *plan);
/* Print the same, and also the other donors and the next steps. */
void recover_print_text(const struct recovery *, json_t *plan);
/* Print a text to stderr: after the label, or under the key in JSON. */
void recover_print_note(
    const struct cli *, const char *key, const char *label, const char *text);
/* Print to stderr the repair command of each survivor that has one. */
void recover_print_repairs(const struct cli *, const struct recovery *);

#endif

/*
 * program_image.h - the arguments and the environment of a command, in memory
 * that this process shares with its forked children.
 *
 * A guard (guard_process.h) can therefore run one command after another, and
 * its owner learns why a command could not start.  The owner's own environment
 * never changes: setenv(3) would keep each old value in memory.
 */
#ifndef RAFTCTL_COMMAND_PROCESS_PROGRAM_IMAGE_H
#define RAFTCTL_COMMAND_PROCESS_PROGRAM_IMAGE_H

#include <stdbool.h>

#include "raftctl/lib/wire/mp.h"

/* Linux refuses an argument or a variable of this length or more. */
#define IMAGE_STRING_MAX (128u * 1024)

/*
 * A variable to add to our environment.  It is removed instead if its value is
 * NULL, contains a NUL or is too long.  A list ends with a NULL name.  Its last
 * variable is also removed if the whole environment is too large.
 */
struct image_variable {
	const char *name;
	struct mp_span value;
};

struct program_image {
	size_t size; /* of the shared memory */
	int error;   /* errno if the command could not start, else 0 */
	char **argv, **envp;
	char **omissible; /* the last element of envp, or NULL */
};

/* Return NULL if out of memory.  `variables` can be NULL. */
struct program_image *image_new(
    char *const *command, const struct image_variable *variables);
void image_free(struct program_image *); /* accepts NULL */
/* Replace the command.  Return false if the new one does not fit. */
bool image_fill(struct program_image *, char *const *command,
    const struct image_variable *variables);

/* Return the top of a stack that is large enough for image_execute(). */
void *image_stack(struct program_image *);
/*
 * Execute the command.  If that fails, set image.error and return it.  This
 * function allocates no memory.
 */
int image_execute(struct program_image *);

#endif

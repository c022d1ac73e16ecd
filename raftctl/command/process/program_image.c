/*
 * program_image.c - the arguments and the environment of a command.
 *
 * The memory contains the struct, the pointers, the strings and then the stack.
 */
#include "raftctl/command/process/program_image.h"

#include <sys/mman.h>
#include <unistd.h>

/* Room for later commands with longer values.  Unused pages cost nothing. */
#define SPARE_LEN (4 * (size_t)IMAGE_STRING_MAX)
/* execvpe(3) also copies the pointers to the arguments to its stack. */
#define STACK_LEN_MIN (64u * 1024)
#define PAGE_LEN 4096u

struct image_size {
	size_t pointers, bytes;
};

static bool
is_usable(const struct image_variable *v)
{
	return v->value.p != NULL &&
	       strlen(v->name) + 1 + v->value.len < IMAGE_STRING_MAX &&
	       memchr(v->value.p, '\0', v->value.len) == NULL;
}

static bool
is_replaced(const char *assignment, const struct image_variable *v)
{
	for (; v != NULL && v->name != NULL; v++)
		if (strncmp(assignment, v->name, strlen(v->name)) == 0 &&
		    assignment[strlen(v->name)] == '=')
			return true;
	return false;
}

static void
measure_list(struct image_size *s, char *const *list)
{
	for (s->pointers++; *list != NULL; list++) {
		s->pointers++;
		s->bytes += strlen(*list) + 1;
	}
}

static struct image_size
measure(char *const *command, const struct image_variable *v)
{
	struct image_size s = {0, 0};

	measure_list(&s, command);
	measure_list(&s, environ);
	for (; v != NULL && v->name != NULL; v++) {
		s.pointers++;
		s.bytes +=
		    is_usable(v) ? strlen(v->name) + v->value.len + 2 : 0;
	}
	return s;
}

static size_t
get_needed_len(struct image_size s)
{
	return sizeof(struct program_image) + 2 * s.pointers * sizeof(char *) +
	       s.bytes + STACK_LEN_MIN;
}

bool
image_fill(struct program_image *image, char *const *command,
    const struct image_variable *variables)
{
	const struct image_size size = measure(command, variables);
	char **next = (char **)(image + 1);
	char *p = (char *)(next + size.pointers);

	if (get_needed_len(size) > image->size)
		return false;
	*image = (struct program_image){.size = image->size, .argv = next};
	for (; *command != NULL; command++) {
		*next++ = p;
		p = stpcpy(p, *command) + 1;
	}
	*next++ = NULL;
	image->envp = next;
	for (char *const *old = environ; *old != NULL; old++)
		if (!is_replaced(*old, variables)) {
			*next++ = p;
			p = stpcpy(p, *old) + 1;
		}
	for (const struct image_variable *v = variables;
	     v != NULL && v->name != NULL; v++) {
		image->omissible = is_usable(v) ? next : NULL;
		if (image->omissible == NULL)
			continue;
		*next++ = p;
		p = mempcpy(
		    stpcpy(stpcpy(p, v->name), "="), v->value.p, v->value.len);
		*p++ = '\0';
	}
	*next = NULL;
	return true;
}

struct program_image *
image_new(char *const *command, const struct image_variable *variables)
{
	const size_t len =
	    (get_needed_len(measure(command, variables)) + SPARE_LEN) /
	    PAGE_LEN * PAGE_LEN;
	struct program_image *image = mmap(NULL, len, PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (image == MAP_FAILED)
		return NULL;
	image->size = len;
	(void)image_fill(image, command, variables);
	return image;
}

void
image_free(struct program_image *image)
{
	if (image != NULL)
		(void)munmap(image, image->size);
}

void *
image_stack(struct program_image *image)
{
	return (char *)image + image->size;
}

int
image_execute(struct program_image *image)
{
	(void)execvpe(image->argv[0], image->argv, image->envp);
	if (errno == E2BIG && image->omissible != NULL) {
		*image->omissible = NULL;
		(void)execvpe(image->argv[0], image->argv, image->envp);
	}
	image->error = errno;
	return image->error;
}

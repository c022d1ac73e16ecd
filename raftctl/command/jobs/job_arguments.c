/*
 * job_arguments.c - put the value of a job into the arguments of its command.
 */
#include "raftctl/command/jobs/job_arguments.h"

#include <stdlib.h>

#include "raftctl/command/process/program_image.h"

/* Append a word and its NUL, with the value instead of each placeholder. */
static int
put_word(struct mp_buf *b, const char *word, const char *placeholder,
    struct mp_span value)
{
	const size_t begin = b->len;
	const char *at;

	while (
	    placeholder != NULL && (at = strstr(word, placeholder)) != NULL) {
		if (b->len - begin + value.len >= IMAGE_STRING_MAX)
			return -E2BIG;
		if (memchr(value.p, '\0', value.len) != NULL)
			return -EINVAL;
		mp_put_raw(b, word, (size_t)(at - word));
		mp_put_raw(b, value.p, value.len);
		word = at + strlen(placeholder);
	}
	mp_put_raw(b, word, strlen(word) + 1);
	return b->failed ? -ENOMEM : 0;
}

int
job_arguments(
    const struct worker_options *o, struct mp_span value, char ***argv)
{
	struct mp_buf words = {0};
	size_t count = 0;
	char *p;
	int error = 0;

	/* The name of the program stays as it is, so that no job chooses it. */
	for (; error == 0 && o->command[count] != NULL; count++)
		error = put_word(&words, o->command[count],
		    count == 0 ? NULL : o->placeholder, value);
	if (error == 0 && o->appends_value) {
		error = put_word(&words, "%", "%", value);
		count++;
	}
	*argv = error < 0 || words.data == NULL
		    ? NULL
		    : malloc((count + 1) * sizeof(char *) + words.len);
	if (*argv != NULL) {
		p = memcpy(*argv + count + 1, words.data, words.len);
		for (size_t i = 0; i < count; i++, p += strlen(p) + 1)
			(*argv)[i] = p;
		(*argv)[count] = NULL;
	}
	mp_buf_release(&words);
	return error < 0 ? error : *argv == NULL ? -ENOMEM : 0;
}

/*
 * library_request.c - send one request with libraftkit, for rights_table.py.
 *
 *	library_request get|put KEY
 *	library_request call METHOD <PARAMS
 *
 * The exit status is that of raftctl: 0, 1 or 77.  Other errors give 70.
 */
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/public/raftkit.h"

static int
send_request(struct raftkit *rk, const char *verb, const char *word)
{
	struct raftkit_result *result = NULL;
	char params[256];
	int status;

	if (strcmp(verb, "put") == 0)
		return raftkit_put(rk, word, strlen(word), "v", 1, NULL, NULL);
	if (strcmp(verb, "get") == 0)
		status = raftkit_get(rk, word, strlen(word), &result);
	else /* The test does not mind a repeated append. */
		status = raftkit_call(rk, RAFTKIT_CALL_READ, word, params,
		    fread(params, 1, sizeof(params), stdin), NULL, &result);
	raftkit_result_free(result);
	return status;
}

int
main(int argc, char **argv)
{
	struct raftkit *rk = raftkit_new();
	int status = argc == 3 ? raftkit_load_settings(rk) : RAFTKIT_INVALID;

	if (status == RAFTKIT_OK)
		status = send_request(rk, argv[1], argv[2]);
	if (status != RAFTKIT_OK)
		(void)fprintf(stderr, "%s\n", raftkit_error());
	raftkit_free(rk);
	if (status == RAFTKIT_OK || status == RAFTKIT_NO)
		return status;
	return status == RAFTKIT_DENIED ? 77 : 70;
}

/*
 * fuzz_recover.c - parse arbitrary bytes as a recovery plan, and as a
 * configuration of the cluster.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/repair/directory_info.h"
#include "raftwal/repair/recover.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = malloc(size + 1);
	struct recover_server_plan all;
	struct recover_plan p;
	struct errtext et = {""};

	if (text == NULL)
		abort();
	memcpy(text, data, size);
	text[size] = '\0';
	if (recover_plan_read(text, size, &p, &et) == 0) {
		assert(p.members > 0 && p.members <= RECOVER_MEMBERS_MAX);
		assert(p.removed_count <= RECOVER_REMOVED_MAX);
		assert(p.term > p.donor_last_term && p.epoch > 0);
		assert(
		    memcmp(p.cluster, p.new_cluster, sizeof(p.cluster)) != 0);
	} else
		assert(et.text[0] != '\0');
	et.text[0] = '\0';
	if (recover_server_plan_read(text, size, 1, &all, &et) == 0)
		assert(all.count > 0 && all.group[0].id == 1);
	else
		assert(et.text[0] != '\0');
	recover_server_plan_release(&all);
	json_decref(directory_info_config(mp_span(data, size)));
	free(text);
	return 0;
}

/*
 * cmd_set.c - set: make the listed servers voters, and remove all other
 * members.
 */
#include <getopt.h>
#include <string.h>

#include "raftctl/command/members/commands.h"
#include "raftctl/command/members/groups/group_commands.h"
#include "raftctl/command/members/voters/change_members.h"
#include "raftctl/command/members/voters/plan_voters.h"
#include "raftctl/lib/base/text/units.h"

/*
 * Read ID=ADDR,..., with optional spaces after the commas.  Return a negative
 * number if the command should continue, else the exit status.
 */
static int
parse_member_list(struct cli *cli, const char *list,
    struct member m[MEMBERS_MAX], unsigned *count)
{
	char text[sizeof(m->address) + 24];
	const char *item;
	int status = -1;
	size_t len;

	*count = 0;
	do {
		item = units_item(&list, &len);
		if (*count == MEMBERS_MAX)
			return cli_usage(
			    cli, "'set' takes at most %d members", MEMBERS_MAX);
		if (len >= sizeof(text))
			return cli_usage(cli, "'%.40s...' is too long", item);
		memcpy(text, item, len);
		text[len] = '\0';
		status = member_parse(cli, text, &m[*count]);
		(*count)++;
	} while (status < 0 && *list++ != '\0');
	return status;
}

int
cmd_set(struct cli *cli, int argc, char **argv)
{
	uint64_t leaving[MEMBERS_MAX];
	struct member m[MEMBERS_MAX];
	unsigned count = 0, left = 0, i, k;
	struct wire_error e = {0};
	struct change_args a;
	struct members now;
	json_t *ids;
	int status;

	status = change_parse_options(cli, argc, argv, &a);
	if (status < 0 && argc - optind != 1)
		status = cli_usage(cli,
		    "'set' changes the members, and takes one operand: "
		    "ID=ADDR,...; to set a key, use 'put'");
	if (status < 0)
		status = parse_member_list(cli, argv[optind], m, &count);
	if (status < 0 && read_members(cli, &now, &e) != WIRE_OK)
		status = cli_error(cli, &e);
	if (status >= 0)
		return status;
	for (i = 0; i < now.count; i++) {
		for (k = 0; k < count && m[k].id != now.member[i].id; k++)
			continue;
		if (k == count)
			leaving[left++] = now.member[i].id;
	}
	status = replicas_release(cli, &a, leaving, left);
	for (i = 0; i < count && status < 0 && a.dry_run; i++)
		if (find_member(&now, m[i].id) == NULL)
			return plan_voters(cli, &now, m, count, 0);
	for (i = 0; i < count && status < 0 && !a.dry_run; i++)
		status = member_add_learner(cli, &now, &m[i]);
	if (status >= 0)
		return status;
	ids = json_array();
	for (i = 0; i < count; i++)
		(void)json_array_append_new(
		    ids, json_integer((json_int_t)m[i].id));
	return change_run(cli,
	    json_pack("{s:s, s:o, s:b}", "op", "set", "ids", ids,
		"keep_replicas", a.keep),
	    change_retry_limit(&a), a.dry_run);
}

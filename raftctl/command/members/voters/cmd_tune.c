/*
 * cmd_tune.c - tune: change the name, zone or priority of a member.
 */
#include <getopt.h>

#include "raftctl/command/members/commands.h"
#include "raftctl/command/members/voters/change_members.h"

const struct program_option cmd_tune_options[] = {
    {"name", 0, "NAME", "give the server a descriptive name"},
    {"zone", 0, "ZONE", "set the server's location, such as a rack or site"},
    {"priority", 0, "N", "set election priority; a higher N is preferred"},
    {0},
};

int
cmd_tune(struct cli *cli, int argc, char **argv)
{
	json_t *change = json_pack("{s:s}", "op", "tune"), *answer;
	uint64_t id;
	int option = CLI_OPERANDS, status = -1;

	while (status < 0 && (option = cli_next_option(cli, argc, argv)) >= 0)
		status = member_parse_attribute(
		    cli, cmd_tune_options[option].name, change);
	if (option == CLI_EXIT)
		status = cli->status;
	if (status < 0 && argc - optind != 1)
		status = cli_usage(cli, "'tune' takes one ID");
	if (status < 0)
		status = member_parse_id(cli, argv[optind], &id);
	if (status < 0) {
		(void)json_object_set_new(
		    change, "id", json_integer((json_int_t)id));
		status = change_members(cli, change, &answer);
		if (status == 0)
			status = change_print(cli, answer, false);
	}
	json_decref(change);
	return status;
}

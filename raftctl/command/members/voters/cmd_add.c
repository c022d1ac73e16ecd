/*
 * cmd_add.c - add: add a server to the cluster.
 */
#include <getopt.h>

#include "raftctl/command/members/commands.h"
#include "raftctl/command/members/voters/change_members.h"

const struct program_option cmd_add_options[] = {
    {"learner", 0, NULL, "add the server as a learner, without a vote"},
    {"name", 0, "NAME", "give the server a descriptive name"},
    {"zone", 0, "ZONE", "set the server's location, such as a rack or site"},
    {"priority", 0, "N", "set election priority; a higher N is preferred"},
    {"wait", 'w', NULL, "wait until the server has caught up"},
    {"dry-run", 'n', NULL, "print the changes without making them"},
    {0},
};
enum { LEARNER, NAME, ZONE, PRIORITY, WAIT, DRY_RUN };

static int
parse_add_option(
    struct cli *cli, int option, json_t *change, bool *wait, bool *dry_run)
{
	switch (option) {
	case LEARNER:
		(void)json_object_set_new(change, "learner", json_true());
		return -1;
	case WAIT:
		*wait = true;
		return -1;
	case DRY_RUN:
		*dry_run = true;
		return -1;
	default:
		return member_parse_attribute(
		    cli, cmd_add_options[option].name, change);
	}
}

int
cmd_add(struct cli *cli, int argc, char **argv)
{
	json_t *change = json_pack("{s:s}", "op", "add"), *answer;
	bool wait = false, dry_run = false, learner;
	struct member m;
	int option = CLI_OPERANDS, status = -1;

	while (status < 0 && (option = cli_next_option(cli, argc, argv)) >= 0)
		status = parse_add_option(cli, option, change, &wait, &dry_run);
	if (option == CLI_EXIT)
		status = cli->status;
	learner = json_object_get(change, "learner") != NULL;
	if (status < 0 && argc - optind != 1)
		status = cli_usage(cli, "'add' takes one operand: ID=ADDR");
	if (status < 0)
		status = member_parse(cli, argv[optind], &m);
	if (status < 0) {
		(void)json_object_set_new(
		    change, "id", json_integer((json_int_t)m.id));
		(void)json_object_set_new(
		    change, "address", json_string(m.address));
		(void)json_object_set_new(
		    change, "dry_run", json_boolean(dry_run));
		status = change_members(cli, change, &answer);
		if (status == 0)
			status = change_print(cli, answer, dry_run);
	}
	json_decref(change);
	if (status == 0 && wait && !dry_run) {
		status = member_wait(cli, m.id, !learner);
		status = status < 0 ? 0 : status;
	}
	return status;
}

/*
 * snapshot_commands.h - the commands info, ls, cat, export and diff.
 */
#ifndef RAFTSNAP_SNAPSHOT_COMMANDS_H
#define RAFTSNAP_SNAPSHOT_COMMANDS_H

int snapcmd_info(int argc, char **argv);
int snapcmd_ls(int argc, char **argv);
int snapcmd_cat(int argc, char **argv);
int snapcmd_export(int argc, char **argv);
int snapcmd_diff(int argc, char **argv);

#endif

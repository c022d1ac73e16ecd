/*
 * ignored_options.h - warn of options that a command does not use.
 */
#ifndef RAFTSNAP_IGNORED_OPTIONS_H
#define RAFTSNAP_IGNORED_OPTIONS_H

/*
 * Check the options for snaptool.command with these operands.  An unused option
 * is no error, because released scripts may have it.
 */
void warn_of_ignored_options(int argc, char **argv);

#endif

/*
 * fault_commands.h - options, commands and exit statuses of faults(8).
 */
#ifndef FAULTS_FAULT_COMMANDS_H
#define FAULTS_FAULT_COMMANDS_H

/* Run the program and return its exit status. */
int faults_main(int argc, char **argv);

#endif

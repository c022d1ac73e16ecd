/*
 * verify.h - the command verify.
 */
#ifndef RAFTSNAP_VERIFY_H
#define RAFTSNAP_VERIFY_H

int snapcmd_verify(int argc, char **argv);

#endif

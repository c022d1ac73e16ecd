/*
 * linked_tls.c - the TLS module of libraftkit.
 *
 * raftkit's programs load tls.so from a path relative to their own, but a
 * user's program can be anywhere.  The library therefore contains the module,
 * and the Makefile makes the function below its module_load().
 */
#include "raftctl/lib/tls/tls_module.h"

const void *linked_tls(const char *file, const char *name, struct errtext *);

const void *
linked_tls(const char *file, const char *name, struct errtext *et)
{
	(void)file;
	(void)name;
	(void)et;
	return &tls_calls_3;
}

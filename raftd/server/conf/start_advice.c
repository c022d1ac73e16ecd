/*
 * start_advice.c - what an operator can do if the server cannot open its data
 * directory or a listener.
 */
#include "raftd/server/conf/start_advice.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

int
start_name_setting(
    const struct conf *c, const char *setting, int error, struct errtext *et)
{
	const struct errtext cause = *et;

	if (error != -EADDRNOTAVAIL && error != -EHOSTUNREACH)
		return error;
	if (conf_is_set(c, setting))
		return errtext(et, error,
		    "%.180s; '%s' must be an address of this machine",
		    cause.text, setting);
	return errtext(et, error,
	    "%.120s; the address of server %llu in 'bootstrap' must belong to "
	    "this machine: check 'id' and 'bootstrap'",
	    cause.text, (unsigned long long)c->id);
}

/*
 * Advise to use the directory that systemd provides for `what`.  `variable` is
 * described in systemd.exec(5).  Return NULL if `error` has another cause, or
 * if `text` already contains that directory.
 */
static const char *
advise_service(int error, const char *text, const char *variable,
    const char *what, char advice[START_ADVICE_MAX])
{
	const char *dir = getenv(variable);

	if ((error != -EROFS && error != -EACCES && error != -ENOENT) ||
	    dir == NULL || strstr(text, dir) != NULL)
		return NULL;
	(void)snprintf(advice, START_ADVICE_MAX,
	    "systemd lets this service write to %.150s: use this directory for "
	    "%s; 'id', the paths and the service raftd@ID need the same number",
	    dir, what);
	return advice;
}

const char *
start_advise_listen(
    int error, const struct errtext *et, char advice[START_ADVICE_MAX])
{
	if (error == -EHOSTUNREACH)
		return "correct the host name, or add it to DNS or /etc/hosts";
	if (error != -EADDRNOTAVAIL)
		return advise_service(error, et->text, "RUNTIME_DIRECTORY",
		    "Unix sockets", advice);
	return "this machine does not have that address: correct the setting, "
	       "or the host name in /etc/hosts or DNS; a copied configuration "
	       "or a cloned machine needs its own 'id', its own addresses and "
	       "an empty data directory";
}

const char *
start_advise_dir(const struct conf *c, int error, char advice[START_ADVICE_MAX])
{
	if (advise_service(error, c->dir, "STATE_DIRECTORY", "'dir'", advice) !=
	    NULL)
		return advice;
	return error == -EROFS
		   ? "check the setting 'dir', and how its disk is mounted"
		   : NULL;
}

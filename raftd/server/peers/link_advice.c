/*
 * link_advice.c - what an operator can do about a failed connection between two
 * servers.
 *
 * The advice is selected by the text of the cause, because a refusal from
 * another server arrives as text.
 */
#include "raftd/server/peers/link_advice.h"

#include <string.h>

#include "raftctl/lib/wire/feature_level.h"

#define CHECK_ADDRESS \
	"check that the address is the one in the member's setting 'peer'"
#define FIX_HOSTS                                                            \
	"the member's host name resolves to a loopback address: correct it " \
	"in /etc/hosts or DNS, and restart the member"
#define BLOCKED                                                           \
	"the member is running and connects to this server, so either a " \
	"firewall blocks this address or the member listens elsewhere: "  \
	"check the firewalls, and run 'raftctl doctor' on the member's "  \
	"machine"
#define SILENT                                                          \
	"check that the machine is up, that the address is right, and " \
	"that no firewall drops packets to this port"
#define CHECK_CA                                                            \
	"all servers need the same CA in 'peer-tls-ca', and a certificate " \
	"from this CA in 'peer-tls-cert'"
#define CHECK_USAGE                                                         \
	"a certificate in 'peer-tls-cert' must permit both serverAuth and " \
	"clientAuth"
#define STOP_CLONE                                                         \
	"if two machines use this ID, stop the clone; a new server needs " \
	"its own ID and an empty data directory"
/*
 * With 'bootstrap', an empty directory gets the cluster ID of the first start.
 * A restore, a recovery or new addresses make that ID wrong.  The same applies
 * to the empty directory of a young group, see local_groups.c.
 */
#define USE_JOIN "start it with 'peer' and 'join' instead of 'bootstrap'"
#define REJOIN                                                             \
	USE_JOIN "; if 'raftctl members' does not list it, give it a new " \
		 "ID, and run 'raftctl add'"
#define REJOIN_GROUP                                                   \
	"move only this group's directory out of groups/ in its data " \
	"directory, and " USE_JOIN "; if 'raftctl group ls' shows no " \
	"replica on it, run 'raftctl group grow'"

struct advice {
	const char *cause; /* part of the cause */
	unsigned facts;	   /* facts that must be true */
	const char *text;
};

/* The first row that matches is used. */
static const struct advice advice[] = {
    /* the network */
    {"Connection refused", LINK_NAME_LOOPBACK, FIX_HOSTS},
    {"Connection refused", LINK_PEER_RUNS,
	BLOCKED
	"; if you have corrected its name in /etc/hosts, restart the member"},
    {"Connection refused", 0,
	"check that the member is running and listens on this address and "
	"port, and that no firewall rejects the connection"},
    {LINK_NO_CONNECTION, LINK_PEER_RUNS, BLOCKED},
    {LINK_NO_CONNECTION, 0, SILENT},
    {"Connection timed out", LINK_PEER_RUNS, BLOCKED},
    {"Connection timed out", 0, SILENT},
    {"No route to host", LINK_PEER_RUNS, BLOCKED},
    {"No route to host", 0,
	"check that the machine is up, that the address is right, and that "
	"no firewall rejects the connection"},
    {"Network is unreachable", 0,
	"check the address, and the routes and firewall of this machine"},
    {"Operation not permitted", 0, "check the firewall of this machine"},
    {"Permission denied", 0,
	"check the firewalls, or the permissions of a Unix socket"},
    {"No such file", 0,
	"check that the member is running and listens on this socket"},
    {"cannot resolve", 0,
	"correct the host name, or add it to DNS or /etc/hosts"},

    /* another program or another server has the address */
    {LINK_NO_HELLO, 0,
	"the member hangs, or another program uses the port: " CHECK_ADDRESS},
    {LINK_CLOSED, 0,
	"the member has stopped, or another program uses the "
	"port: " CHECK_ADDRESS},
    {"Connection reset", 0,
	"the member has stopped, or another program uses the "
	"port: " CHECK_ADDRESS},
    {LINK_CLIENT_PORT, 0, CHECK_ADDRESS},
    {"in the request 'hello'", 0, LINK_CLIENT_PORT ": " CHECK_ADDRESS},
    {"not a raftd server", 0, CHECK_ADDRESS},
    {"an HTTP server", 0, CHECK_ADDRESS},
    {LINK_OTHER_ID, LINK_NAME_LOOPBACK, FIX_HOSTS},
    {LINK_OTHER_ID, 0,
	"each server needs its own 'id' and its own address: compare 'id' "
	"and 'bootstrap' on all machines"},

    /* TLS: the other side has refused our certificate */
    {"alert unknown ca", 0, CHECK_CA},
    {"alert decrypt error", 0, CHECK_CA},
    {"alert certificate expired", 0,
	"renew this server's 'peer-tls-cert', or correct the clock of the "
	"other machine"},
    {"alert unsupported certificate", 0, CHECK_USAGE},
    {"alert bad certificate", 0,
	"check that this server's 'peer-tls-cert' contains its address, and "
	"that the clocks of both machines are right"},
    /* TLS: we have refused the other side's certificate */
    {"the CA for clients", 0,
	"either the address is the other server's client port, or that "
	"server has the wrong file in 'peer-tls-cert'"},
    {"mismatch", LINK_NAME_LOOPBACK, FIX_HOSTS},
    {"mismatch", 0,
	"check the address; if it is right, give the member a certificate "
	"with this address in subjectAltName"},
    {"has expired", 0,
	"renew the certificate and reload that server, or correct the clock"},
    {"not yet valid", 0,
	"correct the clock of this machine, or of the machine that created "
	"the certificate"},
    {"revoked", 0, "give that server a new certificate"},
    {"certificate purpose", 0, CHECK_USAGE},
    {"is signed by", 0, CHECK_CA},
    {"the server does not use TLS", 0,
	"set the 'peer-tls-*' settings on the member too, and " CHECK_ADDRESS},
    {"the server requires TLS", 0,
	"set the 'peer-tls-*' settings on all servers, and " CHECK_ADDRESS},
    {"the client does not use TLS", 0,
	"set the 'peer-tls-*' settings on all servers"},
    {"the client uses TLS", 0, "set the 'peer-tls-*' settings on all servers"},

    /* refusals of hello.c and member_address.c */
    {"another cluster", LINK_OTHER_GROUP,
	"stop the server that has the outdated replica, " REJOIN_GROUP},
    {"another cluster", 0,
	"stop the server that is in the wrong cluster, move its data directory "
	"away, and " REJOIN
	"; if no cluster works yet, start it with the same 'bootstrap' and "
	"'cluster' as the others instead"},
    {"the old cluster", LINK_OTHER_GROUP,
	"stop the server that has the old replica, and carry out the recovery "
	"plan on it; if that is not possible, " REJOIN_GROUP},
    /* Other groups may still need the old server for their majority. */
    {"the old cluster", 0,
	"stop the old server, and carry out the recovery plan on it; if that "
	"is not possible, move everything except groups/ out of its data "
	"directory, and " REJOIN},
    {"is not a member", 0,
	"start that server with 'join' and an empty data directory, and run "
	"'raftctl add'"},
    {"in a cluster yet", 0,
	"a server with 'join' waits for 'raftctl add', or in a new cluster "
	"for 'raftctl init'"},
    {"clone", 0, STOP_CLONE},
    {"may still run at the old address", 0, STOP_CLONE},
    {"the address of the member has changed", 0,
	"check 'id', 'peer' and 'advertise' of that server; " STOP_CLONE},
    {"too old for a rolling upgrade", 0,
	"stop all servers, install this release on each, and start them: see "
	"raftkit-upgrades(7)"},
    {"too low for a rolling upgrade", 0,
	"remove 'level-max' on that server, or set it to " FSM_LEVEL_FLOOR_TEXT
	", and restart it"},
    {"no common protocol", 0, "upgrade the older server"},
    {"feature level", 0, "upgrade that server, or raise its 'level-max'"},
};

const char *
link_advice(const char *cause, unsigned facts)
{
	for (size_t i = 0; i < sizeof(advice) / sizeof(advice[0]); i++)
		if ((advice[i].facts & ~facts) == 0 &&
		    strstr(cause, advice[i].cause) != NULL)
			return advice[i].text;
	return NULL;
}

const char *
link_identify_protocol(const char start[2], bool is_inbound)
{
	/* RFC 8446, 5.1: a handshake record has type 22, an alert type 21. */
	if (is_inbound)
		return memcmp(start, "\x16\x03", 2) == 0
			   ? "the client uses TLS, but this server does not"
			   : "not a MessagePack-RPC message";
	if (memcmp(start, "\x15\x03", 2) == 0)
		return "the server requires TLS, but this server does not use "
		       "it";
	return memcmp(start, "HT", 2) == 0
		   ? "this is an HTTP server"
		   : "protocol error: this is not a raftd server";
}

/*
 * conf.h - the configuration of raftd: options, environment and file.
 *
 * The table conf_settings lists all settings.  Parsing, reloading and the usage
 * text are all based on this table.  If several sources set the same setting,
 * options override the environment, and the environment overrides the file.
 * The order in which the sources are read does not matter.  A value must be
 * valid even if another source overrides it.  load.h reads the sources.
 *
 * Documentation: raftd(8) and raftd.conf(5).
 */
#ifndef RAFTD_SERVER_CONF_CONF_H
#define RAFTD_SERVER_CONF_CONF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/tls/tls.h"
#include "raftd/host/host.h"

#define CONF_CLIENTS_MAX 4
/* name of a socket in the data directory */
#define CONF_GATEWAY_SOCKET "gateway.sock"
#define CONF_SETTINGS_MAX 96
#define CONF_FILE_LEN_MAX (1u << 20)

/* Exit statuses of raftd, see raftd(8). */
enum conf_exit {
	EXIT_OK = 0,
	EXIT_USAGE = 64,
	EXIT_DATA = 65,
	EXIT_BUG = 70,
	EXIT_OS = 71,
	EXIT_CREATE = 73,
	EXIT_IO = 74,
	EXIT_CONFIG = 78,
};

enum conf_source {
	CONF_DEFAULT,
	CONF_FILE,
	CONF_ENVIRONMENT,
	CONF_FLAG,
};

enum conf_storage {
	CONF_STORAGE_THREAD, /* a separate thread writes and syncs the log */
	CONF_STORAGE_INLINE, /* the event thread writes and syncs the log */
	/* the thread is chosen for each batch, see storage.h */
	CONF_STORAGE_AUTO,
};

/* Users that can connect to the Unix sockets for clients. */
enum conf_users {
	/* all users if there are access rules, else only the owner */
	CONF_USERS_AUTO,
	CONF_USERS_OWNER,
	CONF_USERS_GROUP,
	CONF_USERS_ALL,
};

/* A named listener for Kafka clients.  Unused bytes are zero. */
struct conf_listener {
	char name[KAFKA_LISTENER_NAME_MAX];
	char address[HOST_ADDR_MAX];
	char advertise[HOST_ADDR_MAX]; /* "": the listening address */
};

struct conf {
	uint64_t id;
	char dir[256];
	char peer[HOST_ADDR_MAX];
	char advertise[HOST_ADDR_MAX]; /* "": use `bootstrap` or `peer` */
	char client[CONF_CLIENTS_MAX][HOST_ADDR_MAX];
	unsigned client_count;
	uint64_t client_users; /* enum conf_users */
	char http[HOST_ADDR_MAX];
	/* address for HTTP and etcd clients; "": off */
	char gateway[HOST_ADDR_MAX];
	/* addresses that clients are sent to; "": the listening address */
	char gateway_advertise[HOST_ADDR_MAX], kafka_advertise[HOST_ADDR_MAX];
	uint64_t gateway_progress_ns;
	char kafka[HOST_ADDR_MAX]; /* address for Kafka clients; "": off */
	uint64_t kafka_partitions;
	struct conf_listener kafka_listener[KAFKA_LISTENERS_MAX];
	unsigned kafka_listener_count;
	bool kafka_no_create;
	uint64_t kafka_session_min_ns, kafka_heartbeat_min_ns;
	bool gateway_login, kafka_login;
	struct host_member bootstrap[HOST_MEMBERS_MAX];
	unsigned bootstrap_count;
	char join[HOST_MEMBERS_MAX][HOST_ADDR_MAX];
	unsigned join_count;
	char cluster[64];
	char name[64];
	char file[256];
	char access[256];     /* file of access rules; "": allow all */
	char auth_exempt[72]; /* client that needs no etcd role, or "" */
	/* TLS files.  Either all three are set, or all are empty. */
	struct conf_tls {
		char ca[256], cert[256], key[256];
	} client_tls, peer_tls;

	/* Options of the host.  Some correspond directly to a setting.
	 * start.c derives the others from the fields above. */
	struct host_options host;
	uint64_t grace_ns;
	uint64_t scrub_ns, scrub_rate;
	uint64_t connections_max, client_requests_max, client_output_max;
	uint64_t peer_backlog_max;
	uint64_t storage;   /* enum conf_storage */
	uint64_t log_level; /* enum host_log_level */
	bool log_changes;
	char trace_file[256]; /* "": write no spans */
	uint64_t trace_size;
	uint64_t ready_fd; /* UINT64_MAX: not set */
	uint64_t group;	   /* group to serve; 0: the first group */
	bool insecure, insecure_http;
	bool is_single; /* see single_server.h; `peer` then is empty */

	bool check, print, help, version;  /* can be set only by options */
	uint8_t source[CONF_SETTINGS_MAX]; /* enum conf_source */
};

/* An address at which the server listens.  The strings belong to the conf. */
struct conf_port {
	const char *setting, *address;
	const char *advertised; /* for the clients of a gateway, or "" */
};

#define CONF_PORTS_MAX (4 + CONF_CLIENTS_MAX + KAFKA_LISTENERS_MAX)

enum conf_type {
	CONF_TEXT,
	CONF_ADDRESS,
	CONF_ADDRESSES, /* list of addresses; can be repeated */
	CONF_JOIN,	/* addresses of other servers; can be repeated */
	CONF_MEMBERS,	/* ID=ADDR,...; can be repeated */
	CONF_LISTENERS, /* NAME=ADDR[/ADVERTISED],...; can be repeated */
	CONF_NUMBER,
	CONF_DURATION,
	CONF_SIZE,
	CONF_WORD, /* one of `words` */
	CONF_BOOL, /* an option without an argument */
};

struct conf_setting {
	/* name of the long option and of the setting in the file */
	const char *name;
	char letter; /* letter of the short option, or 0 */
	const char *env;
	enum conf_type type;
	size_t offset;	   /* offset of the field in struct conf */
	size_t size;	   /* size of the field, if it is a string */
	uint64_t min, max; /* limits of a number, duration (in ns) or size */
	const char *value; /* default as text, or NULL */
	const char *const *words;
	const char *argument; /* name of the argument in the usage text */
	const char *help;
	bool flag_only; /* not allowed in a file */
	bool reload;	/* SIGHUP can change it */
};

extern const struct conf_setting conf_settings[];
size_t conf_settings_count(void);

/*
 * Return true if an option, the environment or the file specifies this setting,
 * even if the specified value is the default.
 */
bool conf_is_set(const struct conf *, const char *name);
/*
 * Derive missing settings from the others, and check the configuration.  Return
 * 0 or -EINVAL.
 */
int conf_validate(struct conf *, struct errtext *);
/* Return the address at which other servers connect to this server. */
const char *conf_own_address(const struct conf *);
/* List the addresses at which the server listens, and return their number. */
unsigned conf_list_ports(const struct conf *, struct conf_port[CONF_PORTS_MAX]);
/*
 * Get the TLS files for connections with clients and with other servers.  If
 * TLS is off, `authority` is NULL.  The paths are valid as long as the
 * configuration exists.
 */
void conf_tls(
    const struct conf *, struct tls_files *client, struct tls_files *peer);

#endif

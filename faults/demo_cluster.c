/*
 * demo_cluster.c - a cluster for a demonstration.
 */
#include "faults/demo_cluster.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "faults/kinds/fault.h"
#include "faults/lab/spawn.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/program_files.h"

#define WORDS_MAX 16
#define WORD_LEN 32
#define OUT_LEN 16384
#define ENDPOINTS_LEN (DEMO_SERVERS * 260)
#define LEADER_MAX_MS 4000  /* long enough for several elections */
#define STATES_MAX_MS 3000  /* timeout for the states to converge */
#define SETTLE_MAX_MS 20000 /* timeout for demo_make_leader() */
#define ANSWER_MAX "2s"
#define KEY "x"

extern char **environ;

/* ---- other programs ----------------------------------------------------- */

/*
 * Run a program.  The program inherits the descriptor hold_fd, see struct
 * spawn.  If hold_fd is -1, the program is killed when the calling process
 * dies.
 */
static int
spawn_words(
    const char *program, const char *const argv[], int hold_fd, char *out)
{
	const char *args[WORDS_MAX + 8];
	char path[PATH_MAX];
	struct spawn with = {.hold_fd = hold_fd,
	    .hold_as = RAFTLAB_FD,
	    .is_ours = hold_fd < 0,
	    .out = out,
	    .out_size = OUT_LEN};
	unsigned n = 1;

	(void)self_program(program, path);
	args[0] = path;
	for (; *argv != NULL && n + 1 < sizeof(args) / sizeof(args[0]); argv++)
		args[n++] = *argv;
	args[n] = NULL;
	out[0] = '\0';
	return spawn_wait(&with, args);
}

/* Split a text into words at spaces, and return the number of words. */
static unsigned
split_words(const char *text, char word[WORDS_MAX][WORD_LEN])
{
	unsigned n = 0;

	while (*text != '\0' && n < WORDS_MAX) {
		size_t len = strcspn(text, " ");

		if (len > 0 && len < WORD_LEN)
			(void)snprintf(
			    word[n++], WORD_LEN, "%.*s", (int)len, text);
		text += len + (text[len] == ' ');
	}
	return n;
}

/*
 * Run "raftlab -d LAB WORDS... [-- MORE...]".  raftlab inherits the pipe to the
 * keeper (the cleanup process), so the keeper waits for raftlab even if this
 * process dies.  Otherwise the keeper could miss a server that raftlab has
 * started but not yet recorded in the lab's files.
 */
static int
run_raftlab(const struct demo_cluster *s, const char *words,
    const char *const more[], char *out)
{
	char word[WORDS_MAX][WORD_LEN], lab[PATH_MAX + 8];
	const char *argv[WORDS_MAX + DEMO_ARGS_MAX + 4];
	unsigned count = split_words(words, word), n = 0;

	(void)snprintf(lab, sizeof(lab), "%s/lab", s->dir);
	argv[n++] = "-d";
	argv[n++] = lab;
	for (unsigned i = 0; i < count; i++)
		argv[n++] = word[i];
	if (more != NULL && *more != NULL) {
		argv[n++] = "--";
		for (unsigned i = 0; more[i] != NULL && i < DEMO_ARGS_MAX; i++)
			argv[n++] = more[i];
	}
	argv[n] = NULL;
	return spawn_words("raftlab", argv, s->control, out);
}

static void
get_endpoints(
    const struct demo_cluster *s, const char *ids, char text[ENDPOINTS_LEN])
{
	char word[WORDS_MAX][WORD_LEN];
	unsigned count = split_words(ids, word);
	size_t len = 0;

	text[0] = '\0';
	for (unsigned i = 0; i < count; i++) {
		unsigned id = (unsigned)strtoul(word[i], NULL, 10);

		if (id < 1 || id > DEMO_SERVERS)
			continue;
		len += (size_t)snprintf(text + len, ENDPOINTS_LEN - len, "%s%s",
		    len > 0 ? "," : "", s->client[id]);
	}
}

static int
run_raftctl(const struct demo_cluster *s, const char *ids, const char *limit,
    const char *const words[], char *out)
{
	char at[ENDPOINTS_LEN];
	const char *argv[WORDS_MAX + 5] = {"-s", at, "-t", limit};
	unsigned n = 4;

	get_endpoints(s, ids, at);
	for (; *words != NULL && n + 1 < sizeof(argv) / sizeof(argv[0]);)
		argv[n++] = *words++;
	argv[n] = NULL;
	return spawn_words("raftctl", argv, -1, out);
}

/* ---- steps --------------------------------------------------------------- */

__attribute__((format(printf, 3, 4))) static void
add_step(struct demo_cluster *s, const char *what, const char *fmt, ...)
{
	struct demo_step *step;
	va_list ap;

	if (s->count == DEMO_STEPS_MAX)
		return;
	step = &s->step[s->count++];
	(void)snprintf(step->what, sizeof(step->what), "%s", what);
	va_start(ap, fmt);
	(void)vsnprintf(step->outcome, sizeof(step->outcome), fmt, ap);
	va_end(ap);
}

/*
 * Return the first line of the output, with the program name and any socket
 * addresses removed.
 */
static const char *
first_line(char *out)
{
	char *colon;

	out[strcspn(out, "\n")] = '\0';
	if (strncmp(out, "raft", 4) == 0 && (colon = strstr(out, ": ")) != NULL)
		out = colon + 2;
	if (strncmp(out, "unix:", 5) == 0 &&
	    (colon = strstr(out, ": ")) != NULL)
		out = colon + 2;
	colon = strstr(out, ": unix:");
	if (colon != NULL)
		*colon = '\0';
	return out;
}

int
demo_raftlab(struct demo_cluster *s, const char *words)
{
	char out[OUT_LEN];
	int status = run_raftlab(s, words, NULL, out);

	add_step(s, words, "%s", status == 0 ? "done" : out);
	if (status != 0)
		s->failed = s->count;
	return status == 0 ? 0 : -EIO;
}

int
demo_raftctl(struct demo_cluster *s, unsigned at, const char *what,
    const char *const words[])
{
	char out[OUT_LEN], id[16];
	int status;

	(void)snprintf(id, sizeof(id), "%u", at);
	status = run_raftctl(s, id, ANSWER_MAX, words, out);
	add_step(s, what, "%s", status == 0 ? "done" : first_line(out));
	return status;
}

struct state {
	unsigned leader;
	bool leads;
	json_int_t term, last;
	char digest[64];
};

/* Read the status of a server. */
static int
read_state(const struct demo_cluster *s, unsigned id, struct state *st)
{
	static const char *const words[] = {"status", "-j", NULL};
	const char *role, *digest;
	char out[OUT_LEN], at[16];
	json_int_t leader = 0;
	json_t *j, *l;
	int ret = -EIO;

	memset(st, 0, sizeof(*st));
	(void)snprintf(at, sizeof(at), "%u", id);
	if (run_raftctl(s, at, "1s", words, out) != 0)
		return -EIO;
	j = json_loads(out, JSON_DISABLE_EOF_CHECK, NULL);
	if (j != NULL &&
	    json_unpack(j, "{s:s,s:o,s:I,s:I,s:s}", "role", &role, "leader", &l,
		"term", &st->term, "last", &st->last, "digest", &digest) == 0) {
		leader = json_integer_value(l);
		st->leader =
		    leader > 0 && leader <= DEMO_SERVERS ? (unsigned)leader : 0;
		st->leads = strcmp(role, "leader") == 0;
		(void)snprintf(st->digest, sizeof(st->digest), "%s", digest);
		ret = 0;
	}
	json_decref(j);
	return ret;
}

/*
 * Return the leader's ID if all servers in `ids` agree on the leader and have
 * its whole log.  The leader must be in `ids`, too.  Otherwise return 0.
 */
static unsigned
find_agreed_leader(
    const struct demo_cluster *s, const char *ids, json_int_t *term)
{
	char word[WORDS_MAX][WORD_LEN];
	unsigned count = split_words(ids, word), leader = 0;
	struct state first = {0}, st;

	for (unsigned i = 0; i < count; i++) {
		unsigned id = (unsigned)strtoul(word[i], NULL, 10);

		if (read_state(s, id, &st) < 0 || st.leader == 0)
			return 0;
		if (i == 0)
			first = st;
		if (st.leader != first.leader || st.term != first.term ||
		    st.last != first.last)
			return 0;
		if (st.leads)
			leader = id;
	}
	*term = first.term;
	return leader;
}

unsigned
demo_leader(struct demo_cluster *s, const char *ids)
{
	uint64_t end = mono_ms() + LEADER_MAX_MS;
	json_int_t term = 0;
	unsigned leader;
	char what[64];

	(void)snprintf(
	    what, sizeof(what), "wait until servers %s have a leader", ids);
	while ((leader = find_agreed_leader(s, ids, &term)) == 0 &&
	       mono_ms() < end)
		sleep_ms(20);
	if (leader == 0)
		add_step(s, what, "no leader");
	else
		add_step(
		    s, what, "server %u in term %lld", leader, (long long)term);
	return leader;
}

int
demo_make_leader(struct demo_cluster *s, unsigned id)
{
	static const char *const healthy[] = {"wait", "healthy", NULL};
	char out[OUT_LEN], number[16];
	const char *words[] = {"transfer", number, NULL};
	uint64_t end = mono_ms() + SETTLE_MAX_MS;
	json_int_t term;

	(void)snprintf(number, sizeof(number), "%u", id);
	for (;;) {
		if (run_raftctl(s, "1 2 3", "5s", healthy, out) == 0 &&
		    find_agreed_leader(s, "1 2 3 4 5", &term) == id)
			return 0;
		if (mono_ms() > end)
			return -ETIMEDOUT;
		(void)run_raftctl(s, "1 2 3", ANSWER_MAX, words, out);
	}
}

/* ---- reads and writes ---------------------------------------------------- */

/*
 * Append an event to the history.  Each operation gets its own process number,
 * because an earlier operation with an unknown outcome may still be pending.
 */
static void
record_event(
    struct demo_cluster *s, const char *type, const char *f, const char *value)
{
	if (value == NULL)
		(void)fprintf(s->history,
		    "{\"process\":%u,\"type\":\"%s\",\"f\":\"%s\","
		    "\"key\":\"" KEY "\",\"value\":null}\n",
		    s->ops, type, f);
	else
		(void)fprintf(s->history,
		    "{\"process\":%u,\"type\":\"%s\",\"f\":\"%s\","
		    "\"key\":\"" KEY "\",\"value\":\"%s\"}\n",
		    s->ops, type, f, value);
	(void)fflush(s->history);
}

void
demo_put(struct demo_cluster *s, const char *ids, const char *value)
{
	const char *words[] = {"put", KEY, value, NULL};
	char out[OUT_LEN], what[64];
	int status;

	(void)snprintf(
	    what, sizeof(what), "write " KEY "=%s at %s", value, ids);
	s->ops++;
	record_event(s, "invoke", "put", value);
	status = run_raftctl(s, ids, ANSWER_MAX, words, out);
	/* exit statuses 69 and 75 guarantee that the write was not applied */
	record_event(s,
	    status == 0			   ? "ok"
	    : status == 69 || status == 75 ? "fail"
					   : "info",
	    "put", value);
	add_step(s, what, "%s%s",
	    status == 0			   ? "acknowledged"
	    : status == 69 || status == 75 ? "refused: "
					   : "outcome unknown: ",
	    status == 0 ? "" : first_line(out));
	if (status == 0)
		(void)snprintf(
		    s->acknowledged, sizeof(s->acknowledged), "%s", value);
}

void
demo_get(struct demo_cluster *s, const char *ids)
{
	static const char *const words[] = {"get", KEY, NULL};
	char out[OUT_LEN], what[64];
	int status;

	(void)snprintf(what, sizeof(what), "read " KEY " at %s", ids);
	s->ops++;
	record_event(s, "invoke", "get", NULL);
	status = run_raftctl(s, ids, "10s", words, out);
	out[strcspn(out, "\n")] = '\0';
	if (status == 0) {
		(void)snprintf(s->read, sizeof(s->read), "%.31s", out);
		record_event(s, "ok", "get", s->read);
		add_step(s, what, "%s", s->read);
	} else {
		record_event(s, status == 1 ? "ok" : "fail", "get", NULL);
		add_step(
		    s, what, "%s", status == 1 ? "absent" : first_line(out));
	}
}

/* ---- the verdict --------------------------------------------------------- */

/* Search the logs for two leaders of the same term. */
static void
find_two_leaders(const struct demo_cluster *s, struct demo_verdict *v)
{
	struct {
		uint64_t term;
		unsigned id;
	} seen[DEMO_TERMS_MAX];
	unsigned count = 0;
	char path[PATH_MAX + 32], line[1024];

	for (unsigned id = 1; id <= DEMO_SERVERS; id++) {
		FILE *f;

		(void)snprintf(path, sizeof(path), "%s/lab/%u.log", s->dir, id);
		f = fopen(path, "re");
		while (f != NULL && fgets(line, sizeof(line), f) != NULL) {
			const char *term = strstr(line, " term=");

			if (strstr(line, " event=role ") == NULL ||
			    strstr(line, " role=leader ") == NULL ||
			    term == NULL || count == DEMO_TERMS_MAX)
				continue;
			seen[count].term = strtoull(term + 6, NULL, 10);
			seen[count++].id = id;
		}
		if (f != NULL)
			(void)fclose(f);
	}
	for (unsigned i = 0; i < count; i++)
		for (unsigned j = 0; j < i; j++)
			if (seen[i].term == seen[j].term &&
			    seen[i].id != seen[j].id &&
			    seen[i].term > v->term) {
				v->term = seen[i].term;
				v->leader[0] = seen[j].id;
				v->leader[1] = seen[i].id;
			}
}

/*
 * Return the number of different state digests that the servers report.  In a
 * healthy cluster the states converge, so poll for up to STATES_MAX_MS until
 * all digests are equal.
 */
static unsigned
count_states(const struct demo_cluster *s)
{
	uint64_t end = mono_ms() + STATES_MAX_MS;
	struct state st[DEMO_SERVERS + 1];
	unsigned states;

	do {
		states = 0;
		for (unsigned i = 1; i <= DEMO_SERVERS; i++) {
			bool is_new = true;

			if (read_state(s, i, &st[i]) < 0)
				(void)snprintf(
				    st[i].digest, sizeof(st[i].digest), "none");
			for (unsigned k = 1; k < i; k++)
				if (strcmp(st[k].digest, st[i].digest) == 0)
					is_new = false;
			states += is_new;
		}
	} while (states > 1 && mono_ms() < end);
	return states;
}

int
demo_check(struct demo_cluster *s, struct demo_verdict *v, struct errtext *et)
{
	char path[PATH_MAX + 16], out[OUT_LEN];
	const char *argv[] = {"check", "-j", path, NULL};
	const char *why = NULL;
	int status;
	json_t *j;

	memset(v, 0, sizeof(*v));
	v->states = count_states(s);
	find_two_leaders(s, v);
	(void)snprintf(path, sizeof(path), "%s/history", s->dir);
	status = spawn_words("loadgen", argv, -1, out);
	if (status != 0 && status != 1)
		return errtext(
		    et, -EIO, "loadgen check: %.200s", first_line(out));
	v->is_linearizable = status == 0;
	j = json_loads(out, JSON_DISABLE_EOF_CHECK, NULL);
	why = json_string_value(
	    json_object_get(json_object_get(j, "detail"), "why"));
	(void)snprintf(v->why, sizeof(v->why), "%s", why != NULL ? why : "");
	json_decref(j);
	return 0;
}

/* ---- open and close ------------------------------------------------------ */

/*
 * Wait until all processes have closed the write end of the pipe.  Then remove
 * the cluster.
 */
static void
run_keeper(const struct demo_cluster *s, int fd)
{
	static const char *const files[] = {"history", "lab"};
	char out[OUT_LEN], path[PATH_MAX + 16];
	int err = 0;
	char byte;

	(void)setsid();
	(void)signal(SIGINT, SIG_IGN);
	(void)signal(SIGTERM, SIG_IGN);
	(void)signal(SIGHUP, SIG_IGN);
	while (read(fd, &byte, 1) < 0 && errno == EINTR)
		continue;
	(void)snprintf(path, sizeof(path), "%s/lab/lab", s->dir);
	/* if `raftlab up` did not finish, it has removed the lab itself */
	if (access(path, F_OK) == 0)
		err = run_raftlab(s, "down", NULL, out);
	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
		(void)snprintf(path, sizeof(path), "%s/%s", s->dir, files[i]);
		(void)remove(path);
	}
	_exit(rmdir(s->dir) < 0 || err != 0);
}

/* Create the directory, and start the cleanup process that will remove it. */
static int
keeper_start(struct demo_cluster *s, struct errtext *et)
{
	sigset_t all, before;
	int fd[2], ret = 0;

	if (pipe2(fd, O_CLOEXEC) < 0)
		return errtext(
		    et, -errno, "cannot create a pipe: %s", strerror(errno));
	/* block signals, so that no signal ends this process between mkdtemp()
	 * and fork() */
	(void)sigfillset(&all);
	(void)sigprocmask(SIG_BLOCK, &all, &before);
	if (mkdtemp(s->dir) == NULL) {
		ret = errtext(et, -errno, "cannot create '%s': %s", s->dir,
		    strerror(errno));
	} else if ((s->keeper = fork()) < 0) {
		ret = errtext(et, -errno, "cannot fork: %s", strerror(errno));
		(void)rmdir(s->dir);
	}
	if (ret < 0 || s->keeper > 0)
		(void)sigprocmask(SIG_SETMASK, &before, NULL);
	if (ret < 0) {
		(void)close(fd[0]);
		(void)close(fd[1]);
		return ret;
	}
	if (s->keeper == 0) {
		(void)close(fd[1]);
		run_keeper(s, fd[0]);
	}
	(void)close(fd[0]);
	s->control = fd[1];
	return 0;
}

/*
 * Unset all environment variables that begin with RAFT_, because raftd would
 * read settings from them.
 */
static void
clear_environment(void)
{
	char name[64];

	for (unsigned i = 0; environ[i] != NULL;) {
		size_t len = strcspn(environ[i], "=");

		if (strncmp(environ[i], "RAFT_", 5) != 0 ||
		    len >= sizeof(name)) {
			i++;
			continue;
		}
		(void)snprintf(
		    name, sizeof(name), "%.*s", (int)len, environ[i]);
		(void)unsetenv(name);
	}
}

static int
read_servers(struct demo_cluster *s)
{
	const char *client, *peer;
	char out[OUT_LEN], *p = out;
	json_int_t id;
	json_t *j;

	if (run_raftlab(s, "ps -j", NULL, out) != 0)
		return -EIO;
	for (unsigned i = 1; i <= DEMO_SERVERS && p != NULL; i++) {
		j = json_loads(p, JSON_DISABLE_EOF_CHECK, NULL);
		if (j == NULL ||
		    json_unpack(j, "{s:I,s:s,s:s}", "id", &id, "client",
			&client, "peer", &peer) < 0 ||
		    id != (json_int_t)i) {
			json_decref(j);
			return -EPROTO;
		}
		(void)snprintf(
		    s->client[i], sizeof(s->client[i]), "%s", client);
		(void)snprintf(s->peer[i], sizeof(s->peer[i]), "%s", peer);
		json_decref(j);
		p = strchr(p, '\n');
		p = p != NULL ? p + 1 : NULL;
	}
	return 0;
}

int
demo_open(
    struct demo_cluster *s, const char *const raftd_args[], struct errtext *et)
{
	static const char *const learner[] = {"--learner", NULL};
	const char *parent = getenv("TMPDIR");
	char out[OUT_LEN], path[PATH_MAX + 16];
	int ret;

	memset(s, 0, sizeof(*s));
	s->control = -1;
	clear_environment();
	(void)snprintf(s->dir, sizeof(s->dir), "%s/faults.XXXXXX",
	    parent != NULL && *parent != '\0' ? parent : "/tmp");
	if ((ret = keeper_start(s, et)) < 0)
		return ret;
	(void)snprintf(path, sizeof(path), "%s/history", s->dir);
	s->history = fopen(path, "we");
	if (s->history == NULL) {
		ret = errtext(et, -errno, "cannot create '%s': %s", path,
		    strerror(errno));
		goto fail;
	}
	ret = run_raftlab(s, "up -n 3", raftd_args, out);
	for (unsigned i = DEMO_VOTERS; ret == 0 && i < DEMO_SERVERS; i++)
		ret = run_raftlab(s, "add", learner, out);
	if (ret != 0) {
		ret = errtext(et, -EIO, "cannot start a cluster: %.200s",
		    first_line(out));
		goto fail;
	}
	if ((ret = read_servers(s)) == 0)
		return 0;
	(void)errtext(et, ret, "cannot parse the output of 'raftlab ps'");
fail:
	demo_close(s);
	return ret;
}

void
demo_close(struct demo_cluster *s)
{
	if (s->history != NULL)
		(void)fclose(s->history);
	s->history = NULL;
	if (s->control < 0)
		return;
	(void)close(s->control);
	s->control = -1;
	while (waitpid(s->keeper, NULL, 0) < 0 && errno == EINTR)
		continue;
}

/*
 * command_examples.c - the examples that `raftctl help COMMAND` prints.
 *
 * Each command needs a row.  Each line is a shell command of at most 78
 * characters.  tests/cli/client/test_examples.sh runs all lines.
 */
#include "raftctl/command/commands.h"

const struct command_examples cli_example_table[] = {
    {"get", "raftctl get app/port\n"
	    "raftctl get app/port -j\n"
	    "raftctl get --prefix app/\n"},
    {"put", "raftctl put app/port 8080\n"
	    "raftctl put app/nginx.conf @nginx.conf\n"
	    "raftctl put --if-absent --ttl 1h cron/today done\n"
	    "raftctl put up/web1 10.0.0.1 -- ./server\n"},
    {"del", "raftctl del app/port\n"
	    "raftctl del -n --prefix app/\n"},
    {"ls", "raftctl ls app/\n"
	   "raftctl ls --count app/\n"
	   "raftctl ls --sort mod_rev -r --limit 5\n"},
    {"du", "raftctl du\n"
	   "raftctl du --depth 2 --top 5 app/\n"},
    {"ttl", "raftctl put --ttl 5m session/7 alice\n"
	    "raftctl ttl session/7\n"
	    "raftctl ttl session/7 1h\n"},
    {"incr", "raftctl incr visits\n"
	     "raftctl incr stock -12\n"},
    {"edit", "raftctl edit app/nginx.conf\n"},
    {"txn", "echo '{\"then\": [{\"get\": {\"key\": \"app/port\"}}]}' | "
	    "raftctl txn\n"},
    {"export", "raftctl export app/ >app.json\n"
	       "raftctl export | raftctl -g orders import\n"},
    {"import", "raftctl import app.json\n"
	       "raftctl import -n --prune app/ app.json\n"
	       "raftctl import --prune app/ app.json\n"},
    {"watch", "raftctl watch --prefix app/\n"
	      "raftctl watch --initial --once app/port\n"
	      "raftctl watch --prefix --initial --settle 2s app/ -- "
	      "./reload\n"},
    {"append", "raftctl append events 'deployment started'\n"
	       "raftctl append --ttl 7d logs <app.log\n"
	       "# raftkit-streams(7) shows how to keep a log on disk.\n"},
    {"tail", "raftctl tail -n 20 events\n"
	     "raftctl tail -f --reader mailer events -- ./send-mail\n"},
    {"topic", "raftctl topic ls\n"
	      "raftctl topic show events\n"
	      "raftctl topic rm -n events\n"},
    {"replicate", "raftctl replicate calc -- ./calculator\n"},
    {"ask", "raftctl ask calc '1 + 2'\n"},
    {"lease", "raftctl put --lease \"$(raftctl lease grant 30s)\" up/web2 "
	      "10.0.0.2\n"
	      "raftctl lease ls\n"},
    {"lock",
	"raftctl lock -w 5m deploy -- ./deploy\n"
	"raftctl lock -n deploy -- ./deploy\n"
	"raftctl lock --list\n"
	"# raftkit-jobs(7) shows how to run a cron job on only one host.\n"},
    {"elect", "raftctl elect scheduler web1 -- ./scheduler\n"
	      "raftctl elect --observe scheduler\n"},
    {"job", "raftctl job add mail alice@example.org\n"
	    "raftctl job run --drain -P 4 --xargs mail -- ./send-mail\n"
	    "raftctl job ls --failed mail\n"
	    "raftctl job add --request-id \"shop-nightly-$(date +%F)\" "
	    "shop-nightly run\n"},
    {"status", "raftctl status\n"
	       "raftctl status -a\n"},
    {"members", "raftctl members\n"},
    {"init", "raftctl -s 10.0.0.1:7000,10.0.0.2:7000,10.0.0.3:7000 init\n"},
    {"add", "raftctl -t 5m add -w 4=10.0.0.4:7001\n"
	    "raftctl add --learner --zone east 5=10.0.0.5:7001\n"},
    {"promote", "raftctl -t 5m promote -w 5\n"},
    {"demote", "raftctl demote 5\n"},
    {"remove", "raftctl remove -n 3\n"
	       "raftctl remove 3\n"},
    {"replace", "raftctl replace -n 3 4=10.0.0.4:7001\n"
		"raftctl -t 5m replace 3 4=10.0.0.4:7001\n"},
    {"set", "raftctl set -n 1=10.0.0.1:7001,4=10.0.0.4:7001,5=10.0.0.5:7001\n"},
    {"tune", "raftctl tune --zone east --priority 10 1\n"},
    {"reconcile", "raftctl reconcile -n cluster.json\n"
		  "raftctl -t 10m reconcile cluster.json\n"},
    {"recover", "raftctl recover plan --all ./server1 ./server2\n"},
    {"transfer", "raftctl transfer 2\n"},
    {"group", "raftctl group add carts\n"
	      "raftctl group add --streams logs --keep 7d --keep-size 50G\n"
	      "raftctl group keep logs\n"
	      "raftctl group ls\n"},
    {"cert", "raftctl cert -d certs init\n"
	     "raftctl cert -d certs server db1 db1.example.org 10.0.0.1\n"
	     "raftctl cert -d certs client alice\n"
	     "raftctl cert -d certs ls\n"},
    {"user", "raftctl user add billing --password-file billing.password\n"
	     "raftctl user ls\n"
	     "raftctl user rm billing\n"},
    {"wait", "raftctl -t 30s wait healthy\n"
	     "raftctl -t 1m wait key app/port\n"},
    {"health", "raftctl health\n"
	       "raftctl health --can-stop 2\n"},
    {"doctor", "raftctl doctor\n"},
    {"top", "raftctl top\n"
	    "raftctl top -j --count 2\n"},
    {"clients", "raftctl clients\n"
		"raftctl clients --users\n"},
    {"access", "raftctl access set rules.txt\n"
	       "raftctl access show\n"
	       "raftctl access rights\n"},
    {"block", "raftctl block cn:reports 10m\n"
	      "raftctl block --list\n"
	      "raftctl block --lift cn:reports\n"},
    {"hash", "raftctl hash -a\n"},
    {"snapshot", "raftctl snapshot\n"},
    {"compact", "raftctl compact\n"},
    {"erase", "raftctl erase -n\n"
	      "raftctl erase\n"},
    {"shell", "printf 'put a 1\\nput b 2\\n' | raftctl shell\n"},
    {"complete", "raftctl complete get app/\n"},
    {0},
};

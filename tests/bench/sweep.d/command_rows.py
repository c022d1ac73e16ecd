"""command_rows.py: the commands of raftctl, raftsnap and raftwal."""
import json
import re
import subprocess
import time

import rpc_link
from measure import sh


def write(name, lines):
    with open(name, "w") as f:
        f.writelines("%s\n" % line for line in lines)


def call_many(b, calls):
    link = rpc_link.Link(b.lab)
    for i in range(0, len(calls), 500):
        last = link.call_all(calls[i:i + 500])
    return last


def run_keys(b):
    first = json.loads(sh("raftctl put -j first 1"))["rev"]
    b.all("import", b.import_records())
    b.all("import, again", "raftctl import records")
    b.one("get", "raftctl get " + b.key, 3)
    b.one("get --rev", "raftctl get --rev=%d first" % first, 3)
    b.one("put", "raftctl put other value", 3)
    b.one("incr", "raftctl incr counter", 3)
    b.one("ttl", "raftctl ttl other 1h", 3)
    b.one("edit", "EDITOR='sed -i s/^/1/' raftctl edit counter", 3)
    write("txn", ['{"then": [{"put": {"key": "t", "value": "1"}}]}'])
    b.one("txn", "raftctl txn txn", 3)
    b.one("ls --limit", "raftctl ls --limit 10 svc/1", 3)
    b.one("ls --reverse --limit", "raftctl ls --reverse --limit 10 svc/", 3)
    b.one("ls --count", "raftctl ls --count svc/", 3)
    b.all("ls", "raftctl ls svc/", 2)
    b.all("get --prefix", "raftctl get --prefix svc/", 2)
    b.all("ls -j", "raftctl ls -j svc/", 2)
    b.all("du", "raftctl du svc/", 2)
    b.all("export", "raftctl export svc/", 2)
    b.all("watch --since", "raftctl watch -j --prefix svc/ --since %d "
          "--count %d" % (first, b.keys), 2)
    b.all("watch --initial", "raftctl watch -j --prefix svc/ --initial "
          "--count %d" % b.keys, 2)
    b.one("wait key", "raftctl wait key first", 3)
    write("script", ["get " + key for key, _ in b.records[:20]])
    b.one("shell, 20 lines", "raftctl shell <script", 3)
    b.one("complete", "raftctl complete get svc/00", 3)


def run_leases(b):
    count = b.keys // 10
    lease = call_many(b, [("lease.grant", [3600000])] * count)["lease"]
    call_many(b, [("put", ["leased/%d" % i, "v", {"lease": lease}])
                  for i in range(count // 10)])
    call_many(b, [("lock", ["held/%d" % i, {"ttl": 3600000}])
                  for i in range(count)])
    b.one("lease grant", "raftctl lease grant 1h", 3)
    b.one("lease renew", "raftctl lease renew %d" % lease, 3)
    b.all("lease show", "raftctl lease show %d" % lease, 3)
    b.all("lease ls", "raftctl lease ls", 3)
    b.one("lock", "raftctl lock free -- true", 3)
    b.all("lock --list", "raftctl lock --list", 3)
    b.one("elect", "raftctl elect post me -- true", 3)
    b.all("lease revoke", "raftctl lease revoke %d" % lease)


def run_jobs(b):
    write("jobs", range(b.keys // 10))
    b.all("job add", "raftctl -j job add q <jobs >added")
    write("ids", sh("jq -r .id added").split())
    b.all("job ls", "raftctl job ls q", 2)
    b.all("job queues", "raftctl job queues", 3)
    b.one("job add, one", "raftctl job add other x", 3)
    b.one("job run, three", "raftctl job run --drain other -- true")
    b.all("job run --xargs",
          "raftctl job run --drain --keep 1h -P 64 --xargs q -- true")
    b.all("job wait", "raftctl job wait q $(cat ids)")
    write("jobs", range(b.keys // 100))
    sh("raftctl -j job add bad <jobs | jq -r .id >ids; raftctl job run "
       "--drain --attempts 1 -P 4 --xargs bad -- false || :")
    b.all("job retry", "raftctl job retry bad")
    b.all("job rm", "raftctl job rm bad $(cat ids)")


def run_topics(b, group):
    ctl, suffix = "raftctl -g %s " % group, ", group " + group
    write("lines", (json.dumps(value) for _, value in b.records))
    write("script", ("append many%d x" % i for i in range(b.keys // 100)))
    sh(ctl + "shell <script")
    b.all("append" + suffix, ctl + "append log <lines")
    b.one("append, one" + suffix, ctl + "append log x", 3)
    b.one("tail" + suffix, ctl + "tail log", 3)
    b.all("tail --all" + suffix, ctl + "tail --all -j log", 2)
    b.all("tail --cursor" + suffix, ctl + "tail --all --cursor c%s log" % group)
    b.all("tail --reader" + suffix, ctl + "tail --all --reader r log")
    b.all("topic ls" + suffix, ctl + "topic ls", 3)
    b.all("topic show" + suffix, ctl + "topic show log", 3)
    if group != "1":
        b.one("topic set" + suffix, ctl + "topic set log --keep 2h")
    b.all("topic rm" + suffix, ctl + "topic rm log")


def run_replica(b):
    write("lines", range(b.keys))
    with subprocess.Popen(["raftctl", "replicate", "echo", "--", "cat"],
                          stdin=subprocess.DEVNULL) as replica:
        try:
            sh("raftctl ask echo ready")
            b.one("ask", "raftctl ask echo one", 3)
            b.all("ask, replicate", "head -n %d lines | raftctl ask echo" %
                  (b.keys // 200))
        finally:
            replica.terminate()


def run_administration(b):
    for command in ("status", "members", "health", "clients", "wait healthy",
                    "wait leader", "wait ready", "wait applied 1",
                    "wait member 1 voter", "top --count 1", "group ls",
                    "group changes", "group cancel", "group balance -n",
                    "block --list", "access rights"):
        b.one(command, "raftctl " + command, 2)
    b.all("doctor", "raftctl doctor || [ $? = 1 ]")
    b.one("group add", "raftctl group add side")
    b.one("group keep", "raftctl group keep logs --keep 2h")
    b.one("group rm", "raftctl group rm side")
    b.one("block", "raftctl block cn:noisy 1s")
    b.one("user add", "echo secret | raftctl user add alice")
    b.one("user passwd", "echo other | raftctl user passwd alice")
    b.one("user ls", "raftctl user ls", 3)
    b.one("user rm", "raftctl user rm alice")
    b.all("hash", "raftctl hash", 2)
    b.all("snapshot", "raftctl snapshot")
    b.one("del", "raftctl del " + b.key)
    write("names", (key for key, _ in b.records[:b.keys // 10]))
    b.all("del KEY...", "raftctl del $(cat names)")
    b.all("del --prefix", "raftctl del --prefix svc/")
    b.all("compact", "raftctl compact $(raftctl put -j k v | jq .rev)")
    b.all("erase", "raftctl erase")
    write("rules", ["* admin", *("cn:team%d write * team%d/" % (i, i)
                                 for i in range(b.keys // 100))])
    b.all("access set", "raftctl access set rules")
    b.all("access show", "raftctl access show", 3)
    b.all("access check", "raftctl access check cn:team1 write team1/a", 3)


def raftctl(b):
    sh("raftctl group add --streams logs")
    run_keys(b)
    run_leases(b)
    run_jobs(b)
    run_topics(b, "1")
    run_topics(b, "logs")
    run_replica(b)
    run_administration(b)


def members(b):
    """The link delays only the requests to the first server."""
    sh(b.import_records() + " && raftctl group add --on 1 side")
    sh("for i in 2 3 4; do raftlab add -- -n; done")
    peer = {s["id"]: "%s=%s" % (s["id"], s["peer"]) for s in map(
        json.loads, sh("raftlab ps -j").splitlines())}
    time.sleep(1)
    b.one("init", "raftctl init --if-absent")
    b.all("add", "raftctl add --learner " + peer[2])
    b.all("promote", "raftctl promote -w 2")
    b.one("tune", "raftctl tune --zone east 2")
    b.all("group grow", "raftctl group grow side 2")
    b.all("replace", "raftctl replace 2 " + peer[3])
    b.all("set", "raftctl set %s,%s,%s" % (peer[1], peer[3], peer[4]))
    b.all("group move", "raftctl group move side 3 4")
    b.all("group drain", "raftctl group drain 4")
    b.all("hash --all", "raftctl hash --all")
    b.one("wait --can-stop", "raftctl wait --can-stop 4")
    b.one("recover plan", "raftctl recover plan %s || [ $? = 1 ]" %
          b.native)
    b.one("demote", "raftctl demote 4")
    b.one("remove", "raftctl remove 4")
    sh("raftctl members -j | jq -s '{members: map({id, address})}' >wanted")
    b.one("reconcile", "raftctl reconcile wanted")
    b.one("transfer", "raftctl transfer 3")


def run_certificates(b):
    b.one("cert init", "raftctl cert init")
    for i in range(b.keys // 1000):
        sh("raftctl cert client c%d" % i)
    b.one("cert server", "raftctl cert server db1 127.0.0.1")
    b.one("cert client", "raftctl cert client alice")
    b.one("cert renew", "raftctl cert renew alice")
    b.all("cert ls", "raftctl cert ls")
    b.all("cert revoke", "raftctl cert revoke alice")
    b.all("cert rotate", "raftctl cert rotate begin")


def files(b):
    write("lines", (json.dumps(value) for _, value in b.records))
    sh(b.import_records() + " && raftctl group add --streams logs && "
       "raftctl -g logs append log <lines")
    b.all("raftsnap save", "raftsnap save --all all.snap")
    b.all("raftsnap load", "raftsnap load --topic log --as copy all.snap")
    sh("raftsnap save -g 1 one.snap")
    for command in ("verify all.snap", "info one.snap", "ls one.snap",
                    "cat one.snap " + b.key, "export one.snap",
                    "import records new.snap", "diff one.snap one.snap",
                    "restore -m 1=127.0.0.1:1 all.snap restored"):
        b.all("raftsnap " + command.split()[0], "raftsnap " + command)
    sh("raftlab stop 1")
    for command in ("ls", "stat", "dump", "tail", "check", "export", "compact",
                    "repair", "diff $RAFT_LAB/1"):
        b.all("raftwal " + command.split()[0],
              "raftwal %s $RAFT_LAB/1" % command)
    sh("raftctl recover plan -a -j $RAFT_LAB/1 >plan")
    b.all("raftwal recover", "raftwal recover --all --plan plan $RAFT_LAB/1")
    run_certificates(b)


def find_missing():
    """Return the commands in the programs' help that this file lacks."""
    with open(__file__) as f:
        source = f.read()
    missing = []
    for program in "raftctl", "raftsnap", "raftwal":
        text = sh(program + " --help").split("\noptions:")[0]
        for name, rest in re.findall(r"^  ([a-z]+)(.*(?:\n +\|.*)*)", text,
                                     re.MULTILINE):
            verbs = re.findall(r"\| ([a-z]+)\b", rest)
            missing += [program + " " + command
                        for command in [name + " " + v for v in verbs] or [name]
                        if not re.search(r'[" ]%s[" ,]' % command, source)]
    return missing

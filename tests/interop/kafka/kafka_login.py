#!/usr/bin/python3
"""kafka_login.py: log in with raw requests, also as no library would.

usage: kafka_login.py CASE BROKER [ARGUMENT...]

With the folder certs, use TLS.  test_kafka_login.sh has the users and rules.

mechanisms print the results of each mechanism in each version
failures   print the responses for a wrong password and for an unknown user
strangers  print what a client gets before it has logged in
rights     print the results of writes with a login, a certificate and both
login      log in with each mechanism as USER with PASSWORD
revoked    run the shell COMMAND while connections of the user `temp` are open
late       remove a user while raftd-kafka, with the given PID, is stopped
silent     print whether a client that does not log in is disconnected
crowd      print whether a user stays connected while strangers fill the server
offered    print the mechanisms, and the number of SASL requests in ApiVersions
credentials  change credentials for SCRAM as the user `boss`, and log in
refusals   send invalid credentials, and too many of them
manage     print the errors of USER for describing and changing credentials
rivals     add users through several connections at once

The last line is the result."""
import base64
import hashlib
import hmac
import os
import signal
import ssl
import struct
import subprocess
import sys
import time

import kafka_raw
from kafka_fields import exchange

MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]
CLOSED = "closed"
kafka_raw.APIS[17] = ("s", ["PLAIN"], "h [ s ]")
kafka_raw.APIS[36] = ("B", [b""], "h s B q@1")
kafka_raw.COMPACT[36] = 2


class Refused(Exception):
    """The server has refused a message.  The arguments are its response."""


def result_of(action, *arguments):
    try:
        return action(*arguments)
    except Refused as e:
        return e.args[0]
    except TimeoutError:
        return "timeout"
    except (EOFError, OSError):
        return CLOSED


class Client(kafka_raw.Client):
    def __init__(self, certificate=None):
        super().__init__(broker)
        self.version = self.challenge = None
        if not os.path.isdir("certs"):
            return
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.load_verify_locations("certs/1/client-ca.pem")
        if certificate:
            tls.load_cert_chain(certificate)
        self.socket = tls.wrap_socket(self.socket, server_hostname="127.0.0.1")

    def exchange(self, message):
        if self.version is None:
            self.socket.sendall(struct.pack(">i", len(message)) + message)
            return self.read(struct.unpack(">i", self.read(4))[0])
        got = self.ask(36, self.version, [message])
        if got[0] != 0:
            raise Refused(*got[:3])
        assert got[3:] in ([], [0]), "the session has a lifetime"
        return got[2]

    def scram(self, digest, user, password):
        def sign(key, text):
            return hmac.digest(key, text, digest)

        first = b"n=%s,r=abc" % user
        self.challenge = self.exchange(b"n,," + first)
        fields = dict(f.split(b"=", 1) for f in self.challenge.split(b","))
        assert fields[b"r"].startswith(b"abc") and int(fields[b"i"]) >= 4096
        salted = hashlib.pbkdf2_hmac(
            digest, password, base64.b64decode(fields[b"s"]), int(fields[b"i"]))
        final = b"c=biws,r=" + fields[b"r"]
        text = b",".join([first, self.challenge, final])
        key = sign(salted, b"Client Key")
        mask = sign(hashlib.new(digest, key).digest(), text)
        proof = base64.b64encode(bytes(a ^ b for a, b in zip(key, mask)))
        assert self.exchange(final + b",p=" + proof) == b"v=" + \
            base64.b64encode(sign(sign(salted, b"Server Key"), text))

    def log_in(self, user, password, mechanism="SCRAM-SHA-256", version=2):
        """Log in; the version None sends raw messages."""
        self.version = version
        code = self.ask(17, int(version is not None), [mechanism])[0]
        if code != 0:
            raise Refused(code)
        if mechanism == "PLAIN":
            message = "\0%s\0%s" % (user, password)
            assert self.exchange(message.encode()) == b""
        else:
            self.scram("sha" + mechanism[-3:], user.encode(), password.encode())
        return 0

    def create(self, topic):
        """Create a topic, unless it exists; return the error code."""
        code = self.ask(19, 0, [[[topic, 1, 1, [], []]], 10000, 0])[0][0][1]
        return 0 if code == 36 else code

    def wait_for_records(self, topic):
        self.send(1, 4, [-1, 50000, 1, 1000000, 0, 0, -1,
                         [[topic, [[0, -1, 0, -1, 1000000]]]], [], ""])

    def ending(self):
        return result_of(self.read, 1)


def logged_in(user, password, certificate=None):
    client = Client(certificate)
    client.log_in(user, password)
    return client


def mechanisms():
    def works(mechanism, version):
        client = Client()
        return client.log_in("bills", "b secret", mechanism, version) or \
            client.create("bills")

    return [[result_of(works, m, v) for v in (None, 0, 1, 2)]
            for m in MECHANISMS]


def failures():
    def attempt(user, mechanism, version=2):
        client = Client()
        try:
            client.log_in(user, "wrong", mechanism, version)
        except Refused as e:
            return e.args, len(client.challenge or ""), client.ending()
        return "accepted"

    results = [[attempt(u, m) for u in ("bills", "nobody")] for m in MECHANISMS]
    return [(a == b, a[0][0], a[2]) for a, b in results], [
        result_of(attempt, "bills", m, None) for m in MECHANISMS[:2]]


def strangers():
    def after(steps, key, version=0, values=None):
        client = Client()
        steps(client)
        return result_of(lambda: client.ask(key, version, values)[0])

    def nothing(client):
        pass

    def handshake(client):
        client.ask(17, 1, ["SCRAM-SHA-256"])

    def half(client):
        handshake(client)
        client.ask(36, 0, [b"n,,n=bills,r=abc"])

    def chatter(client):
        for _ in range(8):
            client.ask(18, 0)

    def log_in(client):
        client.log_in("bills", "b secret")

    def announce(client):
        client.socket.sendall(struct.pack(">ih", 8193, 18))
        client.socket.settimeout(5)
        return client.ending()

    keys = [key for key, _, _ in Client().ask(18, 0)[1]]
    return {"served": [k for k in keys if after(nothing, k) != CLOSED],
            "unfinished": [after(handshake, 3), after(half, 3)],
            "order": [after(nothing, 36), after(handshake, 17),
                      after(log_in, 17), after(log_in, 36)],
            "unknown": after(nothing, 17, 1, ["GSSAPI"]),
            "limits": [after(chatter, 18), announce(Client())]}


def rights():
    owner = "certs/owner/client.pem"
    late = Client(owner)
    clients = [logged_in("bills", "b secret"), logged_in("owner", "o secret"),
               late, logged_in("bills", "b secret", owner),
               Client("poser.pem")]
    return [[c.create(t) for t in ("bills", "other")] for c in clients], \
        late.ask(17, 1)[0], result_of(lambda: Client("foreign.pem").ask(18, 0))


def login(user, password):
    return [result_of(Client().log_in, user, password, m) for m in MECHANISMS]


def revoked(command):
    idle, busy, waiting = [logged_in("temp", "t secret") for _ in range(3)]
    other = logged_in("bills", "b secret")
    assert busy.create("temp") == 0
    waiting.wait_for_records("temp")
    subprocess.run(command, shell=True, check=True, stdout=subprocess.DEVNULL)
    return result_of(busy.ask, 3, 0), waiting.ending(), idle.ending(), \
        other.create("bills")


def late(pid):
    """The process finds a request and a new record before it can know more."""
    asking, waiting = [logged_in("temp", "t secret") for _ in range(2)]
    assert asking.create("temp") == 0
    waiting.wait_for_records("temp")
    os.kill(int(pid), signal.SIGSTOP)
    try:
        subprocess.run("raftctl -t 30s user rm temp && "
                       "raftctl -t 30s -g streams append temp secret",
                       shell=True, check=True, stdout=subprocess.DEVNULL)
        asking.send(21, 0, [[["temp", [[0, -1]]]], 1000])
    finally:
        os.kill(int(pid), signal.SIGCONT)
    return asking.ending(), waiting.ending()


def silent():
    certified = Client("certs/owner/client.pem")
    client, began = Client(), time.monotonic()
    client.ask(18, 0)
    return (client.ending(), time.monotonic() - began > 8,
            result_of(lambda: certified.ask(18, 0)[0]))


def crowd():
    user, others = logged_in("bills", "b secret"), []
    for _ in range(100):
        others.append(Client())
        others[-1].ask(18, 0)
    return result_of(user.create, "bills"), result_of(others[0].ask, 18, 0)


def offered():
    client = Client("certs/owner/client.pem")
    keys = [key for key, _, _ in client.ask(18, 0)[1]]
    return keys.count(17) + keys.count(36), client.ask(17, 1)


def credential(user, password, mechanism=1, salt=b"salt", iterations=4096):
    salted = hashlib.pbkdf2_hmac("sha512" if mechanism == 2 else "sha256",
                                 password.encode(), salt, iterations)
    return [user, mechanism, iterations, salt, salted]


def alter(client, *changes):
    """Return the error of each user.  A deletion is [USER, MECHANISM]."""
    got = client.ask(51, 0, [[c for c in changes if len(c) == 2],
                             [c for c in changes if len(c) > 2]])
    return {user.decode(): error for user, error, _ in got[1]}


def described(client, *users):
    """Return the error of each user, or the iterations of its mechanisms."""
    got = exchange(client, (
        50, 0, 0, "users[ name:s ]", "throttle:i error:h text:s? users[ name:s "
        "error:h text:s? infos[ mechanism:b iterations:i ] ]"),
        0, dict(users=[dict(name=u) for u in users]))
    return got["error"] or {u["name"]: u["error"] or {
        i["mechanism"]: i["iterations"] for i in u["infos"]}
        for u in got["users"]}


def check(got, wanted):
    assert got == wanted, f"{got!r} instead of {wanted!r}"


def credentials():
    boss, both = logged_in("boss", "secret"), {1: 4096, 2: 4096}
    check(alter(boss, credential("new", "one")), {"new": 0})
    check(login("new", "one"), [58, 0, 58])
    old = logged_in("new", "one")
    largest = credential("new", "two", 2, b"s" * 1024, 16384)
    check(alter(boss, largest), {"new": 0})
    check(result_of(old.ask, 3, 0), CLOSED)
    check(login("new", "one") + login("new", "two"), [58, 0, 58, 58, 58, 0])
    check(described(boss), {"boss": both, "native": both, "other": both,
                            "new": {1: 4096, 2: 16384}})
    check(described(boss, "boss", "none", "new", "new"),
          {"boss": both, "none": 91, "new": 92})
    # One of these salts gives the secrets the length of those of a password.
    for length in range(68, 74):
        alter(boss, credential("sized", "p", 2, b"s" * length))
        check(Client().log_in("sized", "p", MECHANISMS[2]), 0)
    # librdkafka ends its request with an extra byte.
    data = boss.pack(51, 0, [[], [credential("sized", "p", 2)]])[4:] + b"\0"
    boss.socket.sendall(struct.pack(">i", len(data)) + data)
    check(boss.receive(51, 0)[1], [[b"sized", 0, None]])
    # No mechanism accepts a password that was replaced.
    check(alter(boss, credential("native", "fresh"), ["other", 1], ["new", 2]),
          {"native": 0, "other": 0, "new": 0})
    check(described(boss, "native", "other"),
          {"native": {1: 4096}, "other": {2: 4096}})
    check(login("native", "secret"), [58, 58, 58])
    check(login("native", "fresh"), [58, 0, 58])
    check(login("other", "secret"), [58, 58, 0])
    check(alter(boss, ["other", 2], ["new", 2], ["sized", 2]),
          {"other": 0, "new": 91, "sized": 0})
    check(login("other", "secret"), [58, 58, 58])
    check(sorted(described(boss)), ["boss", "native", "new"])
    return "ok"


def refusals():
    boss = logged_in("boss", "secret")
    before = described(boss)
    for error, change in (
            (93, credential("", "p")), (93, credential("a b", "p")),
            (93, credential("a" * 65, "p")), (93, credential("certified", "p")),
            (93, credential("a", "p", iterations=4095)),
            (93, credential("a", "p", iterations=16385)),
            (93, credential("a", "p", salt=bytes(1025))),
            (93, ["a", 2, 4096, b"salt", bytes(32)]),
            (33, credential("a", "p", 0)), (33, ["boss", 3]), (91, ["a", 1])):
        check(alter(boss, change), {change[0]: error})
    check(alter(boss, ["boss", 1], credential("boss", "p", 2)), {"boss": 92})
    crowd = [[f"u{n}", 1, 4096, bytes(1024), bytes(32)] for n in range(1000)]
    check(set(alter(boss, *crowd).values()), {44})
    check(described(boss), before)
    return "ok"


def manage(user=None, password="secret"):
    client = logged_in(user, password) if user else Client()
    listed = described(client)
    return (listed if isinstance(listed, int) else 0,
            alter(client, credential("managed", "p"))["managed"])


def rivals():
    clients = [logged_in("boss", "secret") for _ in range(3)]
    names = [f"rival{n}" for n in range(len(clients))]
    for client, name in zip(clients, names):
        client.send(51, 0, [[], [credential(name, "p")]])
    return ([c.receive(51, 0)[1][0][1] for c in clients],
            [described(clients[0], name)[name] for name in names].count(
                {1: 4096}))


if __name__ == "__main__":
    broker = sys.argv[2]
    print(globals()[sys.argv[1]](*sys.argv[3:]))

#!/usr/bin/python3
"""kafka_raw.py: send raw Kafka requests that no client library would send.

usage: kafka_raw.py CASE BROKER [TOPIC]

versions   send every request that the broker supports in every version, and
           parse each response to its last byte
again      name a topic and a group 1000 times in one request, and print how
           often the response describes each
race       create topics while other clients request their metadata
contend    create each of ten topics through all brokers at once; print the
           distinct combinations of error codes
commit     pipeline offset commits, and disconnect before any response
alter      set a topic's settings to their current values and to others; print
           the number of writable settings and the error codes
unset      commit the negative offsets that mean latest and earliest, and print
           the committed offset after each
forget     delete offsets of one topic, of an unknown group, and of a topic that
           a consumer reads; print the error codes and the remaining offsets
heartbeat  send a heartbeat for an unknown group, and print the error code
member     join a group, and print the member ID
generation join a group twice and leave it; print the generations, and the error
           code of a JoinGroup with the old member ID
state      print the state of the group TOPIC
survivor   commit and send a heartbeat as the member TOPIC; print the error
           codes, the committed offset, and the hosts of the members
recreate   commit offsets of 20 groups, delete their topic, commit again, and
           create the topic again; print the error codes and the offsets
listed     list a group with offsets and a group with members, filtered by state
           and type
large      commit 1000 offsets with 4000 bytes of metadata each; print the error
           codes, the number of offsets read back, and whether another client
           still gets a response
bulk       send four requests of 90 MB at once, and print the error codes of all
           their partitions
deaf       send produce requests, and disconnect without reading a response
fetch      read all partitions of TOPIC with a small size limit
greedy     fetch all of TOPIC repeatedly without reading the responses
least      list all topics repeatedly until stdin is readable, and print the
           smallest number of topics
end_offset print the end offset of partition 0 of TOPIC, or the error code
newest     use the newest versions of Metadata, OffsetFetch and InitProducerId,
           and print their results
forgotten  continue the sequence of an unknown producer; print the error code and
           the start of the partition
refusal    write a record to TOPIC, and print the error code and message
times      print the offset and time of the largest timestamp, for an empty
           partition and after each change
sizes      print the partitions that DescribeLogDirs reports for some requests
delete     delete TOPIC, and print the error code
compacted  create a compacted topic without a retry, and print the error code

The last line is the result."""
import select
import socket
import struct
import sys
import threading
import time

# APIS maps each API key to its request format, default request values and
# response format, following the Kafka protocol guide.  b, h, i and q are
# integers of 1, 2, 4 and 8 bytes; s is a string, B bytes, [] a list.  A field
# with @3 exists since version 3, a field with @2-4 in versions 2 to 4.  Values
# for fields that a version lacks are skipped.  The letters in FIXED are request
# fields that take no value.
#
# From the version in COMPACT on, lengths are varints.  Tagged fields then
# follow the message and each list element that has several fields.
TOPIC = "versions"
ACL = [2, TOPIC, 3, "User:a", "*", 3, 3]
APIS = {
    0: ("s@3 h i [ s@0-12 I@13 [ i B ] ]",
        [None, 1, 1000, [[TOPIC, [[0, None]]]]],
        "[ s@0-12 q@13 q@13 [ i h q q@2 q@5 [ i s ]@8 s@8 ] ] i@1"),
    1: ("i@0-14 i i i@3 b@4 i@7 i@7 [ s@0-12 I@13 [ i i@9 q E@12 q@5 i ] ] "
        "[ s [ i ] ]@7 s@11",
        [-1, 0, 1, 1000000, 0, 0, -1, [[TOPIC, [[0, -1, 0, -1, 1000000]]]], [],
         ""],
        "i@1 h@7 i@7 [ s@0-12 q@13 q@13 "
        "[ i h q q@4 q@5 [ q q ]@4 i@11 B ] ]"),
    2: ("i b@2 [ s [ i E@4 q i@0-0 ] ] E@10",
        [-1, 0, [[TOPIC, [[0, -1, 1]]]]],
        "i@2 [ s [ i h [ q ]@0-0 q@1 q@1 i@4 ] ]"),
    3: ("[ U@10 s ] b@4 F@8-10 F@8", [[[TOPIC]], 1],
        "i@3 [ i s i s@1 ] s@2 i@1 [ h s q@10 q@10 b@1 "
        "[ h i i i@7 [ i ] [ i ] [ i ]@5 ] i@8 ] i@8-10 h@13"),
    8: ("s i@1 s@1 s@7 q@2-4 [ s@0-9 U@10 [ i q i@6 q@1-1 s ] ]",
        ["g", -1, "", None, -1, [[TOPIC, [[0, 0, -1, -1, ""]]]]],
        "i@3 [ s@0-9 q@10 q@10 [ i h ] ]"),
    9: ("s [ s [ i ] ] T@7", ["g", [[TOPIC, [[0]]]]],
        "i@3 [ s [ i q i@5 s h ] ] h@2"),
    10: ("s b@1", ["g", 0], "i@1 h s@1 i s i"),
    11: ("s i i@1 s s@5 s [ s B ] N@8",
         ["joins", 2000, 2000, "", None, "consumer", [["range", b""]]],
         "i@2 h i s@7 s s b@9 s [ s s@5 B ]"),
    12: ("s i s s@3", ["g", 1, "m", None], "i@1 h"),
    13: ("s s@0-2 [ s s N@5 ]@3", ["g", "m", [["m", None]]],
         "i@1 h [ s s h ]@3"),
    14: ("s i s s@3 N@5 N@5 [ s B ]", ["g", 1, "", None, [["", b"part"]]],
         "i@1 h s@5 s@5 B"),
    15: ("[ s ] b@3", [[["joins"], ["none"]], 0],
         "i@1 [ h s@6 s s s s [ s s@4 s s B B ] i@3 ]"),
    16: ("[ s ]@4 [ s ]@5", [[], []], "i@1 h [ s s s@4 s@5 ]"),
    18: ("", [], "h [ h h h ] i@1"),
    19: ("[ s i h [ i [ i ] ] [ s s ] ] i b@1",
         [[["made", 1, 1, [], [["retention.ms", "1000"]]]], 1000, 1],
         "i@2 [ s q@7 q@7 h s@1 i@5 h@5 [ s s b b b ]@5 ]"),
    20: ("[ s W@6 ] i", [[["none"]], 1000], "i@1 [ s q@6 q@6 h s@5 ]"),
    21: ("[ s [ i q ] ] i", [[[TOPIC, [[0, 0]]]], 1000], "i [ s [ i q h ] ]"),
    22: ("s i q@3 h@3", [None, 1000, -1, -1], "i h q h"),
    23: ("i@3 [ s [ i i@2 i ] ]", [-1, [[TOPIC, [[0, -1, 0]]]]],
         "i@2 [ s [ h i i@1 q ] ]"),
    24: ("s q h [ s [ i ] ]", ["id", 1, 0, [[TOPIC, [[0]]]]],
         "i [ s [ i h ] ]"),
    25: ("s q h s", ["id", 1, 0, "g"], "i h"),
    26: ("s q h b", ["id", 1, 0, 1], "i h q@5 h@5"),
    28: ("s s q h i@3 s@3 s@3 [ s [ i q i@2 s ] ]",
         ["id", "g", 1, 0, -1, "", None, [[TOPIC, [[0, 0, -1, ""]]]]],
         "i [ s [ i h ] ]"),
    29: ("b s b@1 s s b b", ACL, "i h s [ b s b@1 [ s s b b ] ]"),
    30: ("[ b s b@1 s s b b ]", [[ACL]], "i [ h s ]"),
    31: ("[ b s b@1 s s b b ]", [[ACL]], "i [ h s [ h s b s b@1 s s b b ] ]"),
    32: ("[ b s [ s ] ] b@1 b@3",
         [[[2, TOPIC, None], [4, "1", []]], 1, 1],
         "i [ h s b s [ s s b b b [ s s b ]@1 b@3 s@3 ] ]"),
    33: ("[ b s [ s s ] ] b", [[[2, TOPIC, [["retention.ms", "1000"]]]], 1],
         "i [ h s b s ]"),
    34: ("[ s [ s [ i ] ] ]", [[["groups/2", [[TOPIC, [[0]]]]]]],
         "i [ s [ i h ] ]"),
    35: ("[ s [ i ] ]", [None], "i h@3 [ h s [ s [ i q q b ] ] q@4 q@4 ]"),
    37: ("[ s i [ [ i ] ] ] i b", [[["none", 2, None]], 1000, 0],
         "i [ s h s ]"),
    42: ("[ s ]", [[["none"]]], "i [ s h ]"),
    43: ("b@1 [ s [ i ] ] i", [0, [[TOPIC, [[0]]]], 1000],
         "i h@1 [ s [ i h s ] ]"),
    45: ("i b@1 [ s [ i [ i ] ] ]", [1000, 1, [[TOPIC, [[0, None]]]]],
         "i b@1 h s [ s [ i h s ] ]"),
    46: ("i [ s [ i ] ]", [1000, [[TOPIC, [[0]]]]],
         "i h s [ s [ i [ i ] [ i ] [ i ] ] ]"),
    47: ("s [ s [ i ] ]", ["g", [[TOPIC, [[0]]]]], "h i [ s [ i h ] ]"),
    48: ("[ s b s ] b", [[["user", 2, None]], 1], "i h s [ s ]"),
    50: ("[ s ]", [None], "i h s [ s h s [ b i ] ]"),
    51: ("[ s b ] [ s b i B B ]", [[["nobody", 1]], []], "i [ s h s ]"),
    60: ("b b@1 b@2", [1, 1, 1], "i h s b@1 s i [ i s i s b@2 ] i"),
    61: ("[ s [ i ] ]", [[[TOPIC, [[0]]]]],
         "i [ s [ i h s [ q i i q i q ] ] ]"),
    65: ("[ s ]", [[["id"]]], "i [ h s s i q q h [ s [ i ] ] ]"),
    66: ("[ s ] [ q ] q@1 s@2", [[], [], -1, None], "i h [ s ] [ s q s ]"),
    68: ("s s i s s i [ s ] s@1 s [ s [ i ] ]",
         ["g", "m", 1, None, None, 1000, [[TOPIC]], None, None, []],
         "i h s s i i b"),
    69: ("[ s ] b", [[["g"]], 0], "i [ h s s s i i s [ s ] i ]"),
    74: ("[ b ]@1", [[[2], [32]]], "i h [ s b@1 ]"),
    44: ("[ b s [ s b s ] ] b",
         [[[2, TOPIC, [["retention.ms", 0, "1000"]]]], 1], "i [ h s b s ]"),
}
COMPACT = {0: 9, 2: 6, 3: 9, 9: 6, 16: 3, 22: 2, 24: 3, 25: 3, 26: 3, 28: 3,
           32: 4, 33: 2, 44: 1, 45: 0, 46: 0,
           35: 2, 68: 0, 69: 0}
COMPACT.update({1: 12, 19: 5, 20: 4, 21: 2, 23: 4, 37: 2})
COMPACT.update({8: 8, 10: 3, 11: 6, 12: 4, 13: 4, 14: 4, 15: 5, 29: 2, 30: 2,
                31: 2, 42: 2, 60: 0, 61: 0, 65: 0, 66: 0})
COMPACT.update({34: 2, 43: 2, 48: 1, 50: 0, 51: 0, 74: 0})
# From these versions on, a request has a list of groups, and other formats.
BATCHED = {
    9: (8, ("[ s N@9 E@9 [ s@8-9 U@10 [ i ] ] ] T",
            [[["g", [[TOPIC, [[0]]]]]]],
            "i [ s [ s@8-9 q@10 q@10 [ i q i s h ] ] h ]")),
    10: (4, ("b [ s ]", [0, [["g"]]], "i [ s i s i h s ]")),
}
# no leader epoch, no topic ID, false, true
FIXED = {"E": b"\xff" * 4, "U": bytes(16), "F": b"\0", "T": b"\1"}
FIXED["N"] = b"\0"  # null in the compact encoding
# I is the ID of TOPIC, see learn_id().  W is no ID, and turns the strings of a
# list into structures.
FIXED.update({"I": bytes(16), "W": bytes(16)})
NUMBERS = {"b": ">b", "h": ">h", "i": ">i", "q": ">q"}


def formats(key, version):
    since, batched = BATCHED.get(key, (100, None))
    return batched if version >= since else APIS[key]


def shape(text, version):
    """Parse a format into a tree of letters, lists, bytes (fixed field) and
    None (absent field)."""
    def is_there(word):
        first, _, last = word.partition("@")[2].partition("-")
        return int(first or 0) <= version and (not last or version <= int(last))

    tree = [[]]
    for word in text.split():
        if word == "[":
            tree.append([])
        elif word[0] == "]":
            done = tree.pop()
            tree[-1].append(done if is_there(word) else None)
        elif word[0] == "W" and not is_there(word):
            continue
        elif word[0] in FIXED:
            tree[-1].append(FIXED[word[0]] if is_there(word) else b"")
        else:
            tree[-1].append(word[0] if is_there(word) else None)
    return tree[0]


def varint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def put(fields, values, compact=False):
    def length(kind, value):
        n = -1 if value is None else len(value)
        return varint(n + 1) if compact else struct.pack(kind, n)

    out, values = b"", list(values)
    for field in fields:
        if isinstance(field, bytes):
            out += field
            continue
        value = values.pop(0)
        if field is None:
            continue
        if isinstance(field, list):
            out += length(">i", value)
            for v in value or []:
                item = put(field, v, compact)
                out += item[:-1] if compact and len(field) == 1 else item
        elif field in NUMBERS:
            out += struct.pack(NUMBERS[field], value)
        else:
            data = value.encode() if isinstance(value, str) else value
            out += length(">h" if field == "s" else ">i", data) + (data or b"")
    return out + b"\0" * compact


def take(fields, data, at=0, compact=False, has_tags=True):
    """Decode the fields; return their values and the end offset."""
    def number(kind):
        nonlocal at
        at += struct.calcsize(kind)
        return struct.unpack_from(kind, data, at - struct.calcsize(kind))[0]

    def length(kind):
        if not compact:
            return number(kind)
        n = shift = 0
        while True:
            byte = number(">B")
            n |= (byte & 127) << shift
            shift += 7
            if byte < 128:
                return n - 1

    values = []
    for field in fields:
        if field is None:
            continue
        if isinstance(field, list):
            value = []
            for _ in range(length(">i")):
                item, at = take(field, data, at, compact, len(field) > 1)
                value.append(item)
        elif field in NUMBERS:
            value = number(NUMBERS[field])
        else:
            size = length(">h" if field == "s" else ">i")
            if at + max(size, 0) > len(data):
                raise ValueError("a text is cut off")
            value = None if size < 0 else data[at:at + size]
            at += max(size, 0)
        values.append(value)
    if compact and has_tags and number(">B") != 0:
        raise ValueError("fields with tags")
    return values, at


class Client:
    def __init__(self, broker):
        host, port = broker.split(",")[0].rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), 60)
        self.number = 0

    def pack(self, key, version, values=None):
        fields, usual, _ = formats(key, version)
        compact = version >= COMPACT.get(key, 100)
        body = b"\0" * compact + put(shape(fields, version), usual
                                     if values is None else values, compact)
        self.number += 1
        data = struct.pack(">hhi", key, version, self.number)
        data += put(["s"], ["raw"]) + body
        return struct.pack(">i", len(data)) + data

    def send(self, key, version, values=None):
        self.socket.sendall(self.pack(key, version, values))

    def read(self, length):
        data = b""
        while len(data) < length:
            some = self.socket.recv(length - len(data))
            if not some:
                raise EOFError("the connection has ended")
            data += some
        return data

    def answer(self):
        data = self.read(struct.unpack(">i", self.read(4))[0])
        if struct.unpack_from(">i", data)[0] != self.number:
            raise ValueError("an answer to something else")
        return data[4:]

    def ask(self, key, version, values=None):
        self.send(key, version, values)
        return self.receive(key, version)

    def receive(self, key, version):
        data = self.answer()
        compact = version >= COMPACT.get(key, 100)
        got, end = take(shape(formats(key, version)[2], version), data,
                        int(compact), compact)
        if end != len(data):
            raise ValueError("%d bytes too many" % (len(data) - end))
        return got


def create(client, *topics, partitions=1):
    """Create topics, unless they exist."""
    client.ask(19, 0, [[[t, partitions, 1, [], []] for t in topics],
                       10000, 0])


def learn_id(client):
    """Create TOPIC, and use its ID in the requests that have no name."""
    topic = client.ask(3, 10, [[[TOPIC]], 1])[4][0]
    FIXED["I"] = struct.pack(">qq", *topic[2:4])


def compacted(broker):
    topic = ["first", 1, 1, [], [["cleanup.policy", "compact"]]]
    return Client(broker).ask(19, 0, [[topic], 10000, 0])[0][0][1]


def versions(broker):
    offered = Client(broker).ask(18, 0)[1]
    bad = sorted({key for key, _, _ in offered} ^ set(APIS))
    count = 0
    learn_id(Client(broker))
    for key, first, last in offered:
        for version in range(first, last + 1):
            if key == 18 and version >= 3:  # uses a different encoding
                continue
            try:
                Client(broker).ask(key, version)
                count += 1
            except (EOFError, OSError, ValueError, struct.error) as e:
                bad.append("%d v%d: %s" % (key, version, e))
    # The broker responds to an unknown version in the format of version 0.
    APIS[18] = APIS[18][0], APIS[18][1], "h [ h h h ]"
    if Client(broker).ask(18, 99)[0] != 35:
        bad.append("ApiVersions v99")
    return bad or "%d versions of %d questions" % (count, len(offered))


def again(broker):
    client = Client(broker)
    client.ask(3, 4, [[["again"]], 1])
    topics = client.ask(3, 4, [[["again"]] * 1000, 0])[4]
    client.ask(11, 0, ["joins", 10000, 10000, "", None, "consumer",
                       [["range", b""]]])
    groups = client.ask(15, 1, [[["joins"]] * 1000, 0])[1]
    return "%d %d" % (len(topics), sum(len(g[5]) for g in groups))


def commit(broker):
    client = Client(broker)
    # Send everything at once: the kernel may discard unsent data on close.
    client.socket.sendall(b"".join(
        client.pack(8, 2, ["hasty", -1, "", None, -1,
                           [["t", [[0, offset, -1, -1, ""]]]]])
        for offset in range(1, 51)))
    client.socket.close()
    end = time.monotonic() + 30
    while True:
        got = Client(broker).ask(9, 1, ["hasty", [["t", [[0]]]]])
        offset = got[0][0][1][0][1]
        if offset == 50 or time.monotonic() > end:
            return offset
        time.sleep(0.1)


def alter(broker):
    client = Client(broker)
    client.ask(19, 3, [[["kept", 1, 1, [], [["retention.ms", "5000"],
                                            ["retention.bytes", "-1"]]]],
                       10000, 0])

    def change(key, *settings):
        return client.ask(key, 0, [[[2, "kept", settings]], 0])[1][0][0]

    settings = client.ask(32, 0, [[[2, "kept", None]], 0, 0])[1][0][4]
    return sum(not s[2] for s in settings), [
        change(33, ["retention.ms", "5000"]),
        change(33, ["retention.ms", "5000"], ["cleanup.policy", "delete"]),
        change(33, ["retention.ms", "6000"]),
        change(33, ["retention.bytes", "-1"]),  # resets the other settings
        change(33, ["retention.ms", "5000"], ["cleanup.policy", "compact"]),
        change(44, ["retention.bytes", 0, "-1"]),
        change(44, ["retention.bytes", 1, None]),
        change(44, ["retention.ms", 1, None]),
        change(44, ["retention.ms", 2, "5000"])]


def unset(broker):
    client, got = Client(broker), []
    for offset in (7, -1, -2):
        answer = client.ask(8, 2, ["unset", -1, "", None, -1,
                                   [["t", [[0, offset, -1, -1, ""]]]]])
        error = answer[0][0][1][0][1]
        answer = client.ask(9, 1, ["unset", [["t", [[0]]]]])
        got.append("refused" if error else str(answer[0][0][1][0][1]))
    return " ".join(got)


def forget(broker):
    client = Client(broker)
    create(client, "a", "b", partitions=2)
    client.ask(8, 2, ["forget", -1, "", None, -1,
                      [["a", [[0, 5, -1, -1, ""], [1, 6, -1, -1, ""]]],
                       ["b", [[0, 7, -1, -1, ""]]]]])
    answers = [client.ask(47, 0, ["forget", [["a", [[0], [9]]]]]),
               client.ask(47, 0, ["nobody", [["a", [[0]]]]])]
    left = client.ask(9, 2, ["forget", None])[0]
    client.ask(11, 0, ["joins", 10000, 10000, "", None, "consumer",
                       [["range", struct.pack(">hih", 0, 1, 1) + b"a"]]])
    answers.append(client.ask(47, 0, ["joins", [["a", [[0]]], ["b", [[0]]]]]))
    return " ".join(
        [str(a[0] or [p[1] for t in a[2] for p in t[1]]) for a in answers] +
        ["%s%d=%d" % (t[0].decode(), p[0], p[1]) for t in left for p in t[1]])


def heartbeat(broker):
    return Client(broker).ask(12, 1, ["unknown", 1, "stranger", None])[1]


def member(broker):
    client = Client(broker)
    joined = client.ask(11, 0, ["outlives", 600000, 0, "", None, "consumer",
                                [["range", b""]]])
    assert joined[0] == 0, "JoinGroup failed with error %d" % joined[0]
    name = joined[4].decode()
    client.ask(14, 0, ["outlives", joined[1], name, None, [[name, b"all"]]])
    return name


def generation(broker):
    client, found = Client(broker), []

    def join(name):
        return client.ask(11, 4, ["empties", 600000, 600000, name, None,
                                  "consumer", [["range", b""]]])

    name = join("")[5].decode()
    for _ in range(2):
        found.append(join(name)[2])
        client.ask(14, 0, ["empties", found[-1], name, None, []])
    client.ask(13, 0, ["empties", name, None])
    return "%d %d %d" % (*found, join(name)[1])


def state(broker, group):
    return Client(broker).ask(15, 0, [[[group]], 0])[0][0][2].decode()


def survivor(broker, name):
    client = Client(broker)
    create(client, "t")
    commit = client.ask(8, 2, ["outlives", 1, name, None, -1,
                               [["t", [[0, len(name), -1, -1, ""]]]]])
    beat = client.ask(12, 1, ["outlives", 1, name, None])
    read = client.ask(9, 1, ["outlives", [["t", [[0]]]]])
    members = client.ask(15, 0, [[["outlives"]], 0])[0][0][5]
    return "%d %d %d %s" % (commit[0][0][1][0][1], beat[1], read[0][0][1][0][1],
                            [m[2].decode()[:5] for m in members])


def recreate(broker):
    client, groups = Client(broker), ["reads%d" % i for i in range(20)]

    def commit():
        return {client.ask(8, 2, [g, -1, "", None, -1, [
            [t, [[0, 7, -1, -1, ""]]] for t in ("twice", "stays")]])[0][0][1][0][1]
            for g in groups}

    def offsets(topic):
        return {client.ask(9, 1, [g, [[topic, [[0]]]]])[0][0][1][0][1]
                for g in groups}

    create(client, "twice", "stays")
    # The broker answers NOT_COORDINATOR until it has seen the moved slots.
    for _ in range(60):
        if 16 not in commit():
            break
        time.sleep(0.1)
    before = commit(), offsets("twice")
    client.ask(20, 0, [[["twice"]], 10000])
    refused = commit()
    create(client, "twice")
    return before + (refused, offsets("twice"), offsets("stays"))


def listed(broker):
    client = Client(broker)
    client.ask(8, 2, ["empty", -1, "", None, -1, [["t", [[0, 7, -1, -1, ""]]]]])
    client.ask(11, 0, ["lives", 10000, 10000, "", None, "consumer",
                       [["range", b""]]])

    def names(states, types=()):
        found = client.ask(16, 5, [[[s] for s in states], [[t] for t in types]])
        return ",".join(sorted(
            b"=".join([g[0], g[2], g[3]]).decode() for g in found[2]
            if g[0] in (b"empty", b"lives")))

    return " ".join([names([]), names(["empty"]), names(["Stable", "Empty"]),
                     names([], ["consumer"]) or "none"])


def large(broker):
    client, other = Client(broker), Client(broker)
    other.send(1, 4, [-1, 5000, 1, 1000000, 0, 0, -1,
                      [["wide", [[0, -1, 0, -1, 1000000]]]], [], ""])
    create(client, "large", partitions=1000)
    parts = [[i, 7, -1, -1, "m" * 4000] for i in range(1000)]
    errors = client.ask(8, 2, ["large", -1, "", None, -1, [["large", parts]]])
    got = client.ask(9, 2, ["large", None])[0][0][1]
    return "%s %d %d" % ({p[1] for p in errors[0][0][1]}, len(got),
                         len(other.answer()) > 0)


def race(broker):
    """Create topics with one partition while other clients request their
    metadata, which would auto-create them with the server's default count."""
    maker, others = Client(broker), [Client(broker) for _ in range(8)]
    for i in range(600):
        topic = "race%d" % i
        maker.send(19, 3, [[[topic, 1, 1, [], []]], 10000, 0])
        for other in others:
            time.sleep(i % 10 / 100000)
            other.send(3, 4, [[[topic]], 1])
        for client in [maker, *others]:
            client.answer()
    return "made"


def contend(brokers):
    """Let servers compete.  Client libraries ask only the controller."""
    clients = [Client(broker) for broker in brokers.split(",")]
    outcomes = set()
    for i in range(10):
        for client in clients:
            client.send(19, 0, [[["race%d" % i, 7, 3, [], []]], 30000, 0])
        errors = [client.receive(19, 0)[0][0][1] for client in clients]
        outcomes.add(tuple(sorted(errors)))
    return sorted(outcomes)


def bulk(broker):
    """Send requests that together exceed the server's buffer limit."""
    clients = [Client(broker) for _ in range(4)]
    parts = [[i, bytes(4500000)] for i in range(20)]
    data = clients[0].pack(0, 7, [None, 1, 1000, [["wide", parts]]])
    errors = set()

    def run(client):
        try:
            client.socket.sendall(data)
            client.number = 1
            answer = client.receive(0, 7)
            errors.update(part[1] for part in answer[0][0][1])
        except (EOFError, OSError) as e:
            errors.add(str(e))

    threads = [threading.Thread(target=run, args=[c]) for c in clients]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return errors


def deaf(broker):
    """Cause far more response data than the buffers on the path can hold."""
    client = Client(broker)
    client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    parts = [[i, None] for i in range(6000)]
    for _ in range(60):
        client.send(0, 7, [None, 5, 1000, [["t", parts]]])
    time.sleep(1)
    client.socket.close()
    return "gone"


def wanted(topic, parts, limit):
    return [-1, 0, 1, limit, 0, 0, -1,
            [[topic, [[i, -1, 0, -1, 1 << 20] for i in range(parts)]]], [], ""]


def count_parts(client, topic):
    return len(client.ask(3, 4, [[[topic]], 0])[4][0][3])


def fetch(broker, topic):
    client = Client(broker)
    parts = count_parts(client, topic)
    got = client.ask(1, 11, wanted(topic, parts, 100000))[3][0][1]
    size = sum(len(p[7]) for p in got)
    return "%d of %d partitions, %s" % (
        len(got), parts, "little" if 0 < size < 1000000 else size)


def greedy(broker, topic):
    client = Client(broker)
    client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    parts = count_parts(client, topic)
    for _ in range(100):
        client.send(1, 11, wanted(topic, parts, 50 << 20))
        time.sleep(0.03)
    print("asked", flush=True)
    sys.stdin.read()
    return "gone"


def least(broker):
    counts = set()
    print("started", flush=True)
    while not select.select([sys.stdin], [], [], 0.002)[0] or not counts:
        try:
            counts.add(len(Client(broker).ask(3, 4, [None, 0])[4]))
        except (EOFError, OSError):
            pass
    return min(counts)


def end_offset(broker, topic):
    answer = Client(broker).ask(2, 1, [-1, 0, [[topic, [[0, -1, 1]]]]])
    _, error, _, offset = answer[0][0][1][0]
    return "error %d" % error if error else offset


def newest(broker):
    client = Client(broker)
    create(client, "newest")
    topic, missing = client.ask(3, 10, [[["newest"], ["missing"]], 0])[4]
    listed = [t[1] for t in client.ask(3, 9, [None, 0])[4]]
    # librdkafka writes the null list of topics as four bytes.
    padded = client.pack(3, 10, [None, 0])[4:] + bytes(3)
    client.socket.sendall(struct.pack(">i", len(padded)) + padded)
    listed += [b"padded"] * (b"newest" in client.answer())
    client.ask(8, 2, ["newest", -1, "", None, -1,
                      [["newest", [[0, 7, -1, -1, "note"]]]]])
    offsets = [client.ask(9, 7, ["newest", topics])[1]
               for topics in (None, [["newest", [[0]]]])]
    _, error, producer, epoch = client.ask(22, 4, [None, 1000, 5, 3])
    return ([topic[0], missing[0]], all(topic[2:4]), topic[5][0][3],
            {b"newest", b"padded"} <= set(listed),
            offsets[0] == offsets[1], offsets[0][0][1],
            [error, producer > 5, epoch])


def zigzag(n):
    return varint(n << 1 if n >= 0 else ~n << 1 | 1)


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
    return crc ^ 0xffffffff


def pack_batch(stamps, producer=(-1, -1, -1), transaction=None, value=None):
    data = zigzag(-1) if value is None else zigzag(len(value)) + value
    body = struct.pack(">hiqqqhii", 16 * (transaction is not None),
                       len(stamps) - 1, stamps[0], max(stamps), *producer,
                       len(stamps))
    for i, stamp in enumerate(stamps):
        record = (b"\0" + zigzag(stamp - stamps[0]) + zigzag(i) + b"\1" + data +
                  b"\0")
        body += zigzag(len(record)) + record
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc32c(body)) + body


def produce(client, topic, stamps, producer=(-1, -1, -1), partition=0,
            transaction=None, version=7):
    """Append a batch with one record per timestamp, and return the result.
    `producer` is an ID, an epoch and a sequence number.  `transaction` is a
    transactional ID."""
    batch = pack_batch(stamps, producer, transaction)
    return client.ask(0, version, [transaction, -1, 30000,
                                   [[topic, [[partition, batch]]]]])[0][0][1][0]


def refusal(broker, topic):
    result = produce(Client(broker), topic, [1], version=8)
    return "%d %s" % (result[1], (result[-1] or b"").decode())


def forgotten(broker):
    client = Client(broker)
    create(client, "forgotten")
    refused = produce(client, "forgotten", [1], (77, 0, 5))
    accepted = produce(client, "forgotten", [1], (77, 1, 0))
    return refused[1], refused[4], accepted[1]


def times(broker):
    client = Client(broker)

    def largest():
        _, error, stamp, offset, _ = client.ask(
            2, 7, [-1, 0, [["times", [[0, -3, 1]]]]])[1][0][1][0]
        return "error %d" % error if error else "%d@%d" % (offset, stamp)

    create(client, "times")
    found = [largest()]
    for stamps in ([1000], [3000, 9000, 4000], [8000, 5000], [7000]):
        produce(client, "times", stamps)
        found.append(largest())
    client.ask(21, 0, [[["times", [[0, 4]]]], 10000])
    return " ".join(found + [largest()])


def sizes(broker):
    client = Client(broker)
    client.ask(19, 0, [[["sized", 4, 1, [], []]], 10000, 0])
    produce(client, "sized", [1] * 100, partition=2)

    def ask(version, topics):
        dirs = client.ask(35, version, [topics])[1]
        return sorted((t[0].decode(), p[0], p[1] > 700)
                      for d in dirs for t in d[2] for p in t[1])

    known = {t[1].decode() for t in client.ask(3, 4, [None, 0])[4]}
    return (ask(1, [["sized", [[2], [0], [9]]], ["missing", [[0]]]]),
            ask(2, []), {found[0] for found in ask(2, None)} == known)


def delete(broker, topic):
    return Client(broker).ask(20, 0, [[[topic]], 10000])[0][0][1]


if __name__ == "__main__":
    print(globals()[sys.argv[1]](*sys.argv[2:]))

"""kafka_fields.py: encode and decode Kafka's messages by the names of fields.

MESSAGES describes the requests about groups and transactions.
kafka_versions.py describes those about records and topics.

The descriptions follow the message definitions of Kafka 4.2.  A field is
NAME:TYPE, with @3 if it exists since version 3, or @2-4 for a range.  The types
are b, h, i and q for integers, s for a string, B for bytes, and U for a UUID.
"?" allows null, "*" makes a list, and NAME[ ... ] is a list of structures.
After "]?", a response can have null in place of that list.  NAME[ ... ]! is a
single structure in a response, and "]!?" allows null for it.

Requests carry an unknown tagged field wherever they can.  A response must end
with its last field.
"""
import struct

import kafka_raw as raw

MEMBER = "group:s generation:i member:s instance:s?@3"
PRODUCER = "id:s producer:q epoch:h"
ERRORS = "topics[ name:s@0-9 uuid:U@10 parts[ number:i error:h ] ]"
FETCHED = "parts[ number:i offset:q epoch:i@5 metadata:s? error:h ]"
ACL = "kind:b name:s? pattern:b@1 principal:s? host:s? operation:b allows:b"
SHARE = "[ topics[ uuid:U name:s numbers:i* ] ]! "
# name: key, last version, first compact version, request, response
MESSAGES = {
    "OffsetCommit": (
        8, 10, 8,
        "group:s generation:i@1 member:s@1 instance:s?@7 retention:q@2-4 "
        "topics[ name:s@0-9 uuid:U@10 "
        "parts[ number:i offset:q epoch:i@6 time:q@1-1 metadata:s? ] ]",
        "throttle:i@3 " + ERRORS),
    "OffsetFetch": (
        9, 10, 6,
        "group:s@0-7 topics[ name:s numbers:i* ]@0-7 "
        "groups[ group:s member:s?@9 epoch:i@9 "
        "topics[ name:s@8-9 uuid:U@10 numbers:i* ] ]@8 stable:b@7",
        "throttle:i@3 topics[ name:s %s ]@0-7 error:h@2-7 "
        "groups[ group:s topics[ name:s@8-9 uuid:U@10 %s ] error:h ]@8"
        % (FETCHED, FETCHED)),
    "FindCoordinator": (
        10, 6, 3, "key:s@0-3 kind:b@1 keys:s*@4",
        "throttle:i@1 error:h@0-3 message:s?@1-3 node:i@0-3 host:s@0-3 "
        "port:i@0-3 found[ key:s node:i host:s port:i error:h message:s? ]@4"),
    "JoinGroup": (
        11, 9, 6,
        "group:s session:i rebalance:i@1 member:s instance:s?@5 type:s "
        "protocols[ name:s data:B ] reason:s?@8",
        "throttle:i@2 error:h generation:i type:s?@7 protocol:s@0-6 "
        "protocol:s?@7 leader:s skips:b@9 member:s "
        "members[ member:s instance:s?@5 data:B ]"),
    "Heartbeat": (12, 4, 4, MEMBER, "throttle:i@1 error:h"),
    "LeaveGroup": (
        13, 5, 4,
        "group:s member:s@0-2 members[ member:s instance:s? reason:s?@5 ]@3",
        "throttle:i@1 error:h members[ member:s instance:s? error:h ]@3"),
    "SyncGroup": (
        14, 5, 4,
        MEMBER + " type:s?@5 protocol:s?@5 shares[ member:s data:B ]",
        "throttle:i@1 error:h type:s?@5 protocol:s?@5 data:B"),
    "DescribeGroups": (
        15, 6, 5, "groups:s* operations:b@3",
        "throttle:i@1 groups[ error:h message:s?@6 group:s state:s type:s "
        "protocol:s members[ member:s instance:s?@4 client:s host:s data:B "
        "share:B ] operations:i@3 ]"),
    "ListGroups": (
        16, 5, 3, "states:s*@4 kinds:s*@5",
        "throttle:i@1 error:h groups[ group:s type:s state:s@4 kind:s@5 ]"),
    "InitProducerId": (
        22, 5, 2, "id:s? timeout:i producer:q@3 epoch:h@3",
        "throttle:i error:h producer:q epoch:h"),
    "AddPartitionsToTxn": (
        24, 3, 3, PRODUCER + " topics[ name:s numbers:i* ]",
        "throttle:i " + ERRORS),
    "AddOffsetsToTxn": (25, 4, 3, PRODUCER + " group:s", "throttle:i error:h"),
    "EndTxn": (26, 5, 3, PRODUCER + " commits:b",
               "throttle:i error:h producer:q@5 epoch:h@5"),
    "TxnOffsetCommit": (
        28, 5, 3,
        "id:s group:s producer:q epoch:h generation:i@3 member:s@3 "
        "instance:s?@3 topics[ name:s "
        "parts[ number:i offset:q epoch:i@2 metadata:s? ] ]",
        "throttle:i " + ERRORS),
    "DescribeAcls": (
        29, 3, 2, ACL,
        "throttle:i error:h message:s? resources[ kind:b name:s pattern:b@1 "
        "acls[ principal:s host:s operation:b allows:b ] ]"),
    "CreateAcls": (30, 3, 2, "acls[ %s ]" % ACL,
                   "throttle:i results[ error:h message:s? ]"),
    "DeleteAcls": (
        31, 3, 2, "acls[ %s ]" % ACL,
        "throttle:i results[ error:h message:s? acls[ error:h message:s? %s ] ]"
        % ACL),
    "DeleteGroups": (42, 2, 2, "groups:s*",
                     "throttle:i groups[ group:s error:h ]"),
    "OffsetDelete": (47, 0, 100, "group:s topics[ name:s parts[ number:i ] ]",
                     "error:h throttle:i " + ERRORS),
    "DescribeProducers": (
        61, 0, 0, "topics[ name:s numbers:i* ]",
        "throttle:i topics[ name:s parts[ number:i error:h message:s? "
        "producers[ producer:q epoch:i sequence:i time:q coordinator:i "
        "first:q ] ] ]"),
    "DescribeTransactions": (
        65, 0, 0, "ids:s*",
        "throttle:i states[ error:h id:s state:s timeout:i start:q producer:q "
        "epoch:h topics[ name:s numbers:i* ] ]"),
    "ListTransactions": (
        66, 2, 0, "states:s* producers:q* duration:q@1 pattern:s?@2",
        "throttle:i error:h unknown:s* states[ id:s producer:q state:s ]"),
    "ConsumerGroupHeartbeat": (
        68, 1, 0,
        "group:s member:s epoch:i instance:s? rack:s? rebalance:i names:s* "
        "pattern:s?@1 assignor:s? owned[ uuid:U numbers:i* ]",
        "throttle:i error:h message:s? member:s? epoch:i interval:i "
        "assignment[ topics[ uuid:U numbers:i* ] ]!?"),
    "ConsumerGroupDescribe": (
        69, 1, 0, "groups:s* operations:b",
        "throttle:i groups[ error:h message:s? group:s state:s epoch:i "
        "target_epoch:i assignor:s members[ member:s instance:s? rack:s? "
        "epoch:i client:s host:s names:s* pattern:s? assignment" + SHARE +
        "target" + SHARE + "kind:b@1 ] operations:i ]"),
}
UNKNOWN_TAG = b"\1\x63\2ab"


def versions(name):
    return range(MESSAGES[name][1] + 1)


def parse(text, version):
    """Return the fields of a version as pairs of a name and a type.  The type
    of a list is a list with the type of its elements, and "?" or ""."""
    tree, names = [[]], []
    for word in text.split():
        word, _, limits = word.partition("@")
        first, _, last = limits.partition("-")
        if word.endswith("["):
            names.append(word[:-1])
            tree.append([])
            continue
        if word.startswith("]"):
            name, kind = names.pop(), [tuple(tree.pop()), word[1:]]
        else:
            name, kind = word.split(":")
            kind = [kind[0], ""] if kind.endswith("*") else kind
        if int(first or 0) <= version <= int(last or version):
            tree[-1].append((name, kind))
    return tuple(tree[0])


def encode(kind, value, compact, missing):
    """Encode a value.  A field without one (...) is empty, null or zero, except
    that the integers h, i and q are `missing`."""
    def length(form):
        n = -1 if value is None else len(value)
        return raw.varint(n + 1) if compact else struct.pack(form, n)

    if isinstance(kind, tuple):
        return b"".join(encode(k, value.get(name, ...), compact, missing)
                        for name, k in kind) + UNKNOWN_TAG * compact
    if isinstance(kind, list):
        value = [] if value is ... else value
        return length(">i") + b"".join(
            encode(kind[0], v, compact, missing) for v in value or [])
    if kind in raw.NUMBERS:
        if value is ...:
            value = 0 if kind == "b" else missing
        return struct.pack(raw.NUMBERS[kind], value)
    if kind == "U":
        return bytes(16) if value is ... else value
    if value is ...:
        value = None if "?" in kind else ""
    value = value.encode() if isinstance(value, str) else value
    return length(">i" if kind == "B" else ">h") + (value or b"")


class Decoder:
    def __init__(self, data, compact):
        self.data, self.at, self.compact = data, 0, compact

    def take(self, size):
        self.at += size
        assert self.at <= len(self.data), "the response is cut off"
        return self.data[self.at - size:self.at]

    def number(self, form):
        return struct.unpack(form, self.take(struct.calcsize(form)))[0]

    def varint(self):
        byte = self.number("B")
        return byte if byte < 128 else byte - 128 + 128 * self.varint()

    def length(self, form, may_be_null=False):
        n = self.varint() - 1 if self.compact else self.number(form)
        assert n >= -may_be_null, "a field must not be null"
        return n

    def tags(self):
        assert not self.compact or self.varint() == 0, "unexpected tags"

    def value(self, kind):
        if isinstance(kind, tuple):
            fields = {name: self.value(k) for name, k in kind}
            self.tags()
            return fields
        if isinstance(kind, list) and kind[1].startswith("!"):
            is_null = kind[1] == "!?" and self.number("b") < 0
            return None if is_null else self.value(kind[0])
        if isinstance(kind, list):
            n = self.length(">i", "?" in kind)
            return None if n < 0 else [self.value(kind[0]) for _ in range(n)]
        if kind in raw.NUMBERS:
            return self.number(raw.NUMBERS[kind])
        if kind in "UB":
            return self.take(16 if kind == "U" else self.length(">i"))
        size = self.length(">h", "?" in kind)
        return None if size < 0 else self.take(size).decode()


def exchange(client, message, version, fields, client_id="raw", missing=-1):
    """Send a request with a kafka_raw.Client, and return the response.
    `message` is a row as in MESSAGES.  The version None is its last one."""
    key, last, compact_from, request, response = message
    version = last if version is None else min(version, last)
    compact = version >= compact_from
    client.number += 1
    data = struct.pack(">hhi", key, version, client.number)
    data += encode("s?", client_id, False, missing) + UNKNOWN_TAG * compact
    data += encode(parse(request, version), fields, compact, missing)
    client.socket.sendall(struct.pack(">i", len(data)) + data)
    decoder = Decoder(client.answer(), compact)
    decoder.tags()
    result = decoder.value(parse(response, version))
    assert decoder.at == len(decoder.data), "the response is too long"
    assert result.pop("throttle", 0) == 0
    return result


def ask(client, request, version=None, **fields):
    return exchange(client, MESSAGES[request], version, fields)


def holds(got, wanted):
    """Return true if `got` has the values of `wanted`.  Its version may lack
    fields, and it may have more."""
    if isinstance(wanted, dict):
        return all(holds(got[k], v) for k, v in wanted.items() if k in got)
    if isinstance(wanted, list):
        return len(got) == len(wanted) and all(map(holds, got, wanted))
    return got == wanted


def expect(got, **wanted):
    assert holds(got, wanted), "%r instead of %r" % (got, wanted)
    return got

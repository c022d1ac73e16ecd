#!/usr/bin/python3
# names.py: a DNS server for the tests, on port 53 of 127.0.0.1 or ADDRESS.
#
#	names.py ZONE [ADDRESS]
#
# Each line of the file ZONE is "NAME PRIORITY WEIGHT PORT HOST" (SRV record) or
# "NAME IP" (A or AAAA record).  The server reads the file again for each query.
# It returns NXDOMAIN for unknown names, and ignores queries for names that
# start with "_mute".

import socket
import struct
import sys

A = 1
AAAA = 28
SRV = 33


def read_name(data, at):
    labels = []
    while data[at]:
        labels.append(data[at + 1:at + 1 + data[at]].decode())
        at += 1 + data[at]
    # Resolvers randomize the case.  The reply echoes the name unchanged.
    return ".".join(labels).lower(), at + 1


def pack_name(name):
    return b"".join(bytes([len(label)]) + label.encode()
                    for label in name.split(".") if label) + b"\0"


def record(kind, seconds, data):
    return b"\xc0\x0c" + struct.pack(
        ">HHIH", kind, 1, seconds, len(data)) + data


def answer(query, zone):
    name, end = read_name(query, 12)
    if name.startswith("_mute"):
        return None
    kind = struct.unpack(">H", query[end:end + 2])[0]
    found = []
    is_known = False
    with open(zone) as lines:
        for line in lines:
            known, *rest = line.split()
            if known != name:
                continue
            is_known = True
            if kind == SRV and len(rest) == 4:
                found.append(record(SRV, 60, struct.pack(
                    ">HHH", int(rest[0]), int(rest[1]), int(rest[2])) +
                    pack_name(rest[3])))
            elif kind == A and len(rest) == 1 and ":" not in rest[0]:
                found.append(record(A, 0, socket.inet_aton(rest[0])))
            elif kind == AAAA and len(rest) == 1 and ":" in rest[0]:
                found.append(record(
                    AAAA, 0, socket.inet_pton(socket.AF_INET6, rest[0])))
    flags = 0x8180 if is_known else 0x8183
    return (query[:2] + struct.pack(">HHHHH", flags, 1, len(found), 0, 0) +
            query[12:end + 4] + b"".join(found))


def main():
    s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    s.bind((sys.argv[2] if len(sys.argv) > 2 else "127.0.0.1", 53))
    while True:
        query, who = s.recvfrom(512)
        reply = answer(query, sys.argv[1])
        if reply:
            s.sendto(reply, who)


main()

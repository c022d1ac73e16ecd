#!/usr/bin/python3
# move_base.py: make the log of a stopped stream replica begin after a snapshot.
#
#	move_base.py IDENTITY SNAPSHOT
#
# raftwal(5) describes the identity file.

import struct
import sys

BLOCK_LEN = 4096
KEPT_OFFSET = 504


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
    return crc ^ 0xffffffff


def main(identity, snapshot):
    term, index = snapshot.removesuffix(".snap").split("-")[-2:]
    with open(identity, "r+b") as f:
        for offset in 0, BLOCK_LEN:
            f.seek(offset)
            block = bytearray(f.read(BLOCK_LEN))
            struct.pack_into("<QQ", block, KEPT_OFFSET, int(index), int(term))
            struct.pack_into("<I", block, 8, crc32c(block[12:]))
            f.seek(offset)
            f.write(block)


if __name__ == "__main__":
    main(*sys.argv[1:])

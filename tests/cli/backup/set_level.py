"""set_level.py SNAPSHOT LEVEL: write a feature level into a snapshot's header.

The rest of the file then no longer matches the header, so no program can load
it.  raftsnap(5) describes the format.
"""
import os
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "streams"))


def main(path, level):
    from move_base import crc32c

    with open(path, "r+b") as f:
        length, = struct.unpack_from("<I", f.read(16), 12)
        f.seek(0)
        header = bytearray(f.read(length))
        struct.pack_into("<I", header, 104, int(level))
        struct.pack_into("<I", header, length - 4, crc32c(header[:-4]))
        f.seek(0)
        f.write(header)


if __name__ == "__main__":
    main(*sys.argv[1:])

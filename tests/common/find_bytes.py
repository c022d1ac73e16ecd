#!/usr/bin/python3
"""find_bytes.py: print the files that contain a text, even in compressed form.

usage: find_bytes.py TEXT PATH...

The search unpacks each Zstandard frame, so it sees into the blocks of snapshots
and into the snapshots in backups.
"""

import os
import re
import subprocess
import sys

MAGIC = re.compile(re.escape(b"\x28\xb5\x2f\xfd"))


def unpack(data: bytes) -> bytes:
    """Return the contents of all frames.  zstd stops at other bytes."""
    return b"".join(
        subprocess.run(["zstd", "-dcq"], input=data[found.start():],
                       capture_output=True, check=False).stdout
        for found in MAGIC.finditer(data))


def list_files(path: str) -> list[str]:
    if not os.path.isdir(path):
        os.stat(path)  # A wrong path must not look like a clean one.
        return [path]
    return [os.path.join(folder, name)
            for folder, _, names in os.walk(path, followlinks=True)
            for name in names]


def contains(path: str, text: bytes) -> bool:
    try:
        with open(path, "rb") as file:
            data = file.read()
    except FileNotFoundError:  # A running server has deleted it.
        return False
    return text in data or text in unpack(data)


def main() -> None:
    for top in sys.argv[2:]:
        for path in sorted(list_files(top)):
            if os.path.isfile(path) and contains(path, sys.argv[1].encode()):
                print(path)


if __name__ == "__main__":
    main()

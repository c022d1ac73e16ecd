# keepalive.py - convert the gRPC messages of etcd's LeaseKeepAlive.
#
#	keepalive.py write TIMES ID...	print requests for the IDs, TIMES times
#	keepalive.py read		print each response as a line "ID=TTL"
#
# IDs and TTLs must be below 128, so that each of them takes one byte.
import sys

ID, TTL = 0x10, 0x18  # tags of the fields of a response

if sys.argv[1] == "write":
    sys.stdout.buffer.write(int(sys.argv[2]) * b"".join(
        b"\0\0\0\0\2\x08" + bytes([int(i)]) for i in sys.argv[3:]))
    sys.exit()
while prefix := sys.stdin.buffer.read(5):
    message = sys.stdin.buffer.read(int.from_bytes(prefix[1:], "big"))
    rest = message[2 + message[1]:]  # skip the header
    fields = dict(zip(rest[::2], rest[1::2]))
    print(f"{fields[ID]}={fields.get(TTL, 0)}")

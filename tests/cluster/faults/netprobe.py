#!/usr/bin/python3
# netprobe.py: measure the network path from one local address to another.
#
#	netprobe.py rtt A B		TCP round-trip time from A in ms: the
#					third fastest of 12, to filter out
#					delays on a busy machine
#	netprobe.py udp A B COUNT	send COUNT datagrams; print how many per
#					million were lost, duplicated, reordered
#					and corrupted
#	netprobe.py rate A B BYTES	TCP throughput in kbit/s: the median of
#					parts of at least 100 kB, to filter out
#					stalls on a busy machine
#	netprobe.py connect A B:PORT	connect; print yes, no (timeout), reset
#	netprobe.py stream A B		exchange data; print yes, no (timeout),
#					reset or closed

import socket
import statistics
import sys
import threading
import time


def listen(address):
    s = socket.create_server((address, 0))
    s.settimeout(30)
    return s


def dial(source, to, timeout=30):
    s = socket.socket()
    s.settimeout(timeout)
    s.bind((source, 0))
    s.connect(to)
    s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return s


def echo(listener):
    s, _ = listener.accept()
    s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    try:
        while True:
            data = s.recv(65536)
            if not data:
                return
            s.sendall(data)
    except OSError:
        pass


def rtt(a, b):
    listener = listen(b)
    threading.Thread(target=echo, args=(listener,), daemon=True).start()
    s = dial(a, listener.getsockname())
    took = []
    for _ in range(12):
        start = time.monotonic()
        s.sendall(b"ping")
        s.recv(16)
        took.append((time.monotonic() - start) * 1000)
    print("%.2f" % sorted(took)[2])


def udp(a, b, count):
    receiver = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    receiver.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
    receiver.bind((b, 0))
    sender = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    sender.bind((a, 0))
    got = []

    def receive():
        receiver.settimeout(1)
        try:
            while True:
                got.append(receiver.recv(2048))
        except socket.timeout:
            pass

    thread = threading.Thread(target=receive)
    thread.start()
    for i in range(count):
        sender.sendto(b"%08d" % i * 2, receiver.getsockname())
        if i % 10 == 9:
            time.sleep(0.002)
    thread.join()
    sent = {b"%08d" % i * 2: i for i in range(count)}
    numbers = [sent[d] for d in got if d in sent]
    changed = len(got) - len(numbers)
    late, top = 0, -1
    for n in numbers:
        late += n < top
        top = max(top, n)
    lost = count - len(set(numbers)) - changed
    doubled = len(numbers) - len(set(numbers))
    print(*(n * 1000000 // count for n in (lost, doubled, late, changed)))


def rate(a, b, length):
    listener = listen(b)
    s = dial(a, listener.getsockname())
    peer, _ = listener.accept()
    peer.settimeout(60)
    threading.Thread(target=s.sendall, args=(bytes(length),),
                     daemon=True).start()
    rates = []
    left, part, start = length, 0, time.monotonic()
    while left > 0:
        received = len(peer.recv(65536))
        left -= received
        part += received
        if part >= 100000:
            now = time.monotonic()
            rates.append(part * 8 / (now - start) / 1000)
            part, start = 0, now
    print(int(statistics.median(rates)))


def connect(a, to):
    host, port = to.rsplit(":", 1)
    try:
        dial(a, (host, int(port)), 0.7).close()
        print("yes")
    except socket.timeout:
        print("no")
    except ConnectionError:
        print("reset")


def stream(a, b):
    listener = listen(b)
    threading.Thread(target=echo, args=(listener,), daemon=True).start()
    try:
        s = dial(a, listener.getsockname(), 0.7)
        s.sendall(b"ping")
        print("yes" if s.recv(16) == b"ping" else "closed")
    except socket.timeout:
        print("no")
    except ConnectionError:
        print("reset")


what, a, b = sys.argv[1:4]
if what == "rtt":
    rtt(a, b)
elif what == "udp":
    udp(a, b, int(sys.argv[4]))
elif what == "rate":
    rate(a, b, int(sys.argv[4]))
elif what == "connect":
    connect(a, b)
elif what == "stream":
    stream(a, b)
else:
    sys.exit("netprobe.py: no such measurement")

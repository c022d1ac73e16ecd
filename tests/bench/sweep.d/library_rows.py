"""library_rows.py: the calls of libraftkit, with the time of the caller."""
import ctypes
import glob
import os
import sys

from measure import TOP, sh


def load():
    build = os.path.join(TOP, os.environ.get("RAFTKIT_BUILD", ".build/gcc"))
    lib = ctypes.CDLL(max(glob.glob(build + "/lib/libraftkit.so.*"),
                          key=os.path.getmtime))
    lib.raftkit_error.restype = ctypes.c_char_p
    for name in "raftkit_new", "raftkit_txn_new":
        getattr(lib, name).restype = ctypes.c_void_p
    lib.raftkit_result_count.restype = ctypes.c_size_t
    return lib


def span(text):
    data = text.encode()
    return data, ctypes.c_size_t(len(data))


def rows(b):
    lib = load()
    client, since = ctypes.c_void_p(lib.raftkit_new()), ctypes.c_uint64()

    def call(name, *args):
        if getattr(lib, "raftkit_" + name)(*args) != 0:
            sys.exit("sweep: %s: %s" % (name, lib.raftkit_error().decode()))

    def create(name, *args):
        made = ctypes.c_void_p()
        call(name, *args, ctypes.byref(made))
        return made

    def count(name, *args):
        result = create(name, *args)
        records = lib.raftkit_result_count(result)
        lib.raftkit_result_free(result)
        return records

    def put_and_delete():
        call("put", client, *span("k"), *span("v"), None, ctypes.byref(since))
        call("delete", client, *span("k"), None, None)

    def run_txn():
        txn = ctypes.c_void_p(lib.raftkit_txn_new())
        lib.raftkit_txn_if_rev(txn, *span("absent"), ctypes.c_uint64(0))
        for key, _ in b.records[:100]:
            lib.raftkit_txn_get(txn, *span(key))
        count("txn_run", client, txn, None)
        lib.raftkit_txn_free(txn)

    def watch():
        w = create("watch_open", client, *span("svc/"), 1, first)
        left = b.keys
        while left > 0:
            left -= count("watch_next", w, 10000)
        lib.raftkit_watch_close(w)

    call("load_settings", client)
    put_and_delete()
    first = ctypes.c_uint64(since.value)
    sh(b.import_records())
    b.counts_self = True
    b.one("get", lambda: count("get", client, *span(b.key)), 5)
    b.one("put, delete", put_and_delete, 5)
    b.one("txn of 100 gets", run_txn, 5)
    b.all("list", lambda: count("list", client, *span("svc/")), 2)
    b.all("watch", watch, 2)
    b.one("lock", lambda: call("lock_release", create(
        "lock_acquire", client, b"l", 10000, 10000)), 5)
    b.one("campaign", lambda: call("lock_release", create(
        "lock_campaign", client, b"e", b"me", 10000)), 5)
    b.one("ephemeral key", lambda: call("ephemeral_release", create(
        "ephemeral_put", client, *span("e"), *span("v"), 10000)), 5)
    lib.raftkit_free(client)

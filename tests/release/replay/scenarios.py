# scenarios.py: the requests with which `record` exercises the old rules.
#
# A scenario is a function that takes a Group.  Its result depends on a rule
# that raftctl/lib/wire/feature_level.h describes.  It runs at the levels before
# and after the change, if the server accepts its requests.  try_call() marks a
# request that fails at some levels.

import base64
import http.client

import msgpack

MINUTE_S, HOUR_S, DAY_S = 60, 3600, 86400
YEAR_MS = 365 * DAY_S * 1000
MIB = 1 << 20
NO_POSITION = 2**64 - 1
COMPACT = 1  # value of the option `cleanup`


def at(*levels):
    def mark(function):
        function.levels = levels
        return function
    return mark


def since(level):
    return at(*range(level, 17))


def put(key, value=b"v", **options):
    return {"put": dict(options, key=key, value=value)}


def entry_id(number):
    return b"%016d-0000" % number


def fill(g, topic, count):
    """Store many keys with a log that compresses well."""
    g.call_many([("append", topic, [b""] * min(1024, count - done))
                 for done in range(0, count, 1024)])


# ---- keys -------------------------------------------------------------------

@since(1)
def plain_writes(g):
    g.call("put", b"a", b"1")
    g.call("incr", b"a", 41, g.session())
    g.call("put", b"a", b"x", g.session(append=True, prev=True))
    g.call("put", b"a", b"y", g.session(if_absent=True))
    g.call("put", b"gone", b"v")
    g.call("delete", b"gone", g.session(prev=True))


@since(1)
def stored_errors(g):
    g.try_call("incr", b"a", 1, g.session())
    g.try_call("put", b"b", b"v", g.session(lease=999999))


@at(1, 2)
def stored_busy(g):
    # The check assumes that 128 puts join the lease.
    lease = g.call("lease.grant", YEAR_MS)["lease"]
    for first in range(0, 4096, 128):
        if g.try_call("txn", {"then": [put(b"leased/%d" % n, lease=lease)
                                       for n in range(first, first + 128)]}):
            break
    g.try_call("txn", {"then": [put(b"one more", lease=lease)]}, g.session())
    g.call("lease.revoke", lease)


@since(1)
def key_moves_into_emptied_lease(g):
    g.call("put", b"first", b"v", {"ttl": YEAR_MS})
    lease = g.call("get", b"first")["lease"]
    g.call("txn", {"then": [{"del": {"key": b"first"}},
                            put(b"second", lease=lease)]}, g.session())


@since(1)
def unchanged_put_with_ttl(g):
    for _ in range(2):
        g.call("put", b"same", b"v", {"ttl": YEAR_MS, "if_changed": True})


@since(1)
def stored_range(g):
    g.try_call("txn", {"then": [{"range": {"prefix": b"a"}}]}, g.session())


@since(1)
def holders(g):
    for holder in (b"first", b"second"):
        g.call("lock", b"lock", g.session(ttl=YEAR_MS, queue=True,
                                          holder=holder))
    g.call("put", b"held", b"v", {"ttl": YEAR_MS})


@since(1)
def imported_entries(g):
    def ahead(distance):
        return entry_id(g.call("put", b"a", b"v")["rev"] + distance)

    g.call("put", b"near/" + ahead(2), b"imported")
    g.call("append", b"near", [b"new"], g.session())
    g.call("put", b"far/" + ahead(500000), b"imported")
    g.call("append", b"far", [b"new"], g.session())
    g.call("txn", {"then": [put(b"txn/" + ahead(1000))]})
    g.call("put", b"read@reader", ahead(1000))
    g.call("append", b"read", [b"new"], g.session())
    g.call("put", b"huge/" + entry_id(7 * 10**15), b"imported")
    g.try_call("append", b"huge", [b"new"], g.session())


@since(5)
def alarm_in_session(g):
    # The leader refuses the put itself once it has applied the alarm.
    g.call_many([("alarm.activate", 1), ("put", b"b", b"v", g.session())])
    g.call("alarm.deactivate", 1)


@since(5)
def user_during_alarm(g):
    g.call("alarm.activate", 1)
    gateway = http.client.HTTPConnection(g.call("status")["gateway"])
    gateway.request("POST", "/v3/auth/role/add", '{"name": "site"}')
    print(f"  {g.what}: HTTP status {gateway.getresponse().status}")


def add_job(g, queue, **options):
    """Append a job, and return its ID."""
    g.call("append", queue + b"open", [b"job"], options)
    records = g.call("list", queue + b"open/")["records"]
    return records[-1]["key"].rsplit(b"/", 1)[1]


def take_job(g, queue, claim=b"worker 1"):
    g.call("job.take", queue, g.session(claim=claim, ttl=DAY_S * 1000))


@since(1)
def deleted_job(g):
    job = add_job(g, b"jobs/deleted/")
    g.expect_digest()
    g.call("put", b"jobs/deleted/attempts/" + job, b"{}")
    g.call("delete", b"jobs/deleted/open/" + job)


@since(1)
def job_claimed_by_put(g):
    job = add_job(g, b"jobs/put/")
    g.call("put", b"jobs/put/taken/" + job, b"worker 1", {"ttl": YEAR_MS})


@since(10)
def job_attempts(g):
    job = add_job(g, b"jobs/run/", attempts=5)
    take_job(g, b"jobs/run/")
    g.expect_digest()
    g.call("job.renew", b"jobs/run/", g.session(id=job, claim=b"worker 1"))
    g.call("job.end", b"jobs/run/",
           g.session(id=job, claim=b"worker 1", status=1, delay=YEAR_MS))


@since(10)
def job_without_its_delay(g):
    job = add_job(g, b"jobs/early/", delay=YEAR_MS)
    g.call("delete", b"jobs/early/taken/" + job)
    take_job(g, b"jobs/early/")


@since(10)
def imported_job(g):
    job = add_job(g, b"jobs/stuck/")
    g.call("put", b"jobs/stuck/taken/" + job, b"worker 0")
    take_job(g, b"jobs/stuck/")


@since(1)
def idle_session_at_tick(g):
    now = g.call("hello", {})["time"]
    g.call("put", b"timed", b"v", {"session": b"timed", "seq": 1, "since": now})
    g.call("put", b"expires", b"v", {"ttl": (HOUR_S + MINUTE_S) * 1000})
    g.cluster.pass_time(HOUR_S + 20 * MINUTE_S)


@since(10)
def running_jobs(g):
    """Leave a claim with its key and one without, for a rise of the level."""
    for name in (b"kept", b"lost"):
        queue = b"jobs/%s%d/" % (name, g.level)
        job = add_job(g, queue)
        take_job(g, queue)
    g.call("delete", queue + b"taken/" + job)


@since(11)
def jobs_of_previous_level(g):
    queue = b"jobs/kept%d/" % (g.level - 1)
    take_job(g, queue)
    take_job(g, b"jobs/lost%d/" % (g.level - 1), b"worker 2")


@since(1)
def new_level(g):
    """Record the state right after the level has risen."""


@at(1, 2)
def append_after_large_reads(g):
    g.call("put", b"large", bytes(MIB))
    g.call("put", b"small", b"v")
    g.try_call("txn", {"then": [{"get": {"key": b"large"}}] * 64 +
                       [put(b"small", append=True)]})


@at(4, 5)
def reply_with_many_records(g):
    topics = [b"reply%d" % n for n in range(9)]
    for topic in topics:
        fill(g, topic, 1000)
    g.try_call("txn", {"then": [{"del": {"prefix": topic, "prev": True}}
                                for topic in topics]})


@at(4, 5, 15, 16)
def large_range(g):
    fill(g, b"many", 65537)
    g.try_call("txn", {"if": [{"prefix": b"many/", "exists": True}],
                       "then": [put(b"compared")]})
    g.expect_digest()
    g.try_call("txn", {"then": [{"del": {"prefix": b"many/"}}]})


@at(6, 7)
def work_of_many_ranges(g):
    # With such a long bound, each key counts as 17.
    fill(g, b"work", 1000)
    compare = {"from": b"work/", "to": b"work/".ljust(4096, b"z"),
               "exists": True}
    g.try_call("txn", {"if": [compare] * 128, "then": [put(b"worked")]})


@at(6, 7)
def work_of_sorted_values(g):
    for n in range(5):
        g.call("put", b"sorted/%d" % n, bytes(MIB))
    ranges = [{"range": {"prefix": b"sorted/", "sort": "value", "limit": 1,
                         "keys_only": True}}] * 127
    g.try_call("txn", {"then": ranges + [put(b"has sorted")]})


@at(15)
def many_locks(g):
    lease = g.call("lease.grant", YEAR_MS)["lease"]
    g.call_many([("lock", b"%05d" % n, {"lease": lease})
                 for n in range(16385)])


# A list of blocked clients, which is an ordinary value below level 16.
IMPORTED = [
    {"key": "a", "value": "v"},
    {"key": "raftkit/clients/blocks", "value_b64": base64.b64encode(
        msgpack.packb([["uid:54321", 1]])).decode()},
]


# ---- streams ----------------------------------------------------------------

def batch(topic, **options):
    return ("stream.append", topic, 0, b"batch", options)


def transaction(owner, number):
    return {"owner": owner, "transaction": number, "timeout_ms": 60000}


@since(3)
def plain_appends(g):
    g.call("append", b"plain", [b"one", b"two"], g.session())
    g.call("stream.trim", b"plain", 0, 1, g.session())
    g.call("stream.commit", b"reader", [[b"plain", 0, 2, b"note"]])


@since(3)
def positions_in_deleted_topic(g):
    g.call("append", b"deleted", [b"v"])
    g.call("stream.commit", b"reader", [[b"deleted", 0, 1, b""]])
    g.call("stream.delete", b"deleted", g.session())


@since(3)
def deleted_position(g):
    for offset in (1, NO_POSITION):
        g.call("stream.commit", b"reader", [[b"plain", 1, offset, b""]])


@since(3)
def too_many_positions(g):
    g.call("stream.commit", b"full",
           [[b"plain", n, 1, b""] for n in range(4095)])
    g.try_call("stream.commit", b"full",
               [[b"plain", n, 2, b""] for n in (0, 5000, 5001)], g.session())
    g.expect_digest()
    g.call("stream.forget", b"full")


@since(5)
def compaction(g):
    g.call("stream.create", b"compacted", [0], {"cleanup": COMPACT})
    for _ in range(3):
        g.call(*batch(b"compacted"))
    run = g.call("stream.clean", b"compacted", 0)["run"]
    g.call("stream.rewrite", b"compacted", 0, 0, b"piece",
           {"run": run, "count": 3, "time": 1})
    g.call("stream.replace", b"compacted", 0, {"run": run, "pieces": 1})


@since(6)
def numbers_reused_after_abort(g):
    g.call("stream.create", b"aborted", [0])
    for number in (1, 2):
        g.expect_reply(*batch(b"aborted", producer=7, epoch=0, seq=0,
                              **transaction(b"owner", number)))
        g.expect_digest()
        g.call("stream.end", b"owner", number, {"commit": number - 1})


@since(6)
def positions_of_two_transactions(g):
    for owner, offset in ((b"early", 1), (b"late", 2)):
        g.call("stream.commit", b"shared", [[b"plain", 0, offset, b""]],
               transaction(owner, 1))
    g.expect_digest()
    for owner in (b"late", b"early"):
        g.call("stream.end", owner, 1, {"commit": 1})


@since(3)
def small_segments(g):
    # A segment closes after 1/32 of the retention time.
    g.call("stream.keep", {"retention_ms": 32 * MINUTE_S * 1000})
    for _ in range(5):
        g.call("append", b"quiet%d" % g.level, [b"v"])
        g.cluster.pass_time(2 * MINUTE_S)
    # With a longer retention, the last one can merge when it closes.
    g.call("stream.keep", {"retention_ms": 32 * HOUR_S * 1000})
    g.cluster.pass_time(HOUR_S)
    g.call("append", b"quiet%d" % g.level, [b"v"])
    g.call("stream.keep", {})


@since(9)
def copies(g):
    g.call("append", b"deleted", [b"v"])
    g.call("stream.delete", b"deleted")
    g.cluster.raftctl("-g", 2, "erase")


@at(14, 15)
def idle_week(g):
    g.call("stream.create", b"idle", [0])
    g.call(*batch(b"idle", producer=8, epoch=0, seq=0))
    for reader in (b"idle@tail", b"group"):
        g.call("stream.commit", reader, [[b"idle", 0, 1, b""]])
    g.expect_digest()
    g.cluster.pass_time(7 * DAY_S + 2 * HOUR_S)
    g.call("append", b"plain", [b"v"])


@since(6)
def open_transaction(g):
    """Leave a transaction open, for a rise of the level."""
    owner = b"open%d" % g.level
    g.call("stream.create", owner, [0])
    g.call(*batch(owner, producer=9, epoch=0, seq=0,
                  **transaction(owner, 1)))
    g.call("stream.commit", b"shared", [[b"plain", 0, g.level, b""]],
           transaction(owner, 1))


@since(7)
def transaction_of_previous_level(g):
    owner = b"open%d" % (g.level - 1)
    g.call(*batch(owner, producer=9, epoch=0, seq=1,
                  **transaction(owner, 1)))
    g.expect_digest()
    g.call("stream.end", owner, 1, {"commit": 1})


@at(7, 8)
def many_producers(g):
    g.call("stream.create", b"p", [0])
    g.call_many([batch(b"p", producer=n, epoch=0, seq=0, time=1)
                 for n in range(4097)])


@at(8, 9)
def huge_batch(g):
    g.call("append", b"huge", [b"v"])
    g.call("append", b"huge", [bytes(MIB)] * 32)


# ---- the scenarios of each kind of folder -----------------------------------

SMALL = {
    "keys": [plain_writes, stored_errors, key_moves_into_emptied_lease,
             unchanged_put_with_ttl, holders, job_claimed_by_put, job_attempts,
             stored_range, imported_entries, alarm_in_session, deleted_job,
             job_without_its_delay, imported_job, idle_session_at_tick],
    "streams": [plain_appends, deleted_position, compaction, small_segments,
                positions_in_deleted_topic, too_many_positions,
                numbers_reused_after_abort, positions_of_two_transactions],
}
UNFINISHED = {"keys": [running_jobs], "streams": [open_transaction]}
LARGE = {
    "keys": [plain_writes, stored_busy, append_after_large_reads,
             reply_with_many_records, large_range, work_of_many_ranges,
             work_of_sorted_values, many_locks],
    "streams": [plain_appends, idle_week, many_producers, huge_batch],
}
RISE = {
    "keys": [new_level, jobs_of_previous_level, stored_errors,
             key_moves_into_emptied_lease, holders, imported_entries,
             deleted_job, running_jobs],
    "streams": [new_level, transaction_of_previous_level, plain_appends,
                deleted_position, small_segments, open_transaction],
}
RECOVERY = {"keys": [holders], "streams": [plain_appends]}

# The uncommitted entries.  The keys and their revisions depend on the level.
TAIL = {
    "keys": [("put", b"jobs/tail/open/" + entry_id(9000000), b"imported"),
             ("append", b"jobs/tail/open", [b"new"])],
    "streams": [("append", b"tail", [b"one", b"two"]),
                ("stream.commit", b"new", [[b"tail", 0, NO_POSITION, b""]]),
                ("stream.delete", b"plain")],
}

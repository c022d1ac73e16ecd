# alter.py: inject a consistency violation into a recorded history of RPC calls.
#
#	python3 alter.py MODEL SEED FILE...
#
# Write FILE.bad for each FILE.good, and print FILE and the name of the
# mutation.  The mutations of MODEL are used in turn.  If one does not apply to
# a history, the next is tried.  Each changes or removes a call so that no
# correct store could have produced the history.  Mutations touch only calls
# with a known outcome, and nothing that an unknown outcome could explain.
import json
import random
import sys


def load(path):
    with open(path) as file:
        lines = [json.loads(line) for line in file]
    calls, open_calls = [], {}
    for line in lines:
        if line["type"] == "invoke":
            open_calls[line["process"]] = {"ask": line, "end": None}
            calls.append(open_calls[line["process"]])
        else:
            open_calls[line["process"]]["end"] = line
    return lines, calls


def done(calls, *methods):
    """Return the calls of these methods that returned a result."""
    return [c for c in calls if c["end"] is not None
            and c["end"]["type"] == "ok" and c["ask"]["method"] in methods]


def result(call):
    return call["end"]["result"]


def params(call):
    return call["ask"]["params"]


def option(call, name):
    options = params(call)[-1]
    return options.get(name) if isinstance(options, dict) else None


def puts(calls):
    """Return (key, revision, call) of each successful put, by revision."""
    found = [(params(c)[0], result(c)["rev"], c)
             for c in done(calls, "put") if result(c)["succeeded"]]
    return sorted(found, key=lambda p: p[1])


def overwritten(calls):
    """Return pairs of successful puts: the second overwrote the first."""
    last, pairs = {}, []
    for key, rev, call in puts(calls):
        if key in last:
            pairs.append((last[key], call))
        last[key] = call
    return pairs


def record_of(put):
    return {"key": params(put)[0], "value": params(put)[1],
            "mod_rev": result(put)["rev"], "create_rev": result(put)["rev"],
            "version": 1, "lease": 0, "group": 1}


def told(calls, *methods):
    """Yield each call with the list of records or events in its response."""
    for c in done(calls, *methods):
        r = result(c)
        yield c, r["events"] if "events" in r else r["records"]


# ---- conditions ------------------------------------------------------------

def condition_false(rng, calls):
    """Make a conditional put succeed with an outdated revision."""
    for old, new in rng.sample(overwritten(calls), len(overwritten(calls))):
        later = [p for p in puts(calls) if p[0] == params(new)[0]
                 and p[1] > result(new)["rev"]
                 and option(p[2], "if_rev") is not None]
        if later:
            params(later[0][2])[-1]["if_rev"] = result(old)["rev"]
            return True


def condition_refused(rng, calls):
    """Make a put fail although its condition was true."""
    refused = [c for c in done(calls, "put") if not result(c)["succeeded"]
               and option(c, "if_rev") is not None and result(c)["prev"]]
    if refused:
        c = rng.choice(refused)
        params(c)[-1]["if_rev"] = result(c)["prev"]["mod_rev"]
        return True


def condition_old(rng, calls):
    """Make a failed put return a record that was replaced before the call."""
    refused = [c for c in done(calls, "put") if not result(c)["succeeded"]]
    rng.shuffle(refused)
    for c in refused:
        for old, new in overwritten(calls):
            if params(old)[0] == params(c)[0] and \
                    new["end"]["index"] < c["ask"]["index"]:
                result(c)["prev"] = record_of(old)
                return True


def same_revision(rng, calls):
    """Give two writes the same revision."""
    all_puts = puts(calls)
    if len(all_puts) > 1:
        a, b = rng.sample(all_puts, 2)
        result(a[2])["rev"] = b[1]
        return True


# ---- ranges ----------------------------------------------------------------

def pick_records(rng, calls, least, *methods):
    lists = [(c, r) for c, r in told(calls, *methods) if len(r) >= least]
    return rng.choice(lists) if lists else (None, None)


def range_lost(rng, calls):
    """Remove a record from the middle of a list."""
    doubtful = {params(c)[0] for c in calls if c["ask"]["method"] == "delete"
                and (c["end"] is None or c["end"]["type"] != "ok")}
    found = [(records, r) for _, records in told(calls, "list")
             for r in records[1:-1] if r["key"] not in doubtful]
    if found:
        records, record = rng.choice(found)
        records.remove(record)
        return True


def range_twice(rng, calls):
    """Duplicate a record in a list."""
    _, records = pick_records(rng, calls, 1, "list")
    if records:
        i = rng.randrange(len(records))
        records.insert(i, records[i])
        return True


def range_order(rng, calls):
    """Swap two records in a list."""
    _, records = pick_records(rng, calls, 2, "list")
    if records:
        i = rng.randrange(len(records) - 1)
        records[i:i + 2] = records[i + 1], records[i]
        return True


def range_old(rng, calls):
    """Make a list return a record that was replaced before the call."""
    lists = list(told(calls, "list"))
    rng.shuffle(lists)
    for c, records in lists:
        for i, record in enumerate(records):
            for old, new in overwritten(calls):
                if params(old)[0] == record["key"] and \
                        new["end"]["index"] < c["ask"]["index"]:
                    records[i] = record_of(old)
                    return True


# ---- transactions ----------------------------------------------------------

def txns(calls, succeeded):
    return [c for c in done(calls, "txn")
            if result(c)["succeeded"] == succeeded]


def txn_half(rng, calls):
    """Make a reader see only one of the two puts of a transaction."""
    for c in rng.sample(txns(calls, True), len(txns(calls, True))):
        keys = [o["put"]["key"] for o in params(c)[0]["then"] if "put" in o]
        if len(keys) < 2:
            continue
        old = [p for p in puts(calls) if p[0] == keys[1]
               and p[1] < result(c)["rev"]]
        later = [r for r in txns(calls, False)
                 if r["ask"]["index"] > c["end"]["index"]
                 and params(r)[0]["else"][1]["get"]["key"] == keys[1]]
        if old and later:
            result(later[0])["results"][1] = record_of(old[-1][2])
            return True


def txn_false(rng, calls):
    """Make a transaction succeed although its key had changed."""
    good = txns(calls, True)
    rng.shuffle(good)
    for c in good:
        compare = params(c)[0]["if"][0]
        if compare["rev"] > 0:
            old = [p for p in puts(calls) if p[0] == compare["key"]
                   and p[1] < compare["rev"]]
            if old:
                compare["rev"] = old[-1][1]
                return True


def txn_refused(rng, calls):
    """Make a transaction take the else branch although its condition held."""
    bad = [c for c in txns(calls, False) if result(c)["results"][0]]
    if bad:
        c = rng.choice(bad)
        params(c)[0]["if"][0]["rev"] = result(c)["results"][0]["mod_rev"]
        return True


def txn_value(rng, calls):
    """Make a transaction read a value that was never written."""
    reads = [r for c in done(calls, "txn") for r in result(c)["results"]
             if r and r.get("value")]
    if reads:
        rng.choice(reads)["value"] = "never written"
        return True


# ---- topics ----------------------------------------------------------------

def topic_lost(rng, calls):
    """Remove an acknowledged record from all responses."""
    published = {}
    for c in done(calls, "append"):
        published.setdefault(params(c)[0], []).append(result(c)["rev"])
    lists = [(c, r) for c, r in told(calls, "list") if len(r) >= 2]
    if not lists:
        return None
    _, records = rng.choice(lists)
    lost = records[rng.randrange(len(records) - 1)]["key"]
    for _, other in lists + list(told(calls, "list")):
        other[:] = [r for r in other if r["key"] != lost]
    # This is a violation only if the append of the record was acknowledged.
    return any(int(lost[-21:-5]) == rev for revs in published.values()
               for rev in revs)


def topic_value(rng, calls):
    """Give a record the value of another record."""
    _, records = pick_records(rng, calls, 2, "list")
    if records:
        records[0]["value"] = records[1]["value"]
        return True


# ---- locks -----------------------------------------------------------------

def locks(calls):
    found = [c for c in done(calls, "lock") if result(c)["held"]]
    return sorted(found, key=lambda c: result(c)["token"])


def guarded(calls, succeeded):
    return [c for c in done(calls, "put") if option(c, "if_token") is not None
            and result(c)["succeeded"] == succeeded]


def lock_same_token(rng, calls):
    """Give two lock holders the same token."""
    held = locks(calls)
    if len(held) > 1:
        a, b = rng.sample(held, 2)
        result(a)["token"] = result(a)["rev"] = result(b)["token"]
        return True


def lock_old_token(rng, calls):
    """Make a write with a stale token succeed."""
    writes = guarded(calls, True)
    rng.shuffle(writes)
    for c in writes:
        old = [h for h in locks(calls) if params(h)[0] == params(c)[0]
               and result(h)["token"] < option(c, "if_token")]
        if old:
            params(c)[-1]["if_token"] = result(old[-1])["token"]
            return True


def lock_never_back(rng, calls):
    """Remove an unlock, so that the next client gets a lock that is held."""
    held = locks(calls)
    rng.shuffle(held)
    for a in held:
        later = [b for b in locks(calls) if params(b)[0] == params(a)[0]
                 and result(b)["token"] > result(a)["token"]]
        if later and later[0]["end"]["time"] < \
                a["ask"]["time"] + option(a, "ttl") * 900000:
            back = [u for u in calls if u["ask"]["method"] == "unlock"
                    and option(u, "lease") == result(a)["lease"]]
            for u in back:
                calls.remove(u)
                u["ask"]["gone"] = True
                if u["end"]:
                    u["end"]["gone"] = True
            return True


def lock_after_back(rng, calls):
    """Move an unlock before the last write of the lock holder."""
    backs = [u for u in done(calls, "unlock") if result(u)["succeeded"]]
    rng.shuffle(backs)
    for u in backs:
        mine = [c for c in guarded(calls, True) if params(c)[0] == params(u)[0]
                and c["end"]["index"] < u["ask"]["index"]]
        token = [h for h in locks(calls)
                 if result(h)["lease"] == option(u, "lease")]
        mine = [c for c in mine if token
                and option(c, "if_token") == result(token[0])["token"]]
        if mine:
            result(u)["rev"] = result(mine[-1])["rev"] - 1
            return True


# ---- leases ----------------------------------------------------------------

def leased(calls):
    """Yield each put that has a lease, with the reads of its key."""
    for c in done(calls, "put"):
        if option(c, "ttl"):
            reads = [g for g in done(calls, "get")
                     if params(g)[0] == params(c)[0]]
            yield c, reads


def lease_early(rng, calls):
    """Make a key disappear before its lease expires."""
    found = [(c, g) for c, reads in leased(calls) for g in reads
             if result(g)["record"] and g["end"]["time"] <
             c["ask"]["time"] + option(c, "ttl") * 500000]
    if found:
        result(rng.choice(found)[1])["record"] = None
        return True


def lease_late(rng, calls):
    """Make a key exist after its lease has expired."""
    found = []
    for c, reads in leased(calls):
        there = [g for g in reads if result(g)["record"]]
        gone = [g for g in reads if not result(g)["record"]]
        if there and gone:
            found.append((c, there[0], gone[-1]))
    if found:
        _, there, gone = rng.choice(found)
        result(gone)["record"] = dict(result(there)["record"])
        result(gone)["time"] += 60000
        return True


def lease_back(rng, calls):
    """Make a key disappear and then reappear."""
    found = []
    for _, reads in leased(calls):
        for a, b in zip(reads, reads[1:]):
            if result(a)["record"] and result(b)["record"]:
                found.append(a)
    if found:
        result(rng.choice(found))["record"] = None
        return True


def lease_value(rng, calls):
    """Make a get return a value that was never written."""
    reads = [g for g in done(calls, "get") if result(g)["record"]]
    if reads:
        result(rng.choice(reads))["record"]["value"] = "never written"
        return True


# ---- watches ---------------------------------------------------------------

def watch_lost(rng, calls):
    """Remove an event."""
    certain = {p[1] for p in puts(calls)}
    found = [(events, e) for _, events in told(calls, "watch.next")
             for e in events if e["rev"] in certain]
    if found:
        events, event = rng.choice(found)
        events.remove(event)
        return True


def watch_twice(rng, calls):
    """Duplicate an event."""
    _, events = pick_records(rng, calls, 1, "watch.next")
    if events:
        i = rng.randrange(len(events))
        events.insert(i, dict(events[i]))
        return True


def watch_order(rng, calls):
    """Swap two events."""
    _, events = pick_records(rng, calls, 2, "watch.next")
    if events:
        i = rng.randrange(len(events) - 1)
        if events[i]["rev"] != events[i + 1]["rev"]:
            events[i:i + 2] = events[i + 1], events[i]
            return True


def watch_value(rng, calls):
    """Give an event the value of another event."""
    _, events = pick_records(rng, calls, 2, "watch.next")
    if events and events[0]["value"] and events[1]["value"]:
        events[0]["value"] = events[1]["value"]
        return True


# ---- streams ---------------------------------------------------------------

def partition_of(call):
    """Return the topic and partition number of an append, read or trim."""
    if call["ask"]["method"] == "append":
        return params(call)[0], option(call, "partition")
    return params(call)[0], params(call)[1]


def stream_reads(rng, calls, least):
    """Return the entry lists of reads with `least` entries or more."""
    found = [result(c)["entries"] for c in done(calls, "stream.read")
             if len(result(c)["entries"]) >= least]
    rng.shuffle(found)
    return found


def stream_appends(calls):
    return [c for c in done(calls, "append", "stream.append")
            if result(c)["succeeded"]]


def stream_lost(rng, calls):
    """Remove an entry from the middle of a read."""
    for entries in stream_reads(rng, calls, 3):
        del entries[rng.randrange(1, len(entries) - 1)]
        return True


def stream_twice(rng, calls):
    """Duplicate an entry in a read."""
    for entries in stream_reads(rng, calls, 1):
        i = rng.randrange(len(entries))
        entries.insert(i, entries[i])
        return True


def stream_other(rng, calls):
    """Give an entry the records of the next entry."""
    for entries in stream_reads(rng, calls, 2):
        for a, b in zip(entries, entries[1:]):
            what = "data" if "data" in a else "values"
            if what in b and a["count"] == b["count"]:
                a[what] = b[what]
                return True


def stream_hole(rng, calls):
    """Make a read return nothing although records exist."""
    for entries in stream_reads(rng, calls, 1):
        entries.clear()
        return True


def stream_order(rng, calls):
    """Swap the offsets returned by two appends that did not overlap in time."""
    last = {}
    appends = stream_appends(calls)
    first = rng.randrange(len(appends) // 2 + 1)
    for b in appends[first:]:
        a = last.get(partition_of(b))
        if a and a["end"]["index"] < b["ask"]["index"] and \
                result(a)["offset"] < result(b)["offset"]:
            a, b = result(a), result(b)
            a["offset"], b["offset"] = b["offset"], a["offset"]
            return True
        last.setdefault(partition_of(b), b)


def listings(calls):
    """Yield (call, (topic, number), state) for each listed partition."""
    for c in done(calls, "stream.topics"):
        for topic in result(c)["topics"]:
            for part in topic["partitions"]:
                yield c, (topic["topic"], part["partition"]), part


def stream_end(rng, calls):
    """Make a partition end before an acknowledged record."""
    told = list(listings(calls))
    rng.shuffle(told)
    for c, name, part in told:
        before = [a for a in stream_appends(calls) if partition_of(a) == name
                  and a["end"]["index"] < c["ask"]["index"]
                  and result(a)["offset"] >= part["start"]]
        if before:
            part["end"] = result(rng.choice(before))["offset"]
            return True


def stream_start(rng, calls):
    """Make trimmed records reappear."""
    told = list(listings(calls))
    rng.shuffle(told)
    for c, name, part in told:
        if any(partition_of(t) == name and params(t)[2] > 0 and
               t["end"]["index"] < c["ask"]["index"]
               for t in done(calls, "stream.trim")):
            part["start"] = 0
            return True


KINDS = {
    "conditions": [condition_false, condition_refused, condition_old,
                   same_revision],
    "ranges": [range_lost, range_twice, range_order, range_old],
    "transactions": [txn_half, txn_false, txn_refused, txn_value],
    "topics": [topic_lost, range_twice, range_order, topic_value],
    "locks": [lock_same_token, lock_old_token, lock_never_back,
              lock_after_back],
    "leases": [lease_early, lease_late, lease_back, lease_value],
    "watches": [watch_lost, watch_twice, watch_order, watch_value],
    "streams": [stream_lost, stream_twice, stream_other, stream_hole,
                stream_order, stream_end, stream_start],
}


def alter(model, rng, path, turn):
    ways = KINDS[model]
    for i in range(len(ways)):
        way = ways[(turn + i) % len(ways)]
        lines, calls = load(path + ".good")
        if not way(rng, calls):
            continue
        with open(path + ".bad", "w") as file:
            for line in lines:
                if "gone" not in line:
                    file.write(json.dumps(line, separators=(",", ":")) + "\n")
        print(path, way.__name__)
        return


def main():
    rng = random.Random(int(sys.argv[2]))
    for turn, path in enumerate(sys.argv[3:]):
        alter(sys.argv[1], rng, path, turn)


main()

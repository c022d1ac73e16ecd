#!/usr/bin/python3
# spans.py: check trace files strictly, and print one trace as a tree.
#
#	spans.py NUMBER FILE...
#
# NUMBER is the ID of the trace.  The client's span must have the ID 1.  The
# tree has the form NAME@INSTANCE:STATUS(CHILD ...).  Only the span of a whole
# request has an instance, and only a status other than OK is shown.  "!"
# marks a failure.
#
# The script fails if a line breaks the rules for the JSON encoding of OTLP, if
# a span has no parent, or if a span lies outside its parent.

import json
import re
import sys
import time

CLIENT = "%016x" % 1
SLACK_NS = 20000  # each process measures the offset of the wall clock itself


def text(pattern):
    return lambda v: isinstance(v, str) and re.fullmatch(pattern, v)


def one_of(*numbers):
    return lambda v: type(v) is int and v in numbers


def value(v):
    return list(v) in (["stringValue"], ["intValue"]) and text(
        "[0-9]+" if "intValue" in v else ".+")(*v.values())


# The fields of opentelemetry/proto/trace/v1/trace.proto that raftd uses.
ATTRIBUTES = [{"key": text("[a-z.]+"), "value": value}]
SPAN = {
    "traceId": text("(?!0+$)[0-9a-f]{32}"),
    "spanId": text("(?!0+$)[0-9a-f]{16}"),
    "parentSpanId": text("(?!0+$)[0-9a-f]{16}"),
    "name": text("[a-z.]+"),
    "kind": one_of(1, 2, 3),
    "startTimeUnixNano": text("[0-9]{19}"),
    "endTimeUnixNano": text("[0-9]{19}"),
    "attributes": ATTRIBUTES,
    "status": {"code": one_of(2), "message": text("[A-Z_]+")},
}
LINE = {"resourceSpans": [{
    "resource": {"attributes": ATTRIBUTES},
    "scopeSpans": [{"scope": {"name": text("raftkit")}, "spans": [SPAN]}],
}]}


def check(v, schema):
    if isinstance(schema, dict):
        assert set(v) | {"status"} == set(schema) | {"status"}, v
        for key in v:
            check(v[key], schema[key])
    elif isinstance(schema, list):
        assert isinstance(v, list) and v, v
        for item in v:
            check(item, schema[0])
    else:
        assert schema(v), v


def attributes(owner):
    return {a["key"]: list(a["value"].values())[0]
            for a in owner["attributes"]}


def read_spans(path):
    for line in open(path, encoding="utf-8"):
        assert line.endswith("\n"), line
        data = json.loads(line)
        check(data, LINE)
        [part] = data["resourceSpans"]
        for span in part["scopeSpans"][0]["spans"]:
            span["resource"] = attributes(part["resource"])
            span["start"] = int(span["startTimeUnixNano"])
            span["end"] = int(span["endTimeUnixNano"])
            assert span["start"] <= span["end"], span
            assert abs(span["start"] / 1e9 - time.time()) < 3600, span
            yield span


def tree(span, children):
    name = span["name"]
    if span["kind"] == 2:
        name += "@" + span["resource"]["service.instance.id"]
    status = attributes(span).get("raftkit.status", "OK")
    if status != "OK":
        name += ":" + status + ("!" if "status" in span else "")
    below = children.pop(span["spanId"], [])
    for child in below:
        # A leader can continue after the follower has given up.
        assert "status" in span or (
            span["start"] - SLACK_NS <= child["start"] and
            child["end"] <= span["end"] + SLACK_NS), (span, child)
    if below:
        name += "(" + " ".join(tree(s, children) for s in below) + ")"
    return name


def main():
    spans = [s for path in sys.argv[2:] for s in read_spans(path)]
    assert len({s["spanId"] for s in spans}) == len(spans)
    children = {}
    for span in sorted(spans, key=lambda s: s["start"]):
        if int(span["traceId"], 16) == int(sys.argv[1]):
            children.setdefault(span["parentSpanId"], []).append(span)
    trees = [tree(s, children) for s in children.pop(CLIENT, [])]
    assert not children, children
    print(" ".join(trees))


main()

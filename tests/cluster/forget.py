# forget.py: remove responses from a recorded history of RPC calls.
#
#	python3 forget.py SEED FILE...
#
# Write FILE.less for each FILE.good, with the outcome of some writes unknown.
# A valid history stays valid.  Responses to lock are kept, because a client
# needs the token in the response for its writes.
import json
import random
import sys

WRITES = {"put", "delete", "append", "txn", "unlock", "lease.renew",
          "stream.create", "stream.append", "stream.trim", "stream.producer"}


def forget(rng, path):
    share = rng.choice([0.02, 0.1, 0.3, 0.8])
    asked = {}
    with open(path + ".good") as good, open(path + ".less", "w") as less:
        for text in good:
            line = json.loads(text)
            if line["type"] == "invoke":
                asked[line["process"]] = line["method"]
            elif line["type"] == "ok" and rng.random() < share and \
                    asked[line["process"]] in WRITES:
                del line["result"]
                line["type"] = "info"
            less.write(json.dumps(line, separators=(",", ":")) + "\n")


def main():
    rng = random.Random(int(sys.argv[1]))
    for path in sys.argv[2:]:
        forget(rng, path)


main()

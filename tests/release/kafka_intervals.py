"""kafka_intervals.py BROKERS write|check GROUP...: settings of consumer groups.

"write" stores the settings with a release.  "check" fails unless a later server
has them.
"""
import os
import sys

sys.path.append(os.path.join(os.path.dirname(__file__), "../interop/kafka"))

from kafka_compact import wait_until
from kafka_group_settings import (INTERVAL, OWN, SESSION, SET, alter, check,
                                  describe)

for group in sys.argv[3:]:
    if sys.argv[2] == "write":
        check(alter(group, [SESSION, SET, "50000"], [INTERVAL, SET, "9000"])[0],
              0)
    wait_until(lambda: describe(group), [(50000, OWN), (9000, OWN)])

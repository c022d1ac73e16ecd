#!/bin/sh
# test_jobs_level.sh: job queues also work at a feature level without the
# methods job.*, as during an upgrade.
JOBS_LEVEL=9 exec "$(dirname "$0")/test_jobs.sh"

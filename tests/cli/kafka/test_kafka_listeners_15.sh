#!/bin/sh
# test_kafka_listeners_15.sh: test_kafka_listeners.sh with a leader of 1.15.
# long: builds an earlier release
exec "$(dirname "$0")/test_kafka_listeners.sh" 7defac58

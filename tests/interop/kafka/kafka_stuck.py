#!/usr/bin/python3
"""kafka_stuck.py: use one server for a partition, whichever server leads it.

usage: kafka_stuck.py BROKER REQUESTS

REQUESTS has a letter for each request: f for Fetch, p for Produce and m for
Metadata.  Print the leaders that the Metadata responses name."""
import sys

from kafka_fetch import fetch_request
from kafka_raw import Client

TOPIC = "stuck"


def ask_leaders(client, requests):
    for letter in requests:
        if letter == "f":
            client.ask(1, 11, fetch_request(TOPIC, {0: 0}, 0))
        elif letter == "p":
            client.ask(0, 7, [None, -1, 30000, [[TOPIC, [[0, b""]]]]])
        elif letter == "m":
            topic = client.ask(3, 4, [[[TOPIC]], 1])[4][0]
            yield from (partition[2] for partition in topic[3])


if __name__ == "__main__":
    print(*ask_leaders(Client(sys.argv[1]), sys.argv[2]))

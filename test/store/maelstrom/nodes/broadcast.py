#!/usr/bin/env python3
"""Nodes periodically send the list of their messages to their neighbours, which reply with the missing ones."""
from node import every, has_bug, node, run, send

messages = set()
neighbours = []


def topology(body, _):
    neighbours.extend(body["topology"][node.id])
    return {"type": "topology_ok"}


def broadcast(body, _):
    messages.add(body["message"])
    return {"type": "broadcast_ok"}


def have(body, source):
    missing = messages - set(body["messages"])
    # The bug: missing messages are only sent if there is exactly one.
    if missing and not (has_bug and len(missing) > 1):
        send(source, {"type": "learn", "messages": list(missing)})


def gossip():
    for neighbour in neighbours:
        send(neighbour, {"type": "have", "messages": list(messages)})


run(
    {
        "topology": topology,
        "broadcast": broadcast,
        "read": lambda *_: {"type": "read_ok", "messages": list(messages)},
        "have": have,
        "learn": lambda body, _: messages.update(body["messages"]),
    },
    start=lambda: every(0.1, gossip),
)

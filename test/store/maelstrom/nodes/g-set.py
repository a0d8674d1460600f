#!/usr/bin/env python3
"""Nodes periodically send their set to all other nodes, which merge it with their own."""
from node import every, has_bug, node, run, send

elements = set()


def add(body, _):
    # The bug: every tenth element is acknowledged, but not added.
    if not (has_bug and body["element"] % 10 == 9):
        elements.add(body["element"])
    return {"type": "add_ok"}


def gossip():
    for dest in node.ids:
        if dest != node.id:
            send(dest, {"type": "merge", "elements": list(elements)})


run(
    {
        "add": add,
        "read": lambda *_: {"type": "read_ok", "value": list(elements)},
        "merge": lambda body, _: elements.update(body["elements"]),
    },
    start=lambda: every(0.1, gossip),
)

#!/usr/bin/env python3
"""g-counter and pn-counter: every node keeps its own sum in seq-kv; the counter is the sum of all of them."""
import threading
import time

from node import NodeError, ask, has_bug, node, run

lock = threading.Lock()
own = 0


def add(body, _):
    global own
    with lock:
        before = own
        own += body["delta"]
        # The bug: an addition is not written until the next one.
        ask("seq-kv", {"type": "write", "key": node.id, "value": before if has_bug else own})
    return {"type": "add_ok"}


def latest(key):
    # seq-kv may return old values, but not to a client that has just written a new value.
    ask("seq-kv", {"type": "write", "key": f"seen by {node.id}", "value": time.time()})
    try:
        return ask("seq-kv", {"type": "read", "key": key})["value"]
    except NodeError as error:
        if error.code != 20:
            raise
        return 0


run({"add": add, "read": lambda *_: {"type": "read_ok", "value": sum(latest(key) for key in node.ids)}})

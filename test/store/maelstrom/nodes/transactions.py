#!/usr/bin/env python3
"""txn-list-append and txn-rw-register on one node: a lock serializes all transactions."""
import threading
import time

from node import has_bug, run

database = {}
lock = threading.Lock()


def step(f, key, value):
    if f == "r":
        value = database.get(key)
    elif f == "w":
        database[key] = value
    else:
        database[key] = [*database.get(key, []), value]
    return [f, key, value]


def transact(body, _):
    done = []
    for each in body["txn"]:
        # The bug: the lock is released between steps, so other transactions see partial results.
        if has_bug:
            time.sleep(0.01)
            with lock:
                done.append(step(*each))
    if not has_bug:
        with lock:
            done = [step(*each) for each in body["txn"]]
    return {"type": "txn_ok", "txn": done}


run({"txn": transact})

#!/usr/bin/env python3
"""Each log has an owner that assigns offsets and stores messages. Other nodes forward requests to it."""
import threading

from node import ask, has_bug, node, run

logs = {}
committed = {}
lock = threading.Lock()


def owner(key):
    # The bug: every node acts as the owner of every log.
    return node.id if has_bug else node.ids[int(key) % len(node.ids)]


def append(key, message):
    with lock:
        log = logs.setdefault(key, [])
        log.append(message)
        return len(log) - 1


def ask_owner(key, body):
    """Forwards a request for one log to its owner, and returns the reply."""
    reply = ask(owner(key), body)
    return {name: value for name, value in reply.items() if name != "in_reply_to"}


def send_message(body, _):
    key = body["key"]
    if owner(key) != node.id:
        return ask_owner(key, {"type": "send", "key": key, "msg": body["msg"]})
    return {"type": "send_ok", "offset": append(key, body["msg"])}


def poll(body, _):
    messages = {}
    for key, start in body["offsets"].items():
        if owner(key) != node.id:
            messages.update(ask_owner(key, {"type": "poll", "offsets": {key: start}})["msgs"])
        else:
            messages[key] = [[start + i, message] for i, message in enumerate(logs.get(key, [])[start:])]
    return {"type": "poll_ok", "msgs": messages}


def commit(body, _):
    for key, offset in body["offsets"].items():
        if owner(key) != node.id:
            ask_owner(key, {"type": "commit_offsets", "offsets": {key: offset}})
        else:
            committed[key] = max(committed.get(key, 0), offset)
    return {"type": "commit_offsets_ok"}


def list_committed(body, _):
    offsets = {}
    for key in body["keys"]:
        if owner(key) != node.id:
            offsets.update(ask_owner(key, {"type": "list_committed_offsets", "keys": [key]})["offsets"])
        elif key in committed:
            offsets[key] = committed[key]
    return {"type": "list_committed_offsets_ok", "offsets": offsets}


run(
    {
        "send": send_message,
        "poll": poll,
        "commit_offsets": commit,
        "list_committed_offsets": list_committed,
    }
)

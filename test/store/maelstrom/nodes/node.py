"""Shared code of the examples: receives messages, sends replies, and sends requests to other nodes."""

import itertools
import json
import queue
import sys
import threading
import time
from types import SimpleNamespace

# `--bug` after `--` on the command line of kvtest: activates the bug of the example.
has_bug = "--bug" in sys.argv

node = SimpleNamespace(id="", ids=[])

_out = threading.Lock()
_ids = itertools.count(1)
_waiting = {}


class NodeError(Exception):
    """An error reply. Code 0 means that there was no reply."""

    def __init__(self, code, text):
        super().__init__(text)
        self.code = code


def send(dest, body):
    with _out:
        print(json.dumps({"src": node.id, "dest": dest, "body": body}), flush=True)


def ask(dest, body):
    """Returns the body of the reply, or raises NodeError."""
    msg_id = next(_ids)
    _waiting[msg_id] = queue.Queue()
    send(dest, {**body, "msg_id": msg_id})
    try:
        reply = _waiting[msg_id].get(timeout=1)
    except queue.Empty:
        raise NodeError(0, "timeout") from None
    finally:
        del _waiting[msg_id]
    if reply["type"] == "error":
        raise NodeError(reply["code"], reply.get("text", ""))
    return reply


def every(seconds, action):
    """Calls `action` periodically in the background."""

    def loop():
        while True:
            time.sleep(seconds)
            action()

    threading.Thread(target=loop, daemon=True).start()


def run(handlers, start=lambda: None):
    """`handlers` maps types of requests to functions that return the reply. `start` is called after init."""
    for line in sys.stdin:
        message = json.loads(line)
        body = message["body"]
        if "in_reply_to" in body:
            waiting = _waiting.get(body["in_reply_to"])
            if waiting is not None:
                waiting.put(body)
        elif body["type"] == "init":
            node.id, node.ids = body["node_id"], body["node_ids"]
            send(message["src"], {"type": "init_ok", "in_reply_to": body["msg_id"]})
            start()
        else:
            threading.Thread(target=_handle, args=(handlers[body["type"]], message), daemon=True).start()


def _handle(handler, message):
    body = message["body"]
    try:
        reply = handler(body, message["src"])
    except NodeError as error:
        reply = {"type": "error", "code": error.code, "text": str(error)}
    if reply is not None:
        send(message["src"], {**reply, "in_reply_to": body["msg_id"]})

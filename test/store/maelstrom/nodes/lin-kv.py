#!/usr/bin/env python3
"""Forwards every request to the service lin-kv. The bug: to seq-kv, which is not linearizable."""
from node import ask, has_bug, run


def forward(body, _):
    request = {name: value for name, value in body.items() if name != "msg_id"}
    reply = ask("seq-kv" if has_bug else "lin-kv", request)
    return {name: value for name, value in reply.items() if name != "in_reply_to"}


run({"read": forward, "write": forward, "cas": forward})

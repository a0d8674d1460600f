#!/usr/bin/env python3
from node import has_bug, run


def echo(body, _):
    text = body["echo"]
    # The bug: the last character is missing if the text contains a 7.
    return {"type": "echo_ok", "echo": text[:-1] if has_bug and "7" in text else text}


run({"echo": echo})

#!/usr/bin/env python3
import itertools

from node import has_bug, node, run

numbers = itertools.count()

# The bug: every node counts from 0.
run({"generate": lambda *_: {"type": "generate_ok", "id": next(numbers) if has_bug else f"{node.id}-{next(numbers)}"}})

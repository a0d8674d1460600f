/** Generated tc commands. */

import { expect, test } from "vitest";
import {
  formatTcCommands,
  NO_SHAPE,
  parseShapeCounters,
  type ShapedPackets,
  type TrafficShape,
} from "../../../nemesis/network/traffic-control.js";
import { SHAPES } from "./traffic-shapes.js";

const WHOLE_DEVICE: ShapedPackets = { device: "eth9", class: null };

const format = (shape: TrafficShape, isShaped = false, packets = WHOLE_DEVICE): readonly string[] =>
  formatTcCommands(packets, shape, isShaped).map((command) => command.join(" "));

test("a delay is formatted as latency, jitter and distribution table", () => {
  const add = "qdisc add dev eth9 root handle 1: netem limit 10000";
  expect(format(SHAPES["constant"]!)).toEqual([`${add} delay 50.000ms`]);
  expect(format(SHAPES["uniform"]!)).toEqual([`${add} delay 50.000ms 10.000ms`]);
  expect(format(SHAPES["normal"]!)).toEqual([`${add} delay 50.000ms 10.000ms distribution normal`]);
  // At least 50 ms, and 60 ms on average.
  expect(format(SHAPES["pareto"]!)).toEqual([`${add} delay 60.000ms 15.000ms distribution pareto`]);
});

test("a bandwidth limit is below netem, the old qdisc is removed first, and an empty shape only removes", () => {
  expect(format(SHAPES["both"]!, true)).toEqual([
    "qdisc del dev eth9 root",
    "qdisc add dev eth9 root handle 1: netem limit 10000 delay 50.000ms 10.000ms",
    "qdisc add dev eth9 parent 1:1 handle 2: tbf rate 1000000bps burst 10000 limit 16000",
  ]);
  expect(format(NO_SHAPE, true)).toEqual(["qdisc del dev eth9 root"]);
  expect(format(NO_SHAPE)).toEqual([]);
});

test("on a shared device, a class has the packets of the link", () => {
  const packets = { device: "eth9", class: 10 };
  expect(format(SHAPES["narrow"]!, true, packets)).toEqual([
    "class del dev eth9 classid 6b76:a",
    "class add dev eth9 parent 6b76: classid 6b76:a htb rate 10gbit quantum 60000",
    "qdisc add dev eth9 parent 6b76:a handle 15: tbf rate 1000bps burst 1600 limit 16000",
  ]);
  expect(format(NO_SHAPE, true, packets)).toEqual(["class del dev eth9 classid 6b76:a"]);
});

test("tc counters are parsed: bytes that passed netem, and bytes that passed an effective limit", () => {
  const netem = {
    kind: "netem",
    handle: "1:",
    root: true,
    options: { limit: 10_000 },
    bytes: 900,
    overlimits: 0,
  };
  const tbf = {
    kind: "tbf",
    handle: "2:",
    parent: "1:1",
    options: { rate: 20_000 },
    bytes: 588,
    overlimits: 0,
  };
  const parse = (...disciplines: readonly object[]) =>
    parseShapeCounters(JSON.stringify(disciplines), WHOLE_DEVICE);
  expect(parse(netem, tbf)).toEqual({ delayedBytes: 900, throttledBytes: 0 });
  expect(parse({ ...tbf, overlimits: 2 })).toEqual({ delayedBytes: 0, throttledBytes: 588 });
  const ofAnotherClass = { ...netem, handle: "3:", parent: "6b76:1", root: undefined };
  expect(parse(ofAnotherClass)).toEqual({ delayedBytes: 0, throttledBytes: 0 });
  expect(parseShapeCounters("", WHOLE_DEVICE)).toEqual({ delayedBytes: 0, throttledBytes: 0 });
});

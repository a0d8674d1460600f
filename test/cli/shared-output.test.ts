import { expect, onTestFinished, test, vi } from "vitest";
import { SharedOutput } from "../../src/cli/shared-output.js";

test("a thread that starts late counts the silence from the last print, and not from its own start", () => {
  const uptime = vi.spyOn(process, "uptime").mockReturnValue(1);
  onTestFinished(() => uptime.mockRestore());
  const command = new SharedOutput();
  command.print(() => undefined);

  uptime.mockReturnValue(8);
  const thread = new SharedOutput(command.memory);
  expect(thread.silentSeconds).toBe(7);

  command.print(() => undefined);
  expect(thread.silentSeconds).toBe(0);
});

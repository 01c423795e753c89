import { expect, test } from "vitest";
import { logFormat } from "../../../src/platform/host/logging/log-format-setting.js";
import { humanReadable } from "../../../src/platform/host/logging/logger.js";

test("logs are human-readable on a terminal and machine-readable elsewhere, unless a format is set", () => {
  expect([
    logFormat(undefined, true),
    logFormat("", false),
    logFormat("json", true),
    logFormat("text", false),
    logFormat("xml", true),
  ]).toEqual(["text", "json", "json", "text", null]);
});

test("a standalone node prints readable lines when it is ready and when it stops, with its node id", () => {
  const shown: string[] = [];
  const line = humanReadable((text) => shown.push(text));
  line('{"level":"info","time":"2026-01-02T03:04:05.678Z","node":4,"event":"node-ready","ms":812,"msg":"ready"}\n');
  line('{"level":"info","time":"2026-01-02T03:04:05.678Z","node":4,"msg":"segment rolled"}\n');
  line(
    '{"level":"info","time":"2026-01-02T03:04:06.678Z","node":4,"event":"node-stopping","why":"SIGTERM","msg":"stopping"}\n',
  );
  expect(shown.map((text) => text.replaceAll(/ +/g, " "))).toEqual([
    "03:04:05.678 node 4: ready ms=812\n",
    "03:04:06.678 node 4: stopping why=SIGTERM\n",
  ]);
});

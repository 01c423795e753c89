/** Commands that messages suggest reach the same cluster when they are pasted. */
import { type AddressInfo, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { client, cluster, producerOf, valuesOf } from "../testing/kit/stage.js";
import { commandsIn, follow, started } from "../tools/backup/restore-stage.js";

test("errors and results suggest commands with --bootstrap, which overrides the environment", async () => {
  const [kafka, other] = [await cluster({ nodes: 1 }), await cluster({ nodes: 1, topics: { other: {} } })];
  const option = `--bootstrap ${kafka.bootstrap.join(",")}`;
  const { said: error } = await started(`kontiki topics describe missing ${option}`, other).ended;
  expect(commandsIn(error)).toEqual([`kontiki topics list ${option}`]);
  expect(await follow(error, other)).toContain("orders");

  const { said: result } = await started(`kontiki users list ${option}`, other).ended;
  expect(commandsIn(result)).toEqual([`kontiki users add NAME ${option}`]);
});

test("a port that closes the connection is not blamed on TLS alone", async () => {
  const server = createServer((socket) => socket.on("error", () => undefined).once("data", () => socket.end()));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const { said } = await started(`kontiki status --bootstrap 127.0.0.1:${port}`).ended;
  expect(said).toMatch(/not a controller or HTTP port; if the listener requires TLS/);
});

test("kontiki copy reads the source cluster's configuration from a file, even from a pipe", async () => {
  const [source, target] = [await cluster({ nodes: 1 }), await cluster({ nodes: 1, topics: {} })];
  await (await producerOf(client(source))).send(["a", "b"]);
  const file = `bootstrap.servers=${source.bootstrapServers}\nclient.id=mover`;
  const copy = started(`kontiki copy --topic orders --from-config /dev/stdin <<END\n${file}\nEND`, target);
  expect(await copy.ended).toMatchObject({ code: 0 });
  expect(await valuesOf(target)).toEqual(["a", "b"]);
  expect(JSON.stringify(await source.history())).toContain("mover");
});

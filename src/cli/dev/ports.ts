/** The ports that the console and the registry of `kontiki dev` leave to others, which may not listen yet. */
import { readHttp } from "../../node/config.js";
import { loadSettings } from "../../node/load-settings.js";
import { SettingsError } from "../../node/settings.js";

/** Where the nodes serve metrics and health. @param nodes the settings that each gets on top of the environment */
export function httpPorts(
  nodes: readonly ReadonlyMap<string, string>[],
  environment: Readonly<Record<string, string | undefined>>,
): readonly number[] {
  return nodes.flatMap((own) => {
    try {
      const { settings } = loadSettings(null, environment, (values) => {
        for (const [name, value] of own) values.set(name, value);
      });
      return readHttp(settings)?.port ?? [];
    } catch (error) {
      if (error instanceof SettingsError) return []; // the node reports it
      throw error;
    }
  });
}

/** Finds the ports that the `kontiki dev` console and registry must avoid, because the nodes will listen on them. */
import { readHttp } from "../../node/config.js";
import { loadSettings } from "../../node/load-settings.js";
import { SettingsError } from "../../node/settings.js";

/** Returns the nodes' metrics and health ports. @param nodes each node's settings, which override the environment */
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
      if (error instanceof SettingsError) return []; // the node will report the invalid setting
      throw error;
    }
  });
}

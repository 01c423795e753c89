/** The parts of an image with Apache Kafka: its jars from Maven Central, and a runtime from this machine's JDK. */
import { homedir } from "node:os";
import { join } from "node:path";
import { ROOT, run } from "./processes.mjs";

const CACHE =
  process.env.KONTIKI_FOREIGN_CACHE ?? join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "kontiki-foreign");

/** Downloads the jars unless they are cached. @param profile in the foreign tests' pom.xml. @returns their directory */
export async function fetchKafkaJars(version, profile = "") {
  const script = 'cd "$0" && . ./lib.sh && find_servers "$@" || { echo "$why"; exit 1; }';
  await run("bash", ["-c", script, `${ROOT}/test/harness/foreign`, version, profile], {
    env: { KONTIKI_FOREIGN_CACHE: CACHE },
    forMs: 900_000,
  });
  return join(CACHE, `jars-${version}${profile && `-${profile}`}`);
}

/** Adds /opt/java to the contents of an image. @param directory a temporary directory */
export async function withJava(directory, contents) {
  const java = join(directory, "java");
  const modules = "java.se,jdk.unsupported,jdk.management,jdk.crypto.ec";
  await run("jlink", ["--add-modules", modules, "--output", java], { forMs: 180_000 });
  return {
    ...contents,
    files: { "/opt/java": java, ...contents.files },
    // These two bring the system libraries that the JDK needs.
    programs: {
      "/opt/java/lib/libzip.so": `${java}/lib/libzip.so`,
      "/opt/java/lib/server/libjvm.so": `${java}/lib/server/libjvm.so`,
      ...contents.programs,
    },
    env: ["PATH=/opt/java/bin:/usr/bin:/bin"],
  };
}

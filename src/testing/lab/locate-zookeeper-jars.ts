/**
 * Locates Apache ZooKeeper: the Debian package, or jars that Maven downloads once into the user's cache. Nothing else
 * in the lab requires Java.
 */
import { cacheDirectory } from "../../platform/host/disk/cache-directory.js";
import { runProgram } from "../../platform/host/process/run-external-program.js";
import { writeFileAtomically } from "../../platform/world/atomic-file.js";
import type { World } from "../../platform/world/world.js";

const VERSION = "3.9.3";
/** Includes an SLF4J binding, without which ZooKeeper logs nothing. */
const DEBIAN: readonly string[] = ["/usr/share/java/zookeeper.jar", "/usr/share/java/slf4j-simple.jar"];
const JAVA_MS = 20_000;
const FETCH_MS = 300_000;

/** ZooKeeper and its optional dependencies that a server needs. */
const POM = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>kontiki</groupId><artifactId>zookeeper</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>org.apache.zookeeper</groupId><artifactId>zookeeper</artifactId><version>${VERSION}</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.30</version></dependency>
    <dependency><groupId>io.dropwizard.metrics</groupId><artifactId>metrics-core</artifactId><version>4.1.12.1</version></dependency>
    <dependency><groupId>org.xerial.snappy</groupId><artifactId>snappy-java</artifactId><version>1.1.10.5</version></dependency>
  </dependencies>
</project>
`;

export interface FoundZooKeeper {
  readonly classPath: string;
}

/** @returns the class path, or `missing`: a message with the reason and the fix */
export async function findZooKeeper(world: World): Promise<FoundZooKeeper | { readonly missing: string }> {
  if ((await runProgram("java", ["-version"], JAVA_MS)).code !== 0)
    return {
      missing: 'Apache ZooKeeper requires Java, which was not found: "apt-get install zookeeper" installs both',
    };
  const packaged = await Promise.all(DEBIAN.map((jar) => world.disk.exists(jar)));
  if (packaged.every(Boolean)) return { classPath: DEBIAN.join(":") };

  const cache = cacheDirectory("kontiki-zookeeper");
  const jars = `${cache}/jars-${VERSION}`;
  if (await world.disk.exists(jars)) return { classPath: `${jars}/*` };
  const downloaded = `${jars}.${world.random.uuid()}`; // another process may download them, too
  await world.disk.makeDirectory(cache);
  await writeFileAtomically(world.disk, `${cache}/pom.xml`, Buffer.from(POM));
  const { code, lines } = await runProgram(
    "mvn",
    [
      ...["-q", "-B", "-f", `${cache}/pom.xml`, "dependency:copy-dependencies"],
      ...["-DincludeScope=runtime", `-DoutputDirectory=${downloaded}`],
    ],
    FETCH_MS,
  );
  if (code === null && lines.length === 0)
    return {
      missing:
        'Apache ZooKeeper is not installed: run "apt-get install zookeeper", or install Maven so that it can be downloaded',
    };
  if (code !== 0) {
    await world.disk.removeTree(downloaded);
    const why = lines.find((line) => line.includes("ERROR")) ?? "timeout";
    return { missing: `Maven cannot fetch Apache ZooKeeper ${VERSION}: ${why}` };
  }
  if (await world.disk.exists(jars)) await world.disk.removeTree(downloaded);
  else await world.disk.rename(downloaded, jars);
  return { classPath: `${jars}/*` };
}

/** One certificate for localhost and kafka, in the files that the compose files mount. */
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

export const PASSWORD = "changeit";

export function makeCertificates(folder) {
  mkdirSync(folder, { recursive: true });
  const script = `openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=kafka -addext subjectAltName=DNS:localhost,DNS:kafka \\
      -keyout kafka.keystore.key -out kafka.keystore.pem
    cp kafka.keystore.pem kafka.truststore.pem
    openssl pkcs12 -export -inkey kafka.keystore.key -in kafka.keystore.pem -passout pass:${PASSWORD} -out kafka.keystore.p12
    cp kafka.keystore.p12 kafka.keystore.jks # as keytool writes it since Java 9
    keytool -importkeystore -noprompt -srckeystore kafka.keystore.p12 -srcstorepass ${PASSWORD} \\
      -destkeystore old.keystore.jks -deststoretype JKS -deststorepass ${PASSWORD}
    echo ${PASSWORD} > credentials; chmod 644 *`;
  execFileSync("sh", ["-ec", script], { cwd: folder, stdio: "pipe" });
  const read = (name) => readFileSync(join(folder, name));
  return { ca: read("kafka.keystore.pem"), key: read("kafka.keystore.key"), store: read("kafka.keystore.p12") };
}

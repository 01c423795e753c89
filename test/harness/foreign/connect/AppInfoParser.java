// The file connectors of Kafka 4.3 read their version from this class, which Kafka 4.4 has moved. See pom.xml.
package org.apache.kafka.common.utils;

public class AppInfoParser {
  public static String getVersion() {
    return org.apache.kafka.common.utils.internals.AppInfoParser.getVersion();
  }
}

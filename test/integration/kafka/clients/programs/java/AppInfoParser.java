// Kafka 4.4 has moved this class. The file connectors still need it, because Maven Central has them only up to 4.3.1.

package org.apache.kafka.common.utils;

public class AppInfoParser {
  public static String getVersion() {
    return org.apache.kafka.common.utils.internals.AppInfoParser.getVersion();
  }
}

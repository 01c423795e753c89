<!-- Flume and HBase, for pipeline.sh. A profile each: their libraries do not fit on one class path. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>foreign</groupId>
  <artifactId>pipeline</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <properties>
    <flume>1.11.0</flume>
  </properties>
  <profiles>
    <profile>
      <id>flume</id>
      <dependencies>
        <dependency><groupId>org.apache.flume</groupId><artifactId>flume-ng-node</artifactId><version>${flume}</version></dependency>
        <dependency><groupId>org.apache.flume.flume-ng-sinks</groupId><artifactId>flume-ng-kafka-sink</artifactId><version>${flume}</version></dependency>
        <dependency><groupId>org.apache.flume.flume-ng-sources</groupId><artifactId>flume-taildir-source</artifactId><version>${flume}</version></dependency>
        <dependency><groupId>org.apache.flume.flume-ng-channels</groupId><artifactId>flume-file-channel</artifactId><version>${flume}</version></dependency>
        <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>2.18.0</version></dependency>
        <!-- The client that Flume ships with. -->
        <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>2.7.2</version></dependency>
      </dependencies>
    </profile>
    <profile>
      <id>hbase</id>
      <dependencies>
        <dependency><groupId>org.apache.hbase</groupId><artifactId>hbase-server</artifactId><version>2.6.4-hadoop3</version></dependency>
        <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>4.4.0</version></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>

import java.io.*;
import java.nio.ByteBuffer;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.*;
import javax.net.ssl.*;
import javax.security.auth.callback.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.security.scram.internals.*;

/** Clients that hold a broker's memory for a long time, because they read or write their sockets slowly. */
class SlowClients {
  static final int UPLOAD_RECORDS = 1_500;
  static final int UPLOAD_BYTES_PER_TICK = 4_096;
  static long nextUploadId = 0;

  /** A consumer reads its socket only inside poll(), and at most what the receive buffer holds. */
  static void readSlowly() throws Exception {
    try (var consumer = Readers.open("receive.buffer.bytes", 16_384, "fetch.max.bytes", 1 << 20)) {
      consumer.assign(Readers.partitionsOf("history"));
      for (var life = Workload.Lifetime.seconds(120); life.remains(); Thread.sleep(250))
        for (var record : consumer.poll(Duration.ZERO)) Readers.report("slow", record);
    }
  }

  /** Leaves large responses unread for longer than the request timeout, like an application in a debugger. */
  static void stall(String topic) throws Exception {
    try (var consumer = Readers.open()) {
      consumer.assign(Readers.partitionsOf(topic));
      while (Workload.running && consumer.poll(Readers.POLL).isEmpty()) continue;
      Workload.say("stalled", topic);
      Workload.Lifetime.seconds(100).await();
    }
  }

  /** Sends one request of 500 KB at 40 KB/s. KafkaProducer cannot be slowed down within a request. */
  static void upload() throws Exception {
    Node leader;
    try (var consumer = Readers.open()) {
      leader = consumer.partitionsFor("uploads").get(0).leader();
    }
    if (leader == null) throw Errors.LEADER_NOT_AVAILABLE.exception();
    long firstId = nextUploadId, startNanos = System.nanoTime();
    try (SSLSocket socket = connect(leader)) {
      authenticate(socket);
      var response = ((ProduceResponse) call(socket, nextUpload())).data().responses().iterator().next();
      var result = response.partitionResponses().get(0);
      Errors.forCode(result.errorCode()).maybeThrow();
      long micros = (System.nanoTime() - startNanos) / 1_000;
      for (int i = 0; i < UPLOAD_RECORDS; i++)
        Workload.say("acked", "uploads", firstId + i, 0, result.baseOffset() + i, micros);
    } catch (IOException error) {
      throw new KafkaException(error);
    }
  }

  static ProduceRequest nextUpload() {
    var records = new SimpleRecord[UPLOAD_RECORDS];
    for (int i = 0; i < records.length; i++) {
      var one = Records.of("uploads", nextUploadId++, 0, System.currentTimeMillis());
      records[i] = new SimpleRecord(one.timestamp(), one.key().getBytes(), one.value(), one.headers().toArray());
    }
    var partition = new ProduceRequestData.PartitionProduceData();
    partition.setRecords(MemoryRecords.withRecords(Compression.NONE, records));
    var data = new ProduceRequestData().setAcks((short) -1).setTimeoutMs(30_000);
    data.topicData().add(new ProduceRequestData.TopicProduceData().setName("uploads").setPartitionData(List.of(partition)));
    return new ProduceRequest(data, (short) 9);
  }

  static SSLSocket connect(Node node) throws Exception {
    KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null);
    try (var file = new FileInputStream(Workload.directory + "/ca.pem")) {
      store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(file));
    }
    var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(store);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    var socket = (SSLSocket) context.getSocketFactory().createSocket(node.host(), node.port());
    socket.setSoTimeout(60_000);
    return socket;
  }

  static void authenticate(SSLSocket socket) throws Exception {
    call(socket, new SaslHandshakeRequest(new SaslHandshakeRequestData().setMechanism("SCRAM-SHA-512"), (short) 1));
    var scram = new ScramSaslClient(ScramMechanism.SCRAM_SHA_512, callbacks -> {
      for (Callback callback : callbacks) {
        if (callback instanceof NameCallback name) name.setName("app");
        if (callback instanceof PasswordCallback secret) secret.setPassword(System.getenv("APP_PASSWORD").toCharArray());
      }
    });
    for (byte[] token = scram.evaluateChallenge(new byte[0]); !scram.isComplete(); ) {
      var request = new SaslAuthenticateRequest(new SaslAuthenticateRequestData().setAuthBytes(token), (short) 2);
      token = scram.evaluateChallenge(((SaslAuthenticateResponse) call(socket, request)).saslAuthBytes());
    }
  }

  static AbstractResponse call(SSLSocket socket, AbstractRequest request) throws Exception {
    var header = new RequestHeader(request.apiKey(), request.version(), "slow-producer", 0);
    ByteBuffer body = request.serializeWithHeader(header);
    byte[] frame = ByteBuffer.allocate(4 + body.remaining()).putInt(body.remaining()).put(body).array();
    for (int sent = 0; sent < frame.length; sent += UPLOAD_BYTES_PER_TICK, Thread.sleep(Writers.TICK_MS))
      socket.getOutputStream().write(frame, sent, Math.min(UPLOAD_BYTES_PER_TICK, frame.length - sent));
    var input = new DataInputStream(socket.getInputStream());
    byte[] response = new byte[input.readInt()];
    input.readFully(response);
    return AbstractResponse.parseResponse(ByteBuffer.wrap(response), header);
  }
}

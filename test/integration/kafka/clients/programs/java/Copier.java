// The read-process-write loop of exactly-once.ts.

import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

public class Copier {
  public static void main(String[] args) throws Exception {
    var address = System.getenv("KAFKA_ADDRESS");
    var producer = new KafkaProducer<>(
        Map.<String, Object>of("bootstrap.servers", address, "transactional.id", args[0]),
        new StringSerializer(), new StringSerializer());
    var settings = new HashMap<>(
        Map.<String, Object>of("bootstrap.servers", address, "group.id", "copiers", "enable.auto.commit", false,
            "auto.offset.reset", "earliest", "isolation.level", "read_committed", "max.poll.records", 50));
    if (args.length > 1) settings.put("group.protocol", args[1]);
    else settings.putAll(Map.of("session.timeout.ms", 6000, "heartbeat.interval.ms", 1000));
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    producer.initTransactions();
    consumer.subscribe(List.of("input"));
    while (true) {
      var records = consumer.poll(Duration.ofSeconds(1));
      if (records.isEmpty()) continue;
      for (var commits : List.of(false, true)) {
        producer.beginTransaction();
        for (var it : records) producer.send(new ProducerRecord<>("output", it.key(), it.value()));
        producer.flush();
        producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
        if (commits) producer.commitTransaction();
        else producer.abortTransaction();
      }
    }
  }
}

// Runs the commands of scenario.ts with the Java client. Its argument is a file with the client's settings.

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.FileReader;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.internals.AppInfoParser;

public class Driver {
  static final Properties settings = new Properties();

  public static void main(String[] args) throws Exception {
    settings.load(new FileReader(args[0]));
    try (var admin = Admin.create(settings); var lines = new Scanner(System.in)) {
      while (lines.hasNextLine()) {
        try {
          var words = run(admin, lines.nextLine().split(" ")).stream().map(it -> " " + it).toList();
          System.out.println("ok" + String.join("", words));
        } catch (Exception error) {
          System.out.println("error " + error.toString().replace('\n', ' '));
        }
      }
    }
  }

  static Collection<?> run(Admin admin, String[] words) throws Exception {
    var name = words.length > 1 ? words[1] : "";
    switch (words[0]) {
      case "version":
        return List.of(AppInfoParser.getVersion());
      case "topics":
        return admin.listTopics().names().get();
      case "groups":
        return admin.listGroups().all().get().stream().map(GroupListing::groupId).toList();
      case "committed":
        var commits = admin.listConsumerGroupOffsets(name).partitionsToOffsetAndMetadata().get();
        return commits.values().stream().map(OffsetAndMetadata::offset).toList();
      case "consume":
        return consume(name, Integer.parseInt(words[2]));
      case "follow":
        follow(name);
        break;
      case "member":
        member(name);
        break;
      case "create":
        var topic = new NewTopic(name, Optional.of(Integer.valueOf(words[2])), Optional.empty());
        admin.createTopics(List.of(topic)).all().get();
        break;
      case "delete":
        admin.deleteConsumerGroups(List.of(name)).all().get();
        admin.deleteTopics(List.of(name)).all().get();
        break;
      case "produce":
        produce(name, words[2], List.of(words).subList(3, words.length));
        break;
      case "transact":
        try (var producer = producer("transactional.id", name)) {
          producer.initTransactions();
        }
    }
    return List.of();
  }

  static void produce(String topic, String codec, List<String> records) throws Exception {
    try (var producer = producer("compression.type", codec)) {
      var sends = records.stream().map(it -> it.split(",")).map(parts -> {
        var record = new ProducerRecord<>(topic, parts[0], parts[1]);
        record.headers().add("h", parts[2].getBytes(UTF_8));
        return producer.send(record);
      });
      for (var send : sends.toList()) send.get();
    }
  }

  static List<String> consume(String name, int count) {
    var own = with(Map.of("group.id", name, "auto.offset.reset", "earliest", "enable.auto.commit", "false"));
    var records = new ArrayList<String>();
    try (var consumer = new KafkaConsumer<>(own, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(name));
      while (records.size() < count) {
        for (var it : consumer.poll(Duration.ofSeconds(1))) {
          records.add(it.key() + "," + it.value() + "," + new String(it.headers().lastHeader("h").value(), UTF_8));
        }
      }
      consumer.commitSync();
    }
    return records;
  }

  // A member for group-protocols.ts. It leaves at the next input.
  static void member(String name) throws Exception {
    var protocol = System.getenv("KAFKA_GROUP_PROTOCOL");
    var own = with(Map.of("group.id", name, "group.protocol", protocol, "auto.offset.reset", "earliest"));
    if (protocol.equals("classic")) own.put("partition.assignment.strategy", CooperativeStickyAssignor.class.getName());
    try (var consumer = new KafkaConsumer<>(own, new StringDeserializer(), new StringDeserializer())) {
      if (protocol.equals("classic")) consumer.subscribe(java.util.regex.Pattern.compile(name + ".*"));
      else consumer.subscribe(new SubscriptionPattern(name + ".*"));
      while (System.in.available() == 0) {
        var records = consumer.poll(Duration.ofMillis(200));
        if (!records.isEmpty()) consumer.commitAsync();
        if (System.getenv("KAFKA_KEEPS_COMMITTING") != null) commitAll(consumer);
        for (var it : records) System.out.println("read " + it.value());
        System.out.println("owns " + consumer.assignment().size());
      }
    }
    System.exit(0);
  }

  static void commitAll(Consumer<String, String> consumer) {
    var offsets = new HashMap<org.apache.kafka.common.TopicPartition, OffsetAndMetadata>();
    for (var it : consumer.assignment()) offsets.put(it, new OffsetAndMetadata(0));
    consumer.commitSync(offsets);
  }

  static void follow(String topic) {
    var own = with(Map.of("auto.offset.reset", "earliest"));
    var consumer = new KafkaConsumer<>(own, new StringDeserializer(), new StringDeserializer());
    consumer.assign(List.of(new org.apache.kafka.common.TopicPartition(topic, 0)));
    while (true) for (var it : consumer.poll(Duration.ofSeconds(1))) System.out.println(it.value());
  }

  static Producer<String, String> producer(String setting, String value) {
    return new KafkaProducer<>(with(Map.of(setting, value)), new StringSerializer(), new StringSerializer());
  }

  static Properties with(Map<String, String> more) {
    var all = (Properties) settings.clone();
    all.putAll(more);
    return all;
  }
}

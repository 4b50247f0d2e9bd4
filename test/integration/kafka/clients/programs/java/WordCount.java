// A Kafka Streams application that counts the words of the topic `lines` into `counts`, until it is stopped.
// It prints the partition and the first offset of each restore from its changelog.

import java.io.FileReader;
import java.util.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.StateRestoreListener;

public class WordCount {
  public static void main(String[] args) throws Exception {
    var settings = new Properties();
    settings.load(new FileReader(args[0]));
    var text = Serdes.String();
    var builder = new StreamsBuilder();
    builder.stream("lines", Consumed.with(text, text))
        .flatMapValues(line -> List.of(line.split(" ")))
        .groupBy((key, word) -> word, Grouped.with("words", text, text))
        .count(Materialized.as("totals"))
        .toStream()
        .mapValues(count -> count.toString())
        .to("counts", Produced.with(text, text));
    var streams = new KafkaStreams(builder.build(), settings);
    streams.setGlobalStateRestoreListener(new StateRestoreListener() {
      public void onRestoreStart(TopicPartition changelog, String store, long start, long end) {
        System.out.println(changelog.partition() + " " + start);
      }

      public void onBatchRestored(TopicPartition changelog, String store, long end, long count) {}

      public void onRestoreEnd(TopicPartition changelog, String store, long count) {}
    });
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
  }
}

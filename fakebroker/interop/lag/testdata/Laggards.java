import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Runs healthy and lagging groups of Java's consumer until it is killed. The argument is the
 * bootstrap address. The topics must exist, with six partitions each.
 */
public final class Laggards {
  private static final int PARTITIONS = 6;
  private static final String STEADY = "habits-steady";
  private static final String CHECKPOINTED = "habits-checkpointed";
  private static final String ABANDONED = "habits-abandoned";
  private static final Duration POLL = Duration.ofMillis(500);
  private static final Map<String, Object> COMMITTED = Map.of("isolation.level", "read_committed");

  private final String bootstrap;

  private Laggards(String bootstrap) {
    this.bootstrap = bootstrap;
  }

  /** Starts a thread for each producer and each group. */
  public static void main(String[] args) {
    Laggards all = new Laggards(args[0]);
    start(() -> all.write(STEADY));
    start(() -> all.write(ABANDONED));
    start(all::writeCheckpoints);
    start(all::abandonTransaction);

    start(() -> all.read("healthy", STEADY, 0, Map.of()));
    start(() -> all.read("slow", STEADY, 25, Map.of()));
    start(() -> all.read("slow-kip848", STEADY, 25, Map.of("group.protocol", "consumer")));
    start(() -> all.read("seldom", STEADY, 0, commitsEvery(180)));
    start(() -> all.read("uncommitted", CHECKPOINTED, 0, commitsEvery(60)));
    start(() -> all.read("committed", CHECKPOINTED, 0, COMMITTED));
    start(() -> all.read("blocked", ABANDONED, 0, COMMITTED));
    start(all::readWithoutMembership);
    start(all::readAllButOnePartition);
  }

  private static void start(Callable<Void> work) {
    new Thread(
            () -> {
              try {
                work.call();
              } catch (Exception e) {
                e.printStackTrace();
                System.exit(1);
              }
            })
        .start();
  }

  private static Map<String, Object> commitsEvery(int seconds) {
    return Map.of("auto.commit.interval.ms", seconds * 1000);
  }

  private KafkaProducer<String, String> producer(Map<String, Object> settings) {
    Map<String, Object> all = new HashMap<>(settings);
    all.put("bootstrap.servers", bootstrap);
    return new KafkaProducer<>(all, new StringSerializer(), new StringSerializer());
  }

  private KafkaProducer<String, String> transactional(String id) {
    KafkaProducer<String, String> producer =
        producer(Map.of("transactional.id", id, "transaction.timeout.ms", 900_000));
    producer.initTransactions();
    return producer;
  }

  private KafkaConsumer<String, String> consumer(String group, Map<String, Object> settings) {
    Map<String, Object> all = new HashMap<>(settings);
    all.put("bootstrap.servers", bootstrap);
    all.put("group.id", "habits-" + group);
    return new KafkaConsumer<>(all, new StringDeserializer(), new StringDeserializer());
  }

  /** Writes 60 records a second. */
  private static void writeFor(KafkaProducer<String, String> producer, String topic, int seconds)
      throws InterruptedException {
    long start = System.currentTimeMillis();
    for (int tick = 1; tick <= 10 * seconds; tick++) {
      for (int partition = 0; partition < PARTITIONS; partition++) {
        producer.send(new ProducerRecord<>(topic, partition, "customer-" + tick, "order"));
      }
      Thread.sleep(Math.max(0, start + 100L * tick - System.currentTimeMillis()));
    }
  }

  private Void write(String topic) throws InterruptedException {
    KafkaProducer<String, String> producer = producer(Map.of());
    while (true) {
      writeFor(producer, topic, 60);
    }
  }

  /** Commits once a minute, as Flink's exactly-once sink does. */
  private Void writeCheckpoints() throws InterruptedException {
    KafkaProducer<String, String> producer = transactional("habits-sink");
    while (true) {
      producer.beginTransaction();
      writeFor(producer, CHECKPOINTED, 60);
      producer.commitTransaction();
    }
  }

  private Void abandonTransaction() throws InterruptedException {
    KafkaProducer<String, String> producer = transactional("habits-checkout");
    Thread.sleep(40_000);
    producer.beginTransaction();
    producer.send(new ProducerRecord<>(ABANDONED, 0, "customer", "never committed"));
    producer.flush();
    return null;
  }

  private Void read(String group, String topic, int millisEach, Map<String, Object> settings)
      throws InterruptedException {
    KafkaConsumer<String, String> consumer = consumer(group, settings);
    consumer.subscribe(List.of(topic));
    while (true) {
      Thread.sleep((long) millisEach * consumer.poll(POLL).count());
    }
  }

  private Void readWithoutMembership() {
    KafkaConsumer<String, String> consumer = consumer("assigned", commitsEvery(120));
    consumer.assign(
        consumer.partitionsFor(STEADY).stream()
            .map(p -> new TopicPartition(STEADY, p.partition()))
            .toList());
    while (true) {
      consumer.poll(POLL);
    }
  }

  private Void readAllButOnePartition() {
    KafkaConsumer<String, String> consumer = consumer("stuck", Map.of());
    consumer.subscribe(List.of(STEADY));
    TopicPartition stuck = new TopicPartition(STEADY, 1);
    long from = System.currentTimeMillis() + 40_000;
    while (true) {
      for (ConsumerRecord<String, String> record : consumer.poll(POLL).records(stuck)) {
        if (record.timestamp() > from) {
          consumer.seek(stuck, record.offset());
          consumer.pause(List.of(stuck));
          break;
        }
      }
    }
  }
}

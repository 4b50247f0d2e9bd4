"""Runs the commands of scenario.ts with confluent-kafka (librdkafka) or kafka-python."""

import os
import select
import sys
import time

import confluent_kafka
import confluent_kafka.admin
import kafka
import kafka.admin

ADDRESS = os.environ["KAFKA_ADDRESS"]
CA, TOKEN, MECHANISM = (os.environ.get(f"KAFKA_{name}") for name in ("CA", "TOKEN", "MECHANISM"))


def word(key, value, headers):
    return b",".join([key, value, dict(headers)["h"]]).decode()


class Librdkafka:
    def __init__(self):
        self.settings = {"bootstrap.servers": ADDRESS, "error_cb": self.on_error}
        if MECHANISM:
            self.settings |= {"security.protocol": "SASL_SSL", "ssl.ca.location": CA, "sasl.mechanism": MECHANISM}
        if MECHANISM == "PLAIN":
            self.settings |= {"sasl.username": "user", "sasl.password": TOKEN}
        if MECHANISM == "OAUTHBEARER":
            self.settings["oauth_cb"] = lambda _: (TOKEN, time.time() + 3600)
        self.admin = confluent_kafka.admin.AdminClient(self.settings)

    def on_error(self, error):
        if error.code() == confluent_kafka.KafkaError._AUTHENTICATION:
            raise confluent_kafka.KafkaException(error)

    def result(self, future):
        while not future.done():
            self.admin.poll(0.05)
        return future.result()

    def version(self):
        return [confluent_kafka.__version__, "librdkafka", confluent_kafka.libversion()[0]]

    def create(self, topic, count):
        self.result(self.admin.create_topics([confluent_kafka.admin.NewTopic(topic, int(count))])[topic])

    def topics(self):
        return self.admin.list_topics(timeout=30).topics

    def groups(self):
        return [group.group_id for group in self.result(self.admin.list_consumer_groups()).valid]

    def committed(self, name):
        request = confluent_kafka.ConsumerGroupTopicPartitions(name)
        offsets = self.result(self.admin.list_consumer_group_offsets([request])[name])
        return [partition.offset for partition in offsets.topic_partitions]

    def delete(self, name):
        self.result(self.admin.delete_consumer_groups([name])[name])
        self.result(self.admin.delete_topics([name])[name])

    def produce(self, topic, codec, *records):
        producer = confluent_kafka.Producer(self.settings | {"compression.type": codec, "enable.idempotence": True})
        errors = []
        for record in records:
            key, value, header = record.split(",")
            producer.produce(topic, value, key, headers={"h": header}, on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        for error in filter(None, errors):
            raise confluent_kafka.KafkaException(error)

    def consume(self, name, count):
        own = {"group.id": name, "auto.offset.reset": "earliest", "enable.auto.commit": False, "check.crcs": True}
        consumer = confluent_kafka.Consumer(self.settings | own)
        consumer.subscribe([name])
        records = []
        while len(records) < int(count):
            for message in consumer.consume(timeout=0.2):
                if message.error():
                    raise confluent_kafka.KafkaException(message.error())
                records.append(word(message.key(), message.value(), message.headers()))
        consumer.commit(asynchronous=False)
        consumer.close()
        return records

    def member(self, name):
        """A member for group-protocols.ts. It leaves at the next input."""
        protocol = os.environ["KAFKA_GROUP_PROTOCOL"]
        own = {"group.id": name, "group.protocol": protocol, "auto.offset.reset": "earliest", "auto.commit.interval.ms": 200}
        if protocol == "classic":
            own["partition.assignment.strategy"] = "cooperative-sticky"
        consumer = confluent_kafka.Consumer(self.settings | own)
        consumer.subscribe([f"^{name}.*"])
        while not select.select([sys.stdin], [], [], 0)[0]:
            if (message := consumer.poll(0.2)) and not message.error():
                print("read", message.value().decode())
            print("owns", len(consumer.assignment()), flush=True)
        consumer.close()
        sys.exit()

    def follow(self, topic):
        consumer = confluent_kafka.Consumer(self.settings | {"group.id": topic, "enable.auto.commit": False})
        consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
        while True:
            if (message := consumer.poll(1)) and not message.error():
                print(message.value().decode(), flush=True)

    def transact(self, name):
        confluent_kafka.Producer(self.settings | {"transactional.id": name}).init_transactions(30)


class KafkaPython:
    def __init__(self):
        self.settings = {"bootstrap_servers": ADDRESS.split(",")}
        if MECHANISM:
            self.settings |= {"security_protocol": "SASL_SSL", "ssl_cafile": CA, "sasl_mechanism": MECHANISM}
            self.settings |= {"sasl_plain_username": "user", "sasl_plain_password": TOKEN}
        self.admin = kafka.KafkaAdminClient(**self.settings)

    def version(self):
        return [kafka.__version__]

    def create(self, topic, count):
        self.admin.create_topics([kafka.admin.NewTopic(topic, int(count), 1)])

    def topics(self):
        return self.admin.list_topics()

    def groups(self):
        return [group["group_id"] for group in self.admin.list_groups()]

    def committed(self, name):
        return [commit.offset for commit in self.admin.list_group_offsets({name: None})[name].values()]

    def delete(self, name):
        self.admin.delete_groups([name])
        self.admin.delete_topics([name])

    def produce(self, topic, codec, *records):
        producer = kafka.KafkaProducer(compression_type=None if codec == "none" else codec, **self.settings)
        parts = [record.encode().split(b",") for record in records]
        for sent in [producer.send(topic, value, key, [("h", header)]) for key, value, header in parts]:
            sent.get()
        producer.close()

    def consume(self, name, count):
        own = {"group_id": name, "auto_offset_reset": "earliest", "enable_auto_commit": False}
        consumer = kafka.KafkaConsumer(name, **own, **self.settings)
        records = [word(it.key, it.value, it.headers) for _, it in zip(range(int(count)), consumer)]
        consumer.commit()
        consumer.close()
        return records

    def transact(self, name):
        kafka.KafkaProducer(transactional_id=name, **self.settings).init_transactions()


client = None
for line in sys.stdin:
    command, *arguments = line.split()
    try:
        client = client or {"confluent-kafka": Librdkafka, "kafka-python": KafkaPython}[sys.argv[1]]()
        print("ok", *(getattr(client, command)(*arguments) or []), flush=True)
    except Exception as error:
        print("error", repr(error), flush=True)

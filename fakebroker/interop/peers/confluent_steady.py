"""confluent-kafka (librdkafka) writes a record every 100 ms, until SIGTERM.

usage: confluent_steady.py BOOTSTRAP TOPIC; prints each value that is acknowledged, and "failed ..." for others."""
import signal
import sys
import time
from confluent_kafka import Producer

running, count = [True], 0
signal.signal(signal.SIGTERM, lambda *_: running.clear())
producer = Producer({"bootstrap.servers": sys.argv[1], "enable.idempotence": True})
while running:
    value, count = f"confluent-{count}", count + 1
    producer.produce(sys.argv[2], value, value,
                     on_delivery=lambda err, message: print(f"failed {err}" if err else message.value().decode(), flush=True))
    producer.poll(0)
    time.sleep(0.1)
sys.exit(1 if producer.flush(200) else 0)

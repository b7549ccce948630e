"""redis-py with Celery. See ../sentinel.ts."""
import itertools
import os
import sys
import time

from celery import Celery
from celery.contrib.testing.worker import start_worker

app = Celery("numbers", broker=";".join(f"sentinel://127.0.0.1:{port}" for port in sys.argv[1:]))
app.conf.update(
    broker_transport_options={"master_name": "mymaster", "visibility_timeout": 10},
    task_acks_late=True,
    task_ignore_result=True,
)


def report(line):
    os.write(1, f"{line}\n".encode())


@app.task
def work(number):
    report(f"done {number}")


with start_worker(app, pool="solo", perform_ping_check=False, loglevel="CRITICAL"):
    for number in itertools.count(1):
        try:
            with app.producer_or_acquire() as producer:
                work.apply_async([number], producer=producer)
                report(f"sent {number} {producer.channel.pool.master_address[1]}")
        except Exception as error:
            report(f"failed {error!r}")
        time.sleep(0.05)

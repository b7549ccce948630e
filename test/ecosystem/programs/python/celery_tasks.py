"""Celery: tasks and a chord, with the broker and the results at different nodes."""
from celery import Celery, chord
from celery.contrib.testing.worker import start_worker

from nodes import urls

app = Celery("sums", broker=urls[0], backend=urls[1])
app.conf.update(
    broker_connection_retry_on_startup=True,
)


@app.task
def add(left, right):
    return left + right


@app.task(bind=True, max_retries=1)
def flaky(self):
    if self.request.retries == 0:
        raise self.retry(countdown=0)
    return "done"


@app.task
def total(numbers):
    return sum(numbers)


with start_worker(app, pool="solo", perform_ping_check=False, loglevel="ERROR"):
    assert add.delay(1, 2).get(timeout=60) == 3
    assert flaky.delay().get(timeout=60) == "done"
    assert chord([add.s(number, number) for number in range(5)], total.s()).apply_async().get(timeout=60) == 20

"""RQ: jobs with retries and with others that they depend on, put in and worked off through different nodes."""
import operator

from redis import Redis
from rq import Queue, Retry, SimpleWorker

from nodes import urls

one, two, three = (Redis.from_url(url) for url in urls)
queue = Queue("jobs", connection=one)
first = queue.enqueue(operator.add, 1, 2)
second = queue.enqueue(operator.mul, 3, 4, depends_on=first)
broken = queue.enqueue(operator.truediv, 1, 0, retry=Retry(max=2))
worker = SimpleWorker([Queue("jobs", connection=two)], connection=two)
# The broken job fails twice and is given up.
assert worker.work(burst=True, logging_level="CRITICAL")
for job, wanted in ((first, 3), (second, 12)):
    assert job.latest_result().return_value == wanted, job.latest_result()
assert broken.get_status(refresh=True) == "failed"
assert list(Queue("jobs", connection=three).failed_job_registry.get_job_ids()) == [broken.id]

"""arq: workers on all nodes compete for short jobs. They claim a job by watching a missing key, which its winner soon deletes again."""
import asyncio
from collections import Counter

from arq import Worker, create_pool
from arq.connections import RedisSettings

from nodes import urls

JOBS = 150
runs = Counter()


async def double(_context, number):
    runs[number] += 1
    return 2 * number


async def main():
    pools = [await create_pool(RedisSettings.from_dsn(url)) for url in urls]
    jobs = [await pools[number % 3].enqueue_job("double", number) for number in range(JOBS)]
    workers = [Worker([double], redis_pool=pool, burst=True, poll_delay=0.01, handle_signals=False) for pool in pools]
    await asyncio.gather(*(worker.main() for worker in workers))
    # A second claim of a finished job would replace its result by a failure.
    assert [await job.result(timeout=10) for job in jobs] == [2 * number for number in range(JOBS)]
    assert runs == Counter(range(JOBS)), runs
    for pool in pools:
        await pool.aclose()


asyncio.run(main())

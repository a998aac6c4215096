"""Runs the recipes of kazoo on two gateways, and prints a line "name: result" for each."""
import sys
from concurrent.futures import ThreadPoolExecutor
from queue import Queue

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.security import make_digest_acl

WAIT_SECONDS = 60
clients = [KazooClient(address + "/kazoo", timeout=30) for address in sys.argv[1:]]
first, second = clients
pool = ThreadPoolExecutor()


def on_each(work):
    return list(pool.map(work, clients, timeout=WAIT_SECONDS))


def increment(client, path):
    """Loses updates unless its caller excludes others."""
    client.set(path, b"%d" % (int(client.get(path)[0]) + 1))


def read(path):
    first.sync(path)
    return first.get(path)[0].decode()


def lock():
    def work(client):
        for _ in range(10):
            with client.Lock("/lock"):
                increment(client, "/locked")

    first.create("/locked", b"0")
    on_each(work)
    return read("/locked")


def election():
    first.create("/terms", b"0")
    on_each(lambda client: client.Election("/election").run(increment, client, "/terms"))
    return read("/terms")


def counter():
    def work(client):
        shared = client.Counter("/counter")
        for _ in range(5):
            shared += 2

    on_each(work)
    return read("/counter")


def queue():
    for item, priority in (b"b", 100), (b"c", 100), (b"a", 1):
        first.Queue("/queue").put(item, priority)
    second.sync("/queue")
    return b"".join(iter(second.Queue("/queue").get, None)).decode()


def barrier():
    first.Barrier("/barrier").create()
    second.sync("/barrier")
    is_open = second.Barrier("/barrier").wait(0)
    waiting = pool.submit(second.Barrier("/barrier").wait, WAIT_SECONDS)
    first.Barrier("/barrier").remove()
    return is_open, waiting.result()


def observe(seen, *writes):
    """The first value of a watch, and its value after each write."""
    values = [seen.get(timeout=WAIT_SECONDS)]
    for write in writes:
        write()
        values.append(seen.get(timeout=WAIT_SECONDS))
    return values


def data_watch():
    seen = Queue()
    second.DataWatch("/data", lambda data, stat: seen.put(data))
    return observe(
        seen,
        lambda: first.create("/data", b"1"),
        lambda: first.set("/data", b"2"),
        lambda: first.delete("/data"),
    )


def children_watch():
    seen = Queue()
    second.create("/parent")
    second.ChildrenWatch("/parent", seen.put)
    return observe(seen, lambda: first.create("/parent/a"), lambda: first.delete("/parent/a"))


def transaction():
    def commit(path, version):
        parts = first.transaction()
        parts.create(path)
        parts.check(path, version)
        parts.set_data(path, b"x")
        return [type(result).__name__ for result in parts.commit()]

    return commit("/done", 0), commit("/undone", 7), first.exists("/undone")


def acl():
    second.create("/secret", b"x", [make_digest_acl("ann", "one", all=True)])
    try:
        return second.get("/secret")
    except NoAuthError:
        second.add_auth("digest", "ann:one")
        return "refused", second.get("/secret")[0]


for each in clients:
    each.start(WAIT_SECONDS)
    each.ensure_path("/")
for recipe in lock, election, counter, queue, barrier, data_watch, children_watch, transaction, acl:
    print(f"{recipe.__name__}: {recipe()}")
for each in clients:
    each.stop()

"""Holds a lock at the first of two gateways, and reports its session after that one was killed."""
import sys
from queue import Queue

from kazoo.client import KazooClient

WAIT_SECONDS = 60
states, events = Queue(), Queue()
client = KazooClient(",".join(sys.argv[1:]), timeout=30, randomize_hosts=False)
client.start(WAIT_SECONDS)
client.add_listener(states.put)
session = client.client_id
lock = client.Lock("/moving", "holder")
lock.acquire()
print("holding", flush=True)

print("states:", *(states.get(timeout=WAIT_SECONDS) for _ in range(2)))
print("same session:", client.client_id == session)
print("contenders:", lock.contenders())
client.get_children("/moving", watch=events.put)
lock.release()
print("event:", events.get(timeout=WAIT_SECONDS).type)
client.stop()

"""Authenticates with SASL, with the right password and with a wrong one."""
import queue
import sys

from kazoo.client import KazooClient
from kazoo.protocol.states import KazooState
from kazoo.security import make_acl

WAIT_SECONDS = 60


def make_client(password):
    options = {"mechanism": "DIGEST-MD5", "username": "solr", "password": password}
    return KazooClient(sys.argv[1], timeout=40, sasl_options=options)


client = make_client("gr\u00fcn")
client.start(WAIT_SECONDS)
client.create("/kazoo", b"one", acl=[make_acl("sasl", "solr", all=True)])
print("read:", client.get("/kazoo")[0].decode(), flush=True)

# Not `start`, which reports a timeout if the refusal arrives before its thread has woken up.
stranger = make_client("guess")
causes = queue.Queue()


def on_state(state):
    if state == KazooState.LOST:
        causes.put(stranger.client_state)


stranger.add_listener(on_state)
stranger.start_async()
print("wrong password:", causes.get(timeout=WAIT_SECONDS), flush=True)

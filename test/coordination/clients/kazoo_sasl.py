"""Authenticates with SASL, with the right password and with a wrong one."""
import sys
import time

from kazoo.client import KazooClient
from kazoo.protocol.states import KeeperState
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
stranger.start_async()
deadline = time.monotonic() + WAIT_SECONDS
while stranger.client_state != KeeperState.AUTH_FAILED and time.monotonic() < deadline:
    time.sleep(0.02)
print("wrong password:", stranger.client_state, flush=True)

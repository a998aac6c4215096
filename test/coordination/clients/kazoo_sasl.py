"""Authenticates with SASL, with the right password and with a wrong one."""
import sys

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.security import make_acl


def connect(password):
    options = {"mechanism": "DIGEST-MD5", "username": "solr", "password": password}
    client = KazooClient(sys.argv[1], timeout=40, sasl_options=options)
    client.start(timeout=60)
    return client


client = connect("gr\u00fcn")
client.create("/kazoo", b"one", acl=[make_acl("sasl", "solr", all=True)])
print("read:", client.get("/kazoo")[0].decode(), flush=True)
try:
    print("wrong password:", connect("guess").get("/kazoo"), flush=True)
except KazooException:
    print("wrong password: refused", flush=True)

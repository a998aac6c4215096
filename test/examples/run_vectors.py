"""Prints what the example computes from the test vectors, as JSON."""
import json
import sys
from base64 import b64decode

import client
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from receipts import Block, header_der, verify_receipt

vectors = json.loads(client.read(sys.argv[1]))


def sign(vector):
    secret = bytes.fromhex(vector["privateKey"])
    if vector["algorithm"] == "p256":
        key = ec.derive_private_key(int.from_bytes(secret, "big"), ec.SECP256R1())
    else:
        key = ed25519.Ed25519PrivateKey.from_private_bytes(secret)
    channel, data = vector["channel"].encode(), vector["data"].encode()
    nonce = bytes.fromhex(vector["nonce"])
    # ECDSA is random, and half of its signatures have a high s.
    return [
        client.create_envelope(key, channel, data, vector["seconds"], nonce).hex()
        for _ in range(20)
    ]


def encode_header(vector):
    hashes = bytes.fromhex(vector["previousHash"]), bytes.fromhex(vector["dataHash"])
    return header_der(Block(vector["number"], *hashes, [], b"", [])).hex()


def verdict(receipt):
    try:
        return verify_receipt(b64decode(vectors["genesis"]), receipt)
    except ValueError as error:
        return str(error)


receipts = vectors["receipts"]
forgeries = [{**receipts[item["receipt"]], **item["replace"]} for item in vectors["forgeries"]]
results = {
    "envelopes": [sign(vector) for vector in vectors["envelopes"]],
    "headers": [encode_header(vector) for vector in vectors["headers"]],
    "receipts": [verdict(receipt) for receipt in receipts.values()],
    "forgeries": [verdict(receipt) for receipt in forgeries],
}
print(json.dumps(results))

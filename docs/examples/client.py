"""Signs and submits a transaction, and verifies receipts, as docs/other-languages.md describes.

    client.py submit <url> <genesis.block> <key.pem> <text>    prints the verified receipt
    client.py verify <genesis.block> <receipt.json>            prints what the receipt proves

An anchor may take the place of genesis.block.
VERBATIM_TOKEN is the token, if the orderer needs one. Needs the package `cryptography`.
"""
import json
import os
import re
import sys
import time
import urllib.error
import urllib.request
from base64 import b64decode

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils
from protobuf import field
from receipts import ECDSA, P256_ORDER, Rejection, read_anchor, read_config, require
from receipts import transaction_id, verify_receipt


def sign(key, message):
    if not isinstance(key, ec.EllipticCurvePrivateKey):
        return key.sign(message)
    r, s = utils.decode_dss_signature(key.sign(message, ECDSA))
    return utils.encode_dss_signature(r, min(s, P256_ORDER - s))


def create_envelope(key, channel, data, seconds, nonce, msp_id=b"ClientMSP"):
    pem = key.public_key().public_bytes(
        serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo
    )
    creator = field(1, msp_id) + field(2, pem)
    channel_header = field(3, field(1, seconds)) + field(4, channel)
    header = field(1, channel_header) + field(2, field(1, creator) + field(2, nonce))
    payload = field(1, header) + field(2, data)
    return field(1, payload) + field(2, sign(key, payload))


def request(url, body=None):
    """Repeats the request, up to ten times, until its response has the status 200."""
    headers = {"Content-Type": "application/octet-stream"} if body else {}
    if os.environ.get("VERBATIM_TOKEN"):
        headers["Authorization"] = "Bearer " + os.environ["VERBATIM_TOKEN"]
    for _ in range(10):
        try:
            with urllib.request.urlopen(urllib.request.Request(url, body, headers), None, 40) as got:
                if got.status == 200:
                    return json.load(got)
            reason = "the transaction is not certified yet"
        except urllib.error.HTTPError as error:
            reason = error.read().decode(errors="replace")
            if error.code not in (429, 503):
                break
        except OSError as error:
            reason = f"{url}: {error}"
        time.sleep(1)
    raise ValueError(reason)


def submit(url, genesis_bytes, key, data):
    """Returns the verified receipt."""
    channel = read_config(read_anchor(genesis_bytes)[0]).channel
    envelope = create_envelope(key, channel, data, int(time.time()), os.urandom(24))
    request(f"{url}/v1/transactions", envelope)
    receipt = request(f"{url}/v1/transactions/{transaction_id(envelope)}/receipt")
    for restart in verify_receipt(genesis_bytes, receipt).get("restarts", []):
        signers = ", ".join(restart["signers"])
        print(f"This rests on the restart in block {restart['block']}, signed by {signers}.", file=sys.stderr)
    require(b64decode(receipt["envelope"]) == envelope, "step 6: the receipt is of another envelope")
    return receipt


def read(path):
    with open(path, "rb") as file:
        return file.read()


def verify(trusted_bytes, receipt_bytes):
    """The receipt may be quoted in a mail. None of its strings has a space, so lines can be joined."""
    text = re.sub(rb"[^!-~]|>", b"", receipt_bytes)
    try:
        receipt = json.loads(text[text.index(b'{"') : text.rindex(b"}") + 1])
        return verify_receipt(trusted_bytes, receipt)
    except Rejection:
        raise
    except (ValueError, LookupError, TypeError, AttributeError) as error:
        raise Rejection(f"the input is cut off or malformed: {error!r}", "damaged") from error


def main(command=None, *arguments):
    if command == "submit" and len(arguments) == 4:
        url, genesis, key_file, text = arguments
        key = serialization.load_pem_private_key(read(key_file), None)
        print(json.dumps(submit(url.rstrip("/"), read(genesis), key, text.encode())))
    elif command == "verify" and len(arguments) == 2:
        print(json.dumps(verify(read(arguments[0]), read(arguments[1]))))
    else:
        sys.exit(__doc__)


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except Rejection as error:
        sys.exit(f"{sys.argv[1]} failed: {error} ({error.reason})")
    except (ValueError, OSError) as error:
        sys.exit(f"{sys.argv[1]} failed: {error}")
    except (LookupError, TypeError, AttributeError) as error:
        sys.exit(f"{sys.argv[1]} failed: the input is malformed ({error!r})")

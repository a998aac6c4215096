"""Verifies a receipt. The numbers of the steps are those in docs/other-languages.md."""
import re
from base64 import b64decode
from collections import namedtuple
from hashlib import sha256

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils
from protobuf import field, get, get_integer, repeated

P256_ORDER = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
ECDSA = ec.ECDSA(hashes.SHA256())
# The field of the setting `faultModel`, and its values.
FAULT_MODEL_FIELD = 1013
ABSENT, BYZANTINE, HYBRID, CRASH = range(4)
STRICT_BLOCKS_FIELD = 1014

# `signatures`: pairs of identifier header and signature.
Block = namedtuple("Block", "number previous_hash data_hash envelopes value signatures")
# `consenters` and `voters`: the name and the PEMs of each by its id. Voters are the members or the
# administrators. `quorum` and `liars`: of the consenters. `nonce`: what a signature under this
# config has as its nonce.
Config = namedtuple(
    "Config", "block channel sequence consenters quorum liars voters voter_quorum nonce is_strict"
)


class Rejection(ValueError):
    """`reason` is one of those in docs/audit-log.md. After any other exception, it is "damaged"."""

    def __init__(self, why, reason):
        super().__init__(why)
        self.reason = reason


def require(condition, why, reason="forged"):
    if not condition:
        raise Rejection(why, reason)


def creator_and_nonce(envelope):
    return get(envelope, 1, 1, 2, 1), get(envelope, 1, 1, 2, 2)


def transaction_id(envelope):
    creator, nonce = creator_and_nonce(envelope)
    return sha256(nonce + creator if creator and nonce else envelope).hexdigest()


def parse_block(block):
    header, slot = get(block, 1), repeated(get(block, 3), 1)[0]
    signatures = [(get(item, 3), get(item, 2)) for item in repeated(slot, 2)]
    envelopes = repeated(get(block, 2), 1)
    hashes_in_header = get(header, 2), get(header, 3)
    return Block(get_integer(header, 1), *hashes_in_header, envelopes, get(slot, 1), signatures)


def header_der(block):
    def element(tag, content):
        return bytes([tag, len(content)]) + content

    number = block.number.to_bytes(block.number.bit_length() // 8 + 1, "big")
    parts = element(2, number) + element(4, block.previous_hash) + element(4, block.data_hash)
    return element(0x30, parts)


def entry(group, number, name):
    return next((get(item, 2) for item in repeated(group, number) if get(item, 1) == name), b"")


def quorum_and_liars(fault_model, n):
    if fault_model in (HYBRID, CRASH):
        return n // 2 + 1, (n - 1) // 2 if fault_model == HYBRID else 0
    require(fault_model in (ABSENT, BYZANTINE), "step 5: the fault model is unknown", "unproven")
    return (n + (n - 1) // 3 + 2) // 2, (n - 1) // 3


def read_voters(group, orderer_group, quorum):
    """Who may sign a restart, and how many must."""
    members = repeated(get(entry(orderer_group, 3, b"Members"), 2), 1)
    if members:
        named = {get_integer(item, 3): (get(item, 1).decode(), [get(item, 2)]) for item in members}
        return named, quorum
    admins = repeated(get(entry(group, 4, b"Admins"), 2, 2), 3)
    spares = repeated(get(entry(orderer_group, 3, b"Spares"), 2), 1)
    voters = {}
    for number, admin in enumerate(admins, 1):
        items = [admin] + [spare for spare in spares if get_integer(spare, 1) == number]
        voters[number] = f"administrator {number}", [get(item, 2, 2) for item in items]
    return voters, len(voters) // 2 + 1


def read_config(block):
    """None unless the block is a config block."""
    channel_header = get(block.envelopes[0], 1, 1, 1)
    if len(block.envelopes) > 1 or get_integer(channel_header, 1) != 1:
        return None
    config = get(block.envelopes[0], 1, 2, 1)
    group = get(config, 2)
    orderer_group = entry(group, 2, b"Orderer")
    orderers = repeated(get(entry(orderer_group, 3, b"Orderers"), 2), 1)
    metadata = get(entry(orderer_group, 3, b"ConsensusType"), 2, 2)
    quorum, liars = quorum_and_liars(get_integer(metadata, FAULT_MODEL_FIELD), len(orderers))
    voters, voter_quorum = read_voters(group, orderer_group, quorum)
    fabric_rule = get(entry(orderer_group, 4, b"VerbatimStrictBlocks"), 2, 2, 1)
    return Config(
        block=block.number,
        channel=get(channel_header, 4),
        sequence=get_integer(config, 1),
        consenters={get_integer(item, 1): ("", [get(item, 5)]) for item in orderers},
        quorum=quorum,
        liars=liars,
        voters=voters,
        voter_quorum=voter_quorum,
        nonce=b"epoch:" + sha256(header_der(block)).digest()[:18],
        is_strict=get_integer(metadata, STRICT_BLOCKS_FIELD) == 1 or fabric_rule == b"true",
    )


def verify_signature(pem, message, signature):
    """Returns the key in DER, which is the same for every PEM of it. None if it has not signed."""
    if b"BEGIN CERTIFICATE" in pem:
        key = x509.load_pem_x509_certificate(pem).public_key()
    else:
        key = serialization.load_pem_public_key(pem)
    try:
        if isinstance(key, ec.EllipticCurvePublicKey):
            key.verify(signature, message, ECDSA)
            require(2 * utils.decode_dss_signature(signature)[1] < P256_ORDER, "step 4: s is high")
        else:
            key.verify(signature, message)
    except InvalidSignature:
        return None
    return key.public_bytes(
        serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo
    )


def verify_chain(config, block, liars):
    """The part of step 5 that refuses a block that the same keys signed for another chain."""
    require(block.number > config.block, "step 5: the block is older than its config")
    channel = get(block.envelopes[0], 1, 1, 1, 4)
    require(channel == config.channel, "step 5: the block is of another channel", "other-chain")
    nonces = [get(header, 2) for header, _ in block.signatures]
    others = [nonce for nonce in nonces if nonce != config.nonce]
    foreign = [nonce for nonce in others if len(nonce) == 24 and nonce.startswith(b"epoch:")]
    is_own = not others if config.is_strict else len(foreign) <= liars
    require(is_own, "step 5: the block is not signed for this chain and epoch", "unproven")


def verify_block(config, block, restarts):
    """Steps 1 to 5. Returns the config that applies to the next block, and adds to `restarts`."""
    for envelope in block.envelopes:
        payload, signature = get(envelope, 1), get(envelope, 2)
        is_exact = payload and signature and envelope == field(1, payload) + field(2, signature)
        require(is_exact, "step 1: an envelope is malformed")
    last_config = get_integer(get(block.value, 1), 1)
    # Field 1 is present even if it is empty.
    first_field = field(1, field(1, last_config)) or b"\x0a\x00"
    is_exact = block.value == first_field + field(2, get(block.value, 2))
    require(is_exact, "step 1: the value is malformed")
    for header, _ in block.signatures:
        is_exact = header == field(1, get_integer(header, 1)) + field(2, get(header, 2))
        require(is_exact, "step 1: an identifier header is malformed")

    data_hash = sha256(b"".join(block.envelopes)).digest()
    require(block.envelopes and data_hash == block.data_hash, "step 2: the data hash is wrong")

    new_config = read_config(block)
    is_restart = new_config and creator_and_nonce(block.envelopes[0]) == (b"", block.previous_hash)
    if is_restart:
        signers, needed, liars = config.voters, config.voter_quorum, 0
        require(new_config.voters == signers, "step 3: a restart changes who may sign one")
    else:
        signers, needed, liars = config.consenters, config.quorum, config.liars

    keys = {}
    for header, signature in block.signatures:
        signer, message = get_integer(header, 1), block.value + header + header_der(block)
        require(signer in signers, "step 4: a signer is not in the config")
        found = [key for pem in signers[signer][1] if (key := verify_signature(pem, message, signature))]
        require(found, "step 4: a signature is invalid")
        require(signer not in keys and found[0] not in keys.values(), "step 4: a key has signed twice")
        keys[signer] = found[0]
    require(len(keys) >= max(needed, 1), f"step 4: {len(keys)} signatures, {needed} are needed")

    require(last_config == (new_config or config).block, "step 5: the last config block is wrong")
    if new_config:
        is_next = new_config.sequence == config.sequence + 1
        require(is_next, "step 5: the config does not follow the present one")
    verify_chain(config, block, liars)
    if is_restart:
        restarts.append({"block": block.number, "signers": [signers[each][0] for each in keys]})
    return new_config or config


def crc32c(content):
    crc = 0xFFFFFFFF
    for byte in content:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF


def read_anchor(trusted_bytes):
    """The config blocks of an anchor, beginning with block 0, or that block alone."""
    text = re.sub(rb"[^A-Za-z0-9+/-]", b"", trusted_bytes)
    if b"VERBATIMANCHOR-" not in text:
        return [parse_block(trusted_bytes)]
    found = set(re.findall(rb"-BEGINVERBATIMANCHOR-+([^-]+)-+ENDVERBATIMANCHOR-", text))
    require(len(found) == 1, "the anchor is cut off, or there are several", "damaged")
    summed = b64decode(found.pop() + b"==")
    content, checksum = summed[:-4], int.from_bytes(summed[-4:], "big")
    require(checksum == crc32c(content), "the checksum of the anchor does not match", "damaged")
    require(get_integer(content, 1) == 1, "the anchor has an unknown format", "unproven")
    return [parse_block(block) for block in repeated(content, 2)]


def verify_receipt(trusted_bytes, receipt):
    """Returns what the receipt proves. Raises an exception if it is invalid."""
    genesis, *anchored = read_anchor(trusted_bytes)
    config, restarts = read_config(genesis), []
    # Fabric's Raft orderers sign in another way, and their configs have no value `Orderers`.
    require(config.consenters, "step 3: block 0 has no consenters that this example knows", "unproven")
    require(receipt["version"] == 1, "step 7: the receipt has an unknown format", "unproven")
    is_own = receipt["genesisHash"] == sha256(header_der(genesis)).hexdigest()
    require(is_own, "step 7: the receipt names another block 0", "other-chain")
    config_blocks = [parse_block(b64decode(text)) for text in receipt["members"]["blocks"]]
    for block in config_blocks:
        config = verify_block(config, block, restarts)
        require(config.block == block.number, "step 5: one of members.blocks has no config")
    shown = [header_der(block) for block in config_blocks[: len(anchored)]]
    is_anchored = shown == [header_der(block) for block in anchored]
    require(is_anchored, "step 5: the receipt is older than the anchor, or of another chain", "unproven")
    anchor_block = [genesis, *anchored][-1].number
    restarts = [restart for restart in restarts if restart["block"] > anchor_block]
    header, signatures = receipt["header"], receipt["signatures"]
    block = Block(
        int(header["number"]),
        bytes.fromhex(header["previousHash"]),
        bytes.fromhex(header["dataHash"]),
        [b64decode(text) for text in receipt["inclusion"]["envelopes"]],
        b64decode(receipt["metadataValue"]),
        [(b64decode(item["identifierHeader"]), b64decode(item["signature"])) for item in signatures],
    )
    verify_block(config, block, restarts)

    envelope, index = b64decode(receipt["envelope"]), receipt["index"]
    is_included = 0 <= index < len(block.envelopes) and block.envelopes[index] == envelope
    require(is_included, "step 6: the envelope is not at this index")
    require(receipt["id"] == transaction_id(envelope), "step 6: the id is wrong")

    require(
        receipt["channel"] == config.channel.decode()
        and receipt["members"]["configBlock"] == str(config.block)
        and [item["consenter"] for item in signatures]
        == [get_integer(identifier, 1) for identifier, _ in block.signatures],
        "step 7: a field does not match the blocks",
    )
    time_ms = get_integer(get(block.value, 2), 3)
    proved = {"id": receipt["id"], "block": block.number, "index": index, "timeMs": time_ms}
    return {**proved, "restarts": restarts} if restarts else proved

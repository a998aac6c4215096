"""Writes and reads the protobuf fields that envelopes and blocks consist of."""


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number, value):
    """Encodes a field with an integer or with bytes. It is left out if it is 0 or empty."""
    if not value:
        return b""
    if isinstance(value, int):
        return varint(8 * number) + varint(value)
    return varint(8 * number + 2) + varint(len(value)) + value


def read_varint(message, at):
    value = 0
    for index, byte in enumerate(message[at : at + 10]):
        value |= (byte & 127) << (7 * index)
        if byte < 128:
            return value, at + index + 1
    raise ValueError("step 1: a varint has no end")


def values(message, wanted_tag):
    found, at = [], 0
    while at < len(message):
        tag, at = read_varint(message, at)
        value, at = read_varint(message, at)
        if tag % 8 not in (0, 2) or tag % 8 == 2 and at + value > len(message):
            raise ValueError("step 1: a field is malformed, or longer than its message")
        if tag % 8 == 2:
            value, at = message[at : at + value], at + value
        if tag == wanted_tag:
            found.append(value)
    return found


def repeated(message, number):
    return values(message, 8 * number + 2)


def get(message, *path):
    """The bytes at a path of field numbers; empty if they are absent."""
    for number in path:
        message = (repeated(message, number) or [b""])[-1]
    return message


def get_integer(message, number):
    return (values(message, 8 * number) or [0])[-1]

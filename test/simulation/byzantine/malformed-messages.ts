/** Attacks with malformed messages: corrupt bytes, replays, wrong numbers, invalid signatures. */

import { ByteWriter } from '../../../orderer/encoding/bytes.ts';
import { frameKinds } from '../../../orderer/encoding/frame-kinds.ts';
import { withInvalidSignature } from './batches.ts';
import { type AttackHooks, otherPeers, type WireMessage } from './interceptor.ts';
import { type AttackSetup, decodeShared, encodeCheckpoint, isVote } from './messages.ts';

/** Flips a bit, truncates the message, appends bytes, or changes the frame kind. */
export function corruptMessages({ random, forger }: AttackSetup): AttackHooks {
  const flipBit = (bytes: Uint8Array): Uint8Array => {
    const copy = bytes.slice();
    const index = random.below(copy.length);
    copy[index] = (copy[index] as number) ^ (1 << random.below(8));
    return copy;
  };
  const corrupted = (message: WireMessage): WireMessage => {
    const { lane, bytes } = message;
    const corruption = random.below(4);
    // Registers and payload records have fixed lengths.
    if (corruption === 0 || lane === 'register' || lane === 'payload')
      return { ...message, bytes: flipBit(bytes) };
    if (corruption === 1 && lane === 'frame')
      return { ...message, kind: random.pick(forger.frameKinds) };
    if (corruption === 2) return { ...message, bytes: bytes.slice(0, random.below(bytes.length)) };
    return { ...message, bytes: Buffer.concat([bytes, random.bytes(1 + random.below(40))]) };
  };
  return { transformSent: (_to, message) => [random.chance(0.02) ? corrupted(message) : message] };
}

const recordedMax = 500;

/** Replays messages that it sent or received before, and signs checkpoints for another chain. */
export function replayMessages(setup: AttackSetup): AttackHooks {
  const { random, context } = setup;
  const otherChain = { ...setup, context: { ...context, epoch: context.sha256(context.epoch) } };
  const recorded: WireMessage[] = [];
  const record = (message: WireMessage): void => {
    if (!random.chance(0.2)) return;
    const isFull = recorded.length >= recordedMax;
    const index = isFull ? random.below(recordedMax) : recorded.length;
    recorded[index] = { ...message, bytes: message.bytes.slice() };
  };
  return {
    shouldDeliver(_from, message) {
      record(message);
      return true;
    },
    transformSent(_to, message) {
      record(message);
      const decoded = decodeShared(setup, message, 'checkpoint');
      if (decoded === undefined || !random.chance(0.2)) return [message];
      return [encodeCheckpoint(otherChain, decoded), message];
    },
    tick() {
      if (recorded.length === 0) return;
      setup.send(random.pick(otherPeers(setup)), random.pick(recorded));
    },
  };
}

/** Offsets of small numbers: a byte followed by zeros. Digests contain no such bytes. */
function smallNumberOffsets(bytes: Uint8Array): number[] {
  const offsets: number[] = [];
  for (let offset = 0; offset + 4 <= bytes.length; offset++)
    if (bytes[offset] !== 0 && bytes[offset + 2] === 0 && bytes[offset + 3] === 0)
      offsets.push(offset);
  return offsets;
}

/** Changes bytes and signs the message again, so that only the content is wrong. */
function tamperAndSign(
  { context, signer, forger }: AttackSetup,
  message: WireMessage,
  tamper: (bytes: Buffer) => void,
): WireMessage {
  const bytes = Buffer.from(message.bytes);
  const kind = message.lane === 'frame' ? forger.signedFrames.get(message.kind) : undefined;
  if (kind === undefined) {
    tamper(bytes);
    return { ...message, bytes };
  }
  const signatureBytes = signer.sign(new Uint8Array(0)).length;
  const body = bytes.subarray(0, -(2 + signatureBytes));
  tamper(body);
  const signedBytes = new ByteWriter()
    .text(`verbatim/${kind}/1`)
    .raw(context.epoch)
    .raw(body)
    .finish();
  bytes.set(signer.sign(signedBytes), bytes.length - signatureBytes);
  return { ...message, bytes };
}

/** Increments or decrements one number in a message. */
export function sendOffByOneNumbers(setup: AttackSetup): AttackHooks {
  const { random } = setup;
  return {
    transformSent(_to, message) {
      if (!random.chance(0.05)) return [message];
      const increment = random.pick([1, 255]);
      const tamper = (bytes: Buffer): void => {
        const offset = random.pick(smallNumberOffsets(bytes));
        if (offset !== undefined) bytes[offset] = (bytes[offset] as number) + increment;
      };
      return [tamperAndSign(setup, message, tamper)];
    },
  };
}

const extremeNumbers = [
  0n,
  2n ** 31n,
  2n ** 32n - 1n,
  2n ** 32n,
  2n ** 53n - 1n,
  2n ** 53n,
  2n ** 64n - 1n,
];

/**
 * Sets one number in a message to a minimum, a maximum, or a value that a double cannot represent
 * exactly.
 */
export function sendExtremeNumbers(setup: AttackSetup): AttackHooks {
  const { random } = setup;
  return {
    transformSent(_to, message) {
      if (!random.chance(0.05)) return [message];
      const extreme = Buffer.alloc(8);
      extreme.writeBigUInt64LE(random.pick(extremeNumbers));
      const tamper = (bytes: Buffer): void => {
        const offset = random.pick(smallNumberOffsets(bytes));
        if (offset !== undefined) extreme.copy(bytes, offset, 0, random.pick([4, 8]));
      };
      return [tamperAndSign(setup, message, tamper)];
    },
  };
}

/** Sends valid signatures to some peers, and to others signatures with one wrong bit. */
export function sendInvalidSignatures(setup: AttackSetup): AttackHooks {
  const { random, signer, forger } = setup;
  const signatureBytes = signer.sign(new Uint8Array(0)).length;
  const corruptSignature = (bytes: Uint8Array): Uint8Array => {
    const copy = bytes.slice();
    const index = bytes.length - 1 - random.below(signatureBytes);
    copy[index] = (copy[index] as number) ^ 0x80;
    return copy;
  };
  return {
    transformSent(to, message) {
      if (to % 2 === 0) return [message];
      const { bytes } = message;
      if (message.lane === 'payload') return [withInvalidSignature(message)];
      const isSigned =
        message.lane === 'frame' &&
        (forger.signedFrames.has(message.kind) || message.kind === frameKinds.blockSignature);
      // A counter's signature ends its report.
      const isReport = message.lane === 'proposal' && isVote(setup, message);
      return [isSigned || isReport ? { ...message, bytes: corruptSignature(bytes) } : message];
    },
  };
}

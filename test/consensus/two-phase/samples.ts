/** Random valid messages and records of the two-phase protocol, for its codec's tests and fuzz target. */
import type { Report } from '../../../counter/interface.ts';
import type { CoreRecord, Link, Message } from '../../../orderer/consensus/two-phase/message.ts';
import { twoPhase } from '../../../orderer/consensus/two-phase/two-phase.ts';
import { linkOf } from '../../../orderer/consensus/two-phase/wire/fields.ts';
import type { CheckpointCertificate } from '../../../orderer/consensus/types.ts';
import { anyCount } from '../../support/fuzz-inputs.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import { contextOf } from '../core-simulation/simulated-counters.ts';

export const context = contextOf({ n: 31, window: 256, referencesMax: 256 });

const hex = (random: SeededRandom, bytes = 32): string =>
  Buffer.from(random.bytes(bytes)).toString('hex');
const u32 = (random: SeededRandom): number => anyCount(random, 2 ** 32 - 1);
const u64 = (random: SeededRandom): number => anyCount(random, Number.MAX_SAFE_INTEGER);
const listOf = <T>(length: number, make: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => make(index));

export function anyReport(random: SeededRandom): Report {
  const view = u32(random);
  return {
    replica: random.below(context.n),
    view,
    votedView: random.pick([0, view - 1, view]),
    sequence: u64(random),
    head: hex(random),
    signature: hex(random, random.pick([0, 64])),
  };
}

export function anyLink(random: SeededRandom): Link {
  const content = random.pick(['batches', 'config', 'null'] as const);
  const references = listOf(
    content === 'null' ? 0 : anyCount(random, context.referencesMax),
    () => ({
      origin: random.below(context.n),
      incarnation: u32(random),
      number: u64(random),
      digest: hex(random),
      count: u32(random),
      bytes: u32(random),
    }),
  );
  const time = content === 'null' ? 0 : u64(random);
  return linkOf(context, hex(random), { content, sequence: u64(random), time, references });
}

const anyReports = (random: SeededRandom): Report[] =>
  listOf(anyCount(random, context.n), () => anyReport(random));

const anyPoint = (random: SeededRandom) => ({
  sequence: u64(random),
  height: u64(random),
  tip: hex(random),
  state: hex(random),
});

function anyCertificate(random: SeededRandom): CheckpointCertificate {
  const signatures = listOf(anyCount(random, context.n), (replica) => ({
    replica,
    proof: hex(random, 64),
  }));
  return { ...anyPoint(random), signatures };
}

function anyStatus(random: SeededRandom): Message {
  const view = u32(random);
  return {
    kind: 'status',
    view: view - 1,
    requestedView: view,
    suspectedView: u32(random) - 2,
    accepted: u64(random),
    decided: u64(random),
    certified: u64(random),
    stable: u64(random),
    recovering: random.chance(0.5),
    isAwaitingPeerHistory: random.chance(0.5),
    clock: u64(random),
    lastReceived: listOf(context.n, () => ({ view: u32(random), sequence: u64(random) })),
    ...(random.chance(0.5) && { lacksCounter: true }),
  };
}

/** One of each kind. */
export const anyMessages = (random: SeededRandom): Message[] => [
  { kind: 'proposal', view: u32(random), link: anyLink(random) },
  { kind: 'report', report: anyReport(random) },
  { kind: 'proof', reports: anyReports(random) },
  { kind: 'link-request', sequence: u64(random), head: hex(random), above: u64(random) },
  { kind: 'link', link: anyLink(random) },
  { kind: 'checkpoint', ...anyPoint(random), proof: hex(random, 64) },
  { kind: 'stable-checkpoint', certificate: anyCertificate(random) },
  anyStatus(random),
];

export const anyRecords = (random: SeededRandom): CoreRecord[] => [
  { kind: 'link', link: anyLink(random) },
  { kind: 'proof', reports: anyReports(random) },
  { kind: 'view', report: anyReport(random) },
  { kind: 'vote', report: anyReport(random) },
  { kind: 'stable', certificate: anyCertificate(random) },
];

/** The first byte is the kind of the frame, or 0 for the proposal ring. */
export function messageBytes(message: Message): Buffer {
  const { messages } = twoPhase;
  const isFrame = messages.laneOf(message) === 'frame';
  const { kind, bytes } = isFrame
    ? messages.encodeFrame(message)
    : { kind: 0, bytes: messages.encodeProposal(message) };
  return Buffer.concat([Buffer.of(kind), bytes]);
}

export function readMessage(input: Buffer): Message | undefined {
  const [kind = 0, bytes] = [input[0], input.subarray(1)];
  const { messages } = twoPhase;
  return kind === 0
    ? messages.decodeProposal(context, bytes)
    : messages.decodeFrame(context, kind, bytes);
}

/** The first byte is the kind of the record. */
export function recordBytes(record: CoreRecord): Buffer {
  const { kind, bytes } = twoPhase.records.encode(record);
  return Buffer.concat([Buffer.of(kind), bytes]);
}

/** A trim writes records again under another sequence, so their content must not depend on it. */
export const readRecord = (input: Buffer): CoreRecord | undefined =>
  twoPhase.records.decode(context, {
    kind: input[0] ?? 0,
    sequence: 0,
    view: 0,
    bytes: input.subarray(1),
  });

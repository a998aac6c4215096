import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import type { Report } from '../../../counter/interface.ts';
import { twoPhase } from '../../../orderer/consensus/two-phase/two-phase.ts';
import { twoPhaseFrameKinds } from '../../../orderer/consensus/two-phase/wire/codec.ts';
import { twoPhaseRecordKinds } from '../../../orderer/consensus/two-phase/wire/records.ts';
import { frameKinds } from '../../../orderer/encoding/frame-kinds.ts';
import { versionGates } from '../../../orderer/encoding/protocol-versions.ts';
import { recordKinds } from '../../../orderer/encoding/record-kinds.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import {
  anyLink,
  anyMessages,
  anyRecords,
  anyReport,
  context,
  messageBytes,
  readMessage,
  readRecord,
  recordBytes,
} from './samples.ts';

const randomOf = (seed: number): SeededRandom => new SeededRandom(BigInt(seed), 'two-phase codec');

/** The kinds of the values that lack a property. */
function findViolations<Value extends { readonly kind: string }>(
  generate: (random: SeededRandom) => Value[],
  write: (value: Value) => Buffer,
  read: (bytes: Buffer) => Value | undefined,
): string[] {
  const violations = new Set<string>();
  for (let seed = 1; seed <= 40; seed++) {
    const random = randomOf(seed);
    for (const value of generate(random)) {
      const bytes = write(value);
      const check = (holds: boolean, problem: string) =>
        holds || violations.add(`${value.kind}: ${problem}`);
      check(isDeepStrictEqual(read(bytes), value), 'changed by a round trip');
      check(
        read(Buffer.concat([bytes, Buffer.of(0)])) === undefined,
        'accepted with a further byte',
      );
      for (let round = 0; round < 10; round++) {
        check(
          read(bytes.subarray(0, round === 0 ? -1 : random.below(bytes.length))) === undefined,
          'accepted in part',
        );
        const changed = Buffer.from(bytes);
        changed[random.pick([bytes.length - 1, random.below(64), random.below(bytes.length)])] =
          random.below(256);
        const other = read(changed);
        check(
          other === undefined || other.kind === 'recovering' || write(other).equals(changed),
          'has two encodings',
        );
      }
    }
  }
  return [...violations];
}

t.test('codec: each message has one encoding, and survives a round trip', async (t) => {
  t.strictSame(findViolations(anyMessages, messageBytes, readMessage), []);
});

t.test('journal records: each has one encoding, and survives a round trip', async (t) => {
  t.strictSame(findViolations(anyRecords, recordBytes, readRecord), []);
  t.strictSame(readRecord(recordBytes({ kind: 'recovering' })), { kind: 'recovering' });
});

t.test('codec: rejects what no counter reports', async (t) => {
  const report = anyReport(randomOf(1));
  const read = (changes: Partial<Report>) =>
    readMessage(messageBytes({ kind: 'report', report: { ...report, ...changes } }));
  t.ok(read({}));
  t.notOk(read({ replica: context.n }));
  t.notOk(read({ view: 1, votedView: 2 }));
  t.notOk(read({ signature: 'ab' }));
  for (const length of [0, context.n + 1])
    t.notOk(
      readMessage(messageBytes({ kind: 'proof', reports: Array.from({ length }, () => report) })),
    );
});

t.test('codec: the receiver computes the head of a link, for its own epoch', async (t) => {
  const link = anyLink(randomOf(1));
  const bytes = messageBytes({
    kind: 'link',
    link: { ...link, digest: link.previous, head: link.previous },
  });
  t.strictSame(readMessage(bytes), { kind: 'link', link });
  const other = twoPhase.messages.decodeFrame(
    { ...context, epoch: new Uint8Array(32) },
    bytes[0]!,
    bytes.subarray(1),
  );
  t.ok(other?.kind === 'link' && other.link.head !== link.head);
});

t.test('codec: its frames and records have other numbers than those of the stages', async (t) => {
  const frames = [frameKinds, twoPhaseFrameKinds].flatMap((kinds) => Object.values<number>(kinds));
  t.equal(new Set(frames).size, frames.length);
  const taken = [
    ...Object.values<number>(recordKinds),
    ...versionGates.map(({ recordKind }) => recordKind),
  ];
  t.strictSame(
    Object.values(twoPhaseRecordKinds).filter((kind) => taken.includes(kind)),
    [],
  );
});

/** A message or record with another layout gets a kind of its own (docs/compatibility.md). */
t.test('codec: the layouts do not change', async (t) => {
  const hash = (list: readonly Buffer[]): string =>
    createHash('sha256').update(Buffer.concat(list)).digest('hex').slice(0, 16);
  t.equal(hash(anyMessages(randomOf(1)).map(messageBytes)), '43efb62fdc7f2f96');
  t.equal(hash(anyRecords(randomOf(1)).map(recordBytes)), 'c76d1c6d77fb7135');
});

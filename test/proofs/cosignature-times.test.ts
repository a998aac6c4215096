/** The time in cosignatures: current while the log is idle, true whatever others ask, and cheap. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { systemTimers } from '../../orderer/runtime/system-timers.ts';
import {
  cosignedBytes,
  formatCheckpoint,
  parseCheckpoint,
  verifyCheckpoint,
} from '../../proofs/checkpoint.ts';
import { decodeMessage, encodeMessage, type Message } from '../../proofs/log/messages.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { LogGroup, type Member, whenAvailable } from './log-group.ts';
import { entriesOf, rootOf } from './model-log.ts';

/** The time of all blocks after block 0, and that of the members' clocks. */
const [blockSeconds, now] = [1.7e9, 1.8e9];

function startGroup(t: Test, ...events: readonly string[]) {
  const chain = new SignedChain(4, 1000 * blockSeconds, { proofs: true });
  for (const event of events) chain.extend(event);
  const group = new LogGroup(chain);
  group.nowMs = () => 0;
  t.teardown(() => group.close());
  const members = group.members as [Member, Member, Member, Member];
  const pass = (seconds: number): void => {
    group.skippedMs += 1000 * seconds;
    for (const member of members) member.clockMs += 1000 * seconds;
  };
  /** The times of the cosignatures in a valid checkpoint of the first member. */
  const readTimes = async (): Promise<number[]> => {
    const text = await whenAvailable(() => members[0].log.readCheckpoint());
    if (!verifyCheckpoint(crypto, text, group.policy).ok) throw new Error(`invalid: ${text}`);
    const { origin, note } = parseCheckpoint(text);
    return note.signatures
      .filter(({ name }) => name !== origin)
      .map(({ bytes }) => Number(Buffer.from(bytes).readBigUInt64BE()));
  };
  return { chain, group, members, pass, readTimes };
}

const thrice = (seconds: number): number[] => [seconds, seconds, seconds];

t.test('cosignatures: a new and an idle log have the current time', async (t) => {
  for (const events of [[], ['first']]) {
    const { pass, readTimes } = startGroup(t, ...events);
    t.strictSame(await readTimes(), thrice(now));
    pass(86_400);
    t.strictSame(await readTimes(), thrice(now + 86_400));
  }
});

t.test('cosignatures: any number of readers causes one round in a second', async (t) => {
  const { members, pass, readTimes } = startGroup(t, 'first');
  for (let second = 1; second <= 3; second++) {
    for (let burst = 0; burst < 3; burst++)
      await Promise.all(Array.from({ length: 10 }, readTimes));
    t.equal(members[0].signatureCount, 2 * second, 'one as a witness, and one as the log');
    pass(1);
  }
});

t.test(
  'cosignatures: without a quorum, the last checkpoint is served with its own time',
  async (t) => {
    const { members, pass, readTimes } = startGroup(t, 'first');
    await readTimes();
    for (const member of members.slice(2)) member.tamper = () => undefined;
    pass(100);
    t.strictSame(await readTimes(), thrice(now));
    const { signatureCount } = members[0];
    pass(2);
    await readTimes();
    t.equal(members[0].signatureCount, signatureCount, 'the next reader starts no round');
    for (const member of members) delete member.tamper;
    pass(100);
    t.strictSame(await readTimes(), thrice(now + 202));
  },
);

t.test('cosignatures: a liar that answers first cannot choose the time', async (t) => {
  for (const seconds of [0, blockSeconds, now + 1, Number.MAX_SAFE_INTEGER]) {
    const { chain, group, members, readTimes } = startGroup(t, 'first');
    const origin = /^log ([^+]+)/m.exec(group.policy)![1]!;
    const text = formatCheckpoint({
      origin,
      size: 2,
      root: rootOf(chain.blocks.flatMap(entriesOf)),
    });
    const signature = chain.signers[1]!.sign(cosignedBytes(text, BigInt(seconds)));
    members[1].tamper = () =>
      encodeMessage({ kind: 'timed-cosignature', height: 2, seconds, signature });
    members[3].tamper = () => {
      delete members[3].tamper;
      return undefined;
    };
    t.strictSame(await readTimes(), thrice(now), `the liar signs ${seconds}`);
  }
});

t.test(
  'cosignatures: each time is true for its orderer, and none is after that of the reader',
  async (t) => {
    const { chain, members, pass, readTimes } = startGroup(t, 'first');
    members[3].tamper = () => undefined;
    members[1].clockMs += 3_600_000;
    members[2].clockMs -= 10_000;
    t.strictSame(await readTimes(), [now, now, now - 10]);

    const longer = chain.fork();
    longer.extend('second');
    members[2].store.list = longer.blocks;
    pass(10);
    t.strictSame(await readTimes(), [now + 10, now + 10, blockSeconds], 'it has a later block');
  },
);

t.test(
  'cosignatures: an orderer of an earlier version gets and sends only its own messages',
  async (t) => {
    const { members, pass, readTimes } = startGroup(t, 'first');
    members[1].isEarlierVersion = true;
    const kinds = new Set<string>();
    members[1].tamper = (frame) => {
      kinds.add(decodeMessage(frame)!.kind);
      return frame;
    };
    t.strictSame(await readTimes(), thrice(now));
    members[3].tamper = () => undefined;
    pass(10);
    t.strictSame(await readTimes(), [now + 10, blockSeconds, now + 10], 'the quorum needs it');
    t.strictSame([...kinds], ['cosignature']);
  },
);

t.test('cosignatures: a peer gets one for each new block at once, and no more', async (t) => {
  const { chain } = startGroup(t, ...Array.from({ length: 40 }, (_, row) => `${row}`));
  // No pause ends.
  const { after } = systemTimers;
  Object.assign(systemTimers, { after: () => () => {} });
  const group = new LogGroup(chain);
  Object.assign(systemTimers, { after });
  t.teardown(() => group.close());
  const answered: number[] = [];
  group.members[0]!.tamper = (frame) => void answered.push(Object(decodeMessage(frame)).height);
  await whenAvailable(() => group.members[0]!.log.readTile({ level: 0, index: 0, width: 1 }));
  const ask = async (peer: number, heights: readonly number[]): Promise<number[]> => {
    for (const height of heights) {
      const request = encodeMessage({ kind: 'timed-request', height, seconds: now });
      group.members[0]!.log.onFrame(peer, request);
      await nextTurn();
    }
    return answered.splice(0);
  };
  t.strictSame(await ask(1, [38, 39, 40, 41]), [38, 39, 40, 41]);
  t.strictSame(await ask(2, [40, 40, 40, 41]), [40, 40], 'a liar that repeats a request');
  t.strictSame(await ask(3, [2, 3, 4, 5]), [2], 'a liar that walks through old blocks');
});

t.test('messages: those with a time have one encoding', async (t) => {
  const random = new SeededRandom(1n, 'timed messages');
  for (let count = 0; count < 200; count++) {
    const numbers = { height: random.below(2 ** 30), seconds: random.below(2 ** 31) };
    const message: Message = random.chance(0.5)
      ? { kind: 'timed-request', ...numbers }
      : { kind: 'timed-cosignature', ...numbers, signature: new Uint8Array(64).fill(count) };
    const frame = encodeMessage(message);
    t.strictSame(decodeMessage(frame), message);
    const tooLate = frame.with(9, 1);
    for (const invalid of [
      frame.subarray(0, random.below(17)),
      Uint8Array.of(...frame, 0),
      tooLate,
    ])
      t.equal(decodeMessage(invalid), undefined);
  }
});

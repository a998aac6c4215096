/** Each rule of the counter, and the test vector of `counter/README.md`. */
import { createPrivateKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { fromHex } from '../../base/text.ts';
import { Counter } from '../../counter/counter.ts';
import { FieldReader, FieldWriter, toHex } from '../../counter/fields.ts';
import {
  type CounterCall,
  type CounterEpoch,
  identityOf,
  type RefusalCode,
  type Report,
  refusalCauses,
} from '../../counter/interface.ts';
import { decodeRequest, encodeAnswer, frameOf } from '../../counter/messages.ts';
import { platformOf, sha256 } from '../../counter/process/platform.ts';
import {
  epochDigestOf,
  nextHead,
  readReport,
  signedBytesOf,
  writeReport,
} from '../../counter/report.ts';
import { root } from '../support/sources.ts';
import { channel, digestOf, openCounters, platformWith, reportOf, sign } from './counters.ts';

const [a, b] = [digestOf(0xaa), digestOf(0xbb)];
const propose = (counter: Counter, ...digests: string[]): Report =>
  reportOf(counter.call({ kind: 'propose', digests }));
const accept = (counter: Counter, report: Report): Report =>
  reportOf(counter.call({ kind: 'accept', report }));
const leave = (counter: Counter, view: number): Report =>
  reportOf(counter.call({ kind: 'leave', view }));
const lead = (counter: Counter, view: number, ...reports: Report[]): Report =>
  reportOf(counter.call({ kind: 'lead', view, reports }));

function three() {
  const { epoch, counters } = openCounters(3);
  const [first, second, third] = counters as [Counter, Counter, Counter];
  return { epoch, first, second, third };
}

function refuses(t: Test, counter: Counter, call: CounterCall, code: RefusalCode): void {
  const before = counter.state;
  t.strictSame(counter.call(call), { kind: 'refusal', code }, `${call.kind}: ${code}`);
  t.equal(counter.state, before, 'the state stays');
}

t.test('counter: only the primary of a view that has begun extends the chain', async (t) => {
  const { epoch, first, second } = three();
  const head = nextHead(sha256, nextHead(sha256, epoch.id, a), b);
  t.hasStrict(propose(first, a, b), { replica: 0, view: 0, votedView: 0, sequence: 102, head });
  refuses(t, first, { kind: 'propose', digests: [] }, 'malformed');
  refuses(t, second, { kind: 'propose', digests: [a] }, 'not-primary');
  leave(second, 1);
  refuses(t, second, { kind: 'propose', digests: [a] }, 'not-primary');
  leave(first, 3);
  refuses(t, first, { kind: 'propose', digests: [a] }, 'not-primary');

  const last = { ...epoch, number: 8, sequence: Number.MAX_SAFE_INTEGER };
  first.call({ kind: 'open', epoch: last });
  refuses(t, first, { kind: 'propose', digests: [a] }, 'malformed');
});

t.test('counter: accepts only a higher, valid vote of a view that it has not left', async (t) => {
  const { first, second, third } = three();
  const [one, two] = [propose(first, a), propose(first, b)];
  for (const change of [
    { head: a },
    { sequence: 103 },
    { view: 1 },
    { votedView: 1 },
    { replica: 1 },
    { replica: 3 },
  ])
    refuses(t, second, { kind: 'accept', report: { ...two, ...change } }, 'invalid-report');
  const vote = accept(second, two);
  t.hasStrict(vote, { replica: 1, view: 0, votedView: 0, sequence: 102, head: two.head });
  refuses(t, second, { kind: 'accept', report: one }, 'old-vote');
  refuses(t, second, { kind: 'accept', report: two }, 'old-vote');
  leave(third, 1);
  refuses(t, third, { kind: 'accept', report: vote }, 'old-view');
});

t.test('counter: keeps its last vote however often it leaves', async (t) => {
  const { first } = three();
  const { sequence, head } = propose(first, a);
  for (const view of [1, 2, 9])
    t.hasStrict(leave(first, view), { view, votedView: 0, sequence, head });
  for (const view of [8, 9]) refuses(t, first, { kind: 'leave', view }, 'old-view');
});

t.test('counter: leads a view once, with the valid reports of a majority', async (t) => {
  const { first, second, third } = three();
  const early = propose(first, a);
  const [r0, r1, r2] = [leave(first, 1), leave(second, 1), leave(third, 1)];
  const leading = (...reports: Report[]) => ({ kind: 'lead', view: 1, reports }) as const;
  refuses(t, third, leading(r1, r2), 'not-primary');
  for (const reports of [[], [r1], [r1, r1], [r1, early], [r1, leave(first, 2)]])
    refuses(t, second, leading(...reports), 'no-quorum');
  refuses(t, second, leading(r1, { ...r0, sequence: 100 }), 'invalid-report');
  const begun = lead(second, 1, r1, r0);
  t.hasStrict(begun, { view: 1, votedView: 1, sequence: 101, head: early.head });
  refuses(t, second, leading(r1, r2), 'old-view');
  t.hasStrict(accept(third, begun), { view: 1, votedView: 1, sequence: 101 });

  const reports = [leave(first, 4), leave(third, 4)];
  leave(second, 5);
  refuses(t, second, { kind: 'lead', view: 4, reports }, 'old-view');
});

t.test('counter: half of an even number of replicas is no quorum', async (t) => {
  const { counters } = openCounters(4);
  const reports = counters.map((counter) => leave(counter, 1));
  refuses(t, counters[1]!, { kind: 'lead', view: 1, reports: reports.slice(2) }, 'no-quorum');
  t.hasStrict(lead(counters[1]!, 1, ...reports.slice(1)), { votedView: 1 });
});

t.test('counter: a new view continues the highest vote, not the longest chain', async (t) => {
  const { first, second, third } = three();
  propose(first, a, a, a);
  lead(second, 1, leave(second, 1), leave(third, 1));
  const decided = accept(third, propose(second, b));
  const begun = lead(third, 2, leave(first, 2), leave(third, 2));
  t.hasStrict(begun, { votedView: 2, sequence: 101, head: decided.head });
  t.hasStrict(accept(first, begun), { sequence: 101 }, 'the longer chain is given up');
});

t.test('counter: opens only later epochs of its channel that list its instance', async (t) => {
  const { epoch, first } = three();
  const [own, ...others] = epoch.members;
  const vote = propose(first, a);
  const state = first.state;
  t.strictSame(reportOf(first.call({ kind: 'open', epoch })), vote, 'the same epoch again');
  t.equal(first.state, state);
  const changes: [Partial<CounterEpoch>, RefusalCode][] = [
    [{ number: 6 }, 'old-epoch'],
    [{ number: 7, id: a }, 'old-epoch'],
    [{ channel: 'other' }, 'other-channel'],
    [{ members: others }, 'other-key'],
    [{ members: [own!, own!, ...others] }, 'other-key'],
    [{ members: [{ ...own!, instance: 'f'.repeat(48) }, ...others] }, 'other-instance'],
  ];
  for (const [change, code] of changes)
    refuses(t, first, { kind: 'open', epoch: { ...epoch, number: 8, ...change } }, code);
  const next = { ...epoch, number: 8, id: b, sequence: 101, members: [...others, own!] };
  const opened = reportOf(first.call({ kind: 'open', epoch: next }));
  t.hasStrict(opened, { replica: 2, view: 0, votedView: 0, sequence: 101, head: b });
});

t.test('counter: a report counts in no epoch that differs in any part', async (t) => {
  const { epoch, second } = three();
  const [own, ...others] = epoch.members;
  const changes: Partial<CounterEpoch>[] = [
    { channel: 'other' },
    { number: 8 },
    { id: a },
    { sequence: 99 },
    { members: [own!] },
    { members: [own!, others[0]!, { ...others[1]!, key: a }] },
    { members: [own!, others[0]!, { ...others[1]!, instance: 'f'.repeat(48) }] },
  ];
  for (const change of changes) {
    const other = { ...epoch, ...change };
    const counter = new Counter(platformWith(own!.key), other.channel, { instance: own!.instance });
    counter.call({ kind: 'open', epoch: other });
    refuses(t, second, { kind: 'accept', report: propose(counter, a, b) }, 'invalid-report');
  }
  const position = { replica: 0, view: 0, votedView: 0, sequence: 101, head: a };
  const signature = sign(own!.key, signedBytesOf(epochDigestOf(sha256, epoch), position));
  t.hasStrict(
    accept(second, { ...position, signature }),
    { head: a },
    'in the epoch itself it counts',
  );
});

t.test('counter: after a start it continues its state, and after `renew` no epoch', async (t) => {
  const { epoch, first } = three();
  const vote = propose(first, a);
  const started = new Counter(platformWith(epoch.members[0]!.key), channel, first.state);
  refuses(t, started, { kind: 'propose', digests: [b] }, 'no-epoch');
  t.strictSame(reportOf(started.call({ kind: 'open', epoch })), vote);
  t.hasStrict(identityOf(started.call({ kind: 'identify' })), {
    ...epoch.members[0],
    epochNumber: 7,
  });

  const renewed = identityOf(started.call({ kind: 'renew' }));
  t.hasStrict(renewed, { key: epoch.members[0]!.key, epochNumber: undefined });
  refuses(t, started, { kind: 'report' }, 'no-epoch');
  refuses(t, started, { kind: 'open', epoch }, 'other-instance');
});

t.test('report: has one encoding', async (t) => {
  const signed = propose(three().first, a);
  t.strictSame(decodeReport(encodeReport(signed)), signed);
  t.equal(decodeReport(Uint8Array.of(...encodeReport(signed), 0)), undefined, 'too long');
  t.equal(decodeReport(encodeReport(signed).subarray(0, -64)), undefined, 'without a signature');
  t.equal(decodeReport(encodeReport(signed).fill(0xff, 12, 20)), undefined, 'above 2^53');
  for (const change of [
    { view: 2 ** 32 },
    { sequence: -1 },
    { head: 'aa' },
    { head: a.toUpperCase() },
  ])
    t.throws(() => encodeReport({ ...signed, ...change }), RangeError);
});

t.test(
  'counter: gives the answers of the test vector, and the refusals of its README',
  async (t) => {
    const readme = readFileSync(join(root, 'counter/README.md'), 'utf8');
    const vector = [...readme.matchAll(/^(seed|instance|call|answer) +((?:[0-9a-f]{2}\s*)+)$/gm)];
    const [seed, instance, ...frames] = vector.map(([, , hex]) => hex!.replace(/\s/g, ''));
    const der = Buffer.from(`302e020100300506032b657004220420${seed}`, 'hex');
    const platform = platformOf(createPrivateKey({ key: der, format: 'der', type: 'pkcs8' }));
    const counter = new Counter(platform, channel, { instance: instance! });
    t.equal(frames.length, 6);
    for (let index = 0; index < frames.length; index += 2) {
      const { call } = decodeRequest(fromHex(frames[index]!)!.subarray(4))!;
      t.equal(toHex(frameOf(encodeAnswer(counter.call(call)))), frames[index + 1], call.kind);
    }
    t.strictSame(
      readme.match(/\b\d+ `[a-z-]+`(?=[,.])/g),
      Object.keys(refusalCauses).map((code, number) => `${number} \`${code}\``),
    );
  },
);

function encodeReport(report: Report): Uint8Array {
  return writeReport(new FieldWriter(), report).finish();
}

/** Undefined unless the bytes are exactly one report. */
function decodeReport(bytes: Uint8Array): Report | undefined {
  const reader = new FieldReader(bytes);
  const report = readReport(reader);
  return reader.isComplete ? report : undefined;
}

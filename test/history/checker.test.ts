/** The checker accepts a small true history, and finds each kind of violation when that is doctored. */
import { generateKeyPairSync } from 'node:crypto';
import t from 'tap';
import { accusingMessages } from '../support/accusations.ts';
import { sources } from '../support/sources.ts';
import { checkHistory } from './checker.ts';
import { type Envelope, makeBlock, signEnvelope } from './formats.ts';
import type { Block, Call, History, Operation, Request, Violation } from './history.ts';

const { privateKey } = generateKeyPairSync('ed25519');
const sign = (label: string): Envelope => signEnvelope(privateKey, 'main', label);
const [a, b, c, lost] = [sign('a'), sign('b'), sign('c'), sign('lost')];

function blockAfter(previous: Block | undefined, ...envelopes: readonly Envelope[]): Block {
  const header = { number: (previous?.number ?? -1) + 1, previousHash: previous?.hash ?? '' };
  const bytes = envelopes.map((each) => each.bytes);
  const { hashOfEnvelopes } = makeBlock({ ...header, dataHash: '' }, bytes);
  return makeBlock({ ...header, dataHash: hashOfEnvelopes }, bytes);
}

const genesis = blockAfter(undefined);
const first = blockAfter(genesis, a);
const second = blockAfter(first, b, c);
const placeOfA = { number: 1, index: 0, hash: first.hash };

/** It takes from `start` to `start + 1`, at orderer 1 unless `call` says otherwise. */
const at = (start: number, request: Request, call: Partial<Call> = {}): Operation => ({
  ...{ channel: 'main', orderer: 1, process: 'p1', disk: 0, start, end: start + 1 },
  ...call,
  ...request,
});
type AnswerTo<Kind> = Extract<Request, { kind: Kind; answer: unknown }>['answer'];
const submit = ({ id, label }: Envelope, answer: AnswerTo<'submit'>): Request => ({
  kind: 'submit',
  id,
  label,
  answer,
});
const status = ({ id }: Envelope, answer: AnswerTo<'status'>): Request => ({
  kind: 'status',
  id,
  answer,
});
const read = (name: number | string, answer: AnswerTo<'block'>): Request => ({
  kind: 'block',
  name,
  answer,
});
const list = (envelopes: readonly Envelope[], isLast: boolean): Request => ({
  kind: 'list',
  from: 1,
  answer: { kind: 'page', ids: envelopes.map(({ id }) => id), isLast },
});
const found = ({ number, hash }: Block) => ({ kind: 'found', number, hash }) as const;
const absent = { kind: 'absent', oldest: 0 } as const;
const conflictAt = (number: number, index: number) =>
  ({ kind: 'rejected', code: 'identity-conflict', rival: { number, index } }) as const;
const idConflict = conflictAt(2, 1);
const rivalOfC = signEnvelope(privateKey, 'main', 'rival', c.nonce);
const elsewhere = { orderer: 2, process: 'p2' };

type Doctoring = {
  readonly operations?: readonly Operation[];
  readonly blocks?: readonly Block[];
  readonly keptTransactions?: number;
  readonly warnings?: History['warnings'];
};

/** `a` is certified at time 11. All blocks are read at time 50, and the faults are over at time 90. */
function kindsOf({
  operations = [],
  blocks = [],
  keptTransactions,
  warnings = [],
}: Doctoring): string[] {
  const served = [genesis, first, second, ...blocks].map((block) => ({ ...block, seenAt: 50 }));
  const history: History = {
    channels: [
      { name: 'main', keptTransactions, blocks: served, gaps: [], unsearchableAt: { p1: 40 } },
    ],
    operations: [
      at(10, submit(a, { kind: 'certified', place: placeOfA })),
      at(20, submit(b, { kind: 'admitted' })),
      at(20, submit(c, { kind: 'unknown' })),
      ...operations,
    ],
    healings: [{ at: 90, processes: ['p1'] }],
    warnings,
  };
  return checkHistory(history).map(({ kind }) => kind);
}

const refusal = { kind: 'refused', code: 'pool-full' } as const;
const third = (...envelopes: readonly Envelope[]): Block => blockAfter(second, ...envelopes);
const adding = (...operations: readonly Operation[]): Doctoring => ({ operations });

const violations: readonly (readonly [Violation['kind'], string, Doctoring])[] = [
  ['fork', 'two blocks with one number', { blocks: [blockAfter(first, c, b)] }],
  [
    'broken link',
    'a block after another one',
    { blocks: [blockAfter({ ...second, hash: first.hash })] },
  ],
  ['wrong data hash', 'other envelopes', { blocks: [{ ...third(), hashOfEnvelopes: '00' }] }],
  ['foreign transaction', 'an envelope that no client has sent', { blocks: [third(lost)] }],
  ['ordered twice', 'an envelope in two blocks', { blocks: [third(a)] }],
  ['ordered twice', 'a repeat among the kept blocks', { blocks: [third(a)], keptTransactions: 3 }],
  [
    'place not kept',
    'another index',
    adding(at(30, status(b, { kind: 'decided', place: { number: 2, index: 1 } }))),
  ],
  [
    'place not kept',
    'a block in no ledger',
    adding(at(30, submit(lost, { kind: 'decided', place: { number: 3, index: 0 } }))),
  ],
  [
    'place not kept',
    'another hash',
    adding(at(30, status(a, { kind: 'certified', place: { ...placeOfA, hash: '00' } }))),
  ],
  [
    'false 404',
    'a transaction after its certificate',
    adding(at(12, status(a, absent), elsewhere)),
  ],
  ['false 404', 'a transaction after its block was read', adding(at(51, status(c, absent)))],
  ['false 404', 'a block by number', adding(at(12, read(1, absent), elsewhere))],
  ['false 404', 'a block by hash', adding(at(12, read(first.hash, absent), elsewhere))],
  ['wrong block', 'another number', adding(at(60, read(2, found(first))))],
  ['wrong list', 'an early end', adding(at(51, list([a], true)))],
  ['wrong list', 'a transaction left out', adding(at(51, list([a, c], false)))],
  [
    'read went back',
    '`decided` after `certified`',
    adding(at(12, status(a, { kind: 'decided', place: placeOfA }), { process: 'later' })),
  ],
  [
    'read went back',
    '`admitted` after `certified`',
    adding(at(12, status(a, { kind: 'admitted' }))),
  ],
  ['read went back', 'an older `latest`', adding(at(12, read('latest', found(genesis))))],
  [
    'false rejection',
    'a rejected envelope in a block',
    adding(at(30, submit(c, { kind: 'rejected', code: 'not-a-writer' }))),
  ],
  [
    'false rejection',
    'an envelope that was only refused',
    { ...adding(at(30, submit(lost, refusal))), blocks: [third(lost)] },
  ],
  ['false rejection', 'a conflict without a rival', adding(at(15, submit(c, idConflict)))],
  [
    'false rejection',
    'a conflict after the envelope was certified',
    adding(at(14, submit(rivalOfC, { kind: 'unknown' })), at(51, submit(c, idConflict))),
  ],
  [
    'false rejection',
    'a conflict with a rival that is in no block',
    adding(at(14, submit(rivalOfC, { kind: 'unknown' })), at(15, submit(c, conflictAt(3, 0)))),
  ],
  [
    'false rejection',
    'a conflict that names another place',
    adding(at(60, submit(rivalOfC, conflictAt(2, 0)))),
  ],
  ['broken stream', 'a gap', adding(at(60, { kind: 'stream', from: 0, numbers: [0, 2] }))],
  [
    'broken stream',
    'a repetition',
    adding(at(60, { kind: 'stream', from: 1, numbers: [1, 1, 2] })),
  ],
  [
    'admitted and lost',
    'an envelope in no block',
    adding(at(30, submit(lost, { kind: 'admitted' }))),
  ],
  ['internal error', 'status 500', adding(at(30, status(a, { kind: 'internal' })))],
];

for (const [kind, example, doctoring] of violations) {
  t.test(`history checker: finds the violation "${kind}" in ${example}`, async (t) => {
    t.strictSame(kindsOf(doctoring), [kind]);
  });
}

t.test('history checker: accepts what the promises allow', async (t) => {
  const operations = [
    at(10.5, status(a, absent), elsewhere), // It overlaps the submission.
    at(12, status(a, { kind: 'absent', oldest: 2 })),
    at(12, status(a, { kind: 'decided', place: placeOfA }), elsewhere),
    at(12, status(a, { kind: 'decided', place: placeOfA }), { disk: 1, process: 'restored' }),
    at(12, read(2, absent)),
    at(12, read('latest', found(genesis)), elsewhere),
    at(12, list([a], true)),
    at(30, submit(c, refusal)), // Another request has ordered it.
    at(30, submit(lost, { kind: 'admitted' }), { process: 'killed' }),
    at(51, list([a, b], false)),
    at(60, { kind: 'stream', from: 1, numbers: [1, 2] }),
  ];
  t.strictSame(kindsOf({ operations }), []);
  t.strictSame(kindsOf({ blocks: [third(a)], keptTransactions: 2 }), [], 'a repeat after pruning');
  t.strictSame(kindsOf(adding(at(60, submit(rivalOfC, idConflict)))), [], 'a true conflict');
});

t.test('history: clients and checker import nothing but each other and Node', async (t) => {
  const files = sources(['test/history']).filter(({ path }) => !path.endsWith('.test.ts'));
  t.ok(files.length > 0);
  const foreign = files.flatMap(({ path, imports }) =>
    imports.flatMap(({ to }) =>
      /^(node:|test\/history\/|test\/support\/accusations|test\/networks\/ports)/.test(to)
        ? []
        : `${path}: ${to}`,
    ),
  );
  t.strictSame(foreign, []);
});

t.test('history checker: an envelope may be ordered only after its rival is pruned', async (t) => {
  const late = signEnvelope(privateKey, 'main', 'late', a.nonce);
  const conflict = at(15, submit(late, conflictAt(1, 0)));
  const repeated = {
    ...adding(conflict, at(30, submit(late, { kind: 'unknown' }))),
    blocks: [third(late)],
  };
  t.strictSame(kindsOf({ ...repeated, keptTransactions: 2 }), []);
  t.strictSame(kindsOf({ ...repeated, keptTransactions: 3 }), ['ordered twice', 'false rejection']);
  t.strictSame(
    kindsOf({ ...repeated, ...adding(conflict), keptTransactions: 2 }),
    ['false rejection'],
    'and only by another request',
  );
});

t.test(
  'history checker: an orderer may drop only what it has admitted before it skipped blocks',
  async (t) => {
    const admittedAt = (time: number) =>
      kindsOf({ ...adding(at(time, submit(lost, { kind: 'admitted' }))), keptTransactions: 9 });
    t.strictSame([admittedAt(30), admittedAt(45)], [[], ['admitted and lost']]);
  },
);

t.test('history checker: an orderer may accuse only itself', async (t) => {
  const kindsFor = (entry: object) =>
    kindsOf({ warnings: [{ author: 1, channel: 'main', ...entry }] });
  for (const entry of [
    { message: 'suspicion', what: 'wrong-blocks', orderer: 2 },
    { message: 'suspicion', what: 'diverged' },
    { message: 'disconnected', orderer: 2, offence: true },
    { message: 'chain follower: invalid blocks', from: 'http://127.0.0.1:8002' },
  ])
    t.strictSame(kindsFor(entry), ['accusation'], entry.message);
  t.strictSame(kindsFor({ message: 'disconnected', orderer: 2, offence: false }), []);
  t.strictSame(kindsFor({ message: 'suspicion', what: 'old-copy', orderer: 1 }), []);
});

t.test('history checker: the product has each message that counts as an accusation', async (t) => {
  const product = sources(['orderer', 'proofs']);
  for (const message of accusingMessages)
    t.ok(
      product.some(({ text }) => text.includes(`'${message}'`)),
      `${message}`,
    );
});

/**
 * Each call of the library, and what its result must be. A call asserts its result, and lets errors of the client pass.
 * `cluster` is left out, because it says of itself that it is one orderer's word.
 */

import assert from 'node:assert/strict';
import { matchesFilter } from '../../../api/formats/envelope-content.ts';
import type { ItemJson } from '../../../api/formats/json-types.ts';
import { toBase64 } from '../../../base/text.ts';
import { type Client, readerOf } from '../../../client/client.ts';
import { findEnvelopes } from '../../../client/read/find-envelopes.ts';
import { createEnvelope } from '../../../client/sign/create-envelope.ts';
import { hasUnknownOutcome, ProblemError } from '../../../client/transport/request.ts';
import { parseBlock } from '../../../ledger/block.ts';
import { nodeCrypto as crypto } from '../../../ledger/crypto/node.ts';
import { parseEnvelope, parseHeaders } from '../../../ledger/envelope.ts';
import { readAnchor } from '../../../ledger/verify/anchor.ts';
import { parseCheckpoint } from '../../../proofs/checkpoint.ts';
import { verifyProof } from '../../../proofs/proof.ts';
import { transactionIdOf } from '../../support/fake-port.ts';
import { ModelChain, type ModelTransaction } from './model-chain.ts';
import { findByKey, forbiddenData } from './model-orderer.ts';
import { type World, writers } from './world.ts';

/** `writeOnly`: a client that knows no block 0, and that the correct orderers do not let read. */
export type Context = {
  readonly world: World;
  readonly client: Client;
  readonly writeOnly: Client;
};
type Call = (context: Context) => Promise<void>;

/** Each orderer may have other valid signatures. */
const withoutSignatures = (value: unknown): unknown =>
  JSON.parse(JSON.stringify(value, (name, member) => (name === 'signatures' ? undefined : member)));
const assertSame = (actual: unknown, expected: unknown): void =>
  assert.deepEqual(withoutSignatures(actual), withoutSignatures(expected));
const contentOf = (bytes: Uint8Array) => ({ ...parseBlock(bytes), metadata: [] });
const textOf = (data: Uint8Array): string => Buffer.from(data).toString();

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

/** The call must end with this problem, if with any. Its other errors pass. */
async function assertProblem(
  call: Promise<unknown>,
  code: string,
  members: object = {},
): Promise<void> {
  const error = await call.then(
    (result) => assert.fail(`it returns ${JSON.stringify(result)}`),
    (error) => error,
  );
  if (!(error instanceof ProblemError) || hasUnknownOutcome(error)) throw error;
  const { type, title, status, detail, instance, height, ...rest } = error.problem;
  assert.deepEqual(rest, { code, ...members });
}

const pickNumber = ({ random, chain, oldest }: World): number =>
  oldest + random.below(chain.blocks.length - oldest);
const pickTransaction = (world: World): ModelTransaction =>
  world.random.pick(world.chain.blocks[Math.max(1, pickNumber(world))]!.transactions);
const uniqueText = ({ random }: World): string => toBase64(random.bytes(9));

/** A name of a block, and the numbers for which it may stand. */
function pickName(world: World) {
  const { random, chain, oldest } = world;
  const number = Math.max(oldest + 1, pickNumber(world));
  const { hash, time } = chain.blocks[number]!.json;
  // A restart block has the time of the block before it.
  const firstOfTime = chain.blocks.findIndex(({ json }) => json.time === time);
  return random.pick([
    [number, [number]],
    [hash, [number]],
    [new Date(time!), [firstOfTime]],
    ['latest', [chain.blocks.length - 1]],
    ['oldest', oldestNumbers(world)],
  ] as const);
}

const oldestNumbers = ({ oldest }: World): readonly number[] =>
  Array.from({ length: oldest + 1 }, (_, number) => number);

/** Returns the number if it is one of these. */
function requireAmong(number: unknown, numbers: readonly number[]): number {
  assert(
    numbers.includes(Number(number)),
    `it names block ${number}, and not ${numbers.join(' or ')}`,
  );
  return Number(number);
}

/** A range of a stream, which may have to wait for its last block, and the numbers with which it may begin. */
function pickRange(world: World) {
  const [name, firsts] = pickName(world);
  const height = world.chain.blocks.length;
  const isLive = name !== 'latest' && world.random.chance(0.3);
  if (isLive) void world.time.sleep(7_000).then(() => world.order([writers[0].envelope('new')]));
  const from =
    typeof name === 'string' && name.length === 64
      ? firsts[0]
      : (name as Exclude<typeof name, string>);
  return {
    range: { from, until: isLive ? height : ('latest' as const) },
    firsts,
    last: isLive ? height : height - 1,
  };
}

const numbersFrom = (first: number, last: number) =>
  Array.from({ length: last + 1 - first }, (_, row) => first + row);

/** The envelopes whose IDs no earlier request has had. */
const firstWrites = new WeakSet<Uint8Array>();

/** New envelopes, and those that are rejected, repeated, signed again, or in conflict. */
function pickEnvelope(world: World): Uint8Array {
  const { random } = world;
  const [data, nonce] = [uniqueText(world), random.bytes(24)];
  const kind = random.pick([
    'new',
    'new',
    'new',
    'forbidden',
    'forbidden',
    'repeated',
    'signed again',
    'conflict',
  ]);
  const envelope = writers[0].envelope(kind === 'forbidden' ? forbiddenData : data, { nonce });
  if (kind === 'new') firstWrites.add(envelope);
  if (kind === 'new' || kind === 'forbidden') return envelope;
  world.order([
    kind === 'repeated'
      ? envelope
      : writers[0].envelope(kind === 'conflict' ? 'other' : data, { nonce, timestampMs: 1 }),
  ]);
  return envelope;
}

/** Throws an error of the client for a result that leaves the outcome open, which is true but no success. */
function assertItem(
  world: World,
  envelope: Uint8Array,
  result: Omit<ItemJson, 'index'>,
  mayBeAdmitted: boolean,
): void {
  const { status, duplicate, problem, ...members } = result;
  const id = transactionIdOf(envelope);
  const found = world.chain.find(id);
  const isSameData =
    found !== undefined && Buffer.from(envelope).includes(Buffer.from(found.bytes));
  const block = found && {
    ...found.block,
    ...(members.block?.hash === undefined && { hash: undefined, time: undefined }),
  };
  assert.deepEqual(
    Object.keys(problem ?? {}).filter(
      (name) => !['code', 'detail', 'outcome', 'hasOtherData'].includes(name),
    ),
    [],
  );
  assert(!(duplicate && firstWrites.has(envelope)), 'it calls a first write a duplicate');
  if (status === 200) assert(isSameData, 'it calls a transaction certified that the chain lacks');
  else if (status === 202)
    assert(world.admitted.has(id) || isSameData, 'no correct orderer has admitted it');
  else if (status === 409)
    assert(found && (!problem?.hasOtherData || !isSameData), 'there is no such conflict');
  else if (status === 403)
    assert(Buffer.from(envelope).includes(forbiddenData), 'it is not rejected');
  else assert.equal(problem?.outcome, 'unknown');
  assertSame(members, { id, block: status === 200 || status === 409 ? block : undefined });
  if (status === 503 || (status === 202 && !mayBeAdmitted))
    throw new AggregateError([], `the result has status ${status}`);
}

const submitWith =
  (clientOf: (context: Context) => Client): Call =>
  async (context) => {
    const { world } = context;
    const [envelope, wait] = [
      pickEnvelope(world),
      world.random.pick(['admitted', 'decided', 'certified'] as const),
    ];
    const result = await clientOf(context)
      .submit(envelope, { wait })
      .then(
        ({ status, ...members }) => ({
          status: { certified: 200, admitted: 202, decided: 0 }[status],
          ...members,
        }),
        (error) => {
          if (!(error instanceof ProblemError)) throw error;
          const { type, title, instance, status, code, detail, hasOtherData, ...members } =
            error.problem;
          return { status, ...members, problem: { code, detail, hasOtherData } } as ItemJson;
        },
      );
    assertItem(world, envelope, result, wait === 'admitted');
  };

const submitListWith =
  (clientOf: (context: Context) => Client): Call =>
  async (context) => {
    const { world } = context;
    const envelopes = Array.from({ length: 1 + world.random.below(3) }, () => pickEnvelope(world));
    const wait = world.random.pick(['admitted', 'certified', 'certified'] as const);
    const results = await clientOf(context).submitList(envelopes, { wait });
    assert.deepEqual(
      results.map(({ index }) => index),
      [...envelopes.keys()],
    );
    // One open item must not hide a false one after it.
    for (const { index, ...result } of results.toSorted(
      (a, b) => Number(a.status === 503) - Number(b.status === 503),
    ))
      assertItem(world, envelopes[index]!, result, wait === 'admitted');
  };

/** A liar that has got bare data can leave its outcome unknown. But then the next attempts go to other orderers. */
async function tryBareData(
  { world }: Context,
  submit: (data: string) => Promise<void>,
): Promise<void> {
  for (let count = 1; ; count++) {
    const data = uniqueText(world);
    try {
      return await submit(data);
    } catch (error) {
      if (error instanceof assert.AssertionError) throw error;
      if (count === world.urls.length)
        throw error instanceof ProblemError ? new AggregateError([error]) : error;
    } finally {
      const copies = world.chain.transactions.filter(
        ({ id, bytes }) => world.admitted.has(id) && textOf(bytes) === data,
      );
      assert(copies.length <= 1, 'two correct orderers have ordered the data');
    }
  }
}

function assertProven(
  result: Awaited<ReturnType<Client['prove']>>,
  found: ModelTransaction | undefined,
) {
  assert(found !== undefined, 'the chain lacks the transaction');
  const { id, block, index, time, envelope, data } = result;
  assertSame([id, block, index, time], [found.id, found.number, found.index, found.block.time]);
  assert.deepEqual(
    [toBase64(envelope), textOf(data)],
    [toBase64(found.envelope), textOf(found.bytes)],
  );
}

const absentId = ({ abandoned }: World): string =>
  abandoned ? abandoned.transactions.at(-1)!.id : 'ab'.repeat(32);

export const calls: Readonly<Record<string, Call>> = {
  submit: submitWith(({ client }) => client),
  submitList: submitListWith(({ client }) => client),
  'submit without the right to read': submitWith(({ writeOnly }) => writeOnly),
  'submitList without the right to read': submitListWith(({ writeOnly }) => writeOnly),
  submitData: (context) =>
    tryBareData(context, async (data) => {
      const { world, client } = context;
      const options = world.random.chance(0.5) ? { idempotencyKey: data } : {};
      const { duplicate, ...result } = await client.submitData(data, options);
      assert.equal(duplicate, false);
      const found = world.chain.find(result.id);
      assert.equal(found && textOf(found.bytes), data);
      assertSame(result, { id: found!.id, status: 'certified', block: found!.block });
    }),
  'submitAndProve without a signer': (context) =>
    tryBareData(context, async (data) => {
      const { world, client } = context;
      const result = await client.submitAndProve({ data, idempotencyKey: data });
      assertProven(result, findByKey(world.chain, data));
      assert.equal(result.duplicate, false);
    }),
  async submitAndProve({ world, client }) {
    const order = { signer: writers[0].signer, idempotencyKey: uniqueText(world), data: 'paid' };
    const isRepeat = world.random.chance(0.4);
    if (isRepeat)
      world.order([
        writers[0].envelope('paid', {
          ...nonceAndCreatorOf(createEnvelope({ channel: 'main', ...order })),
        }),
      ]);
    const result = await client.submitAndProve(order);
    assertProven(result, world.chain.find(result.id));
    assert.equal(result.duplicate, isRepeat);
  },
  async findByKey({ world, client }) {
    const query = { signer: writers[0].signer, idempotencyKey: uniqueText(world) };
    const envelope = createEnvelope({ channel: 'main', ...query, data: 'paid' });
    world.order([envelope]);
    assertProven(await client.findByKey(query), world.chain.find(transactionIdOf(envelope)));
  },
  async prove({ world, client }) {
    const found = pickTransaction(world);
    assertProven(await client.prove(found.id), found);
  },
  async transaction({ world, client }) {
    const { id, listed, bytes } = pickTransaction(world);
    const { index, ...content } = listed;
    assertSame(await client.transaction(id, 'base64'), {
      ...content,
      status: 'certified',
      data: toBase64(bytes),
    });
  },
  'submit, several at once': (context) => atOnce(context, ['submit']),
  'several calls at once': (context) =>
    atOnce(context, [
      'submitAndProve',
      'findByKey',
      'prove',
      'transaction',
      'an absent transaction',
    ]),
  async findEnvelopes({ world, client }) {
    const found = [pickTransaction(world), pickTransaction(world)];
    const ids = [absentId(world), ...found.map(({ id }) => id)];
    const envelopes = await findEnvelopes(await readerOf(client).open(), ids);
    const truth = [undefined, ...found.map(({ envelope }) => toBase64(envelope))];
    // An orderer that is cut off may lack a transaction.
    for (const [row, envelope] of envelopes.entries())
      if (envelope !== undefined || world.condition !== 'cut off')
        assert.equal(typeof envelope === 'object' ? toBase64(envelope) : envelope, truth[row]);
  },
  async chain({ world, client }) {
    const { blocks, configs } = world.chain;
    const { oldest, ...chain } = await client.chain();
    requireAmong(oldest, oldestNumbers(world));
    assert.deepEqual(chain, {
      channel: 'main',
      height: `${blocks.length}`,
      tip: blocks.at(-1)!.json.hash,
      genesis: blocks[0]!.json.hash,
      lastConfigBlock: `${configs.at(-1)!.block}`,
      time: blocks.at(-1)!.json.time,
      catchingUp: false,
    });
  },
  async 'an absent transaction'({ world, client }) {
    const call = world.random.pick([
      'transaction',
      'envelope',
      'receipt',
      'proof',
      'prove',
    ] as const);
    const error = await client[call](absentId(world)).then(
      (result) => assert.fail(`it returns ${JSON.stringify(result)}`),
      (error) => error,
    );
    const oldest = error.problem?.oldest;
    // In doubt, the problem says that more blocks were left out of the search.
    assert(oldest === undefined || /^\d+$/.test(oldest));
    await assertProblem(
      Promise.reject(error),
      'no-such-transaction',
      oldest === undefined ? {} : { oldest },
    );
  },
  async envelope({ world, client }) {
    const { id, envelope } = pickTransaction(world);
    assert.equal(toBase64(await client.envelope(id)), toBase64(envelope));
  },
  async receipt({ world, client }) {
    const found = pickTransaction(world);
    assertSame(await client.receipt(found.id), world.chain.receipt(found));
  },
  async 'proof and policy'({ world, client }) {
    const { id, number, index } = pickTransaction(world);
    const proof = await client.proof(id);
    const verdict = verifyProof(crypto, proof, await client.policy());
    assert(verdict.ok && verdict.id === id && verdict.block === number && verdict.index === index);
    assert(verifyProof(crypto, proof, await client.policyFor(proof)).ok);
  },
  async checkpoint({ world, client }) {
    const { size, root } = parseCheckpoint(await client.checkpoint());
    const truth = parseCheckpoint(await world.chain.checkpoint());
    assert.deepEqual([size, root], [truth.size, truth.root]);
  },
  async witnessRequest({ world, client }) {
    const [, size, root] = (await client.witnessRequest(3)).split('\n\n')[1]!.split('\n');
    assert.deepEqual([size, root], (await world.chain.checkpoint()).split('\n').slice(1, 3));
  },
  async verifySince({ world, client }) {
    const isLost = world.abandoned !== undefined && world.random.chance(0.5);
    const kept = isLost ? world.abandoned! : new ModelChain(world.twin.blocks.slice(0, 6));
    assert.equal((await client.verifySince(await kept.checkpoint())).ok, !isLost);
  },
  async anchor({ world, client }) {
    const { config } = readAnchor(crypto, (await client.anchor()).anchor);
    assert.equal(config.block, world.chain.configs.at(-1)!.block);
  },
  async isInChain({ world, client }) {
    const { number, json } = (world.abandoned ?? world.chain).blocks[
      world.random.pick([7, 8, 10])
    ]!;
    assert.equal(
      await client.isInChain(`${number}@${json.hash}`),
      world.chain.blocks[number]!.json.hash === json.hash,
    );
  },
  evidence: async ({ client }) => assert.deepEqual(await client.evidence(), []),
  async header({ world, client }) {
    const [name, numbers] = pickName(world);
    const header = await client.header(name);
    assertSame(header, world.chain.blocks[requireAmong(header.number, numbers)]!.json);
  },
  async block({ world, client }) {
    const [[name, numbers], detail] = [
      pickName(world),
      world.random.pick(['ids', 'full', 'none'] as const),
    ];
    const block = await client.block(name, detail);
    assertSame(block, world.chain.blockJson(requireAmong(block.number, numbers), detail));
  },
  async blockBytes({ world, client }) {
    const [name, numbers] = pickName(world);
    const block = contentOf(await client.blockBytes(name));
    assertSame(
      block,
      contentOf(world.chain.blocks[requireAmong(block.header?.number, numbers)]!.bytes),
    );
  },
  async storedBlocks({ world, client }) {
    const from = pickNumber(world);
    const blocks = await client.storedBlocks(from);
    assertSame(
      blocks.map(contentOf),
      world.twin.blocks.slice(from, from + Math.max(1, blocks.length)).map(contentOf),
    );
  },
  'an absent block': ({ world, client }) =>
    assertProblem(client.header(world.chain.blocks.length), 'no-such-block'),
  async transactions({ world, client }) {
    const { random } = world;
    const order = random.pick(['asc', 'desc'] as const);
    const creator = random.pick([
      undefined,
      world.chain.blocks[2]!.transactions[1]!.creator.fingerprint,
    ]);
    const listed = await collect(client.transactions({ order, creator, decode: 'base64' }));
    const truth = world.chain.transactions.filter((each) => matchesFilter(each, { creator }));
    const first = Math.min(world.oldest, ...listed.map(({ block }) => Number(block?.number)));
    const expected = truth
      .filter(({ number }) => number >= first)
      .map((each) => ({ ...each.listed, data: toBase64(each.bytes) }));
    assertSame(listed, order === 'asc' ? expected : expected.reverse());
  },
  async blocks({ world, client }) {
    const { range, firsts, last } = pickRange(world);
    const blocks = await collect(client.blocks(range));
    const numbers = numbersFrom(requireAmong(blocks[0]?.number, firsts), last);
    assertSame(
      blocks,
      numbers.map((number) => world.chain.blockJson(number, 'ids')),
    );
  },
  async headers({ world, client }) {
    const { range, firsts, last } = pickRange(world);
    const headers = await collect(client.headers(range));
    const numbers = numbersFrom(requireAmong(headers[0]?.number, firsts), last);
    assertSame(
      headers,
      numbers.map((number) => world.chain.headerEvent(number)),
    );
  },
  async transactionStream({ world, client }) {
    const { range, firsts, last } = pickRange(world);
    const all = await collect(client.transactionStream(range));
    const first = requireAmong(all[0]?.block, firsts);
    const expected = world.chain.transactions.filter(
      ({ number }) => number >= first && number <= last,
    );
    assertSame(
      all.map(({ id, data }) => [id, toBase64(data)]),
      expected.map(({ id, bytes }) => [id, toBase64(bytes)]),
    );
  },
  async 'a stream after a lost or pruned position'({ world, client }) {
    const { abandoned, chain, oldest } = world;
    const { number, json } = abandoned
      ? abandoned.blocks.at(world.random.pick([-1, -3]))!
      : chain.blocks[0]!;
    const options = { position: `${number}@${json.hash}`, until: abandoned ? 20 : 3 };
    const result = await collect(client.transactionStream(options)).catch((error) => {
      if (
        abandoned ? error.name !== 'AbandonedBlockError' : oldest === 0 || error.code !== 'pruned'
      )
        throw error;
    });
    const expected = chain.transactions.filter((each) => each.number >= 1 && each.number <= 3);
    if (result !== undefined)
      assertSame(
        result.map(({ id }) => id),
        abandoned ? undefined : expected.map(({ id }) => id),
      );
  },
};

/** Such calls share their requests. An error of the client must not hide a false result of another call. */
async function atOnce(context: Context, names: readonly string[]): Promise<void> {
  const { random } = context.world;
  const results = await Promise.allSettled(
    Array.from({ length: 2 + random.below(5) }, () => calls[random.pick(names)]!(context)),
  );
  const errors = results.flatMap((each) => (each.status === 'rejected' ? each.reason : []));
  if (errors.length > 0)
    throw errors.find((error) => error instanceof assert.AssertionError) ?? errors[0];
}

function nonceAndCreatorOf(envelope: Uint8Array) {
  const { nonce, creator } = parseHeaders(parseEnvelope(envelope)!.payload)!;
  return { nonce, creator };
}

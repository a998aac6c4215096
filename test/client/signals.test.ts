/** The signal of `withSignal` ends each kind of call, and its requests. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { Client } from '../../client/client.ts';
import { Writer } from '../support/fake-port.ts';
import { until } from '../support/until.ts';
import { mockNetwork, type Orderer, silent } from './mock-network.ts';

const writer = new Writer();
const order = { signer: writer.signer, idempotencyKey: 'order-17', data: 'a' };
const { at, correct, optionsOf, clientOf, trust } = await mockNetwork(t, { proofs: true });
const direct = clientOf([correct]);
const { id } = await direct.submitAndProve(order);
const checkpoint = await direct.checkpoint();
const { position } = (await Array.fromAsync(direct.transactionStream({ until: 0 })))[0]!;

/** The compiler requires an entry for each new method. */
const calls: Record<Exclude<keyof Client, 'withSignal'>, (client: Client) => Promise<unknown>> = {
  submit: (client) => client.submit(writer.envelope('a')),
  submitList: (client) => client.submitList([writer.envelope('a')]),
  submitData: (client) => client.submitData('a'),
  submitAndProve: (client) => client.submitAndProve(order),
  findByKey: (client) => client.findByKey(order),
  prove: (client) => client.prove(id),
  transaction: (client) => client.transaction(id),
  transactions: (client) => client.transactions().next(),
  envelope: (client) => client.envelope(id),
  receipt: (client) => client.receipt(id),
  proof: (client) => client.proof(id),
  checkpoint: (client) => client.checkpoint(),
  policy: (client) => client.policy(),
  witnessRequest: (client) => client.witnessRequest(0),
  anchor: (client) => client.anchor(),
  verifySince: (client) => client.verifySince(checkpoint),
  policyFor: (client) => client.policyFor(checkpoint),
  isInChain: (client) => client.isInChain(position),
  evidence: (client) => client.evidence(),
  block: (client) => client.block(1),
  header: (client) => client.header('latest'),
  blockBytes: (client) => client.blockBytes('oldest'),
  storedBlocks: (client) => client.storedBlocks(0),
  blocks: (client) => client.blocks({ from: 1 }).next(),
  headers: (client) => client.headers().next(),
  transactionStream: (client) => client.transactionStream().next(),
  chain: (client) => client.chain(),
  cluster: (client) => client.cluster(),
};

/** The requests that the orderers hold, the options of the client, and the calls that make no such request. */
const stages = {
  'block 0': [/./, {}, []],
  'a survey': [/claim/, { trust }, ['evidence', 'cluster']],
  'an answer': [/^(?!.*claim)/, { trust }, ['policy', 'anchor', 'policyFor']],
} as const;

for (const [stage, [held, options, exempt]] of Object.entries(stages)) {
  t.test(`withSignal: ends each call that waits for ${stage}, and its requests`, async (t) => {
    for (const [name, call] of Object.entries(calls)) {
      if (exempt.some((each) => each === name)) continue;
      const open = new Set<URL>();
      const holding: Orderer = async (url, init) => {
        open.add(url);
        // A survey belongs to all calls of the client, so the test has to end it.
        const signal = AbortSignal.any([init.signal!, ended.signal]);
        return Promise.resolve(silent(url, { signal })).finally(() => open.delete(url));
      };
      const [stop, ended] = [new AbortController(), new AbortController()];
      const client = new Client({ ...optionsOf(Array(4).fill(at(held, holding))), ...options });
      const result = call(client.withSignal(stop.signal)).catch((error) => error);
      await until(() => open.size > 0);
      stop.abort(new Error('enough'));
      // Nothing but the signal can end the call before the next turn.
      t.equal(await Promise.race([result, nextTurn('still waiting')]), stop.signal.reason, name);
      await nextTurn();
      const left = [...open].map(({ pathname }) => pathname).filter((path) => path !== '/v1/claim');
      t.strictSame(left, [], name);
      ended.abort();
    }
  });
}

t.test(
  'withSignal: after an abort, calls fail at once, and the first client goes on',
  async (t) => {
    const { clientOf, correct, takeAsked } = await mockNetwork(t, { proofs: true });
    const client = clientOf([correct]);
    const signal = AbortSignal.abort(new Error('enough'));
    const nested = client.withSignal(signal).withSignal(new AbortController().signal);
    for (const [name, call] of Object.entries(calls))
      t.equal(await call(nested).catch((error) => error), signal.reason, name);
    t.strictSame(takeAsked(/^(?!.*claim)/), []);
    t.equal((await client.submit(writer.envelope('a'))).status, 'certified');
  },
);

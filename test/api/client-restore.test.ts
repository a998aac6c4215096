/** Streams of the client library when the orderers are restored to an earlier block. `fetch` is a mock. */
import t, { type Test } from 'tap';
import { toHex } from '../../base/text.ts';
import { Client } from '../../client/client.ts';
import { AbandonedBlockError } from '../../client/follow/abandoned-blocks.ts';
import type { StreamOptions } from '../../client/follow/block-stream.ts';
import { headerHash, parseBlockHeader } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { mockOrderers } from '../client/mock-orderers.ts';
import { TwinChain } from '../support/twin-chain.ts';

const chains = new Map([['a', new TwinChain()]]);

/** A chain is named by a text with one character for each block. Those that begin alike share these blocks. */
const chainOf = (name: string): TwinChain =>
  chains.getOrInsertComputed(name, () => chainOf(name.slice(0, -1)).fork().extend());

const hashOf = (name: string, number: number): string =>
  toHex(headerHash(nodeCrypto.sha256, parseBlockHeader(chainOf(name).blocks[number]!)!));

/** Each orderer sends its blocks and a heartbeat, and then asks the client to continue elsewhere. */
async function start(t: Test, names: readonly string[]) {
  const served = names.map((name) => chainOf(name).fork());
  const { urls, lie } = await mockOrderers(t, served);
  for (const [row, { blocks }] of served.entries()) {
    lie(row + 1, /stream/, async (truth, path) => {
      const hasBlocks = Number(/from=(\d+)/.exec(path)![1]) < blocks.length;
      const range = `${path.replace(/&until=\d+/, '')}&until=${blocks.length - 1}`;
      const [events] = hasBlocks ? (await (await truth(range)).text()).split('event: end') : [''];
      const body = `${events}: heartbeat\n\nevent: resume\ndata: {"reason":"restart"}\n\n`;
      return new Response(body, { headers: { 'content-type': 'text/event-stream' } });
    });
  }
  return { served, client: new Client({ orderers: urls }) };
}

/** Reads the blocks 0 to 3 of "abcd". Then the orderers have other chains. */
async function readAfter(t: Test, later: readonly string[]) {
  const { served, client } = await start(
    t,
    later.map(() => 'abcd'),
  );
  const blocks = client.blocks({ from: 0 });
  for (const _ of 'abcd') await blocks.next();
  for (const [row, name] of later.entries())
    served[row]!.blocks.splice(0, Infinity, ...chainOf(name).blocks);
  return blocks.next().finally(() => blocks.return());
}

t.test('client: a stream ends when the chain has lost its last block', async (t) => {
  for (const restored of ['ab', 'ab12', 'ab1234']) {
    const error = await readAfter(
      t,
      [1, 2, 3, 4].map(() => restored),
    ).catch((thrown) => thrown);
    t.ok(error instanceof AbandonedBlockError, restored);
    t.match(error, { block: 3, message: /restored from a backup/ });
  }
});

t.test('client: one orderer with another chain does not end a stream', async (t) => {
  for (const other of ['ab', 'ab1234'])
    t.equal(
      (await readAfter(t, ['abcd', other, 'abcde', 'abcde'])).value?.hash,
      hashOf('abcde', 4),
    );
});

t.test('client: an application that continues with a hash learns of a restore', async (t) => {
  const from = { from: 4, until: 4, previousHash: hashOf('abcd', 3) };
  const readAt = async (name: string, range: StreamOptions = from) =>
    (await start(t, [name])).client.blocks(range).next();
  t.equal((await readAt('abcde')).value?.number, '4');
  for (const restored of ['ab', 'ab1234'])
    await t.rejects(readAt(restored), { name: 'AbandonedBlockError' });
  await t.rejects(readAt('a', { ...from, from: 'oldest' }), TypeError);
});

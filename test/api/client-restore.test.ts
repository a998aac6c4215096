/** Streams of the client library when the orderers are restored to an earlier block. `fetch` is a mock. */
import t from 'tap';
import { Client } from '../../client/client.ts';
import { AbandonedBlockError } from '../../client/follow/abandoned-blocks.ts';

/** A chain is a text with the hash of each block: one digit, which is repeated. */
const hashOf = (chain: string, number: number): string => (chain[number] ?? '0').repeat(64);
const headerOf = (chain: string, number: number) => ({
  number: `${number}`,
  hash: hashOf(chain, number),
  previousHash: hashOf(chain, number - 1),
});

/** Each orderer sends its blocks and a heartbeat, and then asks the client to continue elsewhere. */
function clientOf(chains: readonly string[]): Client {
  return new Client({
    orderers: chains.map((_, index) => `http://127.0.0.1/${index}`),
    async fetch(text) {
      const url = new URL(text);
      const chain = chains[Number(url.pathname.split('/')[1])]!;
      if (url.pathname.endsWith('/chain')) return Response.json({ height: `${chain.length}` });
      if (url.pathname.endsWith('/header')) {
        const number = Number(url.pathname.split('/').at(-2));
        if (number < chain.length) return Response.json(headerOf(chain, number));
        return Response.json({ status: 404, code: 'no-such-block' }, { status: 404 });
      }
      const events = [...chain]
        .map((_, number) => `event: block\ndata: ${JSON.stringify(headerOf(chain, number))}\n\n`)
        .slice(Number(url.searchParams.get('from')));
      const body = `${events.join('')}: heartbeat\n\nevent: resume\ndata: {"reason":"restart"}\n\n`;
      return new Response(body, { headers: { 'content-type': 'text/event-stream' } });
    },
  });
}

/** Reads the blocks 0 to 3 of "abcd". Then the orderers have other chains. */
async function readAfter(later: readonly string[]) {
  const chains = later.map(() => 'abcd');
  const blocks = clientOf(chains).blocks({ from: 0 });
  for (const _ of 'abcd') await blocks.next();
  chains.splice(0, chains.length, ...later);
  return blocks.next().finally(() => blocks.return());
}

t.test('client: a stream ends when the chain has lost its last block', async (t) => {
  for (const restored of ['ab', 'ab12', 'ab1234']) {
    const error = await readAfter([1, 2, 3, 4].map(() => restored)).catch((thrown) => thrown);
    t.ok(error instanceof AbandonedBlockError, restored);
    t.match(error, { block: 3, message: /restored from a backup/ });
  }
});

t.test('client: one orderer with another chain does not end a stream', async (t) => {
  for (const other of ['ab', 'ab1234'])
    t.match(await readAfter(['abcd', other, 'abcde', 'abcde']), { value: headerOf('abcde', 4) });
});

t.test('client: an application that continues with a hash learns of a restore', async (t) => {
  const from = { from: 4, until: 4, previousHash: hashOf('abcd', 3) };
  t.match(await clientOf(['abcde']).blocks(from).next(), { value: { number: '4' } });
  for (const restored of ['ab', 'ab1234'])
    await t.rejects(clientOf([restored]).blocks(from).next(), { name: 'AbandonedBlockError' });
  await t.rejects(
    clientOf(['a'])
      .blocks({ ...from, from: 'oldest' })
      .next(),
    TypeError,
  );
});

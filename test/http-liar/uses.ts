/**
 * What users do with a network that orders, each with what `docs/security.md` promises of it: it succeeds, and its
 * result is true.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { keyFile } from '../../cli/network/home.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { verifyProof } from '../../proofs/proof.ts';
import { verifyReceipt } from '../../proofs/receipt.ts';
import { type LiarNetwork, liarId, witnessIds } from './network.ts';

/** Throws if a promise is broken. The liar lies only during `underLie`. */
export type Use = (
  network: LiarNetwork,
  underLie: <T>(work: () => Promise<T>) => Promise<T>,
) => Promise<void>;

const askCorrect = (network: LiarNetwork, words: string): Promise<string> =>
  network.succeed(words, witnessIds.map(network.urlOf));

/** Certificates, and with them the sizes of blocks, differ between correct orderers. */
const parseOutput = (output: string): unknown[] =>
  output
    .split('\n')
    .map((line) =>
      line.startsWith('{') ? { ...JSON.parse(line), certificate: 0, bytes: 0 } : line,
    );

/** In the words, `<id>` and `<block>` stand for a new transaction. */
const printsTheTruth =
  (template: string): Use =>
  async (network, underLie) => {
    const { id, number } = template.includes('<') ? await network.extend() : { id: '', number: 0 };
    const words = template.replace('<id>', id).replaceAll('<block>', `${number}`);
    const printed = await underLie(() => network.succeed(words));
    assert.deepEqual(parseOutput(printed), parseOutput(await askCorrect(network, words)));
  };

/** Reads the newest blocks, or all if there are few. */
const streamsTheChain =
  (method: 'blocks' | 'headers'): Use =>
  async (network, underLie) => {
    const until = (await network.extend()).number;
    const from = until > 40 ? until - 10 : 1;
    const read = async (client = network.createClient()): Promise<string> => {
      let text = '';
      for await (const { number, hash, time, kind } of client[method]({ from, until }))
        text += `${number} ${hash} ${time} ${kind}\n`;
      return text;
    };
    assert((await underLie(read)) === (await read(network.truth)), 'the stream has other blocks');
  };

export const uses: Readonly<Record<string, Use>> = {
  'get policy': printsTheTruth('get policy'),
  'network writers': printsTheTruth('network writers'),
  'client.blocks': streamsTheChain('blocks'),
  'client.headers': streamsTheChain('headers'),
  'get block': printsTheTruth('get block <block>'),
  'get header': printsTheTruth('get header <block>'),
  'get tx': printsTheTruth('get tx <id> --data'),
  'get transactions': printsTheTruth(
    'get transactions --from <block> --until <block> --decode base64',
  ),

  async tail(network, underLie) {
    const words = `tail --from ${(await network.extend()).number - 1}`;
    const printed = await underLie(() => network.succeed(words));
    const isTrue =
      printed.split('\n').length > 2 && (await askCorrect(network, words)).startsWith(printed);
    assert(isTrue, `it prints: ${printed}`);
  },

  async 'network writers remove'(network, underLie) {
    const key = network.path('writer.pem');
    const [fingerprint] = /\b[\da-f]{64}\b/.exec(
      await askCorrect(network, `network writers add ${key}`),
    )!;
    await underLie(() => network.succeed(`network writers remove ${key}`));
    assert(
      !(await askCorrect(network, 'network writers')).includes(fingerprint),
      'the writer stays',
    );
  },

  async 'get receipt'(network, underLie) {
    const { id, number } = await network.extend();
    const receipt = JSON.parse(await underLie(() => network.succeed(`get receipt ${id}`)));
    const verdict = verifyReceipt(nodeCrypto, receipt, network.genesis);
    assert(
      verdict.ok && receipt.id === id && Number(verdict.block) === number,
      'the receipt is false',
    );
  },

  async 'get proof'(network, underLie) {
    const { id } = await network.extend();
    const proof = await underLie(() => network.succeed(`get proof ${id}`));
    const verdict = verifyProof(nodeCrypto, proof, await network.truth.policy());
    assert(verdict.ok && verdict.id === id, 'the proof is false');
  },

  async 'verify chain'(network, underLie) {
    const { number } = await network.extend();
    const [hash] = /[\da-f]{64}/.exec(await underLie(() => network.succeed('verify chain')))!;
    const header = await network.truth.header(hash).catch(() => undefined);
    assert(Number(header?.number) >= number, 'it has verified an old or an abandoned chain');
  },

  async 'verify chain --since'(network, underLie) {
    const file = network.path('checkpoint');
    writeFileSync(file, await network.truth.checkpoint());
    await network.extend();
    await underLie(() => network.succeed(`verify chain --since ${file}`));
  },

  async status(network, underLie) {
    const rows = (await underLie(() => network.succeed('status'))).split('\n');
    for (const id of network.ids.filter((each) => each !== liarId)) {
      const row = rows.find((each) => each.startsWith(`${id} `));
      const isTrue = row?.endsWith('unreachable') === !network.supervisor.isRunning(id);
      assert(isTrue, `orderer ${id} is shown as: ${row}`);
    }
  },

  /** The liar can drop the transaction. It cannot have a valid one rejected, or name a false place. */
  async submit(network, underLie) {
    const [file, key] = [network.path('data'), keyFile(network.home, 'client')];
    writeFileSync(file, 'data');
    const { code, stdout, stderr } = await underLie(() =>
      network.run(`submit --json --channel main --key ${key} --file ${file}`),
    );
    assert(code === 0 || code === 5, `it exits with ${code}: ${stderr}`);
    if (code !== 0) return;
    const { id, block } = JSON.parse(stdout);
    // Readers ignore further members.
    const { number, index, hash, time } = block;
    assert.deepEqual({ number, index, hash, time }, (await network.truth.transaction(id)).block);
  },
};

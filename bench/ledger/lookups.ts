/**
 * `verbatim bench look-ups`: measures how long the ledger takes to find a transaction by ID or a
 * block by hash in a long chain, and to report that one does not exist. It needs no orderers.
 */
import { strict as assert } from 'node:assert';
import { randomBytes } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { diskFolder } from '../../base/io/disk.ts';
import { identifierHeader } from '../../ledger/certificate.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { empty } from '../../ledger/protobuf.ts';
import { createStore, openStore } from '../../ledger/store/disk-store.ts';
import { describeSummary, Histogram } from '../harness/histogram.ts';
import { formatCount, showProgress, type Text } from '../harness/report.ts';
import { integerOption, subcommand } from '../harness/subcommand.ts';
import { withHome } from '../harness/temporary-home.ts';
import { startClock, sum } from '../harness/usage.ts';
import { appendAll, generateBlocks } from './long-chain.ts';

/** Number of sequential look-ups of each kind. */
const lookupsPerKind = 10_000;

/** As large as those of a certified block. */
const randomSignatures = [1, 2, 3].map((consenter) => ({
  consenter,
  signature: randomBytes(64),
  identifierHeader: identifierHeader(consenter, randomBytes(24)),
}));

async function measure(folder: string, blocks: number) {
  const home = diskFolder(folder);
  const open = () => openStore({ home, crypto: nodeCrypto });
  await createStore(home);
  /** The hash of each block, followed by the ID of its transaction. */
  const keys = Buffer.alloc(64 * blocks);
  const shape = { channel: 'main', blocks: blocks - 1, perBlock: 1, envelopeBytes: 300 };
  const chain = generateBlocks({ number: -1, headerHash: empty }, shape, () => randomSignatures);
  const readFillClock = startClock();
  const newStore = await open();
  await appendAll(newStore, chain, ({ number, headerHash, envelopeIds }) => {
    keys.set(headerHash, 64 * number);
    keys.set(envelopeIds, 64 * number + 32);
  });
  await newStore.close();
  const fillSeconds = readFillClock().seconds;
  const readOpenClock = startClock();
  const store = await open();
  const openSeconds = readOpenClock().seconds;

  showProgress('Looking up …');
  const randomKeys = (): Buffer => keys.subarray(64 * Math.floor(Math.random() * blocks));
  const findTransaction = (key: Buffer) => store.transaction(key.subarray(32, 64));
  const findBlock = (key: Buffer) => store.numberOf(key.toString('hex', 0, 32));
  const latencyMs = {
    transaction: await measureLatency(findTransaction, randomKeys),
    absentTransaction: await measureLatency(findTransaction),
    block: await measureLatency(findBlock, randomKeys),
    absentBlock: await measureLatency(findBlock),
  };
  await store.close();
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const diskMiB = Math.round(sum(files.map((name) => statSync(join(folder, name)).size)) / 2 ** 20);
  return { blocks, fillSeconds, openSeconds, diskMiB, latencyMs };
}

/** Without `presentKeys`, it looks for random keys, of which none may be found. */
async function measureLatency(find: (key: Buffer) => Promise<unknown>, presentKeys?: () => Buffer) {
  const durations = new Histogram();
  for (let lookup = 0; lookup < lookupsPerKind; lookup++) {
    const key = presentKeys?.() ?? randomBytes(64);
    const result = await durations.time(() => find(key));
    assert.equal(result !== undefined, presentKeys !== undefined);
  }
  return durations.summary();
}

function describe({ blocks, latencyMs, ...report }: Awaited<ReturnType<typeof measure>>): Text {
  return {
    lines: [
      ['chain', `${formatCount(blocks)} blocks with one transaction each, ${report.diskMiB} MiB`],
      ['', `written in ${report.fillSeconds} s, reopened in ${report.openSeconds} s`],
      ['transaction', `by ID: ${describeSummary(latencyMs.transaction)}`],
      ['', `missing: ${describeSummary(latencyMs.absentTransaction)}`],
      ['block', `by hash: ${describeSummary(latencyMs.block)}`],
      ['', `missing: ${describeSummary(latencyMs.absentBlock)}`],
    ],
  };
}

export const lookupsCommand = subcommand(
  'look-ups',
  {
    description: 'measure how long the ledger takes to find a transaction or block in a long chain',
    examples: ['verbatim bench look-ups --blocks 1000000'],
    options: [
      integerOption(
        '--blocks <number>',
        'number of blocks, each with one transaction',
        1,
        1e8,
      ).default(1_000_000),
    ],
  },
  ({ blocks }) => withHome(({ path }) => measure(path, blocks)),
  describe,
);

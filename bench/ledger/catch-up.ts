/**
 * `verbatim bench catch-up`: measures how fast an orderer with an empty ledger fetches a long chain
 * from the others, compared with writing the same blocks from memory to the disk.
 */
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { diskFolder } from '../../base/io/disk.ts';
import { apiUrl, type Network } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { RemoteChain } from '../../client/transport/remote-chain.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { createStore, openStore } from '../../ledger/store/disk-store.ts';
import type { NewBlock } from '../../ledger/store-interface.ts';
import { withStarted } from '../harness/closing.ts';
import { formatCount, showProgress, type Text } from '../harness/report.ts';
import { waitUntil } from '../harness/servers.ts';
import { integerOption, sizeOption, subcommand } from '../harness/subcommand.ts';
import { startClock, sum } from '../harness/usage.ts';
import { timeDurableWrites } from '../rest/baseline.ts';
import { type BenchNetwork, clientOf, createBenchNetwork, ordererPids } from '../rest/network.ts';
import { appendAll, type ChainShape, sizeOfBlock, writeLongChain } from './long-chain.ts';

const sourceIds = [1, 2, 3];
/** This orderer starts with block 0 only. */
const joiningId = 4;
/** Bytes that a ledger writes at once. */
const writeBytes = 3 << 19;

async function measure({ network, start }: BenchNetwork, shape: ChainShape) {
  const { blocks } = shape;
  const sample = await writeLongChain(network, sourceIds, shape);
  const blockBytes = sizeOfBlock(sample.at(-1)!);
  showProgress('Writing the same blocks from memory …');
  const written = await writeToLedger(network, sample);
  const plainMiBPerSecond = writeToPlainFile(network, blockBytes * sample.length);
  showProgress(`Fetching ${formatCount(blocks)} blocks …`);
  await start(sourceIds);
  const supervisor = supervise(network);
  const readClock = startClock();
  await supervisor.launch([joiningId], { detached: false });
  const { fetchedPerSecond, fetch, give } = await measureFetch(network, blocks + 1);
  await supervisor.waitUntilReady([joiningId]);
  // Three of four orderers must sign a block, so the next one needs the joining orderer.
  supervisor.signal(sourceIds[0]!, 'SIGKILL');
  await clientOf(network, sourceIds[1]!).submitData(Buffer.from('here'), { timeoutSeconds: 60 });
  return {
    blocks,
    blockBytes,
    /** Blocks that the joining orderer fetched, verified and stored. */
    fetchedPerSecond,
    /** The same blocks, written from memory to a ledger. */
    writtenPerSecond: written.perSecond,
    /** Sequential writes to a plain file, with writes of the same size and durability. */
    plainMiBPerSecond,
    /** For each block: of the joining orderer, of all sources together, and for writing to a ledger. */
    cpuMicros: { fetch, give, write: written.cpuMicros },
    /** From the start of the joining orderer until a new block had its signature. */
    votedAfterSeconds: readClock().seconds,
  };
}

async function writeToLedger({ home }: Network, sample: readonly NewBlock[]) {
  const folder = diskFolder(join(home, 'written'));
  await createStore(folder);
  const store = await openStore({ home: folder, crypto: fastestCrypto });
  const readClock = startClock([process.pid]);
  await appendAll(store, sample);
  const { seconds, cpuMicros } = readClock();
  await store.close();
  return { perSecond: sample.length / seconds, cpuMicros: cpuMicros / sample.length };
}

/** Returns MiB per second. */
function writeToPlainFile({ home }: Network, bytes: number): number {
  const file = openSync(join(home, 'plain'), 'w', 0o600);
  const seconds = sum(timeDurableWrites(file, writeBytes, Math.ceil(bytes / writeBytes))) / 1000;
  closeSync(file);
  return bytes / 2 ** 20 / seconds;
}

/**
 * Measures from the first answer of the joining orderer until it has the last block. Requests cost
 * it time, so there are few.
 */
async function measureFetch(network: Network, height: number) {
  const chain = new RemoteChain(apiUrl(network, joiningId), network.channel);
  const pids = ordererPids(network);
  const startClocks = () => [startClock(pids.slice(0, -1)), startClock(pids.slice(-1))] as const;
  let [readSources, readJoining] = startClocks();
  let first = 0;
  await waitUntil(`Orderer ${joiningId} does not answer`, async () => {
    first = await chain.height(0).catch(() => 0);
    return ordererPids(network) && first > 0;
  });
  // A short chain may be complete at the first answer. Then the start of the orderer counts, too.
  if (first < height) [readSources, readJoining] = startClocks();
  else first = 1;
  let last = first;
  while (last < height) last = await chain.height(height - 1);
  const { seconds, cpuMicros } = readJoining();
  const blocks = last - first;
  const give = readSources().cpuMicros / blocks;
  return { fetchedPerSecond: blocks / seconds, fetch: cpuMicros / blocks, give };
}

function describe(report: Awaited<ReturnType<typeof measure>>): Text {
  const { blocks, blockBytes, fetchedPerSecond, writtenPerSecond, cpuMicros } = report;
  const formatRate = (perSecond: number): string =>
    `${formatCount(perSecond)} blocks/s, ${((perSecond * blockBytes) / 2 ** 20).toFixed(1)} MiB/s`;
  const percent = formatCount((100 * fetchedPerSecond) / writtenPerSecond);
  const plain = `${report.plainMiBPerSecond} MiB/s into a plain file`;
  const otherCpu = `${cpuMicros.give} to serve, ${cpuMicros.write} to write`;
  return {
    lines: [
      ['chain', `${formatCount(blocks)} blocks of ${formatCount(blockBytes)} bytes`],
      ['fetched', `${formatRate(fetchedPerSecond)}: ${percent} % of the rate of the disk`],
      ['disk', `${formatRate(writtenPerSecond)} into a ledger; ${plain}`],
      ['CPU', `${cpuMicros.fetch} µs per block to fetch and verify, ${otherCpu}`],
      ['joined', `signed its first block ${report.votedAfterSeconds} s after its start`],
    ],
  };
}

export const catchUpCommand = subcommand(
  'catch-up',
  {
    description:
      'measure how fast an orderer with an empty ledger fetches a long chain from the others',
    examples: ['verbatim bench catch-up --blocks 100000'],
    options: [
      integerOption('--blocks <number>', 'number of blocks in the chain', 1, 1e8).default(100_000),
      integerOption('--per-block <number>', 'envelopes per block', 1, 1e8).default(10),
      sizeOption().default(300),
    ],
  },
  ({ blocks, perBlock, size }) =>
    withStarted(createBenchNetwork({ writers: 'anyone', durability: 'sync' }), (created) =>
      measure(created, { blocks, perBlock, envelopeBytes: size }),
    ),
  describe,
);

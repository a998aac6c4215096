/**
 * `verbatim bench catch-up`: measures how fast an orderer with an empty ledger fetches a long chain
 * from the others, compared with writing the same blocks from memory to the disk.
 */

import { closeSync, fdatasyncSync, openSync, writeSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import { Client } from '../../api/client/client.ts';
import { RemoteChain } from '../../api/client/remote-chain.ts';
import { apiUrl, type Network } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { exampleHelp, integerParser, printJson } from '../../cli/terminal/output.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { diskFolder } from '../../ledger/io/disk.ts';
import { createStore, openStore } from '../../ledger/store/disk-store.ts';
import type { NewBlock } from '../../ledger/store/store.ts';
import { clearProgress, showProgress } from '../harness/progress.ts';
import { cpuMicros, describeMachine } from '../harness/usage.ts';
import { type BenchNetwork, createBenchNetwork, ordererPids } from '../rest/network.ts';
import { appendAll, sizeOfBlock, writeLongChain } from './long-chain.ts';

type CatchUpOptions = {
  readonly blocks: number;
  readonly perBlock: number;
  readonly size?: number;
  readonly json?: true;
};

type CatchUpReport = {
  readonly machine: string;
  /** Load average of the last minute before the start, caused by other processes. */
  readonly load: number;
  readonly blocks: number;
  readonly blockBytes: number;
  /** Blocks per second that the joining orderer fetched, verified and stored. */
  readonly fetchedPerSecond: number;
  /** Blocks per second when the same blocks are written from memory to a ledger. */
  readonly writtenPerSecond: number;
  /** Sequential writes to a plain file, with writes of the same size and durability. */
  readonly plainMiBPerSecond: number;
  /**
   * CPU µs per block: of the joining orderer, of all sources together, and for writing to a ledger.
   */
  readonly cpuMicros: { readonly fetch: number; readonly give: number; readonly write: number };
  /** Seconds from the start of the joining orderer until a new block had its signature. */
  readonly votedAfterSeconds: number;
};

const sourceIds = [1, 2, 3];
/** This orderer starts with block 0 only. */
const joiningId = 4;
/** Bytes that a ledger writes at once. */
const writeBytes = 3 << 19;

async function runCatchUp({ blocks, perBlock, size = 300, json }: CatchUpOptions): Promise<void> {
  const [loadAverage = 0] = loadavg();
  const benchNetwork = await createBenchNetwork({
    writers: 'anyone',
    durability: 'sync',
    keep: false,
  });
  const { network } = benchNetwork;
  try {
    const chainShape = { blocks, perBlock, envelopeBytes: size };
    const sample = await writeLongChain(network, sourceIds, chainShape);
    const blockBytes = sizeOfBlock(sample.at(-1)!);
    showProgress('Writing the same blocks from memory …');
    const written = await writeToLedger(network, sample);
    const plainMiBPerSecond = writeToPlainFile(network, blockBytes * sample.length);
    const { fetched, votedAfterSeconds } = await measureCatchUp(benchNetwork, blocks + 1);
    const report: CatchUpReport = {
      machine: describeMachine(),
      load: loadAverage,
      blocks,
      blockBytes,
      fetchedPerSecond: Math.round(fetched.perSecond),
      writtenPerSecond: Math.round(written.perSecond),
      plainMiBPerSecond: Math.round(plainMiBPerSecond),
      cpuMicros: {
        fetch: Math.round(fetched.joiningCpuMicros),
        give: Math.round(fetched.sourceCpuMicros),
        write: Math.round(written.cpuMicros),
      },
      votedAfterSeconds,
    };
    clearProgress();
    if (json) printJson(report);
    else console.log(formatReport(report));
  } finally {
    clearProgress();
    await benchNetwork.close();
  }
}

/** Writes the blocks to a new ledger. */
async function writeToLedger(
  { home }: Network,
  sample: readonly NewBlock[],
): Promise<{ readonly perSecond: number; readonly cpuMicros: number }> {
  const folder = diskFolder(join(home, 'written'));
  await createStore(folder);
  const store = await openStore({ home: folder, crypto: fastestCrypto });
  const [startMs, cpuBefore] = [performance.now(), process.cpuUsage()];
  await appendAll(store, sample);
  const { user, system } = process.cpuUsage(cpuBefore);
  const perSecond = (1000 * sample.length) / (performance.now() - startMs);
  await store.close();
  return { perSecond, cpuMicros: (user + system) / sample.length };
}

/** Writes as many bytes to a plain file. Returns MiB per second. */
function writeToPlainFile({ home }: Network, bytes: number): number {
  const file = openSync(join(home, 'plain'), 'w', 0o600);
  const chunk = Buffer.alloc(writeBytes, 'verbatim ');
  const startMs = performance.now();
  for (let offset = 0; offset < bytes; offset += chunk.length) {
    writeSync(file, chunk);
    fdatasyncSync(file);
  }
  const seconds = (performance.now() - startMs) / 1000;
  closeSync(file);
  return bytes / 2 ** 20 / seconds;
}

type FetchMeasurement = {
  readonly perSecond: number;
  /** CPU µs per block; `sourceCpuMicros` is the sum of all sources. */
  readonly joiningCpuMicros: number;
  readonly sourceCpuMicros: number;
};

/**
 * Starts the sources, then the joining orderer, and waits until it has all blocks and has signed a
 * new one.
 */
async function measureCatchUp(
  benchNetwork: BenchNetwork,
  height: number,
): Promise<{ readonly fetched: FetchMeasurement; readonly votedAfterSeconds: number }> {
  const { network } = benchNetwork;
  showProgress('Starting the orderers that have the chain …');
  await supervise(network).launch(sourceIds, { detached: false });
  await supervise(network).waitUntilReady(sourceIds);
  const startMs = performance.now();
  await supervise(network).launch(network.orderers, { detached: false });
  const fetched = await measureFetch(benchNetwork, height);
  await supervise(network).waitUntilReady([joiningId]);
  // Three of four orderers must sign a block, so the next one needs the joining orderer.
  supervise(network).signal(sourceIds[0]!, 'SIGKILL');
  const client = new Client({ orderers: [apiUrl(network, sourceIds[1]!)] });
  await client.submitData(new TextEncoder().encode('here'), { timeoutSeconds: 60 });
  return { fetched, votedAfterSeconds: Math.round((performance.now() - startMs) / 100) / 10 };
}

/**
 * Measures from the first answer of the joining orderer until it has the last block. Requests cost
 * it time, so there are few.
 */
async function measureFetch(benchNetwork: BenchNetwork, height: number): Promise<FetchMeasurement> {
  showProgress(`Fetching ${height.toLocaleString('en')} blocks …`);
  const chain = new RemoteChain(
    apiUrl(benchNetwork.network, joiningId),
    benchNetwork.network.channel,
  );
  const takeSample = async (knownHeight: number) => {
    const blocks = await chain.height(knownHeight);
    return { blocks, at: performance.now(), cpu: ordererPids(benchNetwork).map(cpuMicros) };
  };
  let first = await takeSample(0).catch(() => undefined);
  for (; first === undefined; first = await takeSample(0).catch(() => undefined)) await sleep(20);
  let last = first;
  while (last.blocks < height) last = await takeSample(height - 1);
  const blocks = last.blocks - first.blocks;
  const cpuMicrosPerBlock = last.cpu.map((micros, i) => (micros - first.cpu[i]!) / blocks);
  return {
    perSecond: (1000 * blocks) / (last.at - first.at),
    joiningCpuMicros: cpuMicrosPerBlock.at(-1)!,
    sourceCpuMicros: cpuMicrosPerBlock.slice(0, -1).reduce((a, b) => a + b),
  };
}

function formatReport(report: CatchUpReport): string {
  const { blocks, blockBytes, fetchedPerSecond, writtenPerSecond, cpuMicros } = report;
  const formatRate = (perSecond: number): string =>
    `${Math.round(perSecond).toLocaleString('en')} blocks/s, ${((perSecond * blockBytes) / 2 ** 20).toFixed(1)} MiB/s`;
  const percentOfDisk = Math.round((100 * fetchedPerSecond) / writtenPerSecond);
  return [
    `${blocks.toLocaleString('en')} blocks of ${blockBytes.toLocaleString('en')} bytes`,
    `fetched     ${formatRate(fetchedPerSecond)}: ${percentOfDisk} % of the rate of the disk`,
    `disk        ${formatRate(writtenPerSecond)} into a ledger; ${report.plainMiBPerSecond} MiB/s into a plain file`,
    `CPU         ${cpuMicros.fetch} µs per block to fetch and verify, ${cpuMicros.give} to serve, ${cpuMicros.write} to write`,
    `joined      signed its first block ${report.votedAfterSeconds} s after its start`,
    `machine     ${report.machine}, load average ${report.load} before the start`,
  ].join('\n');
}

const positiveInteger = integerParser(1, 100_000_000);

export const catchUpCommand = new Command('catch-up')
  .description(
    'measure how fast an orderer with an empty ledger fetches a long chain from the others',
  )
  .option('--blocks <number>', 'number of blocks in the chain', positiveInteger, 100_000)
  .option('--per-block <number>', 'envelopes per block', positiveInteger, 10)
  .option('--json', 'print JSON')
  .addHelpText('after', exampleHelp('verbatim bench catch-up --blocks 100000'))
  // The parent command `bench` also defines --json and --size, and parses them first.
  .action((_: CatchUpOptions, command: Command) => runCatchUp(command.optsWithGlobals()));

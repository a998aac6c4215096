/**
 * `verbatim bench look-ups`: measures how long the ledger takes to find a transaction by ID or a
 * block by hash in a long chain, and to report that one does not exist. It needs no orderers, only
 * a ledger.
 */
import { strict as assert } from 'node:assert';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { exampleHelp, integerParser, printJson } from '../../cli/terminal/output.ts';
import { encodeBlockPrefix, encodeBlockSuffix, hashData, headerHash } from '../../ledger/block.ts';
import { certificateMetadata, identifierHeader, metadataValue } from '../../ledger/certificate.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId, splitList } from '../../ledger/envelope.ts';
import { diskFolder } from '../../ledger/io/disk.ts';
import { empty, messageField } from '../../ledger/protobuf.ts';
import { createStore, openStore } from '../../ledger/store/disk-store.ts';
import type { NewBlock, Store } from '../../ledger/store/store.ts';
import { Histogram } from '../harness/histogram.ts';
import { clearProgress, showProgress } from '../harness/progress.ts';
import { describeMachine } from '../harness/usage.ts';
import { EnvelopeGenerator, transactionIdsOf } from '../rest/envelope-generator.ts';

type LookupOptions = { readonly blocks: number; readonly json?: true };
type Latency = { readonly p50: number; readonly p99: number; readonly max: number };
type LookupReport = {
  readonly machine: string;
  /** Number of blocks, each with one transaction. */
  readonly blocks: number;
  readonly fillSeconds: number;
  readonly openSeconds: number;
  readonly diskMiB: number;
  readonly latencyMs: Readonly<Record<string, Latency>>;
};

/** Number of sequential look-ups of each kind. */
const lookupsPerKind = 10_000;
/** Maximum number of bytes that wait for the disk, as in an orderer. */
const pendingBytesMax = 32 << 20;

async function runLookups({ blocks, json }: LookupOptions): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'verbatim-bench-'));
  try {
    const report = await measure(directory, blocks);
    clearProgress();
    if (json) printJson(report);
    else console.log(formatReport(report));
  } finally {
    clearProgress();
    rmSync(directory, { recursive: true });
  }
}

async function measure(directory: string, blocks: number): Promise<LookupReport> {
  const envelopes = new EnvelopeGenerator({
    channel: 'main',
    creator: randomBytes(124),
    size: 300,
    perList: 1,
  });
  const home = diskFolder(directory);
  await createStore(home);
  let startMs = performance.now();
  const elapsedSeconds = (): number => Math.round(performance.now() - startMs) / 1000;
  const hashes = await writeBlocks(
    await openStore({ home, crypto: nodeCrypto }),
    envelopes,
    blocks,
  );
  const fillSeconds = elapsedSeconds();
  startMs = performance.now();
  const store = await openStore({ home, crypto: nodeCrypto });
  const openSeconds = elapsedSeconds();

  const transactionLookup = (number: number) => () => {
    const [id] = transactionIdsOf(envelopes.certifiedLists([number]));
    return store.transaction(Buffer.from(id!, 'hex'));
  };
  const randomBlock = (): number => Math.floor(Math.random() * blocks);
  showProgress('Looking up …');
  const latencyMs = {
    transaction: await measureLatency(() => transactionLookup(randomBlock()), true),
    absentTransaction: await measureLatency(() => transactionLookup(blocks + randomBlock()), false),
    block: await measureLatency(() => {
      const offset = 32 * randomBlock();
      const hash = hashes.toString('hex', offset, offset + 32);
      return () => store.numberOf(hash);
    }, true),
    absentBlock: await measureLatency(() => {
      const hash = randomBytes(32).toString('hex');
      return () => store.numberOf(hash);
    }, false),
  };
  await store.close();
  const diskMiB = Math.round(folderBytes(directory) / 2 ** 20);
  return { machine: describeMachine(), blocks, fillSeconds, openSeconds, diskMiB, latencyMs };
}

/** Appends blocks and returns their concatenated hashes. */
async function writeBlocks(
  store: Store,
  envelopes: EnvelopeGenerator,
  blocks: number,
): Promise<Buffer> {
  const hashes = Buffer.alloc(32 * blocks);
  let onDurable = (): void => {};
  store.onDurable(() => onDurable());
  const list = envelopes.createList();
  let previousHash: Uint8Array = empty;
  for (let number = 0; number < blocks; number += 1) {
    envelopes.renewList(list);
    const block = createBlock(number, previousHash, splitList(list)![0]!);
    store.append(block);
    previousHash = block.headerHash;
    hashes.set(previousHash, 32 * number);
    while (store.waitingBytes > pendingBytesMax) {
      showProgress(`Writing block ${number.toLocaleString('en')} …`);
      await new Promise<void>((resolve) => {
        onDurable = resolve;
      });
    }
  }
  await store.close();
  return hashes;
}

/** Metadata with three random signatures, as large as those of a certified block. */
const certificateTail = encodeBlockSuffix(
  certificateMetadata(
    metadataValue(0, randomBytes(12)),
    [1, 2, 3].map((consenter) => ({
      consenter,
      signature: randomBytes(64),
      identifierHeader: identifierHeader(consenter, randomBytes(24)),
    })),
    0,
  ),
);

function createBlock(number: number, previousHash: Uint8Array, envelope: Uint8Array): NewBlock {
  const { sha256 } = nodeCrypto;
  const data = messageField(1, envelope);
  const header = { number, previousHash, dataHash: hashData(sha256, [envelope]) };
  return {
    number,
    headerHash: headerHash(sha256, header),
    parts: [encodeBlockPrefix(header, data.length), data, certificateTail],
    envelopeIds: computeEnvelopeId(sha256, envelope),
  };
}

/**
 * Measures look-ups that must all succeed, or all find nothing. `prepareLookup` runs before the
 * clock starts.
 */
async function measureLatency(
  prepareLookup: () => () => Promise<unknown>,
  isPresent: boolean,
): Promise<Latency> {
  const durations = new Histogram();
  for (let i = 0; i < lookupsPerKind; i += 1) {
    const lookup = prepareLookup();
    const startMs = performance.now();
    const result = await lookup();
    durations.record(performance.now() - startMs);
    assert.equal(result !== undefined, isPresent);
  }
  const [p50, p99, max] = [0.5, 0.99, 1].map((share) => durations.percentile(share));
  return { p50: p50!, p99: p99!, max: max! };
}

function folderBytes(directory: string): number {
  return readdirSync(directory, { recursive: true })
    .map((name) => statSync(join(directory, String(name))).size)
    .reduce((sum, size) => sum + size, 0);
}

function formatReport(report: LookupReport): string {
  const { blocks, fillSeconds, diskMiB, openSeconds, latencyMs } = report;
  const formatLatency = (name: string, description: string): string => {
    const { p50, p99, max } = latencyMs[name]!;
    return `${description.padEnd(22)}p50 ${p50} ms, p99 ${p99} ms, at most ${max} ms`;
  };
  return [
    `${blocks.toLocaleString('en')} blocks with one transaction each, ${diskMiB} MiB on disk`,
    `written in ${fillSeconds} s, reopened in ${openSeconds} s`,
    formatLatency('transaction', 'transaction by ID'),
    formatLatency('absentTransaction', 'missing transaction'),
    formatLatency('block', 'block by hash'),
    formatLatency('absentBlock', 'missing block'),
  ].join('\n');
}

export const lookupsCommand = new Command('look-ups')
  .description('measure how long the ledger takes to find a transaction or block in a long chain')
  .option(
    '--blocks <number>',
    'number of blocks, each with one transaction',
    integerParser(1, 100_000_000),
    1_000_000,
  )
  .option('--json', 'print JSON')
  .addHelpText('after', exampleHelp('verbatim bench look-ups --blocks 1000000'))
  // The parent command `bench` also defines --json, and parses it first.
  .action((_: LookupOptions, command: Command) => runLookups(command.optsWithGlobals()));

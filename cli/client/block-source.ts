/** Reads and verifies a chain, from a folder or from orderers, for `verbatim verify chain`. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type ReadBlock, verifyChainStart } from '../../client/light/chain-start.ts';
import { fetchStoredBlock, fetchStoredBlocks } from '../../client/stored-blocks.ts';
import { parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { auditNextBlock, type ChainHead, readGenesis } from '../../ledger/verify/audit.ts';
import { readStoredFile } from '../../orderer/files/stored-file.ts';
import { Failure } from '../terminal/failure.ts';
import { parseUrl, routeBases } from './connection.ts';
import { OrdererBlocks } from './orderer-blocks.ts';

/** The blocks from `oldest` up to `head` are valid. `next` is the number of the block to read. */
type Audit = {
  readonly genesis: Uint8Array;
  readonly onBlock: (bytes: Uint8Array, number: number) => void;
  head: ChainHead;
  oldest: number;
  next: number;
};

/**
 * `source`: a folder with one block per file, or an orderer's address. Default: the local network.
 * Calls `onBlock` with each valid block after block 0. Returns the errors as a string.
 */
export async function verifyChain(
  source: string | undefined,
  genesis: Uint8Array,
  onBlock: (bytes: Uint8Array, number: number) => void,
): Promise<{ readonly head: ChainHead; readonly oldest: number } | string> {
  const { head } = readGenesis(nodeCrypto, genesis);
  const audit: Audit = { genesis, onBlock, head, oldest: 0, next: 0 };
  return (await auditSource(audit, source)) ?? { head: audit.head, oldest: audit.oldest };
}

/** Advances the audit up to the first invalid block, and returns its error. */
function advance(audit: Audit, blocks: Iterable<Uint8Array>): string | undefined {
  for (const bytes of blocks) {
    if (audit.next > 0 || !equalBytes(bytes, audit.genesis)) {
      const audited = auditNextBlock(nodeCrypto, audit.head, bytes);
      if (typeof audited === 'string') return audited;
      audit.onBlock(bytes, audit.head.height);
      audit.head = audited.head;
    }
    audit.next = audit.head.height;
  }
  return undefined;
}

async function auditSource(audit: Audit, source: string | undefined): Promise<string | undefined> {
  if (source === undefined) return auditOrderers(audit, routeBases());
  const stats = statSync(source, { throwIfNoEntry: false });
  if (stats?.isDirectory()) return advance(audit, readFolder(source));
  if (stats)
    throw new Failure(
      'usage',
      `${source} is a file, not a folder. Use \`verbatim verify block\` for a single block.`,
    );
  return auditOrderers(audit, routeBases([parseUrl(source)]));
}

function* readFolder(folder: string): Generator<Uint8Array> {
  const files = readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name }) => {
      const block = parseBlock(readStoredFile(join(folder, name)));
      if (block) return { name, number: block.header.number };
      throw new Failure('unverified', `${join(folder, name)} is not a block.`);
    });
  files.sort((a, b) => a.number - b.number);
  for (const { name } of files) yield readStoredFile(join(folder, name));
}

/** Continues at the other orderers after a fault of one, and returns all faults at the end. */
async function auditOrderers(audit: Audit, urls: readonly string[]): Promise<string | undefined> {
  const orderers = await OrdererBlocks.open(urls);
  let provenTip = 0;
  for (;;) {
    const number = orderers.findNext(audit.next);
    if (number === undefined) break;
    if (number > audit.next) await skipPruned(audit, orderers, number);
    else await readBlocks(audit, orderers);
    // With a false height, an orderer could serve each new block of a growing chain without end.
    const tip = orderers.findDoubtfulTip(number) ?? 0;
    if (tip > Math.max(provenTip, audit.next) && (await verifyAhead(audit, orderers, tip)))
      provenTip = tip;
  }
  if (orderers.faults.length === 0) return undefined;
  return `${orderers.faults.join('; ')}; the chain is valid up to block ${audit.head.height - 1}`;
}

async function readBlocks(audit: Audit, orderers: OrdererBlocks): Promise<void> {
  const response = await orderers.request(audit.next, (orderer, signal) =>
    fetchStoredBlocks(orderer, audit.next, { countMax: 1000, signal }),
  );
  if (response === undefined) return;
  const error = advance(audit, response.value);
  if (error !== undefined) orderers.exclude(response.orderer, error);
}

async function skipPruned(audit: Audit, orderers: OrdererBlocks, oldest: number): Promise<void> {
  const head = await verifyAhead(audit, orderers, oldest);
  // The chain has reached `oldest`, so other orderers may have the missing blocks by now.
  if (head && !(await orderers.refresh(audit.next)))
    Object.assign(audit, { head, oldest, next: oldest });
}

/** Verifies a block that the audit has not reached. Returns the chain before it, if it is valid. */
async function verifyAhead(
  audit: Audit,
  orderers: OrdererBlocks,
  block: number,
): Promise<ChainHead | undefined> {
  const { config, height } = audit.head;
  const response = await orderers.request(block, (orderer, signal) => {
    const read: ReadBlock = (number) => fetchStoredBlock(orderer, number, signal);
    return verifyChainStart({ crypto: nodeCrypto, config }, height, block, read);
  });
  if (typeof response?.value !== 'string') return response?.value.head;
  orderers.exclude(response.orderer, response.value);
  return undefined;
}

export const verificationFailure = (why: string): Failure =>
  new Failure('unverified', `Verification failed: ${why}.`);

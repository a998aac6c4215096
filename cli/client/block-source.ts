/** Reads and verifies a chain, from a folder or from orderers, for `verbatim verify chain`. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '../../api/client/client.ts';
import { parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { auditNextBlock, type ChainHead, readGenesis } from '../../ledger/verify/audit.ts';
import { type ReadBlock, verifyChainStart } from '../../orderer/epoch/chain-start.ts';
import { readStoredFile } from '../../orderer/files/stored-file.ts';
import { Failure } from '../terminal/failure.ts';
import { createClient, parseUrl } from './connection.ts';

/** The stored blocks from `oldest` on. `start`: the verified chain before them, if it was pruned. */
type StoredChain = { readonly blocks: AsyncIterable<Uint8Array>; readonly start?: ChainHead };

/**
 * `source`: a folder with one block per file, or an orderer's address. Default: the local network.
 * Calls `onBlock` with each valid block after block 0. Returns the first error as a string.
 */
export async function verifyChain(
  source: string | undefined,
  genesis: Uint8Array,
  onBlock: (bytes: Uint8Array, number: number) => void,
): Promise<{ readonly head: ChainHead; readonly oldest: number } | string> {
  let { head } = readGenesis(nodeCrypto, genesis);
  const { blocks, start } = await openChain(source, head);
  head = start ?? head;
  let count = 0;
  for await (const bytes of blocks) {
    if (count++ === 0 && equalBytes(bytes, genesis)) continue;
    const audited = auditNextBlock(nodeCrypto, head, bytes);
    if (typeof audited === 'string') return audited;
    onBlock(bytes, head.height);
    head = audited.head;
  }
  return { head, oldest: start?.height ?? 0 };
}

async function openChain(source: string | undefined, genesis: ChainHead): Promise<StoredChain> {
  if (source === undefined) return openOrderers(createClient(), genesis);
  const stats = statSync(source, { throwIfNoEntry: false });
  if (stats?.isDirectory()) return { blocks: readFolder(source) };
  if (stats)
    throw new Failure(
      'usage',
      `${source} is a file, not a folder. Use \`verbatim verify block\` for a single block.`,
    );
  return openOrderers(createClient([parseUrl(source)]), genesis);
}

async function* readFolder(folder: string): AsyncGenerator<Uint8Array> {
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

async function openOrderers(client: Client, genesis: ChainHead): Promise<StoredChain> {
  const chain = await client.chain();
  const oldest = Number(chain.oldest);
  const blocks = readOrderers(client, oldest, Number(chain.height));
  if (!(oldest > 0)) return { blocks };
  return { blocks, start: await verifyStart(genesis.config, oldest, (n) => client.blockBytes(n)) };
}

async function* readOrderers(client: Client, oldest: number, height: number) {
  for (let number = oldest; number < height; ) {
    const blocks = await client.storedBlocks(number);
    yield* blocks.slice(0, height - number);
    number += blocks.length;
  }
}

/** Verifies block `number` by the config blocks before it. Returns the chain before that block. */
export async function verifyStart(
  config: ChainHead['config'],
  number: number,
  read: ReadBlock,
): Promise<ChainHead> {
  const start = await verifyChainStart({ crypto: nodeCrypto, config }, 1, number, read);
  if (typeof start !== 'string') return start.head;
  throw verificationFailure(start);
}

export const verificationFailure = (why: string): Failure =>
  new Failure('unverified', `Verification failed: ${why}.`);

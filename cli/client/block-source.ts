/**
 * Reads the blocks of a chain in order, from a folder or from orderers, for `verbatim verify
 * chain`.
 */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '../../api/client/client.ts';
import { parseBlock } from '../../ledger/block.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Auditor } from '../../ledger/verify/audit.ts';
import { type VerifiedChainStart, verifyChainStart } from '../../ledger/verify/chain-start.ts';
import { readStoredFile } from '../../orderer/files/stored-file.ts';
import { Failure } from '../terminal/failure.ts';
import { createClient, parseUrl } from './connection.ts';

/**
 * `source`: a folder with one block per file, or an orderer's address. Default: the local network.
 * If the orderers have pruned the first blocks, `auditor` is moved to the oldest one.
 */
export function readChain(source: string | undefined, auditor: Auditor): AsyncIterable<Uint8Array> {
  if (source === undefined) return readOrderers(createClient(), auditor);
  const stats = statSync(source, { throwIfNoEntry: false });
  if (stats?.isDirectory()) return readFolder(source);
  if (stats)
    throw new Failure(
      'usage',
      `${source} is a file, not a folder. Use \`verbatim verify block\` for a single block.`,
    );
  return readOrderers(createClient([parseUrl(source)]), auditor);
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

async function* readOrderers(client: Client, auditor: Auditor): AsyncGenerator<Uint8Array> {
  const chain = await client.chain();
  const [oldest, height] = [Number(chain.oldest), Number(chain.height)];
  if (oldest > 0) {
    const start = await verifyStart(auditor.config, oldest, (number) => client.blockBytes(number));
    const config = start.configs.at(-1) ?? auditor.config;
    auditor.skipTo({ height: oldest, tip: start.previousHash, config });
  }
  for (let number = oldest; number < height; ) {
    const blocks = await client.storedBlocks(number);
    yield* blocks.slice(0, height - number);
    number += blocks.length;
  }
}

/** Verifies block `number` by the config blocks before it. `config`: that of the trusted block 0. */
export async function verifyStart(
  config: ChannelConfig,
  number: number,
  fetchBlock: (number: number) => Promise<Uint8Array>,
): Promise<VerifiedChainStart> {
  const verification = verifyChainStart({ crypto: nodeCrypto, config }, 1, number);
  let step = verification.next();
  while (!step.done) step = verification.next(await fetchBlock(step.value));
  if (typeof step.value !== 'string') return step.value;
  throw new Failure('unverified', `Verification failed: ${step.value}.`);
}

/**
 * Remembers the restart block that the administrator has signed for a channel, until all orderers have it. A liar may
 * have got it from an interrupted command, so the next command must not put another block in its place.
 */
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { parseBlockHeader } from '../../ledger/block.ts';
import { toHex } from '../../ledger/text.ts';
import { writeDurably } from '../machine/durable-files.ts';

export class SignedRestart {
  readonly #home: string;
  readonly #file: string;

  /** `channel`: undefined for the first one. */
  constructor(home: string, channel: string | undefined) {
    this.#home = home;
    this.#file = join(home, `signed-restart${channel === undefined ? '' : `.${channel}`}.block`);
  }

  /** The block, if it follows the one with this hash. */
  find(tip: string): Uint8Array | undefined {
    if (!existsSync(this.#file)) return undefined;
    const block = readFileSync(this.#file);
    const header = parseBlockHeader(block);
    return header !== undefined && toHex(header.previousHash) === tip ? block : undefined;
  }

  async remember(block: Uint8Array): Promise<void> {
    await mkdir(this.#home, { recursive: true, mode: 0o700 });
    await writeDurably(this.#file, block);
  }

  async forget(): Promise<void> {
    await rm(this.#file, { force: true });
  }
}

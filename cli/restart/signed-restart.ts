/**
 * Remembers the restart block that the administrator has signed for a channel, until all orderers have it. A liar may
 * have got it from an interrupted command, so the next command must not put another block in its place.
 */
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { withEnding } from '../../base/io/durable-write.ts';
import { toHex } from '../../base/text.ts';
import { configsUpTo, type VerifiedConfig } from '../../client/light/configs.ts';
import { type Block, hashData, headerHash, parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { SignedRecord } from '../../orderer/restart/operator/survey-types.ts';
import { genesisHashOf } from '../client/anchors.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { networkHome } from '../network/home.ts';

export class SignedRestart implements SignedRecord {
  readonly file: string;

  /** `channel`: undefined for the first one. */
  constructor(home: string, channel: string | undefined) {
    const name = channel === undefined ? 'signed-restart' : `signed-restart.${channel}`;
    this.file = withEnding(join(home, name), '.block');
  }

  find(tip: string): Uint8Array | undefined {
    const bytes = this.read();
    return bytes && toHex(parseBlock(bytes)!.header.previousHash) === tip ? bytes : undefined;
  }

  /** Throws a Failure if the file is damaged. */
  read(): Uint8Array | undefined {
    if (!existsSync(this.file)) return undefined;
    const bytes = readFileSync(this.file);
    const block = parseBlock(bytes);
    if (block !== undefined && isIntact(block)) return bytes;
    throw new Failure(
      'failed',
      `${this.file} is damaged, and nothing was changed. It held a restart block that an interrupted command had signed. Without the file, this command signs another one, and a faulty orderer that got the first could serve a second chain. Remove the file only if you accept that.`,
    );
  }

  async remember(block: Uint8Array): Promise<void> {
    await mkdir(dirname(this.file), { recursive: true, mode: 0o700 });
    await writeDurably(this.file, block);
  }

  /** For a command that was interrupted after the orderers had stored the block. `config`: the one in force. */
  async forgetIfIn(config: VerifiedConfig): Promise<void> {
    const bytes = this.read();
    const signed = bytes && headerHash(nodeCrypto.sha256, parseBlock(bytes)!.header);
    if (signed && configsUpTo(config).some(({ hash }) => equalBytes(hash, signed)))
      await this.forget();
  }

  async forget(): Promise<void> {
    await rm(this.file, { force: true });
  }
}

/** The record of a consortium's member, or of its orderer. A channel that was removed may have had the same name. */
export const restartRecordOf = (signer: 'member' | 'orderer') => (config: VerifiedConfig) =>
  new SignedRestart(networkHome(), `${signer}.${genesisHashOf(config).slice(0, 16)}`);

/** The header has the hash of the envelope, and the envelope repeats the hash of the previous block. */
function isIntact({ header, data }: Block): boolean {
  const isDataIntact = equalBytes(header.dataHash, hashData(nodeCrypto.sha256, data));
  return isDataIntact && Buffer.concat(data).includes(Buffer.from(header.previousHash));
}

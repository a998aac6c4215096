/**
 * Stores evidence against other orderers in the file `evidence`, one JSON object per line. It stays
 * small: one item is kept for each orderer, kind and config.
 */

import pLimit from 'p-limit';
import { attempt } from '../../base/attempt.ts';
import {
  type DiskFile,
  type Folder,
  ignoreUnreadable,
  readUnlessDamaged,
} from '../../base/io/disk.ts';
import { fromBase64 } from '../../base/text.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { equalBytes, fromUtf8, toUtf8 } from '../../ledger/protobuf.ts';
import { counterKeyOf, type Evidence, parseStatement } from '../../ledger/verify/evidence.ts';

export const evidenceFileName = 'evidence';

export class EvidenceFile {
  /** True if the file could not be read. It was moved to `evidence.aside`. */
  readonly isReplaced: boolean;
  readonly #home: Folder;
  #file: DiskFile;
  readonly #onFatal: (error: Error) => void;
  /** Durable evidence. */
  #list: Evidence[];
  /** Evidence that is being written. */
  readonly #waiting = new Set<Evidence>();
  #end: number;
  readonly #inTurn = pLimit(1);

  private constructor(
    home: Folder,
    file: DiskFile,
    bytes: Uint8Array,
    isReplaced: boolean,
    onFatal: (error: Error) => void,
  ) {
    this.isReplaced = isReplaced;
    this.#home = home;
    this.#file = file;
    this.#onFatal = onFatal;
    this.#list = fromUtf8(bytes).split('\n').flatMap(parse);
    this.#end = bytes.length;
  }

  /** `onFatal` is called if evidence cannot be written. */
  static async open(home: Folder, onFatal: (error: Error) => void): Promise<EvidenceFile> {
    const exists = (await home.list()).includes(evidenceFileName);
    const opened = exists && (await readUnlessDamaged(home, () => readExisting(home)));
    if (opened) return new EvidenceFile(home, opened.file, opened.bytes, false, onFatal);
    if (exists) await home.rename(evidenceFileName, `${evidenceFileName}.aside`);
    const file = await home.open(evidenceFileName, 'wx+');
    await home.sync();
    return new EvidenceFile(home, file, new Uint8Array(0), exists, onFatal);
  }

  get list(): readonly Evidence[] {
    return this.#list;
  }

  /** Writes the evidence. It is in `list` as soon as it is durable. */
  add(evidence: Evidence): void {
    const { consenter, kind, members } = evidence;
    const isKnown = [...this.#list, ...this.#waiting].some(
      (other) =>
        other.consenter === consenter &&
        other.kind === kind &&
        other.members.configBlock === members.configBlock,
    );
    if (isKnown) return;
    this.#waiting.add(evidence);
    this.#inTurn(() => this.#write(evidence)).catch((error) =>
      this.#onFatal(new Error('cannot write evidence', { cause: error })),
    );
  }

  async #write(evidence: Evidence): Promise<void> {
    const line = encode([evidence]);
    await this.#file.write(this.#end, line);
    await this.#file.sync();
    this.#end += line.length;
    this.#list.push(evidence);
    this.#waiting.delete(evidence);
  }

  /**
   * Returns why the file is damaged, after it was written again. Evidence that was damaged before the file was
   * opened is lost, because no other orderer need have it. So the old file is kept as `evidence.aside`.
   */
  check(isValid: (evidence: Evidence) => boolean): Promise<string | undefined> {
    return this.#inTurn(async () => {
      const found = await readExisting(this.#home).catch(ignoreUnreadable);
      await found?.file.close();
      const valid = this.#list.filter((evidence) => attempt(() => isValid(evidence)));
      const bytes = encode(valid);
      if (found !== undefined && equalBytes(found.bytes, bytes)) return undefined;
      const isLost = bytes.length < this.#end;
      await this.#replace(bytes, isLost && found !== undefined);
      this.#list = valid;
      return isLost
        ? `an item is damaged, and is given up: the old file is ${evidenceFileName}.aside`
        : 'it is missing or damaged';
    });
  }

  async #replace(bytes: Uint8Array, keepsOld: boolean): Promise<void> {
    const [home, unfinished] = [this.#home, `${evidenceFileName}.new`];
    const replacement = await home.open(unfinished, 'w+');
    // After a failure the new file is closed, and otherwise the old one.
    let unused = replacement;
    try {
      if (bytes.length > 0) await replacement.write(0, bytes);
      await replacement.sync();
      if (keepsOld) await home.rename(evidenceFileName, `${evidenceFileName}.aside`);
      await home.rename(unfinished, evidenceFileName);
      unused = this.#file;
      this.#file = replacement;
      this.#end = bytes.length;
      await home.sync();
    } finally {
      await unused.close();
    }
  }

  async close(): Promise<void> {
    await this.#inTurn(() => {});
    await this.#file.close();
  }
}

async function readExisting(home: Folder): Promise<{ file: DiskFile; bytes: Uint8Array }> {
  const file = await home.open(evidenceFileName, 'r+');
  return { file, bytes: await file.read(0, new Uint8Array(await file.size())) };
}

/** Ignores an incomplete or damaged line. */
function parse(line: string): Evidence[] {
  const evidence = attempt((): Evidence | null => JSON.parse(line));
  return evidence?.members === undefined ? [] : [evidence];
}

const encode = (list: readonly Evidence[]): Uint8Array =>
  toUtf8(list.map((evidence) => `\n${JSON.stringify(evidence)}`).join(''));

/** The file has no checksums, but the accused has signed each statement. Throws if the item is malformed. */
export function hasValidSignatures(
  crypto: Crypto,
  config: ChannelConfig,
  evidence: Evidence,
): boolean {
  const signer = config.consenters.find(({ id }) => id === evidence.consenter)!;
  const key = evidence.kind === 'report' ? counterKeyOf(crypto, signer) : signer.key;
  return evidence.statements.every(({ signed, signature }) => {
    const bytes = fromBase64(signed)!;
    return (
      parseStatement(bytes)?.kind === evidence.kind && key?.verify(bytes, fromBase64(signature)!)
    );
  });
}

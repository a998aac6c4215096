/**
 * Stores evidence against other orderers in the file `evidence`, one JSON object per line. It stays
 * small: one item is kept for each orderer, kind and config.
 */

import { attempt } from '../../base/attempt.ts';
import { type DiskFile, type Folder, readUnlessDamaged } from '../../base/io/disk.ts';
import { fromUtf8, toUtf8 } from '../../ledger/protobuf.ts';
import type { Evidence } from '../../ledger/verify/evidence.ts';

const fileName = 'evidence';

export class EvidenceFile {
  /** True if the file could not be read. It was moved to `evidence.aside`. */
  readonly isReplaced: boolean;
  readonly #file: DiskFile;
  readonly #onFatal: (error: Error) => void;
  /** Durable evidence. */
  readonly #list: Evidence[];
  /** Evidence that is being written. */
  readonly #waiting = new Set<Evidence>();
  #end: number;
  #writing: Promise<void> = Promise.resolve();

  private constructor(
    file: DiskFile,
    bytes: Uint8Array,
    isReplaced: boolean,
    onFatal: (error: Error) => void,
  ) {
    this.isReplaced = isReplaced;
    this.#file = file;
    this.#onFatal = onFatal;
    this.#list = fromUtf8(bytes).split('\n').flatMap(parse);
    this.#end = bytes.length;
  }

  /** `onFatal` is called if evidence cannot be written. */
  static async open(home: Folder, onFatal: (error: Error) => void): Promise<EvidenceFile> {
    const exists = (await home.list()).includes(fileName);
    const opened = exists && (await readUnlessDamaged(home, () => readExisting(home)));
    if (opened) return new EvidenceFile(opened.file, opened.bytes, false, onFatal);
    if (exists) await home.rename(fileName, `${fileName}.aside`);
    const file = await home.open(fileName, 'wx+');
    await home.sync();
    return new EvidenceFile(file, new Uint8Array(0), exists, onFatal);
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
    this.#writing = this.#writing
      .then(() => this.#write(evidence))
      .catch((error) => this.#onFatal(new Error('cannot write evidence', { cause: error })));
  }

  async #write(evidence: Evidence): Promise<void> {
    const line = toUtf8(`\n${JSON.stringify(evidence)}`);
    await this.#file.write(this.#end, line);
    await this.#file.sync();
    this.#end += line.length;
    this.#list.push(evidence);
    this.#waiting.delete(evidence);
  }

  async close(): Promise<void> {
    await this.#writing;
    await this.#file.close();
  }
}

async function readExisting(home: Folder): Promise<{ file: DiskFile; bytes: Uint8Array }> {
  const file = await home.open(fileName, 'r+');
  return { file, bytes: await file.read(0, new Uint8Array(await file.size())) };
}

/** Ignores an incomplete or damaged line. */
function parse(line: string): Evidence[] {
  const evidence = attempt((): Evidence | null => JSON.parse(line));
  return evidence?.members === undefined ? [] : [evidence];
}

/**
 * The file of a backup (stored format 7). It is written and read as a stream, and holds the blocks as
 * clients get them, so that it does not depend on the files of the ledger.
 *
 *     "VBK1" · contents · file … · block … · end
 *     each of these: kind u8 · length u32, little-endian · bytes
 *
 *     1 contents   `Contents` as JSON
 *     2 file       the bytes of the next file in `contents.files`
 *     3 block      common.Block: channel by channel, ascending, beginning with block 0
 *     4 end        SHA-256 of all bytes before these 32
 *     5 summary    before the blocks of a channel that has `summaryBytes`: a piece of its summary (stored format 18)
 */
import { createHash } from 'node:crypto';
import { Failure } from '../../base/failure.ts';
import type { CertifiedBlock } from '../../ledger/verify/audit.ts';

export type ChannelEntry = {
  readonly name: string;
  /** Header hash of block 0, in hex. */
  readonly genesis: string;
  /** All blocks from this one on are in the backup. */
  readonly oldest: number;
  readonly height: number;
  /**
   * In base64: the start of the Merkle tree (stored format 17), if the log begins with a block that is pruned.
   * Otherwise the tree is built again from the blocks.
   */
  readonly logStart?: string;
  /** The length of the summary that stands for its pruned blocks, if it has one. */
  readonly summaryBytes?: number;
};

export type FileEntry = {
  /**
   * The folder that `path` begins in: the orderer's, the one above it, or that of a local network. For Fabric,
   * `parent` is the folder above those of the channels, `FileLedger.Location`.
   */
  readonly base: 'orderer' | 'parent' | 'network';
  readonly path: string;
};

export type SavedFile = FileEntry & { readonly bytes: Uint8Array };

export type Contents = {
  readonly kind: 'rest' | 'fabric';
  /** The name of the orderer's folder. */
  readonly orderer: string;
  /** ISO 8601 */
  readonly time: string;
  /** Of a Fabric orderer: `FileLedger.Location`, from the orderer's folder if it is inside. */
  readonly ledgerFolder: string;
  readonly files: readonly FileEntry[];
  /** True if private keys and tokens were left out. */
  readonly withoutKeys?: true;
  /** Of a REST orderer, its first channel comes first. Versions before format 10 read no further ones. */
  readonly channels: readonly ChannelEntry[];
};

/** The only folders in the base `parent`. A server that has made a card has them. */
export const serverFolders = ['anchors', 'channels', 'client', 'tls'];

export const magic = Buffer.from('VBK1');
const recordKinds = { contents: 1, file: 2, block: 3, end: 4, summary: 5 } as const;
type RecordKind = keyof typeof recordKinds;

/** A block has up to 100 MiB, which is Fabric's limit for a message. */
const recordBytesMax = 128 << 20;
const recordHeadBytes = 5;
const chunkBytes = 1 << 20;

export type Output = (bytes: Uint8Array) => Promise<void>;

/** Something that a backup does not restore, as sentences. */
export type Gap = {
  readonly text: string;
  /** False if the missing thing may never have existed. */
  readonly isCertain: boolean;
};

/** Finds out whether a backup lacks something that a restore needs. It gets each verified block from the oldest on. */
export type ContentCheck = { add(block: CertifiedBlock): void; findGaps(): Gap[] };

export class ArchiveWriter {
  readonly #write: Output;
  readonly #hash = createHash('sha256').update(magic);
  #parts: Uint8Array[] = [magic];
  #waitingBytes = 0;
  /** Length of all records so far. */
  bytes = magic.length;

  constructor(write: Output) {
    this.#write = write;
  }

  async add(kind: Exclude<RecordKind, 'end'>, bytes: Uint8Array): Promise<void> {
    this.#addHead(kind, bytes.length);
    this.#hash.update(bytes);
    this.#parts.push(bytes);
    if (this.#waitingBytes >= chunkBytes) await this.#flush();
  }

  async finish(): Promise<void> {
    this.#addHead('end', 32);
    this.#parts.push(this.#hash.digest());
    await this.#flush();
  }

  #addHead(kind: RecordKind, length: number): void {
    const head = Buffer.alloc(recordHeadBytes, recordKinds[kind]);
    head.writeUInt32LE(length, 1);
    this.#hash.update(head);
    this.#parts.push(head);
    this.#waitingBytes += recordHeadBytes + length;
    this.bytes += recordHeadBytes + length;
  }

  #flush(): Promise<void> {
    const chunk = Buffer.concat(this.#parts);
    [this.#parts, this.#waitingBytes] = [[], 0];
    return this.#write(chunk);
  }
}

/** Each method throws a Failure if the bytes are not as they were written. */
export class ArchiveReader {
  readonly #name: string;
  readonly #chunks: AsyncIterator<Buffer>;
  readonly #hash = createHash('sha256');
  #rest: Buffer = Buffer.alloc(0);

  /** `name`: of the file, for errors. */
  constructor(name: string, input: AsyncIterable<Buffer>) {
    this.#name = name;
    this.#chunks = input[Symbol.asyncIterator]();
  }

  async readContents(): Promise<Contents> {
    const start = await this.#take(magic.length);
    if (!start.equals(magic)) {
      const isLater = start.toString('latin1').startsWith('VBK');
      const what = isLater
        ? 'was written by a later version'
        : 'is not a file of `verbatim server backup`';
      throw new Failure('configuration', `${this.#name} ${what}.`);
    }
    const contents = parseContents((await this.read('contents')).toString());
    if (contents === undefined) throw this.damage('its table of contents is invalid');
    return contents;
  }

  /** The next record, which must be of this kind. */
  async read(kind: RecordKind): Promise<Buffer> {
    const length = await this.#readHead(kind);
    const bytes = await this.#take(length);
    if (bytes.length < length) throw this.damage('it ends too early');
    return bytes;
  }

  async finish(): Promise<void> {
    const length = await this.#readHead('end');
    const expected = this.#hash.copy().digest();
    if (!expected.equals(await this.#take(length))) throw this.damage('its checksum is wrong');
    if ((await this.#take(1)).length > 0) throw this.damage('other bytes follow its end');
  }

  damage(why: string): Failure {
    return new Failure('unverified', `${this.#name} is damaged: ${why}.`);
  }

  async #readHead(kind: RecordKind): Promise<number> {
    const head = await this.#take(recordHeadBytes);
    if (head.length < recordHeadBytes) throw this.damage('it ends too early');
    const length = head.readUInt32LE(1);
    if (head[0] === recordKinds[kind] && length <= recordBytesMax) return length;
    throw this.damage(`a record of the kind "${kind}" is missing`);
  }

  /** Fewer bytes at the end of the input. Memory is taken only for bytes that have arrived. */
  async #take(length: number): Promise<Buffer> {
    const parts: Buffer[] = [];
    for (let missing = length; missing > 0;) {
      if (this.#rest.length === 0) {
        const next = await this.#chunks.next();
        if (next.done) break;
        this.#rest = next.value;
      }
      const part = this.#rest.subarray(0, missing);
      this.#rest = this.#rest.subarray(part.length);
      this.#hash.update(part);
      parts.push(part);
      missing -= part.length;
    }
    return Buffer.concat(parts);
  }
}

/** A path that cannot leave the folder in which it begins. */
const isInnerPath = (path: unknown): path is string =>
  typeof path === 'string' &&
  !path.includes('\0') &&
  path.split('/').every((name) => !['', '.', '..'].includes(name));
const isName = (name: unknown): boolean => isInnerPath(name) && !name.includes('/');

function parseContents(text: string): Contents | undefined {
  try {
    const contents: Contents = JSON.parse(text);
    const { kind, orderer, time, ledgerFolder, files, channels } = contents;
    const isValid =
      (kind === 'fabric' || (kind === 'rest' && channels.length > 0)) &&
      isName(orderer) &&
      new Date(time).toISOString() === time &&
      typeof ledgerFolder === 'string' &&
      files.every(
        ({ base, path }) =>
          isInnerPath(path) &&
          (base !== 'parent' || isName(path) || serverFolders.includes(path.split('/')[0]!)) &&
          ['orderer', 'parent', 'network'].includes(base),
      ) &&
      new Set(channels.map(({ name }) => name)).size === channels.length &&
      channels.every(
        ({ name, genesis, oldest, height, logStart = '', summaryBytes = 0 }) =>
          isName(name) &&
          typeof logStart === 'string' &&
          /^[0-9a-f]{64}$/.test(genesis) &&
          [oldest, height, summaryBytes].every(Number.isSafeInteger) &&
          oldest >= 0 &&
          oldest < height,
      );
    return isValid ? contents : undefined;
  } catch {
    return undefined; // Not JSON, or a member has another type.
  }
}

/**
 * Verifies the configs that a source shows, each under the one before it. That proves that a config was once
 * signed. Whether the orderers still have it is another question, which `witnesses.ts` answers.
 */
import { toHex } from '../../base/text.ts';
import { headerHash, parseRawDataBlock } from '../../ledger/block.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import { extendHistory } from '../../ledger/claim.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { empty } from '../../ledger/protobuf.ts';
import {
  configsUpTo,
  findAbandonable,
  findConfigRow,
  hasFormerKey,
  isForgeable,
  isShutOut,
  readAnchor,
  type VerifiedConfig,
  verifyConfig,
} from '../../ledger/verify/anchor.ts';
import { auditBlock } from '../../ledger/verify/audit.ts';
import { rejectBlock } from '../../ledger/verify/block-rejection.ts';
import type { Reason } from '../../ledger/verify/rejection.ts';
import type { Restarted } from '../../ledger/verify/restarts.ts';
import { type Source, VerificationError } from './source.ts';

export { configsUpTo, type VerifiedConfig };

export type ConfigSource = Pick<Source, 'blocks' | 'configs' | 'lastConfigAt'>;

/** The root of trust that a block 0 or an anchor gives. Throws an Error if the file is neither. */
export const rootOf = (crypto: Crypto, file: Uint8Array): VerifiedConfig =>
  readAnchor(crypto, file).config;

/** The config under which this block is signed, in the chain that has `newest`. */
export function configAt(newest: VerifiedConfig, block: number): VerifiedConfig {
  let config = newest;
  while (config.block >= block && config.previous) config = config.previous;
  return config;
}

/** True if the chain with `later` has `earlier`, too. They may be the same. */
export const descendsFrom = (later: VerifiedConfig, earlier: VerifiedConfig): boolean =>
  configAt(later, earlier.block + 1).history === earlier.history;

/**
 * The config under which a block is signed, and the one that ends its epoch. `configs`: a result of `configsUpTo`.
 * `needsWitnesses`: another block with this number may have valid signatures, too.
 * `needsProof`: the anchor says so, and then signatures never suffice.
 */
export function findEpoch(configs: readonly VerifiedConfig[], block: number) {
  const row = findConfigRow(configs, block);
  const [config, next] = [configs[row]!, configs[row + 1]];
  const isBeforeRestart = block >= findAbandonable(configs, row);
  const isConfig = block === config.block || block === next?.block;
  const needsWitnesses = !isConfig && (isBeforeRestart || isForgeable(config, configs.at(-1)!));
  const needsProof = isShutOut(configs, block);
  return { config, next, needsWitnesses: needsWitnesses || needsProof, needsProof };
}

/**
 * True if a restart explains a block that the chain of these configs lacks: the consenters before that restart have
 * certified it, and their keys still count. `certify` verifies the block, and returns the restarts on which it then rests.
 */
export function isAbandoned(
  configs: readonly VerifiedConfig[],
  number: number,
  certify: (config: ChannelConfig) => Restarted | undefined,
): boolean {
  const today = configs.at(-1)!;
  return configs.some(({ isRestart, previous }) => {
    if (!isRestart || hasFormerKey(previous!, today) || isForgeable(previous!, today)) return false;
    const certified = number > previous!.block && certify(previous!);
    // No consenter has signed a restart block, so it may be made up.
    return !!certified && certified.restarts?.at(-1)?.block !== number;
  });
}

/** The reason for which a block is not the expected one under this config. It is `unproven` if the block is valid. */
export function findReason(crypto: Crypto, config: ChannelConfig, bytes: Uint8Array): Reason {
  const audited = auditBlock(crypto, config, bytes);
  if (typeof audited !== 'string') return 'unproven';
  return rejectBlock(crypto, config, bytes, audited).reason;
}

/** The configs that sources have shown. They form a tree, because a restore abandons some. Each is verified once. */
export class ConfigTree {
  readonly root: VerifiedConfig;
  readonly #crypto: Crypto;
  readonly #byHistory = new Map<string, VerifiedConfig>();

  constructor(crypto: Crypto, root: VerifiedConfig) {
    this.#crypto = crypto;
    this.root = root;
    this.keepOnly([root]);
  }

  find(history: string): VerifiedConfig | undefined {
    return this.#byHistory.get(history);
  }

  /** Forgets all branches but these. Whoever has the keys of an old config can make up any number. */
  keepOnly(newest: readonly VerifiedConfig[]): void {
    this.#byHistory.clear();
    for (const config of newest.flatMap(configsUpTo))
      if (config.block >= this.root.block) this.#byHistory.set(config.history, config);
  }

  /** The config in block `last` of this source. Throws a VerificationError unless it descends from `from`. */
  async read(
    source: ConfigSource,
    last: number,
    signal: AbortSignal,
    from = this.root,
    onConfig?: (config: VerifiedConfig) => void,
  ): Promise<VerifiedConfig> {
    let config = from;
    for await (const { header, bytes } of readConfigBlocks(source, from.block, last, signal)) {
      const hash = headerHash(this.#crypto.sha256, header);
      const history = extendHistory(this.#crypto, config.history, hash);
      config = this.find(history) ?? this.#verify(config, Uint8Array.from(bytes), history);
      onConfig?.(config);
    }
    if (config.block === last) return config;
    throw new VerificationError(
      `block ${last} comes before the trusted config of block ${from.block}: the orderer lags, or its chain is not that of the trust anchor`,
    );
  }

  #verify(previous: VerifiedConfig, bytes: Uint8Array, history: string): VerifiedConfig {
    const verified = verifyConfig(this.#crypto, previous, bytes);
    if (typeof verified === 'string')
      throw new VerificationError(verified, findReason(this.#crypto, previous, bytes));
    this.#byHistory.set(history, verified);
    return verified;
  }
}

/**
 * Yields the config blocks after block `after` up to `last`, unverified. They come in ascending order, so the
 * caller notices the first one that is made up, and their sequence numbers show if one is left out.
 */
export async function* readConfigBlocks(
  source: ConfigSource,
  after: number,
  last: number,
  signal: AbortSignal,
) {
  for (let reached = after; reached < last;) {
    const page = await source.configs?.(reached, signal);
    if (page?.length === 0) throw new VerificationError(`config block ${last} is missing`);
    for await (const bytes of page ?? searchBackwards(source, reached, last, signal)) {
      signal.throwIfAborted();
      const header = parseRawDataBlock(bytes)?.header;
      if (header === undefined || header.number !== lastConfigOf(bytes))
        throw new VerificationError(
          `the config block after block ${reached} is malformed`,
          'damaged',
        );
      if (header.number <= reached || header.number > last)
        throw new VerificationError(`config block ${header.number} was not requested`);
      reached = header.number;
      yield { header, bytes };
      if (reached === last) return;
    }
  }
}

/** Nothing can be verified on the way back, so a source could make up blocks without end. */
const backwardStepsMax = 10_000;

/** For sources that cannot list their configs. Orderers that prune keep the block before each config block. */
async function* searchBackwards(
  source: ConfigSource,
  after: number,
  last: number,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const numbers: number[] = [];
  for (let number = last; number > after;) {
    if (numbers.push(number) > backwardStepsMax)
      throw new VerificationError(
        `the orderer names more than ${backwardStepsMax} config blocks, and does not list them`,
      );
    number = number === after + 1 ? after : await readLastConfig(source, number - 1, signal);
  }
  for (const number of numbers.reverse()) yield await readBlock(source, number, signal);
}

/** The newest config block up to this block, as the source says. */
export async function readLastConfig(
  source: ConfigSource,
  number: number,
  signal: AbortSignal,
): Promise<number> {
  const last =
    (await source.lastConfigAt?.(number, signal)) ??
    lastConfigOf(await readBlock(source, number, signal));
  if (last !== undefined && last <= number) return last;
  throw new VerificationError(`block ${number} names no valid config block`);
}

/** Only the number of the block is checked. */
export async function readBlock(
  source: ConfigSource,
  number: number,
  signal: AbortSignal,
): Promise<Uint8Array> {
  signal.throwIfAborted();
  const [bytes = empty] = await source.blocks(number, 1, signal);
  if (parseRawDataBlock(bytes)?.header.number === number) return bytes;
  const fault = bytes.length === 0 ? 'is missing or pruned' : 'is malformed, or another block';
  throw new VerificationError(`block ${number} ${fault}`);
}

/** The header hash of the block that the source sends, in hex. */
export async function readHash(
  { sha256 }: Crypto,
  source: ConfigSource,
  number: number,
  signal: AbortSignal,
): Promise<string> {
  const { header } = parseRawDataBlock(await readBlock(source, number, signal))!;
  return toHex(headerHash(sha256, header));
}

export const lastConfigOf = (bytes: Uint8Array): number | undefined =>
  parseCertificate(parseRawDataBlock(bytes)?.metadata ?? [])?.lastConfig;

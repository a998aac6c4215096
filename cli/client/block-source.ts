/** Reads and verifies a chain, from a folder or from orderers, for `verbatim verify chain`. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { configAt, configsUpTo, descendsFrom } from '../../client/light/configs.ts';
import { isPruned } from '../../client/light/source.ts';
import { reasonOf } from '../../client/transport/request.ts';
import { parseRawDataBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import { type ChainHead, readGenesis } from '../../ledger/verify/audit.ts';
import { requireBlock, requireLink, requireProved } from '../../ledger/verify/block-rejection.ts';
import { commonReason, type Rejected, Rejection } from '../../ledger/verify/rejection.ts';
import { type Restarted, restartsOf } from '../../ledger/verify/restarts.ts';
import { readBoundedFile } from '../../orderer/files/stored-file.ts';
import { utf16Encoding } from '../../orderer/files/text-file.ts';
import { toVerdict } from '../../proofs/text-format.ts';
import { type ChainSurvey, describeShortage, surveyGiven, widenSurvey } from './chain-survey.ts';
import { asksMembers, ordererUrls, parseUrl, unconfirmedFailure } from './connection.ts';

/** A block of Fabric may be as large as a message of protobuf. */
export const savedBlockBytesMax = 2 ** 31;

/** The blocks from `oldest` up to `head` are valid. */
type Audit = Restarted & { readonly head: ChainHead; readonly oldest: number };
type OnBlock = (bytes: Uint8Array, number: number) => void;

/** How often the orderers may prune the next block of an audit. Faulty ones could claim that without end. */
const skipsMax = 10;

/**
 * `source`: a folder with one block per file, or an orderer's address. Default: the local network.
 * Calls `onBlock` with each valid block after block 0. Returns the errors as a string, which ends with their reason.
 */
export async function verifyChain(
  source: string | undefined,
  genesis: Uint8Array,
  onBlock: OnBlock,
): Promise<Audit | string> {
  const stats = source === undefined ? undefined : statSync(source, { throwIfNoEntry: false });
  if (stats?.isDirectory()) {
    const verdict = toVerdict(() => ({ audit: auditFolder(source!, genesis, onBlock) }));
    return verdict.ok ? verdict.audit : describeRejected(verdict);
  }
  if (stats)
    throw new Failure(
      'usage',
      `${source} is a file, not a folder. Use \`verbatim verify block\` for a single block.`,
    );
  const urls = ordererUrls(source === undefined ? undefined : [parseUrl(source)]);
  return auditOrderers(urls, genesis, onBlock);
}

/** Throws a `Rejection`. */
function auditFolder(folder: string, genesis: Uint8Array, onBlock: OnBlock): Audit {
  const anchor = readAnchor(nodeCrypto, genesis);
  let { head } = readGenesis(nodeCrypto, anchor.genesis.bytes);
  let previous = anchor.genesis.bytes;
  for (const file of listBlockFiles(folder)) {
    const bytes = readBoundedFile(file, savedBlockBytesMax);
    if (equalBytes(bytes, previous)) continue;
    const { header } = parseSavedBlock(file, bytes);
    if (header.number === 0) throw new Rejection('other-chain', 'block 0 is not the trusted one');
    if (header.number !== head.height)
      throw new Rejection('damaged', `expected block ${head.height}, got block ${header.number}`);
    const next = requireBlock(nodeCrypto, anchor, head.config, bytes);
    requireLink(head, header);
    onBlock(bytes, head.height);
    [head, previous] = [next, bytes];
  }
  requireProved(anchor, head.height - 1);
  return { head, oldest: 0, ...restartsOf(head.config) };
}

/** The files that macOS and Windows add to a folder. */
const systemFile = /^(\.DS_Store|\._.*|Thumbs\.db|desktop\.ini)$/;

/** In the order of their blocks. */
function listBlockFiles(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isFile() && !systemFile.test(entry.name))
    .map(({ name }) => join(folder, name))
    .map((file) => ({
      file,
      number: parseSavedBlock(file, readBoundedFile(file, savedBlockBytesMax)).header.number,
    }))
    .sort((a, b) => a.number - b.number)
    .map(({ file }) => file);
}

/** Throws a `Rejection` that names what has happened to the file. */
export function parseSavedBlock(name: string, bytes: Buffer) {
  const block = parseRawDataBlock(bytes);
  if (block !== undefined) return block;
  // A block begins with the byte of a line feed.
  const isConverted =
    utf16Encoding(bytes) || bytes.includes('\ufffd') || bytes.subarray(0, 2).includes('\r\n');
  const cause = isConverted
    ? 'It was saved or sent as text, as by `>` in PowerShell, and must be copied as a binary file'
    : 'It is cut off, or another kind of file. `verbatim get block <number> --raw` prints one';
  throw new Rejection('damaged', `${name} is not a block in stored form. ${cause}`);
}

/** Continues at the other orderers after an invalid block of one, and names that one at the end. */
async function auditOrderers(
  urls: readonly string[],
  genesis: Uint8Array,
  onBlock: OnBlock,
): Promise<Audit | string> {
  let chain = await surveyForAudit(urls, genesis);
  const { light, failures } = chain;
  for (const [{ url }, error] of failures)
    console.error(`${url} shows no valid chain, and may have newer blocks: ${reasonOf(error)}.`);
  const listFaults = () => [...light.faults].map(([{ url }, { message }]) => `${url}: ${message}`);
  const anchor = readAnchor(nodeCrypto, genesis);
  let { head } = readGenesis(nodeCrypto, anchor.genesis.bytes);
  let oldest = 0;
  for (let skips = 0; ; skips++) {
    try {
      for await (const block of light.blocks(chain, Math.max(1, oldest))) {
        onBlock(block.bytes, block.newBlock.number);
        head = block.head;
      }
      for (const fault of listFaults())
        console.error(`An orderer has sent an invalid block. ${fault}.`);
      break;
    } catch (error) {
      const next = Math.max(oldest, head.height);
      chain = await surveyForAudit(urls, genesis);
      const starts = chain.answers.filter(({ height }) => height > next).map((each) => each.oldest);
      const later = starts.filter((start) => start > next).sort((a, b) => a - b);
      // The lowest start may be a lie, so each further attempt takes the next one.
      oldest =
        later
          .filter((start) => start < chain.height)
          .slice(0, skips + 1)
          .at(-1) ?? 0;
      const isGone = isPruned(error) || later.length === starts.length;
      if (isGone && oldest > 0 && skips < skipsMax) continue;
      if (light.faults.size === 0) throw error;
      const reason = commonReason([...light.faults.values()])!;
      return describeRejected({ reason, why: listFaults().join('; ') });
    }
  }
  const audit = { head, oldest, ...restartsOf(configAt(chain.config, head.height)) };
  return (await compareWithMembers(chain, head)) ?? audit;
}

/** Returns an error if the other members have another chain than the audited one. Throws a Failure if too few confirm it. */
async function compareWithMembers(
  audited: ChainSurvey,
  { height, tip }: ChainHead,
): Promise<string | undefined> {
  const wide = await settle(asksMembers() ? await widenSurvey(audited) : audited);
  if (wide.doubt !== undefined) throw unconfirmedFailure(wide.doubt);
  if (wide === audited) return undefined;
  const last = height - 1;
  // A restart that only the audited orderer has may be made up, so only one of the others explains the difference.
  const isRestarted = configsUpTo(wide.config).some(
    (each) =>
      each.isRestart &&
      each.block <= last &&
      descendsFrom(audited.config, each.previous!) &&
      !descendsFrom(audited.config, each),
  );
  const hasOwnRestart = configsUpTo(audited.config).some(
    (each) => each.isRestart && !descendsFrom(wide.config, each),
  );
  const abandoned = describeRejected({
    reason: isRestarted && !hasOwnRestart ? 'abandoned' : 'unproven',
    why: `block ${last} is not in the chain that the other orderers have`,
  });
  if (!descendsFrom(audited.config, configAt(wide.config, height))) return abandoned;
  const hash = await wide.light.hashAt(wide, last).catch(() => undefined);
  if (hash === undefined) throw unconfirmedFailure(`too few orderers confirm block ${last}`);
  if (hash !== toHex(tip)) return abandoned;
  if (wide.height > height) console.error(`The chain has ${wide.height} blocks by now.`);
  return undefined;
}

/** During a change, one orderer has the new config a moment before the others. */
async function settle(chain: ChainSurvey): Promise<ChainSurvey> {
  if (chain.doubt === undefined) return chain;
  const later = await chain.light.current().catch(() => undefined);
  return later && describeShortage(later) === undefined ? { ...chain, ...later } : chain;
}

/** Among fewer than 2b+1 answers, liars could hide blocks. Then the audit goes on to the highest block that is valid. */
async function surveyForAudit(urls: readonly string[], genesis: Uint8Array): Promise<ChainSurvey> {
  const chain = await surveyGiven(urls, genesis);
  const { answers, config, light } = chain;
  if (chain.undisputed === undefined)
    throw verificationFailure(describeRejected({ reason: 'unproven', why: chain.doubt! }));
  if (chain.doubt === undefined && answers.length > 2 * config.faultModel.b) return chain;
  for (const { height, config } of answers.toSorted((a, b) => b.height - a.height)) {
    const longer = { ...chain, height, ...(chain.doubt && { config }) };
    if (height <= chain.height) break;
    if (await light.head(longer).catch(() => false)) return longer;
  }
  return chain;
}

/** Scripts read the reason from the parentheses at the end, as they do with the codes of orderers. */
export const describeRejected = ({ reason, why }: Omit<Rejected, 'ok'>): string =>
  `${why} (${reason})`;

export const verificationFailure = (why: string): Failure =>
  new Failure('unverified', `Verification failed: ${why}.`);

/** Reads and verifies a chain, from a folder or from orderers, for `verbatim verify chain`. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { toHex } from '../../base/text.ts';
import { configAt, descendsFrom } from '../../client/light/configs.ts';
import { isPruned } from '../../client/light/source.ts';
import { reasonOf } from '../../client/request.ts';
import { parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { checkUnlinked, keepToAnchor, readAnchor } from '../../ledger/verify/anchor.ts';
import { auditNextBlock, type ChainHead, readGenesis } from '../../ledger/verify/audit.ts';
import { type Restarted, restartsOf } from '../../ledger/verify/restarts.ts';
import { readStoredFile } from '../../orderer/files/stored-file.ts';
import { Failure } from '../terminal/failure.ts';
import { type ChainSurvey, surveyChain, warnUnconfirmed, widenSurvey } from './chain-survey.ts';
import { ordererUrls, parseUrl } from './connection.ts';

/** The blocks from `oldest` up to `head` are valid. */
type Audit = Restarted & { readonly head: ChainHead; readonly oldest: number };
type OnBlock = (bytes: Uint8Array, number: number) => void;

/** How often the orderers may prune the next block of an audit. Faulty ones could claim that without end. */
const skipsMax = 10;

/**
 * `source`: a folder with one block per file, or an orderer's address. Default: the local network.
 * Calls `onBlock` with each valid block after block 0. Returns the errors as a string.
 */
export async function verifyChain(
  source: string | undefined,
  genesis: Uint8Array,
  onBlock: OnBlock,
): Promise<Audit | string> {
  const stats = source === undefined ? undefined : statSync(source, { throwIfNoEntry: false });
  if (stats?.isDirectory()) return auditFolder(source!, genesis, onBlock);
  if (stats)
    throw new Failure(
      'usage',
      `${source} is a file, not a folder. Use \`verbatim verify block\` for a single block.`,
    );
  const urls = ordererUrls(source === undefined ? undefined : [parseUrl(source)]);
  return auditOrderers(urls, genesis, onBlock);
}

function auditFolder(folder: string, genesis: Uint8Array, onBlock: OnBlock): Audit | string {
  const anchor = readAnchor(nodeCrypto, genesis);
  let { head } = readGenesis(nodeCrypto, anchor.genesis.bytes);
  for (const bytes of readFolder(folder)) {
    if (head.height === 1 && equalBytes(bytes, anchor.genesis.bytes)) continue;
    const audited = auditNextBlock(nodeCrypto, head, bytes);
    const next = typeof audited === 'string' ? audited : keepToAnchor(anchor, audited.head);
    if (typeof next === 'string') return next;
    onBlock(bytes, head.height);
    head = next;
  }
  return checkUnlinked(anchor, head.height - 1) ?? { head, oldest: 0, ...restartsOf(head.config) };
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
  const listFaults = () => [...light.faults].map(([{ url }, why]) => `${url}: ${why}`);
  const anchor = readAnchor(nodeCrypto, genesis);
  let { head } = readGenesis(nodeCrypto, anchor.genesis.bytes);
  for (let oldest = 0, skips = 0; ; skips++) {
    try {
      for await (const block of light.blocks(chain, Math.max(1, oldest))) {
        onBlock(block.bytes, block.newBlock.number);
        head = block.head;
      }
      for (const fault of listFaults())
        console.error(`An orderer has sent an invalid block. ${fault}.`);
      return (
        (await compareWithMembers(chain, head)) ?? {
          head,
          oldest,
          ...restartsOf(configAt(chain.config, head.height)),
        }
      );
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
      return listFaults().join('; ');
    }
  }
}

/** Returns an error if the other members have another chain than the audited one, and warns unless they confirm it. */
async function compareWithMembers(
  audited: ChainSurvey,
  { height, tip }: ChainHead,
): Promise<string | undefined> {
  const wide = await widenSurvey(audited);
  if (wide.doubt !== undefined) warnUnconfirmed(wide.doubt);
  if (wide.doubt !== undefined || wide === audited) return undefined;
  const last = height - 1;
  const abandoned = `block ${last} is not in the chain that the other orderers have`;
  if (!descendsFrom(audited.config, configAt(wide.config, height))) return abandoned;
  const hash = await wide.light.hashAt(wide, last).catch(() => undefined);
  if (hash === undefined) warnUnconfirmed(`too few orderers confirm block ${last}`);
  else if (hash !== toHex(tip)) return abandoned;
  else if (wide.height > height) console.error(`The chain has ${wide.height} blocks by now.`);
  return undefined;
}

/** Among fewer than 2b+1 answers, liars could hide blocks. Then the audit goes on to the highest block that is valid. */
async function surveyForAudit(urls: readonly string[], genesis: Uint8Array): Promise<ChainSurvey> {
  const chain = await surveyChain(urls, genesis);
  const { answers, config, light } = chain;
  if (chain.undisputed === undefined) throw verificationFailure(chain.doubt!);
  if (chain.doubt === undefined && answers.length > 2 * config.faultModel.b) return chain;
  for (const { height, config } of answers.toSorted((a, b) => b.height - a.height)) {
    const longer = { ...chain, height, ...(chain.doubt && { config }) };
    if (height <= chain.height) break;
    if (await light.head(longer).catch(() => false)) return longer;
  }
  return chain;
}

export const verificationFailure = (why: string): Failure =>
  new Failure('unverified', `Verification failed: ${why}.`);

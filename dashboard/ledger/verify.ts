/**
 * Verifies what a page shows, step by step, with the code that audits chains and receipts. Only the
 * genesis hash or a trust anchor is trusted. Each value on the page is compared with one derived from verified bytes.
 */

import { describeHeader } from '../../api/formats/header-json.ts';
import type { BlockJson, HeaderJson } from '../../api/formats/json-types.ts';
import { fromBase64, fromHex, toHex } from '../../base/text.ts';
import { HashLinks } from '../../client/light/hash-links.ts';
import { VerificationError } from '../../client/light/source.ts';
import { type Block, encodeBlock, hashData, headerHash, parseBlock } from '../../ledger/block.ts';
import { certificateMetadata, parseCertificate } from '../../ledger/certificate.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { portableCrypto as crypto } from '../../ledger/crypto/portable.ts';
import { describeTolerance } from '../../ledger/fault-model.ts';
import { empty, equalBytes } from '../../ledger/protobuf.ts';
import { type Anchor, anchorId, checkUnlinked, findConfigRow } from '../../ledger/verify/anchor.ts';
import { type ChainHead, readGenesis } from '../../ledger/verify/audit.ts';
import { requireBlock } from '../../ledger/verify/block-rejection.ts';
import { Rejection } from '../../ledger/verify/rejection.ts';
import { getJson, hasCode, RequestError } from '../api.ts';
import { formatCount, plural, shorten } from '../format.ts';
import { PasteError, type StepName, type StepResult } from '../steps.ts';
import {
  type BlockDetails,
  describeBlock,
  findConfigBefore,
  getBlockBytes,
  ownOrderer,
} from './block-details.ts';
import {
  checkCreator,
  checkRows,
  checkTransaction,
  expectSame,
  passed,
  type ShownRows,
  type ShownTransaction,
} from './inclusion.ts';
import { describeDoubt, readConfig, readTrusted, type Trust } from './trusted-configs.ts';

/** All that a page shows of the chain. */
export type Shown = {
  readonly block: BlockJson;
  /** The number or hash under which the block was requested. */
  readonly name: string;
  readonly details?: BlockDetails | undefined;
  readonly rows?: ShownRows | undefined;
  readonly transaction?: ShownTransaction;
};

/** The page follows no more hash links than this, because each takes a request. */
const linksMax = 200;

/** Reports the beginning and the result of each step, and stops at the first one that fails. */
export async function verify(
  shown: Shown,
  trust: Trust,
  signal: AbortSignal,
  report: (step: StepName, result: StepResult) => void,
): Promise<void> {
  let current: StepName = 'genesis';
  const begin = async (step: StepName): Promise<void> => {
    current = step;
    report(step, { state: 'running', text: '' });
    // The browser paints before the next computation.
    await new Promise((resolve) => setTimeout(resolve));
  };
  const end = (result: StepResult): void => report(current, result);
  try {
    await begin('genesis');
    const anchor = await readTrusted(trust, signal);
    end(describeRoot(anchor, trust));

    await begin('configs');
    const isGenesis = shown.block.number === '0';
    const configNumber = isGenesis ? 0 : await findConfigBefore(shown.block, signal);
    const config = await readConfig(anchor.config, configNumber, signal);
    const count = config.sequence - anchor.genesis.sequence;
    const changes = count === 0 ? '' : `, after ${plural(count, 'config change')}`;
    const text = `Block ${formatCount(config.block)} names ${plural(config.consenters.length, 'orderer')}${changes}.`;
    const doubt = describeDoubt(config);
    end(doubt === undefined ? passed(text) : { state: 'unproven', text: `${text} ${doubt}` });

    await begin('hash');
    const block = parseBlock(
      isGenesis ? anchor.genesis.bytes : await getBlockBytes(Number(shown.block.number), signal),
    );
    if (block === undefined) throw new Rejection('damaged', 'the block is not canonically encoded');
    end(checkHashes(shown, block));

    await begin('link');
    end(isGenesis ? passed('Block 0 has no previous block.') : await checkLink(block, signal));

    await begin('certificate');
    const certified = checkCertificate(shown, block, config, anchor);
    const unproved = await followLinks(anchor, block, signal);
    if (unproved !== undefined) return end({ state: 'interrupted', text: `The ${unproved}.` });
    end(certified);

    await begin('inclusion');
    const { transaction, rows } = shown;
    end(transaction ? checkTransaction(transaction, shown.block, block) : checkRows(rows, block));
    if (transaction === undefined) return;

    await begin('creator');
    end(checkCreator(transaction.envelope));
  } catch (error) {
    const hasReason = error instanceof Rejection || error instanceof VerificationError;
    const message = `${(error as Error).message}${hasReason ? ` (${error.reason})` : ''}`;
    const text = `${message.charAt(0).toUpperCase()}${message.slice(1).replace(/\.?$/, '.')}`;
    const isInterrupted = error instanceof RequestError || error instanceof PasteError;
    end({ state: isInterrupted ? 'interrupted' : 'failed', text });
  }
}

/** Returns why a block is not proved, if its signatures do not count, and the anchor is too far away. */
async function followLinks(anchor: Anchor, { header }: Block, signal: AbortSignal) {
  const [{ configs }, { number }] = [anchor, header];
  const unproved = checkUnlinked(anchor, number);
  if (!unproved || configs[findConfigRow(configs, number) + 1]!.block > number + linksMax)
    return unproved;
  const linked = await new HashLinks(crypto, configs).hashAt(ownOrderer, number, signal);
  expectSame('the hash', toHex(headerHash(crypto.sha256, header)), linked, 'unproven');
  return undefined;
}

function describeRoot({ config }: Anchor, { isPasted }: Trust): StepResult {
  if (config.block > 0)
    return passed(
      `You pasted the trust anchor ${anchorId(config)}, of block ${formatCount(config.block)}.`,
    );
  const hash = toHex(config.hash);
  return isPasted
    ? passed(`Block 0 has the hash that you pasted, ${shorten(hash)}.`)
    : { state: 'unproven', text: `No hash was pasted. ${shorten(hash)} comes from this orderer.` };
}

function checkHashes({ block: json, name }: Shown, { header, data }: Block): StepResult {
  const hash = toHex(headerHash(crypto.sha256, header));
  // A header that has its own hash may be genuine: a restore may have replaced the block since the page was loaded.
  const reason =
    toHex(hashOfHeader(Number(json.number), json)) === json.hash ? 'unproven' : 'forged';
  expectSame('the number', json.number, `${header.number}`, reason);
  expectSame('the previous hash', json.previousHash, toHex(header.previousHash), reason);
  expectSame('the data hash', json.dataHash, toHex(header.dataHash), reason);
  expectSame('the hash', json.hash, hash, reason);
  if (name !== hash && name !== json.number) {
    throw new Rejection(
      'unproven',
      `block ${name} was requested, but this is block ${json.number}`,
    );
  }
  if (!equalBytes(hashData(crypto.sha256, data), header.dataHash)) {
    throw new Rejection('forged', 'the transactions do not have the data hash of the header');
  }
  expectSame('the number of transactions', json.count, data.length);
  return passed(
    `SHA-256 of ${plural(data.length, 'transaction')} gives the data hash. The header has the hash ${shorten(hash)}.`,
  );
}

const hashOfHeader = (number: number, { previousHash, dataHash }: HeaderJson): Uint8Array =>
  headerHash(crypto.sha256, {
    number,
    previousHash: fromHex(previousHash) ?? empty,
    dataHash: fromHex(dataHash) ?? empty,
  });

async function checkLink({ header }: Block, signal: AbortSignal): Promise<StepResult> {
  const number = header.number - 1;
  const name = `block ${formatCount(number)}`;
  try {
    const json = await getJson<HeaderJson>(`v1/blocks/${number}/header`, signal);
    const hash = hashOfHeader(number, json);
    if (!equalBytes(hash, header.previousHash))
      throw new Rejection(
        'unproven',
        `the header of ${name} does not have the previous hash of this block`,
      );
    return passed(`The header of ${name} has the hash ${shorten(toHex(hash))}.`);
  } catch (error) {
    if (!hasCode(error, 'pruned')) throw error;
    return {
      state: 'unproven',
      text: `This orderer has pruned ${name}. The certificate covers its hash.`,
    };
  }
}

/**
 * Verifies the certificate on the page, and not that in the stored block: behind a load balancer, they
 * may come from orderers with different signatures.
 */
function checkCertificate(
  { block: json, details }: Shown,
  block: Block,
  config: ChannelConfig,
  anchor: Anchor,
): StepResult {
  const isGenesis = block.header.number === 0;
  const metadata = metadataOf(json);
  const bytes = encodeBlock({ ...block, metadata });
  const certificate = parseCertificate(metadata);
  if (!certificate) throw new Rejection('damaged', 'the certificate is not canonically encoded');
  const { config: after }: ChainHead = isGenesis
    ? readGenesis(crypto, bytes).head
    : requireBlock(crypto, anchor, config, bytes);
  const verified = describeHeader(block.header, json.hash, certificate, config.settings.writers);
  const isConfig = verified.kind === 'config';
  for (const name of ['time', 'sequence', 'kind'] as const)
    expectSame(`the ${name}`, json[name], verified[name]);
  expectSame('the size', json.bytes, `${bytes.length}`);
  if (!isConfig) expectSame('the rule for writers', json.writers, verified.writers);
  const derived = describeBlock(json, isGenesis ? undefined : config, isConfig ? bytes : undefined);
  if (details !== undefined && JSON.stringify(details) !== JSON.stringify(derived)) {
    throw new Rejection(
      'forged',
      'the signers or the config on this page are not those of the verified blocks',
    );
  }
  if (isGenesis) return passed('Block 0 needs no signatures: its hash is trusted.');
  if (after.restarts?.at(-1)?.block === block.header.number)
    return { state: 'unproven', text: describeDoubt(after)! };
  if (derived.quorum === 0)
    return passed('A Raft orderer of Fabric signed it, as the policy of the channel requires.');
  const names = derived.signers.filter(({ hasSigned }) => hasSigned).map(({ name }) => name);
  const required = `Required: ${derived.quorum} of ${derived.signers.length}.`;
  const model = `The fault model is ${config.faultModel.name}. ${describeTolerance(config.faultModel)}`;
  return passed(`Valid signatures: ${names.join(', ')}. ${required} ${model}`);
}

function metadataOf({ certificate }: HeaderJson): Uint8Array[] {
  const decode = (text: string) => fromBase64(text) ?? empty;
  const signatures = certificate.signatures.map(({ consenter, identifierHeader, signature }) => ({
    consenter,
    identifierHeader: decode(identifierHeader),
    signature: decode(signature),
  }));
  return certificateMetadata(
    decode(certificate.metadataValue),
    signatures,
    Number(certificate.lastConfig),
  );
}

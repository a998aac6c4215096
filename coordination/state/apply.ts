/**
 * The state machine: applies a certified block to the state. It has no clock, randomness or I/O, so
 * that every gateway reaches the same state and the same results.
 */
import { splitBlockData } from '../../ledger/block.ts';
import { parseConsenterMetadata } from '../../ledger/certificate.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { type Bundle, parseBundle } from '../../ledger/coordination/bundle.ts';
import { fromBlob, toBlob } from '../../ledger/coordination/jute.ts';
import {
  headerTypes,
  headerViews,
  parseEnvelope,
  parseSerializedIdentity,
} from '../../ledger/envelope.ts';
import type { CertifiedBlock } from '../../ledger/verify/audit.ts';
import { codes } from '../wire/protocol.ts';
import { type Context, createReplyWriter, createResult, execute, type Result } from './execute.ts';
import type { Limits } from './limits.ts';
import { parseOperation } from './operations.ts';
import { type GatewayRecord, limits, type State } from './state.ts';

/** What a block has for the service. */
export type BlockContent = {
  readonly number: number;
  readonly timeMs: number;
  /** With those that are no bundles. */
  readonly envelopeCount: number;
  /** `creator`: the identity that signed the envelope, as a blob. */
  readonly bundles: readonly { readonly creator: string; readonly bundle: Bundle }[];
};

/** Precedes the results of a bundle: one for each operation, in their order. */
export type BundleVerdict = {
  readonly kind: 'bundle';
  readonly creator: string;
  readonly gateway: number;
  readonly number: number;
  readonly isAccepted: boolean;
};

/**
 * True if the identity belongs to an organisation that runs orderers. Orderers may write to a channel,
 * and a Byzantine one must not act as a gateway.
 */
export function isOrdererIdentity({ consenters }: ChannelConfig, creator: Uint8Array): boolean {
  const mspId = parseSerializedIdentity(creator)?.mspId;
  // Other parsers may read an identity that this one rejects.
  return mspId === undefined || consenters.some((consenter) => consenter.mspId === mspId);
}

/** The bundles in a verified block. Other transactions of the channel are left out. */
export function readBlockContent(config: ChannelConfig, block: CertifiedBlock): BlockContent {
  const envelopes = splitBlockData(block.data)!;
  const bundles: BlockContent['bundles'][number][] = [];
  for (const bytes of envelopes) {
    const envelope = parseEnvelope(bytes);
    const headers = envelope && headerViews(envelope.payload);
    const bundle = headers?.type === headerTypes.message ? parseBundle(headers.data) : undefined;
    if (!headers || !bundle || isOrdererIdentity(config, headers.creator)) continue;
    bundles.push({ creator: toBlob(headers.creator), bundle });
  }
  return {
    number: block.newBlock.number,
    timeMs: parseConsenterMetadata(block.certificate.consenterMetadata)?.timeMs ?? 0,
    envelopeCount: envelopes.length,
    bundles,
  };
}

/** If the agreed time is further behind a gateway's clock, nodes get their time from that clock. */
const agreedTimeLagMsMax = 5_000;

/**
 * Yields after each operation, so that a gateway can serve a read between two writes. The block is
 * applied when the generator has ended.
 */
export function* apply(
  state: State,
  block: Omit<BlockContent, 'envelopeCount'>,
): Generator<BundleVerdict | Result> {
  const reply = createReplyWriter();
  for (const { creator, bundle } of block.bundles) {
    const { gateway, number, clockMs } = bundle;
    const record = accept(state, block.number, creator, bundle);
    yield { kind: 'bundle', creator, gateway, number, isAccepted: record !== undefined };
    if (record === undefined) continue;
    const timeMs = Math.max(block.timeMs, clockMs - agreedTimeLagMsMax);
    const context: Context = { state, gateway, agreedTimeMs: block.timeMs, timeMs, reply };
    for (const bytes of bundle.operations) yield applyOperation(context, record, bytes);
  }
}

/**
 * Undefined if the bundle may have been applied before. The orderers find duplicates only among recent
 * envelopes, so that a Byzantine one can have an old envelope ordered again.
 */
function accept(
  state: State,
  block: number,
  creator: string,
  { gateway, number, height }: Bundle,
): GatewayRecord | undefined {
  const known = state.gateways.get(gateway);
  const isNew =
    known === undefined
      ? height > state.forgottenBlock
      : known.creator === creator && number > known.lastBundle;
  if (!isNew || height > block) return undefined;
  if (known === undefined && state.gateways.size >= limits.gateways) forgetGateways(state);
  const record = known ?? { creator, lastBundle: 0, lastBlock: 0, partial: '' };
  record.lastBundle = number;
  record.lastBlock = block;
  state.gateways.delete(gateway);
  state.gateways.set(gateway, record);
  return record;
}

/** Forgets the gateways without sessions that have been silent for the longest time. */
function forgetGateways(state: State): void {
  const owners = new Set(Array.from(state.sessions.values(), ({ gateway }) => gateway));
  for (const [gateway, { lastBlock }] of state.gateways) {
    if (state.gateways.size <= limits.gateways / 2) return;
    if (owners.has(gateway)) continue;
    state.gateways.delete(gateway);
    state.forgottenBlock = Math.max(state.forgottenBlock, lastBlock);
  }
}

/** Of an operation that is sent in pieces: the largest request, with room for its framing. */
export const operationBytesMax = ({ requestBytes }: Limits): number => 2 * requestBytes;

function applyOperation(context: Context, record: GatewayRecord, bytes: Uint8Array): Result {
  let operation = parseOperation(bytes);
  const { partial } = record;
  record.partial = '';
  if (operation?.kind === 'piece' || operation?.kind === 'lastPiece') {
    const joined = partial + toBlob(operation.bytes);
    if (joined.length > operationBytesMax(context.state.limits))
      return createResult(context, 0, codes.malformed);
    if (operation.kind === 'piece') {
      record.partial = joined;
      return createResult(context, 0, codes.ok);
    }
    operation = parseOperation(fromBlob(joined));
  }
  return operation ? execute(context, operation) : createResult(context, 0, codes.malformed);
}

/** What the envelope of a transaction says. The dashboard derives it again to verify a response. */
import { headerTypeNames } from '../../ledger/creator.ts';
import { type Headers, headerViews, timestampMs } from '../../ledger/envelope.ts';
import { empty, getBytes } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import type { ContentJson, CreatorJson } from './json-types.ts';

export type EnvelopeContent = {
  readonly content: ContentJson;
  readonly data: Uint8Array;
  /** What its ID is made of. Undefined if the payload is malformed. */
  readonly signer: Pick<Headers, 'creator' | 'nonce'> | undefined;
};

/** The last millisecond of the year 9999: RFC 3339 has no later time. */
const timeMsMax = 253_402_300_799_999;

let lastTime = { ms: 0, text: '' };

/** The envelopes of a list are signed within few milliseconds, and formatting takes as long as parsing one. */
function formatTime(ms: number): string {
  if (ms !== lastTime.ms) lastTime = { ms, text: new Date(ms).toISOString() };
  return lastTime.text;
}

/** An envelope that cannot be parsed, as Fabric's own orderers may have ordered it, has no content. */
export function readContent(
  envelope: Uint8Array,
  describeCreator: (creator: Uint8Array) => CreatorJson,
): EnvelopeContent {
  // Not `parseEnvelope`: the envelope of block 0 has no signature.
  const headers = headerViews(getBytes(envelope, proto.Envelope.payload));
  const timeMs = timestampMs(headers?.timestamp ?? empty);
  const content = {
    type: headerTypeNames[headers?.type ?? -1] ?? 'UNKNOWN',
    creator: describeCreator(headers?.creator ?? empty),
    time: timeMs > 0 && timeMs <= timeMsMax ? formatTime(timeMs) : null,
    size: envelope.length,
  };
  return { content, data: headers?.data ?? empty, signer: headers };
}

export const isFingerprint = (name: string): boolean => /^[0-9a-f]{64}$/i.test(name);

/**
 * Whether a transaction belongs to a list or stream. `creator` is a fingerprint or an MSP id. A fingerprint
 * never matches an MSP id, which a creator could choose to pass for another one.
 */
export function matchesFilter(
  content: Pick<ContentJson, 'type' | 'creator'>,
  { type, creator }: { readonly type?: string | undefined; readonly creator?: string | undefined },
): boolean {
  if (type !== undefined && type !== content.type) return false;
  if (creator === undefined) return true;
  const { fingerprint, mspId } = content.creator;
  return isFingerprint(creator) ? creator.toLowerCase() === fingerprint : creator === mspId;
}

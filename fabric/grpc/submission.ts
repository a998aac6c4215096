/**
 * Takes one envelope from Broadcast to its channel, and answers as Fabric's orderers do. Clients
 * compare some of the texts.
 */

import { attempt } from '../../base/attempt.ts';
import { headerTypes } from '../../ledger/envelope.ts';
import {
  type Channel,
  isLeaderless,
  isRaft,
  isServed,
  type OnOrderResult,
} from '../channels/channel.ts';
import { submitConfigUpdate } from '../channels/config-update.ts';
import {
  applyFilters,
  checkEnvelope,
  checkWriter,
  identityExpired,
  isInMaintenance,
  type SubmissionResult,
} from '../channels/envelope-filters.ts';
import {
  canonicalBytes,
  type Envelope,
  type EnvelopeHeaders,
  headerTypeName,
  malformedSignatureHeader,
  readEnvelope,
  readHeaders,
} from '../channels/envelope-headers.ts';
import {
  badRequest,
  noLeader,
  noSuchChannel,
  toSubmissionResult,
} from '../channels/order-result.ts';
import type { CallPort } from './http2/call.ts';
import type { ServiceOptions } from './options.ts';
import type { RecentEnvelopes } from './recent-envelopes.ts';
import { malformedMessage } from './responses.ts';
import type { BroadcastMetrics } from './service-metrics.ts';
import { type SignerDetails, signerDetails } from './signer-details.ts';

export type SubmissionDependencies = ServiceOptions & {
  readonly metrics: BroadcastMetrics;
  readonly recent: RecentEnvelopes;
};

/** `signer`: for the log, if the signer may not write. */
export type BroadcastResult = SubmissionResult & { readonly signer?: SignerDetails };

/** Undefined if the envelope has reached its channel. A callback then gets the result. */
type Result = BroadcastResult | undefined;

export const notAnEnvelope = badRequest(malformedMessage.details);

/** Returns a result at once if the envelope does not reach the channel, and otherwise passes it to `onResult`. */
export function submit(
  dependencies: SubmissionDependencies,
  message: Uint8Array,
  client: CallPort,
  onResult: (result: BroadcastResult) => void,
): Result {
  const { registrar, metrics } = dependencies;
  const startedAt = performance.now();
  // A plain array instead of a Buffer, whose many views would be slow to make.
  const bytes = new Uint8Array(message.buffer, message.byteOffset, message.length);
  const envelope = readEnvelope(bytes);
  if (envelope === undefined) return notAnEnvelope;
  const headers = readHeaders(envelope.payload);
  if (typeof headers === 'string') {
    const result = badRequest(`could not determine channel ID: ${headers}`);
    metrics.record('unknown', 'unknown', result.status, startedAt);
    return result;
  }
  const channel = registrar.find(headers.channel);
  const type = headerTypeName(headers.type);
  if (channel === undefined || !isServed(channel)) {
    // The name is not a label: clients could make any number of them.
    metrics.record('unknown', type, 400, startedAt);
    return noSuchChannel;
  }
  let validatedAt: number | undefined;
  const finish = (result: SubmissionResult): BroadcastResult => {
    metrics.record(channel.name, type, result.status, startedAt, validatedAt);
    return withSigner(result, headers);
  };
  const submission: Submission = {
    bytes,
    envelope,
    headers,
    client,
    onResult: (later) => {
      validatedAt ??= performance.now();
      onResult(finish(later));
    },
  };
  const result = catchError(dependencies, () => submitToChannel(dependencies, channel, submission));
  if (result !== undefined) return finish(result);
  validatedAt = performance.now();
  return undefined;
}

/** True if the message is an envelope, of any type, that a writer of its channel has signed. */
export function isFromWriter(
  { registrar, hasExpirationChecks, now }: SubmissionDependencies,
  message: Uint8Array,
): boolean {
  const envelope = readEnvelope(message);
  if (envelope === undefined || envelope.signature.length === 0) return false;
  const headers = readHeaders(envelope.payload);
  if (typeof headers === 'string') return false;
  const channel = registrar.find(headers.channel);
  if (channel === undefined || !isServed(channel)) return false;
  const options = { nowMs: now(), hasExpirationChecks };
  // `submit` meets the same error, and reports it.
  return attempt(() => applyFilters(channel.config, envelope, options) === undefined) === true;
}

function withSigner(result: SubmissionResult, { creator }: EnvelopeHeaders): BroadcastResult {
  const isDenied = result.status === 403 || result === identityExpired;
  return isDenied && creator !== undefined ? { ...result, signer: signerDetails(creator) } : result;
}

type Submission = {
  readonly bytes: Uint8Array;
  readonly envelope: Envelope;
  readonly headers: EnvelopeHeaders;
  readonly client: CallPort;
  readonly onResult: (result: SubmissionResult) => void;
};

/** An envelope must not stop the process, whatever it contains. */
function catchError(dependencies: SubmissionDependencies, step: () => Result): Result {
  try {
    return step();
  } catch (error) {
    return reportError(dependencies, error as Error);
  }
}

function reportError({ log }: SubmissionDependencies, { message, stack }: Error): SubmissionResult {
  log({ level: 'error', message: 'envelope not ordered', why: message, stack });
  return { status: 503, info: 'internal error of the orderer' };
}

function submitToChannel(
  dependencies: SubmissionDependencies,
  channel: Channel,
  submission: Submission,
): Result {
  const { type } = submission.headers;
  if (type === headerTypes.config)
    return badRequest('message is of type that cannot be processed directly');
  if (type === headerTypes.ordererTransaction)
    return badRequest('message is of type that is no longer supported');
  if (type !== headerTypes.configUpdate) return order(dependencies, channel, submission);
  const { identity, hasExpirationChecks, log, now } = dependencies;
  const filters = { hasExpirationChecks, log, nowMs: now() };
  void submitConfigUpdate(channel, submission.bytes, identity, filters)
    .catch((error) => reportError(dependencies, error))
    .then(submission.onResult);
  return undefined;
}

function order(
  dependencies: SubmissionDependencies,
  channel: Channel,
  { bytes, envelope, headers, client, onResult }: Submission,
): Result {
  const { hasExpirationChecks, recent, now } = dependencies;
  const { config } = channel;
  if (isInMaintenance(config))
    return { status: 503, info: 'normal transactions are rejected: maintenance mode' };
  const { creator } = headers;
  if (creator === undefined) return badRequest(malformedSignatureHeader);
  const refusal = checkEnvelope(config, envelope, creator, { nowMs: now(), hasExpirationChecks });
  if (refusal !== undefined) return refusal;
  // Blocks contain no unsigned envelopes, even if the policy needs no signature.
  if (envelope.signature.length === 0)
    return checkWriter(config, envelope, creator) ?? badRequest('the envelope has no signature');
  // Only signed envelopes take room in the queue of the channel. One proves its connection, so that
  // this second verification is not repeated.
  if (client.isAnonymous) {
    const denial = checkWriter(config, envelope, creator);
    if (denial !== undefined) return denial;
    client.onAuthenticated();
  }
  if (isLeaderless(channel)) return checkWriter(config, envelope, creator) ?? noLeader;
  const canonical = canonicalBytes(envelope, bytes);
  passToChannel(recent, channel, canonical, headers.nonce, client, (result) => {
    // The policy is evaluated again for the reason. A new config may have another result.
    const denial =
      result.kind === 'unauthorised'
        ? catchError(dependencies, () => checkWriter(channel.config, envelope, creator))
        : undefined;
    onResult(denial ?? toSubmissionResult(result));
  });
  return undefined;
}

/**
 * Reports a duplicate as accepted if the client has not sent it to this orderer before: it has sent the
 * envelope to all orderers, and another one was faster.
 */
function passToChannel(
  recent: RecentEnvelopes,
  channel: Channel,
  envelope: Uint8Array,
  nonce: Uint8Array,
  client: CallPort,
  onResult: OnOrderResult,
): void {
  // In Raft channels, a Gateway sends to one orderer only, and takes no other status than 200 for success.
  const isToOne = isRaft(channel);
  const isNew = !isToOne && recent.add(nonce, channel.consenters.leaderChanges);
  channel.orderForClient(envelope, isToOne ? undefined : client, (result) => {
    const isDuplicate = result.kind === 'pending' || result.kind === 'ordered';
    if (isNew && !isDuplicate && result.kind !== 'accepted') recent.remove(nonce);
    onResult(isDuplicate && (isNew || isToOne) ? { kind: 'accepted' } : result);
  });
}

/**
 * The checks of an envelope before it is ordered, with Fabric's texts. The signature of an ordinary
 * transaction is verified by the channel, in its own thread.
 */

import { X509Certificate } from 'node:crypto';
import { attempt } from '../../base/attempt.ts';
import { hasMaintenanceMode } from '../../ledger/fabric/capabilities.ts';
import { accessPolicy, type FabricConfig } from '../../ledger/fabric/config.ts';
import { fromUtf8, getBytes } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { type Envelope, malformedSignatureHeader, readHeaders } from './envelope-headers.ts';

/** `status` is one of common.Status; `info` is empty if the envelope was accepted. */
export type SubmissionResult = {
  readonly status: 200 | 400 | 403 | 503;
  readonly info: string;
};

export type FilterOptions = {
  readonly nowMs: number;
  /** False: expired certificates are accepted. */
  readonly hasExpirationChecks: boolean;
};

export const identityExpired: SubmissionResult = {
  status: 400,
  info: 'broadcast client identity expired',
};

/** Orderer capabilities with which the expiration of a client's certificate is checked. */
const expirationCapabilities = ['V1_1', 'V1_4_2', 'V2_0'];

export function isInMaintenance({ capabilities, consensus }: FabricConfig): boolean {
  return consensus.state === 'maintenance' && hasMaintenanceMode(capabilities.orderer);
}

/** All checks, with that of the signature; undefined if the envelope passes. */
export function applyFilters(
  config: FabricConfig,
  envelope: Envelope,
  options: FilterOptions,
): SubmissionResult | undefined {
  const headers = readHeaders(envelope.payload);
  if (typeof headers === 'string') return { status: 400, info: headers };
  const { creator } = headers;
  if (creator === undefined) return { status: 400, info: malformedSignatureHeader };
  return (
    checkEnvelope(config, envelope, creator, options) ?? checkWriter(config, envelope, creator)
  );
}

/** Checks size and expiration; undefined if the envelope passes. `creator`: msp.SerializedIdentity. */
export function checkEnvelope(
  config: FabricConfig,
  { payload, signature }: Envelope,
  creator: Uint8Array,
  options: FilterOptions,
): SubmissionResult | undefined {
  const bytes = payload.length + signature.length;
  const { absoluteMaxBytes } = config.batchSize;
  if (bytes > absoluteMaxBytes) {
    const info = `message payload is ${bytes} bytes and exceeds maximum allowed ${absoluteMaxBytes} bytes`;
    return { status: 400, info };
  }
  return hasExpired(config, creator, options) ? identityExpired : undefined;
}

/** True if the channel refuses the identity because its certificate has expired. */
export function hasExpired(
  config: FabricConfig,
  creator: Uint8Array,
  { nowMs, hasExpirationChecks }: FilterOptions,
): boolean {
  return (
    hasExpirationChecks &&
    expirationCapabilities.some((name) => config.capabilities.orderer.has(name)) &&
    expirationMs(config, creator) <= nowMs
  );
}

/** Evaluates the policy for writers; undefined if the signature satisfies it. */
export function checkWriter(
  config: FabricConfig,
  { payload, signature }: Envelope,
  creator: Uint8Array,
): SubmissionResult | undefined {
  const policy = accessPolicy(config, 'Writers');
  const reason = config.evaluate(policy, [{ data: payload, identity: creator, signature }]);
  if (reason === undefined) return undefined;
  if (config.policies.find(policy) === undefined) return { status: 400, info: reason };
  return { status: 403, info: `${reason}: permission denied` };
}

/** Infinity if the identity has no certificate. */
export function expirationMs(config: FabricConfig, creator: Uint8Array): number {
  const identity = config.msps.identity(creator);
  if (identity !== undefined) return identity.notAfterMs;
  // The certificate of an unknown organisation.
  const pem = getBytes(creator, proto.SerializedIdentity.idBytes);
  const certificate = attempt(() => new X509Certificate(fromUtf8(pem)));
  return certificate ? Date.parse(certificate.validTo) : Number.POSITIVE_INFINITY;
}

/** Principals (msp.MSPPrincipal): what a policy requires of a signer. */

import { getRepeatedBytes } from '../../protobuf.ts';
import { proto } from '../../protobuf-fields.ts';
import { readMessage } from '../../protobuf-messages.ts';
import { isWellFormed } from './msp-config.ts';

/** msp.MSPPrincipal.Classification */
export const principalKinds = {
  role: 0,
  organizationalUnit: 1,
  identity: 2,
  anonymity: 3,
  combined: 4,
};

/** msp.MSPRole.MSPRoleType, by its value. */
export const mspRoles = ['member', 'admin', 'client', 'peer', 'orderer'] as const;

/**
 * True if the principal is well-formed, and all that it combines are satisfied. `mayCombine`: false for
 * MSP levels below v1.3, which support neither combined principals nor anonymity.
 */
export function satisfiesAll(
  principal: Uint8Array,
  mayCombine: boolean,
  isSatisfied: (kind: number, content: Uint8Array) => boolean,
): boolean {
  // Principals can be nested to any depth.
  const waiting = [principal];
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    const { principalClassification, principal: content } = readMessage('MSPPrincipal', next);
    const kind = principalClassification | 0;
    if (!isWellFormed(next) || (!mayCombine && kind >= principalKinds.anonymity)) return false;
    if (kind === principalKinds.combined) {
      const parts = getRepeatedBytes(content, proto.CombinedPrincipal.principals);
      if (parts.length === 0) return false;
      for (const part of parts.reverse()) waiting.push(part);
    } else if (!isSatisfied(kind, content)) return false;
  }
  return true;
}

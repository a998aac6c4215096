/**
 * Capabilities (common.Capabilities): features that a channel requires of its orderers and peers.
 * The config of the channel group, the orderers and the applications each list their own.
 */

import { parseMessage } from './message.ts';
import type { MspLevel } from './msp/msp.ts';

export type Capabilities = ReadonlySet<string>;

export function readCapabilities(value: Uint8Array): Capabilities {
  return new Set(parseMessage('Capabilities', value).capabilities.keys());
}

const supported = {
  Channel: ['V1_1', 'V1_3', 'V1_4_2', 'V1_4_3', 'V2_0', 'V3_0'],
  Orderer: ['V1_1', 'V1_4_2', 'V2_0'],
} as const;

/** The error if a capability is unknown here. */
export function capabilityError(
  group: keyof typeof supported,
  capabilities: Capabilities,
): string | undefined {
  const known: readonly string[] = supported[group];
  const unknown = [...capabilities].find((name) => !known.includes(name));
  if (unknown === undefined) return undefined;
  const error = `${group} capability ${unknown} is required but not supported`;
  return `config requires unsupported ${group.toLowerCase()} capabilities: ${error}: ${error}`;
}

const hasAny = (capabilities: Capabilities, ...names: readonly string[]) =>
  names.some((name) => capabilities.has(name));

/** The rules for identities that a channel requires. */
export function mspLevel(channel: Capabilities): MspLevel {
  if (channel.has('V3_0')) return 'v3.0';
  if (hasAny(channel, 'V1_4_3', 'V2_0')) return 'v1.4.3';
  if (hasAny(channel, 'V1_3', 'V1_4_2')) return 'v1.3';
  return channel.has('V1_1') ? 'v1.1' : 'v1.0';
}

/** True if organisations may list the endpoints of their orderers. */
export const hasOrganizationEndpoints = (channel: Capabilities) =>
  hasAny(channel, 'V1_4_2', 'V1_4_3', 'V2_0', 'V3_0');

/** True if the channel may have BFT orderers, whose certificates name signers by their ids. */
export const hasConsenterIds = (channel: Capabilities) => channel.has('V3_0');

/** True if the channel has a maintenance mode, in which the consensus type can change. */
export const hasMaintenanceMode = (orderer: Capabilities) => hasAny(orderer, 'V1_4_2', 'V2_0');

/** True if applications may have access control lists. */
export const hasAccessControlLists = (application: Capabilities) =>
  hasAny(application, 'V1_2', 'V1_3', 'V1_4_2', 'V2_0', 'V2_5');

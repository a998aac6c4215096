/**
 * The rules of Broadcast for clients of the REST interface: what it refuses before a transaction
 * reaches the channel, and why the channel's policy for writers refuses one.
 */
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import {
  type Envelope,
  type Headers,
  headerTypes,
  parseEnvelope,
  parseHeaders,
  parseSerializedIdentity,
} from '../../ledger/envelope.ts';
import { type FabricConfig, fabricConfigInUse } from '../../ledger/fabric/config.ts';
import type { ClientRules, Refusal } from '../../orderer/api-adapter/client-check.ts';
import { hasExpired, isInMaintenance } from './envelope-filters.ts';

const refusals = {
  config: {
    code: 'wrong-type',
    detail: 'A config is changed with `peer channel update` or `osnadmin channel update`.',
  },
  maintenance: {
    code: 'not-a-writer',
    detail: 'The channel is in maintenance mode and accepts no transactions.',
  },
  expired: { code: 'not-a-writer', detail: 'The certificate of the creator has expired.' },
} as const satisfies Record<string, Refusal>;

const configTypes: readonly number[] = [headerTypes.config, headerTypes.configUpdate];

/** `channelConfig`: the config in force. */
export function createClientRules(
  crypto: Crypto,
  channelConfig: () => Pick<ChannelConfig, 'channel' | 'fabricConfig'>,
  hasExpirationChecks: boolean,
  now: () => number = Date.now,
): ClientRules {
  const currentConfig = (): FabricConfig | undefined => {
    const { channel, fabricConfig } = channelConfig();
    return fabricConfig && fabricConfigInUse(crypto, channel, fabricConfig);
  };
  const read = (bytes: Uint8Array): [Envelope, Headers] | undefined => {
    const envelope = parseEnvelope(bytes);
    const headers = envelope && parseHeaders(envelope.payload);
    return headers && [envelope as Envelope, headers];
  };
  return {
    check(bytes) {
      const [, headers] = read(bytes) ?? [];
      if (headers === undefined) return undefined;
      if (configTypes.includes(headers.type)) return refusals.config;
      const current = currentConfig();
      if (current === undefined) return undefined;
      if (isInMaintenance(current)) return refusals.maintenance;
      const options = { nowMs: now(), hasExpirationChecks };
      return hasExpired(current, headers.creator, options) ? refusals.expired : undefined;
    },
    explainSignature(bytes) {
      const [current, content] = [currentConfig(), read(bytes)];
      return current && content && explain(current, ...content);
    },
  };
}

/** Undefined if the signature itself is invalid. */
function explain(
  { msps }: FabricConfig,
  { payload, signature }: Envelope,
  { creator }: Headers,
): Refusal | undefined {
  const notAWriter = (detail: string): Refusal => ({ code: 'not-a-writer', detail });
  const identity = msps.identity(creator);
  if (identity === undefined) {
    const mspId = parseSerializedIdentity(creator)?.mspId ?? '';
    return notAWriter(
      `The creator names the organisation "${mspId}" and needs a certificate of it; the channel has ${msps.msps.map(({ id }) => id).join(', ')}.`,
    );
  }
  const invalid = identity.validate();
  if (invalid !== undefined)
    return notAWriter(`The certificate of the creator is invalid: ${invalid}.`);
  return identity.key.verify(payload, signature)
    ? notAWriter('The policy /Channel/Writers does not accept the creator.')
    : undefined;
}

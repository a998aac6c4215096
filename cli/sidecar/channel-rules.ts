/** Judges an envelope by a verified config, with the rules that the orderers apply to it. */
import type { RejectionCode } from '../../api/formats/json-types.ts';
import { oncePerObject } from '../../base/per-object.ts';
import { isSignedByCreator } from '../../client/sign/create-envelope.ts';
import { createClientRules } from '../../fabric/channels/client-rules.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import {
  encodeList,
  isConfigEnvelope,
  payloadOf,
  validateEnvelope,
} from '../../ledger/envelope.ts';
import { validationCodes } from '../../ledger/envelope-rule.ts';
import { fabricConfigInUse } from '../../ledger/fabric/config.ts';
import { rejectionCodes } from '../../orderer/admission/admit-rows.ts';
import { createRejectionDescriber } from '../../orderer/api-adapter/rejection-details.ts';
import { envelopeRuleOf } from '../../orderer/epoch/epoch.ts';
import { findKeyByPolicy } from '../../orderer/verification/signature-check.ts';
import { sidecarCrypto as crypto } from './crypto.ts';

type Refusal = { readonly code: RejectionCode; readonly detail: string };

/**
 * Undefined if the envelope passes, or is a config update, which only the orderers can judge. `isOwn`: the sidecar has just
 * signed it, so its signature needs no check.
 */
export function findRefusal(
  config: ChannelConfig,
  envelope: Uint8Array,
  isOwn: boolean,
): Refusal | undefined {
  const describe = (code: RejectionCode): Refusal => {
    const item = { id: undefined, code, why: undefined };
    const describer = createRejectionDescriber(encodeList([envelope]), config, crypto.sha256);
    return { code, detail: describer(0, item).detail };
  };
  const fabric = fabricRulesOf(config);
  const refusal = fabric?.check(envelope);
  if (refusal !== undefined) return refusal;
  const verdict = validateEnvelope(envelope, envelopeRuleOf(config));
  if (verdict === validationCodes.wrongType && isConfigEnvelope(envelope)) return undefined;
  if (verdict !== validationCodes.valid) return describe(rejectionCodes[verdict]);
  // A boolean is the verdict, whatever the signature is.
  const key = fabric?.findKey(payloadOf(envelope), -1);
  const needsNoCheck = isOwn || config.settings.writers === 'anyone';
  if (typeof key === 'boolean' ? key : needsNoCheck || isSignedByCreator(crypto, envelope))
    return undefined;
  return fabric?.explainSignature(envelope) ?? describe('bad-signature');
}

/** The sidecar cannot know whether the orderers check the expiry of certificates. They do by default. */
const fabricRulesOf = oncePerObject((config: ChannelConfig) => {
  const { channel, fabricConfig } = config;
  if (fabricConfig === undefined) return undefined;
  const findKey = findKeyByPolicy(fabricConfigInUse(crypto, channel, fabricConfig));
  return { ...createClientRules(crypto, () => config, true), findKey };
});

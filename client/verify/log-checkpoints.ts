/** Verifies the checkpoints of the transparency log, under the policy that the verified configs give. */
import { oncePerObject } from '../../base/per-object.ts';
import {
  addSharedSignature,
  formatPolicy,
  identifyLog,
  proofsOffCause,
} from '../../proofs/chain-policy.ts';
import { type Checkpoint, openCheckpoint, parseCheckpoint } from '../../proofs/checkpoint.ts';
import { type Policy, parsePolicy } from '../../proofs/policy.ts';
import { toVerdict } from '../../proofs/text-format.ts';
import type { VerifiedConfig } from '../light/configs.ts';
import { createProblemError, rejectedResponse } from '../transport/request.ts';
import type { CurrentChain } from './current-chain.ts';

/** `text`: the signed note, as other tools verify it. */
export type ProvedCheckpoint = Checkpoint & { readonly text: string };

/** An orderer serves the same checkpoint until the log grows, so the last one is mostly the next one, too. */
type Kept = { policy?: Policy; served?: string; proved?: ProvedCheckpoint };

const keptUnder = oncePerObject((_: VerifiedConfig): Kept => ({}));

/** Throws a ResponseError unless a quorum of the config in force has cosigned it. */
export function verifyLogCheckpoint(
  chain: CurrentChain,
  served: string,
): Promise<ProvedCheckpoint> {
  const { crypto } = chain.trust;
  return chain.withConfigs(async ({ configs }) => {
    const kept = keptUnder(configs.at(-1)!);
    if (kept.served === served) return kept.proved!;
    const { origin, size, root } = requireValid(() => parseCheckpoint(served));
    const log = identifyLog(configs) ?? throwNotLogged();
    kept.policy ??= parsePolicy(crypto.sha256, formatPolicy(crypto.sha256, configs)!);
    // Other tools need the signature of the shared key, which a faulty orderer can leave out.
    const text = addSharedSignature(crypto.sha256, log, served);
    const verdict = toVerdict(() => openCheckpoint(crypto, text, kept.policy!));
    // After a change of members, an orderer signs under the previous config for a moment.
    if (!verdict.ok)
      throw rejectedResponse(verdict.reason, `verification failed: ${verdict.why}`, true);
    [kept.served, kept.proved] = [served, { origin, size, root, text }];
    return kept.proved;
  });
}

/** Turns the `Rejection` of a parser or a verifier into the error for an invalid response. */
export function requireValid<Valid extends object>(open: () => Valid): Valid {
  const verdict = toVerdict(() => ({ valid: open() }));
  if (verdict.ok) return verdict.valid;
  throw rejectedResponse(verdict.reason, `verification failed: ${verdict.why}`);
}

/** The verified configs show this, so it is reported as if the orderers had. */
export function throwNotLogged(): never {
  throw createProblemError(404, 'not-logged', `There is no log, because ${proofsOffCause}.`);
}

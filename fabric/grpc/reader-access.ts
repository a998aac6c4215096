/** Decides whether the client of a Deliver request may read a channel, while the request lasts. */
import { accessPolicy, type FabricConfig } from '../../ledger/fabric/config.ts';
import type { SignedData } from '../../ledger/fabric/msp/msp.ts';
import { expirationMs } from '../channels/envelope-filters.ts';

/** The check returns undefined if the client may read the next block, else the reason. */
export function createReaderCheck(
  firstConfig: FabricConfig,
  request: SignedData,
  hasExpirationChecks: boolean,
): (config: FabricConfig, nowMs: number) => string | undefined {
  const expiresAtMs = hasExpirationChecks ? expirationMs(firstConfig, request.identity) : Infinity;
  /** Of the config under which the policy was evaluated last. */
  let sequence = -1;
  return (config, nowMs) => {
    if (nowMs > expiresAtMs) return 'deliver client identity expired';
    if (config.sequence === sequence) return undefined;
    const policy = accessPolicy(config, 'Readers');
    const reason = config.evaluate(policy, [request]);
    if (reason === undefined) sequence = config.sequence;
    return reason;
  };
}

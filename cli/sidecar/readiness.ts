/** Checks whether the sidecar can do its job now: read the newest block, and write. */
import type { HealthJson } from '../../api/formats/json-types.ts';
import { type Problem, problem } from '../../api/http/errors.ts';
import { octetStreamType } from '../../api/http/media-types.ts';
import { messageOf } from '../../base/attempt.ts';
import { withTimeout } from '../../base/signals.ts';
import type { OrdererTurn, Reader } from '../../client/ask/reader.ts';
import { type Client, readerOf } from '../../client/client.ts';
import { readLatestHeader } from '../../client/read/chain-ends.ts';
import { isAccessDenied, onProblem } from '../../client/transport/request.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { empty } from '../../ledger/protobuf.ts';
import type { WriterSigner } from '../client/envelopes.ts';
import { findRefusal } from './channel-rules.ts';
import { problemOf } from './handler.ts';

/** `problem`: that of the check that fails. */
export type Readiness = { readonly checks: HealthJson['checks']; readonly problem?: Problem };

const timeoutMs = 5_000;

const passed = (observed: string) => ({ status: 'pass', observed }) as const;
const failed = ({ detail }: Problem) => ({ status: 'fail', observed: detail }) as const;

/** It never throws. `sign`: undefined for a sidecar that only reads. */
export async function checkReadiness(
  client: Client,
  sign: WriterSigner | undefined,
  closed: AbortSignal,
): Promise<Readiness> {
  const reader = readerOf(client);
  try {
    // An orderer confirms its newest block only if it hears from a quorum, which is what a write needs.
    const { number } = await withTimeout(closed, timeoutMs, (signal) =>
      readLatestHeader(reader, { retryMs: () => 0, signal }),
    );
    const orderers = passed(`block ${number} is the newest`);
    if (sign === undefined) return { checks: { orderers } };
    const config = await reader.trustedChain.withConfigs(async ({ configs }) => configs.at(-1)!);
    const refusal = checkKey(config, sign) ?? (await checkRole(reader, config, closed));
    if (refusal === undefined) return { checks: { orderers, writer: passed('the key may write') } };
    return { checks: { orderers, writer: failed(refusal) }, problem: refusal };
  } catch (error) {
    const reason = describe(error);
    return { checks: { orderers: failed(reason) }, problem: reason };
  }
}

function checkKey(config: ChannelConfig, sign: WriterSigner): Problem | undefined {
  const refusal = findRefusal(config, sign(empty), true);
  if (refusal === undefined) return undefined;
  const detail = `The key of the sidecar is no writer of the channel, with the MSP id "${sign.identity.msp}". ${refusal.detail} A sidecar that only reads needs --read-only.`;
  return problem('sidecar-refused', detail);
}

/**
 * Where no signature proves a writer, its credentials need the role. Orderers check that before the body, so an empty one
 * shows it, and orders nothing.
 */
async function checkRole(reader: Reader, { settings }: ChannelConfig, closed: AbortSignal) {
  if (settings.writers !== 'anyone') return undefined;
  const content = { type: octetStreamType, body: empty };
  const submit = (turn: OrdererTurn) =>
    reader.get(turn, 'transactions', content).catch(onProblem({ 'malformed-body': undefined }));
  return withTimeout(closed, timeoutMs, (signal) =>
    reader.askOne(submit, { retryMs: () => 0, signal }),
  ).then(
    () => undefined,
    (error) => (isAccessDenied(error) ? problemOf(error) : undefined),
  );
}

function describe(error: unknown): Problem {
  try {
    return problemOf(error);
  } catch {
    return problem(
      'unconfirmed',
      `Too few orderers confirm the newest block: ${messageOf(error)}.`,
    );
  }
}

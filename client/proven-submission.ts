/** Submits data, waits for its certificate, and returns the transaction with its proof. */
import type { TransactionJson } from '../api/formats/json-types.ts';
import { toHex } from '../base/text.ts';
import { headerViews, parseEnvelope } from '../ledger/envelope.ts';
import { equalBytes } from '../ledger/protobuf.ts';
import { requireKey, toDataBytes } from './arguments.ts';
import type { AsyncSigner } from './async-signer.ts';
import { createEnvelopeAsync, decodeEnvelope, type EnvelopeOptions } from './create-envelope.ts';
import type { ProvenTransaction, Prover } from './prover.ts';
import {
  createProblemError,
  hasProblem,
  hasUnknownOutcome,
  withUnknownOutcome,
} from './request.ts';
import { pause, retryPauseMs } from './retry-pause.ts';

export type ProvenSubmission = Pick<
  EnvelopeOptions,
  'data' | 'idempotencyKey' | 'msp' | 'certificate'
> & {
  /** Without one, an orderer signs, as with `submitData`. */
  readonly signer?: AsyncSigner | undefined;
  /** Time to wait for the certificate: 0 to 120, default 30. */
  readonly timeoutSeconds?: number;
  readonly signal?: AbortSignal;
};

type Waiting = Pick<ProvenSubmission, 'timeoutSeconds' | 'signal'>;

type Submitter = {
  submit(envelope: Uint8Array, options: Waiting): Promise<TransactionJson>;
  submitData(
    data: Uint8Array,
    options: Waiting & { readonly idempotencyKey: string },
  ): Promise<TransactionJson>;
};

/** What differs with the one who signs. `known`: how the application can find the transaction after an error. */
type Steps = {
  readonly submit: () => Promise<TransactionJson>;
  readonly prove: () => Promise<ProvenTransaction>;
  readonly known: { readonly id: string } | { readonly idempotencyKey: string };
};

/** True if an orderer says that an earlier call has used the key. That envelope has another time, even with the same data. */
const isKeyUsed = (error: unknown): boolean =>
  error instanceof AggregateError
    ? error.errors.some(isKeyUsed)
    : hasProblem(error, 'identity-conflict') || hasProblem(error, 'idempotency-conflict');

export async function submitAndProve(
  client: Submitter,
  prover: Prover,
  submission: ProvenSubmission,
): Promise<ProvenTransaction & { readonly duplicate: boolean }> {
  const { timeoutSeconds = 30, signal } = submission;
  const data = toDataBytes(submission.data);
  const { submit, prove, known } = await prepare(client, prover, { ...submission, data });
  const deadlineMs = performance.now() + 1000 * timeoutSeconds;
  for (let round = 1; ; await pause(retryPauseMs(round++), signal)) {
    const answer = await submit().catch((error) => {
      if (isKeyUsed(error)) return;
      // The rejection of a repeat says nothing about the first attempt.
      const mayBeOrdered = hasUnknownOutcome(error) || (round > 1 && !signal?.aborted);
      throw mayBeOrdered ? withUnknownOutcome(Object.assign(error, known)) : error;
    });
    const proven = await prove().catch((error) => {
      if (hasProblem(error, 'identity-conflict')) throw error;
      // The earlier transaction may still wait for its block, or be lost with the orderer that has admitted it.
      if (hasProblem(error, 'no-such-transaction') && performance.now() < deadlineMs) return;
      const message = `the transaction may be ordered, but is not proved: ${error.message}`;
      throw withUnknownOutcome(Object.assign(new Error(message, { cause: error }), known));
    });
    if (proven === undefined) continue;
    if (equalBytes(proven.data, data))
      return { ...proven, duplicate: answer === undefined || answer.duplicate === true };
    const detail = `Transaction ${proven.id} was submitted with this key, and has other data.`;
    throw createProblemError(409, 'idempotency-conflict', detail, { id: proven.id });
  }
}

async function prepare(
  client: Submitter,
  prover: Prover,
  { signer, ...submission }: ProvenSubmission & { readonly data: Uint8Array },
): Promise<Steps> {
  const { data, timeoutSeconds = 30, signal } = submission;
  const waiting = { timeoutSeconds, ...(signal && { signal }) };
  if (signer === undefined) {
    if (submission.msp !== undefined || submission.certificate !== undefined)
      throw new TypeError('`msp` and `certificate` need a `signer`');
    // Without a key, a faulty orderer could drop the data, and prove an older transaction that has the same.
    const idempotencyKey = requireKey(
      submission.idempotencyKey ?? toHex(crypto.getRandomValues(new Uint8Array(16))),
    );
    return {
      submit: () => client.submitData(data, { ...waiting, idempotencyKey }),
      prove: () => prover.findByKey({ idempotencyKey }),
      known: { idempotencyKey },
    };
  }
  const envelope = await createEnvelopeAsync({ ...submission, signer, channel: prover.channel });
  const { nonce, creator } = headerViews(parseEnvelope(envelope)!.payload)!;
  return {
    submit: () => client.submit(envelope, waiting),
    prove: () => prover.proveSigned(nonce, creator),
    known: { id: decodeEnvelope(envelope).id },
  };
}

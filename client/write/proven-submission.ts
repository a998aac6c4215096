/** Submits data, waits for its certificate, and returns the transaction with its proof. */
import type { TransactionJson } from '../../api/formats/json-types.ts';
import { toHex } from '../../base/text.ts';
import { headerViews, parseEnvelope } from '../../ledger/envelope.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { requireKey, toDataBytes } from '../arguments.ts';
import { type Reader, retryPauseMs } from '../ask/reader.ts';
import { findByKey, type ProvenTransaction, proveSigned } from '../read/prover.ts';
import type { AsyncSigner } from '../sign/async-signer.ts';
import {
  createEnvelopeAsync,
  decodeEnvelope,
  type EnvelopeOptions,
} from '../sign/create-envelope.ts';
import {
  createProblemError,
  hasProblem,
  hasUnknownOutcome,
  withUnknownOutcome,
} from '../transport/request.ts';
import { systemRuntime } from '../transport/system-runtime.ts';
import type { DataSubmitter } from './data-submission.ts';
import { submitEnvelope } from './envelope-submission.ts';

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

/** What differs with the one who signs. `known`: how the application can find the transaction after an error. */
type Steps = {
  /** Resolves to the answer, and for data to the orderer that has given it. */
  readonly submit: () => Promise<readonly [TransactionJson, string?]>;
  readonly prove: () => Promise<ProvenTransaction>;
  readonly known: { readonly id: string } | { readonly idempotencyKey: string };
  readonly envelope?: Uint8Array;
};

/** True if an orderer says that an earlier call has used the key. That envelope has another time, even with the same data. */
const isKeyUsed = (error: unknown): boolean =>
  error instanceof AggregateError
    ? error.errors.some(isKeyUsed)
    : hasProblem(error, 'identity-conflict') || hasProblem(error, 'idempotency-conflict');

export async function submitAndProve(
  reader: Reader,
  submitter: DataSubmitter,
  submission: ProvenSubmission,
): Promise<ProvenTransaction & { readonly duplicate: boolean }> {
  const { channel } = reader.trustedChain.genesis;
  const { timeoutSeconds = 30, signal } = submission;
  const data = toDataBytes(submission.data);

  const { submit, prove, known, envelope } = await prepare(reader, submitter, {
    ...submission,
    data,
    channel,
  });
  const deadlineMs = systemRuntime.now() + 1000 * timeoutSeconds;
  for (let round = 1; ; await reader.scheduler.pause(retryPauseMs(round++), signal)) {
    const [answer, orderer] = await submit().catch((error) => {
      if (isKeyUsed(error)) return [];
      // The rejection of a repeat says nothing about the first attempt.
      const mayBeOrdered = hasUnknownOutcome(error) || (round > 1 && !signal?.aborted);
      throw mayBeOrdered ? withUnknownOutcome(Object.assign(error, known)) : error;
    });
    const proven = await prove().catch((error) => {
      if (hasProblem(error, 'identity-conflict')) throw error;
      // The earlier transaction may still wait for its block, or be lost with the orderer that has admitted it.
      if (hasProblem(error, 'no-such-transaction') && systemRuntime.now() < deadlineMs) return;
      const message = `the transaction may be ordered, but is not proved: ${error.message}`;
      throw withUnknownOutcome(Object.assign(new Error(message, { cause: error }), known));
    });
    if (proven === undefined) {
      // An orderer that has named an older transaction with the same data must not get the next attempt.
      if (orderer !== undefined) submitter.avoid(orderer);
      continue;
    }
    const duplicate = envelope
      ? !equalBytes(proven.envelope, envelope)
      : answer?.id !== proven.id || answer.duplicate === true;
    if (equalBytes(proven.data, data)) return { ...proven, duplicate };
    const detail = `Transaction ${proven.id} was submitted with this key, and has other data.`;
    const conflict = createProblemError(409, 'idempotency-conflict', detail, { id: proven.id });
    // Each orderer signs its own envelope, so the data that has lost a race for the key may be ordered, too.
    throw orderer === undefined ? conflict : withUnknownOutcome(conflict);
  }
}

async function prepare(
  reader: Reader,
  submitter: DataSubmitter,
  {
    signer,
    ...submission
  }: ProvenSubmission & { readonly data: Uint8Array; readonly channel: string },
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
      submit: () => submitter.submit(data, { ...waiting, idempotencyKey }),
      prove: () => findByKey(reader, { idempotencyKey }),
      known: { idempotencyKey },
    };
  }
  const envelope = await createEnvelopeAsync({ ...submission, signer });
  const { nonce, creator } = headerViews(parseEnvelope(envelope)!.payload)!;
  return {
    envelope,
    submit: async () => [await submitEnvelope(reader, envelope, waiting)],
    prove: () => proveSigned(reader, nonce, creator),
    known: { id: decodeEnvelope(envelope).id },
  };
}

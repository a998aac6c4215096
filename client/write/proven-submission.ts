/** Submits data, waits for its certificate, and returns the transaction with its proof. */
import { creatorsOf, defaultMspId } from '../../api/formats/idempotency-keys.ts';
import { toHex } from '../../base/text.ts';
import { headerViews, parseEnvelope } from '../../ledger/envelope.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { requireKey, toDataBytes } from '../arguments.ts';
import { type Reader, retryPauseMs } from '../ask/reader.ts';
import { describeProved, findByKey, type ProvenTransaction, proveSigned } from '../read/prover.ts';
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
import { avoidOrderer, submitData } from './data-submission.ts';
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
  /** `orderer`: for data, the one that has taken it. */
  readonly submit: () => Promise<{
    readonly proven?: ProvenTransaction;
    readonly orderer?: string;
  }>;
  readonly prove: () => Promise<ProvenTransaction>;
  /** True only if an earlier call has submitted this transaction. */
  readonly isDuplicate: (proven: ProvenTransaction) => boolean;
  readonly known: () => { readonly id: string } | { readonly idempotencyKey: string };
};

/** True if an orderer says that an earlier call has used the key. That envelope has another time, even with the same data. */
const isKeyUsed = (error: unknown): boolean =>
  error instanceof AggregateError
    ? error.errors.some(isKeyUsed)
    : hasProblem(error, 'identity-conflict') || hasProblem(error, 'idempotency-conflict');

export async function submitAndProve(
  reader: Reader,
  submission: ProvenSubmission,
): Promise<ProvenTransaction & { readonly duplicate: boolean }> {
  const { timeoutSeconds = 30, signer } = submission;
  const data = toDataBytes(submission.data);
  const { signal } = reader;
  const { submit, prove, isDuplicate, known } = await (signer === undefined
    ? prepareData(reader, submission, data)
    : prepareEnvelope(reader, signer, submission, data));
  const deadlineMs = systemRuntime.now() + 1000 * timeoutSeconds;
  for (let round = 1; ; await reader.scheduler.pause(retryPauseMs(round++), signal)) {
    const { proven: early, orderer } = await submit().catch(
      (error): Awaited<ReturnType<typeof submit>> => {
        if (isKeyUsed(error)) return {};
        // The rejection of a repeat says nothing about the first attempt.
        const mayBeOrdered = hasUnknownOutcome(error) || (round > 1 && !signal?.aborted);
        throw mayBeOrdered ? withUnknownOutcome(Object.assign(error, known())) : error;
      },
    );
    const proven =
      early ??
      (await prove().catch((error) => {
        if (hasProblem(error, 'identity-conflict')) throw error;
        // The earlier transaction may still wait for its block, or be lost with the orderer that has admitted it.
        if (hasProblem(error, 'no-such-transaction') && systemRuntime.now() < deadlineMs) return;
        signal?.throwIfAborted();
        const message = `the transaction may be ordered, but is not proved: ${error.message}`;
        throw withUnknownOutcome(Object.assign(new Error(message, { cause: error }), known()));
      }));
    if (proven === undefined) {
      // An orderer that has named an older transaction with the same data must not get the next attempt.
      if (orderer !== undefined) avoidOrderer(reader, orderer);
      continue;
    }
    if (equalBytes(proven.data, data))
      return Object.assign(proven, { duplicate: isDuplicate(proven) });
    const detail = `Transaction ${proven.id} was submitted with this key, and has other data.`;
    const conflict = createProblemError(409, 'idempotency-conflict', detail, { id: proven.id });
    // Each orderer signs its own envelope, so the data that has lost a race for the key may be ordered, too.
    throw orderer === undefined ? conflict : withUnknownOutcome(conflict);
  }
}

async function prepareData(
  reader: Reader,
  { msp, certificate, idempotencyKey: key, timeoutSeconds = 30 }: ProvenSubmission,
  data: Uint8Array,
): Promise<Steps> {
  if (msp !== undefined || certificate !== undefined)
    throw new TypeError('`msp` and `certificate` need a `signer`');
  // Without a key, a faulty orderer could drop the data, and prove an older transaction that has the same.
  const idempotencyKey = requireKey(key ?? toHex(crypto.getRandomValues(new Uint8Array(16))));
  const isEarlier = await reader.trustedChain.markEnd(reader.scheduler.silenceMs, reader.signal);
  return {
    submit: async () => ({
      orderer: (await submitData(reader, data, { timeoutSeconds, idempotencyKey }))[1],
    }),
    prove: () => findByKey(reader, { idempotencyKey }),
    isDuplicate: ({ block }) => isEarlier(block),
    known: () => ({ idempotencyKey }),
  };
}

async function prepareEnvelope(
  reader: Reader,
  signer: AsyncSigner,
  submission: ProvenSubmission,
  data: Uint8Array,
): Promise<Steps> {
  const { timeoutSeconds = 30, msp = chooseMsp(reader, signer) } = submission;
  const { channel } = reader.trustedChain.genesis;
  const envelope = await createEnvelopeAsync({ ...submission, signer, channel, msp, data });
  let isRepeat: boolean | undefined;
  return {
    async submit() {
      const isFirst = isRepeat === undefined;
      isRepeat ??= false;
      const options = { timeoutSeconds, needsProofs: true };
      const { answer, proved } = await submitEnvelope(reader, envelope, options);
      // A later round would take the first one for an earlier call.
      if (isFirst) isRepeat = answer.duplicate === true;
      return proved ? { proven: describeProved(proved) } : {};
    },
    prove() {
      const { nonce, creator } = headerViews(parseEnvelope(envelope)!.payload)!;
      return proveSigned(reader, nonce, creator);
    },
    isDuplicate: (proven) => isRepeat || !equalBytes(proven.envelope, envelope),
    known: () => ({ id: decodeEnvelope(envelope).id }),
  };
}

/** That of the client, unless the channel lists the key under the default, as one that has become a consortium does. */
function chooseMsp(reader: Reader, { publicKeyPem }: AsyncSigner): string {
  const { msp = defaultMspId } = reader.options;
  if (msp === defaultMspId) return msp;
  const isListed = creatorsOf(defaultMspId, publicKeyPem).some((creator) =>
    reader.trustedChain.config.writers.some((writer) => equalBytes(writer, creator)),
  );
  return isListed ? defaultMspId : msp;
}

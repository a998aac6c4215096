/**
 * The key of an orderer, in a file or in a device such as an HSM. A key in a file returns its signature at once. A
 * device answers later, and may fail. Callers do not tell the two apart: the stages of a channel sign through
 * `signing-queue.ts`, and all others through the functions here.
 */
import { strict as assert } from 'node:assert';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { empty, equalBytes } from '../../ledger/protobuf.ts';

/**
 * What a signature is for. A device gives each purpose a share of its time, so that none can hold up the order.
 *
 * - `ordering`: batches, blocks, the protocol, and orders of operators. This is the default.
 * - `handshake`: the answer to a hello, which anyone can send.
 * - `claim`: what a reader asks about the state of the chain.
 * - `log`: checkpoints of the transparency log, and summaries.
 * - `request`: blocks for Fabric's peers, config updates, and requests to other orderers.
 */
export type Purpose = 'ordering' | 'handshake' | 'claim' | 'log' | 'request';

/** Undefined if the device is lost, or the purpose has used up its share. The promise never rejects. */
type SigningResult = Uint8Array | Promise<Uint8Array | undefined>;

/** Every `Signer` is one. */
export interface OrdererSigner extends Omit<Signer, 'sign'> {
  /** Undefined for a key in a file. `problem`: why the device cannot sign now. */
  readonly device?: { readonly problem: string | undefined } | undefined;
  sign(message: Uint8Array, purpose?: Purpose): SigningResult;
}

/** The reason for a refusal, if `withSignatures` has no result. */
export const cannotSign = 'the key of this orderer cannot sign now: its device is lost or busy';

export const isInFile = (signer: OrdererSigner): signer is Signer => signer.device === undefined;

/** Calls back with the signature; at once if it is there. */
export function whenSigned(
  result: SigningResult,
  onResult: (signature: Uint8Array | undefined) => void,
): void {
  if (result instanceof Promise) void result.then(onResult);
  else onResult(result);
}

/**
 * Runs code that needs its signatures at once, as all formats of `ledger/` do. `toSigner` gives it a `Signer` for a
 * key. If a signature is not there yet, the result is discarded, and `build` runs again when it is. So `build` must
 * change nothing, and sign the same messages each time: choose nonces and times before. Resolves to undefined if a
 * device has refused a signature.
 */
export async function withSignatures<Result>(
  build: (toSigner: (key: OrdererSigner) => Signer) => Result,
  purpose?: Purpose,
): Promise<Result | undefined> {
  const requests: { readonly message: Uint8Array; result: SigningResult }[] = [];
  for (;;) {
    let count = 0;
    const signWith = (key: OrdererSigner, message: Uint8Array): Uint8Array => {
      // A later message may contain the missing signature.
      if (requests[count - 1]?.result instanceof Promise) return empty;
      requests[count] ??= { message, result: key.sign(message, purpose) };
      const request = requests[count++]!;
      assert(equalBytes(request.message, message), 'each run signs the same messages');
      return request.result instanceof Promise ? empty : request.result;
    };
    const built = build((key) => ({ ...key, sign: (message) => signWith(key, message) }));
    const last = requests.at(-1);
    if (!(last?.result instanceof Promise)) return built;
    const signature = await last.result;
    if (signature === undefined) return undefined;
    last.result = signature;
  }
}

/** Verifies client signatures under the envelope rule of a channel, in any thread. */
import { strict as assert } from 'node:assert';
import { allocateColumns, type Columns, type Scanner } from '../../ledger/bulk/bulk.ts';
import { nativeBulk } from '../../ledger/bulk/native.ts';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { fastestCrypto, verifySignatures } from '../../ledger/crypto/sodium.ts';
import type { VerificationKey } from '../../ledger/crypto-interface.ts';
import { creatorOf, parseSerializedIdentity } from '../../ledger/envelope.ts';
import { type EnvelopeRule, validationCodes } from '../../ledger/envelope-rule.ts';
import { type FabricConfig, readFabricConfig } from '../../ledger/fabric/config.ts';
import type { Identity } from '../../ledger/fabric/msp/msp.ts';
import type { Work } from './verifier.ts';

export type VerifierSetup = {
  readonly rule: EnvelopeRule;
  /** Maximum number of envelopes in a list or batch. */
  readonly rowsMax: number;
  /** Use the TypeScript implementation even if the native addon is available. */
  readonly isPortable: boolean;
};

/**
 * The key with which the payload must be signed, or the verdict if no signature changes it. `writer`:
 * index of the creator in the rule.
 */
type FindKey = (payload: Uint8Array, writer: number) => VerificationKey | boolean;

/** A step ends with the envelope that reaches one of these, after a millisecond or two. */
const stepMax = { rows: 32, bytes: 256 << 10 } as const;

export class SignatureCheck {
  readonly #rows: Columns;
  readonly #scanner: Scanner;
  readonly #findKey: FindKey;

  constructor({ rule, rowsMax, isPortable }: VerifierSetup) {
    const native = isPortable ? 'not used' : nativeBulk();
    this.#rows = allocateColumns(rowsMax, false);
    this.#scanner = (typeof native === 'string' ? referenceBulk : native).scanner(rule);
    this.#findKey =
      rule.fabricConfig === undefined
        ? findWriterKey(rule.writers)
        : findKeyByPolicy(readFabricConfig(fastestCrypto, rule.channel, rule.fabricConfig));
  }

  /**
   * Returns for each envelope 1 if it is valid and signed by its creator, else 0. The result is empty if there are more
   * than `rowsMax`, or the bytes cannot be split. No other call may come between the steps. A caller may give up after
   * any of them: each updates `request.verdicts`, from which a later call goes on, also in another thread.
   */
  *verifyInSteps(request: SignatureRequest): Generator<void, Uint8Array> {
    const { bytes, lengths, verdicts = [] } = request;
    const count =
      lengths === undefined
        ? this.#scanner.scanList(bytes, this.#rows)
        : this.#scanner.scanBatch(lengths, bytes, this.#rows);
    const validity = new Uint8Array(Math.max(0, count));
    validity.set(verdicts);
    for (let from = verdicts.length, to = from; from < count; from = to) {
      const end = Math.min(count, from + stepMax.rows);
      for (let stepBytes = 0; to < end && stepBytes < stepMax.bytes; to++)
        stepBytes += this.#rows.payloadLength[to]!;
      this.#verifyRows(bytes, from, to, validity);
      if (to === count) break;
      request.verdicts = validity.subarray(0, to);
      yield;
    }
    return validity;
  }

  /** Verifies the signatures of these rows together, which takes less time. */
  #verifyRows(bytes: Uint8Array, from: number, to: number, validity: Uint8Array): void {
    const columns = this.#rows;
    const view = (offset: Uint32Array, length: Uint32Array, row: number): Uint8Array =>
      bytes.subarray(offset[row], offset[row]! + length[row]!);
    const rows: number[] = [];
    const keys: VerificationKey[] = [];
    const payloads: Uint8Array[] = [];
    const signatures: Uint8Array[] = [];
    for (let row = from; row < to; row++) {
      if (columns.code[row] !== validationCodes.valid) continue;
      const payload = view(columns.payloadOffset, columns.payloadLength, row);
      const key = this.#findKey(payload, columns.writer[row]!);
      if (typeof key === 'boolean') {
        validity[row] = key ? 1 : 0;
        continue;
      }
      rows.push(row);
      keys.push(key);
      payloads.push(payload);
      signatures.push(view(columns.signatureOffset, columns.signatureLength, row));
    }
    const verdicts = verifySignatures(keys, payloads, signatures);
    for (const [index, row] of rows.entries()) validity[row] = verdicts[index]!;
  }
}

function findWriterKey(writers: EnvelopeRule['writers']): FindKey {
  assert(writers !== 'anyone', 'signatures are checked for listed writers');
  // Each key is read at its first use. Reading thousands at once would stop the channel for seconds.
  const keys = new Map<number, VerificationKey | false>();
  return (_payload, writer) => {
    const known = keys.get(writer);
    if (known !== undefined) return known;
    const creator = parseSerializedIdentity(writers[writer]!);
    const key = (creator && fastestCrypto.publicKey(creator.idBytes)) ?? false;
    keys.set(writer, key);
    return key;
  };
}

/** As `FabricConfig.evaluate` with one signature, which is verified later and with others. */
export function findKeyByPolicy(config: FabricConfig): FindKey {
  const policy = config.policies.find('/Channel/Writers');
  if (policy === undefined) return () => false;
  const isSatisfiedBy = (identity: Identity | undefined): boolean =>
    config.onlySigner(identity).check(policy) === undefined;
  // A policy may require no signature at all. A signer more never makes it fail.
  if (isSatisfiedBy(undefined)) return () => true;
  return (payload) => {
    const creator = creatorOf(payload);
    const identity = creator && config.msps.identity(creator);
    return identity !== undefined && isSatisfiedBy(identity) && identity.key;
  };
}

/** Either a client's list, or the lengths and envelopes of a batch. */
export type SignatureRequest = {
  readonly lengths: Uint8Array | undefined;
  readonly bytes: Uint8Array;
  /** Those of the first envelopes, if these are verified already. */
  verdicts?: Uint8Array;
};

/** `slot` stands for a channel. Its `setup` holds for the later requests; undefined frees the slot. */
type SignatureMessage =
  | { readonly slot: number; readonly setup: VerifierSetup | undefined }
  | { readonly slot: number; readonly request: SignatureRequest };

/** The work of `signature-verifier-pool.ts`, in any thread. Its only state is the envelope rule of each channel. */
export function createSignatureWork(): Work<SignatureMessage, Uint8Array> {
  const checks = new Map<number, SignatureCheck>();
  return function* (message) {
    if ('request' in message)
      return yield* checks.get(message.slot)!.verifyInSteps(message.request);
    if (message.setup === undefined) checks.delete(message.slot);
    else checks.set(message.slot, new SignatureCheck(message.setup));
    return undefined;
  };
}

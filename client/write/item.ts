/**
 * One envelope on its way into the chain. It may go to several orderers, and their claims about it may differ. Its result
 * is built from what a verified block, a proof or enough orderers confirm. If some have rejected it while another one may
 * have admitted it, its outcome is unknown.
 */
import type {
  AttachedJson,
  ItemJson,
  PlaceJson,
  ProblemJson,
} from '../../api/formats/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { fromBase64, toHex } from '../../base/text.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { portableSha256 } from '../../ledger/portable-hashes.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { Reader } from '../ask/reader.ts';
import { confirmProblem } from '../ask/rejections.ts';
import type { ProvedEntry } from '../read/proofs.ts';
import { decodeEnvelope, isSignedByCreator } from '../sign/create-envelope.ts';
import { type Claimed, isRejectionStatus, type ProblemError } from '../transport/request.ts';
import type { IsEarlier } from '../verify/current-chain.ts';

export type Result = Omit<ItemJson, 'index'>;

/** What one orderer says about one envelope. `error`: its rejection of a request with only that envelope. */
export type Claim = Claimed<Result> & {
  readonly status: number;
  readonly error?: ProblemError;
  readonly attached?: unknown;
};

/** What the orderer has attached to its claim, unverified. */
export function attachmentOf(
  { attached }: Claim,
  kind: keyof AttachedJson,
): Uint8Array | undefined {
  const text: unknown = Object(attached)[kind];
  return typeof text === 'string' ? fromBase64(text) : undefined;
}

export const unknownDetail =
  'an orderer may have accepted the transaction, and none has confirmed it';

/** One for each call. `underWay` is that of the client: by ID, the first item that was sent of those whose calls still wait. */
export type Caller = { readonly underWay: Map<string, Item> };

export class Item {
  readonly envelope: Uint8Array;
  readonly id: string;
  result: Result | undefined;
  /** Only if the submission has asked for proofs, and an orderer has given one. */
  proved: ProvedEntry | undefined;
  /** By orderer, in the order of their first claims. */
  readonly acceptances = new Map<string, Claim>();
  readonly refusals = new Map<string, ProblemJson>();
  /** The requests with this envelope that are under way, or have ended in a way that does not rule out their success. */
  unconfirmedCount = 0;
  readonly #caller: Caller;
  /** True if another call of this client had sent the same envelope before, and was still waiting. */
  #isRepeat = false;
  /** Set before the envelope is sent for the first time. */
  #isEarlier: IsEarlier | undefined;

  constructor(envelope: Uint8Array, caller: Caller) {
    this.#caller = caller;
    // Applications in plain JavaScript may pass an ArrayBuffer.
    this.envelope = envelope instanceof ArrayBuffer ? new Uint8Array(envelope) : envelope;
    this.id = toHex(computeEnvelopeId(portableSha256, this.envelope));
  }

  /** Of the calls that submit one envelope at the same time, only the first to send it gets a result that is no duplicate. */
  onSending(isEarlier: IsEarlier): void {
    if (this.#isEarlier !== undefined) return;
    this.#isEarlier = isEarlier;
    const { underWay } = this.#caller;
    const first = underWay.get(this.id) ?? this;
    underWay.set(this.id, first);
    this.#isRepeat = first.#caller !== this.#caller && equalBytes(first.envelope, this.envelope);
  }

  onCallEnd(): void {
    const { underWay } = this.#caller;
    if (underWay.get(this.id) === this) underWay.delete(this.id);
  }

  /**
   * What an orderer says about a duplicate does not count. It may have the envelope from an earlier attempt of this same
   * call, or lie, and an application that skips duplicates would then drop a new event.
   */
  onCertified(block: PlaceJson): void {
    const duplicate = this.#isRepeat || this.#isEarlier?.(Number(block.number)) === true;
    this.result = { status: 200, id: this.id, duplicate, block };
  }

  onAdmitted(): void {
    this.result = { status: 202, id: this.id, duplicate: false };
  }

  /** An envelope that is signed again has another time. It is a duplicate if its creator has signed the same data before. */
  onOtherEnvelope(crypto: Crypto, ordered: Uint8Array, block: PlaceJson): void {
    const { id, envelope } = this;
    const [own, first] = [envelope, ordered].map((each) =>
      attempt(() => decodeEnvelope(each).data),
    );
    const detail = `Transaction ${id} has the same creator and nonce, and other data.`;
    const problem = { code: 'identity-conflict', detail, hasOtherData: true } as const;
    this.result =
      own && first && equalBytes(own, first) && isSignedByCreator(crypto, ordered)
        ? { status: 200, id, duplicate: true, block }
        : { status: 409, id, block, problem };
  }

  onRefusal(orderer: string, claim: Claim, witnessCount: number): void {
    const { status, id, block, problem, error } = claim;
    const refusal: ProblemJson = { ...Object(problem), status, id, block };
    this.refusals.set(orderer, refusal);
    // The reader judges the rejections of a whole request.
    if (error !== undefined) return;
    if (refusal.code === 'catching-up') this.unconfirmedCount++;
    const confirmed = confirmProblem(this.#rejections, witnessCount);
    if (confirmed !== undefined) this.result = resultOf(confirmed);
  }

  get #rejections(): ProblemJson[] {
    return [...this.refusals.values()].filter(({ status }) => isRejectionStatus(status));
  }

  /**
   * Correct orderers agree on a rejection that has the ID of the envelope. One of the request, such as for missing
   * credentials, may differ between them. So may a conflict with an envelope that is in no block yet.
   */
  mayBeOrdered(witnessCount: number): boolean {
    const judgements = this.#rejections.filter(
      ({ code, id, block }) =>
        code === 'bad-envelope' || (code === 'identity-conflict' ? block : id) !== undefined,
    );
    return this.unconfirmedCount + this.acceptances.size > 0 && judgements.length < witnessCount;
  }

  /** Its result in a list, when no orderer is asked any more. */
  conclude({ witnessCount, neededCount }: Reader): Result {
    const { id, result } = this;
    if (result !== undefined && (result.status < 400 || result.problem?.hasOtherData))
      return result;
    const refusals = [...this.refusals.values()];
    // Liars that have rejected the envelope can still have it ordered.
    const rejections = this.#rejections;
    const confirmed = confirmProblem(rejections.length > 0 ? rejections : refusals, neededCount);
    if (confirmed !== undefined && !this.mayBeOrdered(witnessCount))
      return result ?? resultOf(confirmed);
    const lastAnswer =
      refusals.length > 0 ? ` One orderer says: ${JSON.stringify(refusals.at(-1)!.detail)}` : '';
    const detail = `The outcome is unknown: ${unknownDetail}.${lastAnswer}`;
    return { status: 503, id, problem: { code: 'catching-up', detail, outcome: 'unknown' } };
  }
}

function resultOf({ status, id, block, code, detail, outcome }: ProblemJson): Result {
  const members = { ...(id !== undefined && { id }), ...(block !== undefined && { block }) };
  return {
    status,
    ...members,
    problem: { code, detail, ...(outcome !== undefined && { outcome }) },
  } as Result;
}

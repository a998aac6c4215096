/**
 * Why a verifier rejects a file. A forger chooses what the file says, and would choose a harmless reason. So a reason
 * that calls the file genuine needs the valid signatures of more orderers than may lie.
 */

/**
 * These four say that the file is genuine:
 * - `other-members`: it is signed under another config than the one that the verifier was given.
 * - `incomplete`: it lacks signatures that the policy demands, or its envelope.
 * - `abandoned`: a restart has replaced the history that it belongs to.
 * - `replaced`: the chain has another history, and no restart explains that.
 *
 * With these four, anybody may have written it:
 * - `forged`: it is well-formed, but a signature or a hash is false.
 * - `damaged`: it cannot be read, or the policy or anchor cannot.
 * - `other-chain`: it names another network, channel or log.
 * - `unproven`: the verifier lacks the evidence for any other reason, as when it does not know the signers.
 */
export type Reason = (typeof reasons)[number];

const reasons = [
  'other-members',
  'incomplete',
  'abandoned',
  'replaced',
  'forged',
  'damaged',
  'other-chain',
  'unproven',
] as const;

/** `reason` is for programs, and `why` for people. */
export type Rejected = { readonly ok: false; readonly reason: Reason; readonly why: string };

/** The message is a phrase that names the cause. */
export class Rejection extends Error {
  readonly reason: Reason;

  constructor(reason: Reason, why: string) {
    super(why);
    this.reason = reason;
  }
}

/** The verdict for an error of a verifier. Errors without a reason are those of its parsers. */
export function toRejected(error: unknown): Rejected {
  const reason = error instanceof Rejection ? error.reason : 'damaged';
  return { ok: false, reason, why: (error as Error).message };
}

/**
 * The reason of a request that has failed with one of these errors at each orderer; undefined if no verifier has rejected
 * an answer. It is `unproven` unless all have the same, so that a faulty orderer cannot choose it.
 */
export function commonReason(errors: readonly unknown[]): Reason | undefined {
  // The errors of TLS have a member of the same name.
  const found = new Set(
    errors.map((error) => reasons.find((each) => each === Object(error).reason)),
  );
  return found.size > 1 ? 'unproven' : [...found][0];
}

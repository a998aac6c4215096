/** The error that ends a command of an operator, and its exit codes. */

/** Exit codes, as `verbatim --help` lists them. */
export const exitCodes = {
  /** Not found, not running, not ready, or another failure. */
  failed: 1,
  usage: 2,
  configuration: 3,
  unreachable: 4,
  /** Also a submission whose outcome is unknown. */
  timeout: 5,
  unverified: 6,
  /** Rejected by an orderer, or invalid for the channel. */
  rejected: 7,
} as const;

/** `unfinished`: the message lists steps for other machines. It goes to standard output. */
type FailureKind = keyof typeof exitCodes | 'unfinished';

/** Ends the command with a message and an exit code. */
export class Failure extends Error {
  override readonly name = 'Failure';
  readonly kind: FailureKind;
  readonly exitCode: number;

  constructor(kind: FailureKind, message: string) {
    super(message);
    this.kind = kind;
    this.exitCode = exitCodes[kind === 'unfinished' ? 'failed' : kind];
  }
}

/** Throws one Failure with all messages and the exit code of the first, if there are any. */
export function throwFailures(failures: Iterable<Error>): void {
  const [first, ...others] = failures;
  if (first === undefined) return;
  const messages = new Set([first, ...others].map(({ message }) => message));
  throw new Failure(first instanceof Failure ? first.kind : 'failed', [...messages].join('\n'));
}

/** The options of a `Client`. */
import type { OperatorRestart } from '../ledger/verify/restarts.ts';
import type { Fetch } from './transport/fetch.ts';
import type { Trust } from './verify/chain-verifier.ts';

export type ClientOptions = {
  /** Base URLs, such as `http://127.0.0.1:8001`, tried in this order. */
  readonly orderers: readonly string[];
  /** Default: the orderers' default channel. */
  readonly channel?: string;
  /**
   * Time without a response, in ms, after which the request is also sent to the next orderer. The
   * first response wins, whichever orderer sends it. Default 2,000.
   */
  readonly silenceMs?: number;
  /**
   * Time, in ms, for which a request is repeated while all orderers are unreachable, restarting or
   * overloaded. Default 30,000. With 0, each orderer is tried once. For a list, the time begins anew whenever
   * a part of it is accepted. Two minutes after its end, and after the `timeoutSeconds` of a submission, a request fails
   * whatever an orderer is still sending.
   */
  readonly retryMs?: number;
  /** The same until an orderer has responded for the first time. Default: `retryMs`. */
  readonly firstRetryMs?: number;
  /**
   * A token, for orderers with access control. In Node, one that begins with `vbk_` is proved as a key, unless `fetch` is a
   * function of the application. Any other is sent to each of `orderers`.
   */
  readonly token?: string | undefined;
  /** Sends the requests. In Node, `createFetch` returns one with a private CA or a client certificate. */
  readonly fetch?: Fetch | undefined;
  /** Credentials that only one orderer gets, by its URL in `orderers`. There they replace `token` and `fetch`. */
  readonly credentials?:
    | Readonly<Record<string, Pick<ClientOptions, 'token' | 'fetch'>>>
    | undefined;
  /**
   * The trusted block 0, against which every answer is verified. Without it, the client takes the block 0 on which enough
   * of `orderers` agree at its first call, and keeps to that.
   */
  readonly trust?: Trust;
  /** The MSP id of the signer in calls that name none. A pass gives that of its member. Default: `ClientMSP`. */
  readonly msp?: string | undefined;
  /**
   * Called once for each restart after the trusted block, before the first answer that rests on it. The
   * signers of a restart can make up all that follows, so an application should compare them with the restarts that it knows of.
   */
  readonly onRestart?: ((restart: OperatorRestart) => void) | undefined;
  /** `oldest` is a block that enough orderers have. With this option, it is that of the first one if that is older. */
  readonly isFirstArchive?: boolean;
};

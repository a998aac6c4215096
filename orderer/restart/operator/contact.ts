/** An address at which an orderer may answer the steps of a restart (`orderer/restart/steps.ts`). */
import type { RestartAnswerJson, RestartStateJson } from '../../../api/formats/json-types.ts';
import { attempt } from '../../../base/attempt.ts';
import type { Runtime } from '../../../client/light/scheduler.ts';
import { provenId } from '../../../client/light/witnesses.ts';
import { systemRuntime } from '../../../client/transport/system-runtime.ts';
import type { ChannelConfig } from '../../../ledger/config/config.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import type { Crypto, Signer } from '../../../ledger/crypto-interface.ts';
import { type Answer, encodeRequest, isOrder, nonceOfAnswer, type Step } from '../steps.ts';

/** The requests to one address. */
export type Line = {
  readonly address: string;
  /** Undefined from an orderer of version 0.4 or earlier. */
  send(request: Uint8Array, timeoutMs: number): Promise<RestartAnswerJson | undefined>;
  /** The same step by the routes of those versions, whose answers are not signed. */
  askEarlierVersion(step: Step): Promise<Answer>;
};

/** What the procedure takes from its machine, so that the simulator can run it. */
export type Machine = {
  readonly crypto: Crypto;
  readonly runtime: Runtime;
  /** In ms since 1970. */
  clock(): number;
};

export const thisMachine: Machine = { crypto: nodeCrypto, runtime: systemRuntime, clock: Date.now };

export type Reply = Answer & {
  readonly isSigned: boolean;
  isFrom(config: ChannelConfig, consenter: number): boolean;
};

/** For other steps, an orderer assembles blocks, or verifies the signature of each transaction in them. */
export const stepTimeoutMs = { state: 5_000, other: 120_000 } as const;

export const pause = (runtime: Runtime, ms: number): Promise<void> =>
  new Promise((resolve) => runtime.after(ms, resolve));

export class Contact {
  readonly line: Line;
  readonly #machine: Machine;
  readonly #administrators: readonly Signer[];
  #state: Pick<RestartStateJson, 'consenter' | 'challenge'> = { consenter: 0, challenge: '' };
  #serial = 0;

  constructor(line: Line, machine: Machine, administrators: readonly Signer[]) {
    this.line = line;
    this.#machine = machine;
    this.#administrators = administrators;
  }

  /** Later orders are for this consenter, process and epoch. Its number must be proved, unless it is 0. */
  bind(state: RestartStateJson): void {
    // A liar could name the highest serial as its own, then relay for another orderer, and so use up that one's serials.
    if (state.consenter !== this.#state.consenter) this.#serial = 0;
    this.#state = state;
    this.#serial = Math.max(this.#serial, state.serial);
  }

  async ask(step: Step): Promise<Reply> {
    const { crypto, runtime, clock } = this.#machine;
    const { consenter, challenge } = this.#state;
    if (isOrder(step)) this.#serial = Math.max(this.#serial + 1, Math.floor(clock()));
    const head = isOrder(step)
      ? { consenter, challenge, serial: this.#serial }
      : { consenter: 0, challenge: '', serial: 0 };
    const request = encodeRequest(
      crypto,
      { ...step, ...head, nonce: runtime.nonce() },
      this.#administrators,
    );
    const json = await this.line.send(
      request,
      stepTimeoutMs[step.kind === 'state' ? 'state' : 'other'],
    );
    if (json === undefined)
      return {
        ...(await this.line.askEarlierVersion(step)),
        isSigned: false,
        isFrom: ({ settings }) => !settings.hardened,
      };
    const { claim, ...answer } = json;
    const nonce = nonceOfAnswer(crypto, request, answer);
    return {
      ...answer,
      isSigned: true,
      isFrom: (config, id) => attempt(() => provenId(config, nonce, claim)) === id,
    };
  }
}

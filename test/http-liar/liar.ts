/** The faulty orderer as clients see it: two ports, its key, and what it remembers. It tells one lie at a time. */

import type { InstallationJson, RestartAnswerJson } from '../../api/formats/json-types.ts';
import type { OpenApiDocument } from '../../api/pages/reference/document.ts';
import { attempt } from '../../base/attempt.ts';
import { toBase64, toHex } from '../../base/text.ts';
import { type Claim, claimMessage } from '../../ledger/claim.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { keyProofMessage } from '../../ledger/key-proof.ts';
import { auditBlocks, readGenesis } from '../../ledger/verify/audit.ts';
import { nonceOfAnswer } from '../../orderer/restart/steps.ts';
import { serveBlocks } from '../support/served-blocks.ts';
import { startTestApi } from '../support/test-api.ts';
import { changeJson, type Route, readRoutes } from './fields.ts';
import {
  type Answer,
  forward,
  type LyingServer,
  mapItems,
  type Question,
  type Respond,
  startLyingServer,
} from './lying-server.ts';

export type Lie = {
  /** A sample has lies of each kind. */
  readonly kind: string;
  readonly name: string;
  readonly respond: Respond;
  /** By default, the second port answers like the first. */
  readonly respondAtSecondPort?: Respond;
};

export type LiarOptions = {
  readonly id: number;
  readonly signer: Signer;
  readonly genesis: Uint8Array;
  /** The address that the config and the other orderers have for it. */
  readonly url: string;
  /** Where its real orderer listens. */
  readonly innerUrl: string;
};

/** The routes whose answers follow from the blocks alone. */
const chainRoutePattern = /^GET \/v1\/(chain|claim|configs|blocks|headers)/;

export class Liar {
  readonly options: LiarOptions;
  /** The number of requests on each route since the last call of `tell`. */
  readonly usedRoutes = new Map<Route, number>();
  /** Answers from other chains than the current one, by the descriptions of those chains. */
  readonly chains = new Map<string, Respond>();
  routeOf: (question: Question) => Route | undefined = () => undefined;
  /** The first successful answer on each route. */
  readonly #memory = new Map<Route | undefined, Answer>();
  readonly #servers: LyingServer[] = [];
  readonly #closers: (() => unknown)[] = [];
  #lie: Lie | undefined;

  constructor(options: LiarOptions) {
    this.options = options;
  }

  get secondUrl(): string {
    return this.#servers[1]!.url;
  }

  async listen(): Promise<void> {
    const first: Respond = (question) => {
      const route = this.routeOf(question);
      if (route !== undefined) this.usedRoutes.set(route, (this.usedRoutes.get(route) ?? 0) + 1);
      return (this.#lie?.respond ?? this.#tellTruthAndRemember)(question);
    };
    const second: Respond = (question) => (this.#lie?.respondAtSecondPort ?? first)(question);
    this.#servers.push(await startLyingServer(Number(new URL(this.options.url).port), first));
    this.#servers.push(await startLyingServer(0, second));
  }

  /** Call when its real orderer is running. */
  async learnRoutes(): Promise<void> {
    const response = await fetch(`${this.options.innerUrl}/openapi.json`);
    this.routeOf = readRoutes((await response.json()) as OpenApiDocument);
  }

  /** Without a lie, it answers like a correct orderer. */
  tell(lie?: Lie): void {
    if (this.#lie !== undefined) for (const server of this.#servers) server.disconnect();
    this.#lie = lie;
    this.usedRoutes.clear();
  }

  readonly tellTruth: Respond = (question) => forward(this.options.innerUrl, question);

  readonly #tellTruthAndRemember: Respond = async (question) => {
    const [route, answer] = [this.routeOf(question), await this.tellTruth(question)];
    if (answer.status >= 300 || this.#memory.has(route)) return answer;
    const items: Uint8Array[] = [];
    this.#memory.set(route, { ...answer, items });
    return mapItems(answer, (item) => {
      items.push(item);
      return item;
    });
  };

  /** The real orderer does not see the question, so a submission is lost. */
  readonly replay: Respond = async (question) =>
    this.#memory.get(this.routeOf(question)) ?? this.tellTruth(question);

  /** From now on it can answer as an orderer with these blocks would. A real REST server makes the answers. */
  async rememberChain(name: string, blocks: readonly Uint8Array[]): Promise<void> {
    const { port, url } = await startTestApi({ teardown: (close) => this.#closers.push(close) });
    const first = readGenesis(nodeCrypto, this.options.genesis);
    const head = auditBlocks(nodeCrypto, first.head, blocks.slice(1));
    if (typeof head === 'string') throw new Error(`${name} is invalid: ${head}`);
    serveBlocks(port.main, blocks);
    const status = { ...port.main.chain(), genesis: toHex(first.hash), tip: toHex(head.tip) };
    port.main.chain = () => ({ ...status, lastConfigBlock: head.config.block });
    const { id, url: address } = this.options;
    this.chains.set(name, async (question) => {
      const route = this.routeOf(question)?.name ?? '';
      if (!chainRoutePattern.test(route)) return this.tellTruth(question);
      const answer = await forward(url, question);
      if (route !== 'GET /v1/claim') return answer;
      return this.sign(
        question,
        changeJson(answer, (claim) => ({ ...(claim as Claim), id, address })),
      );
    });
  }

  /** Renews the signatures of its own key in an answer that it has changed. */
  sign(question: Question, answer: Answer): Answer {
    const { signer, genesis } = this.options;
    const sign = (message: Uint8Array): string => toBase64(signer.sign(message));
    const parameter = (name: string): string => question.url.searchParams.get(name) ?? '';
    const signers: Readonly<Record<string, (json: never) => unknown>> = {
      'GET /v1/claim': (claim: Claim) => ({
        ...claim,
        signature: sign(claimMessage(parameter('nonce'), claim)),
      }),
      'POST /v1/restart/steps': ({ claim, ...rest }: RestartAnswerJson) => {
        const signature = sign(claimMessage(nonceOfAnswer(nodeCrypto, question.body, rest), claim));
        return { ...rest, claim: { ...claim, signature } };
      },
      'GET /v1/installation': (json: InstallationJson) => {
        const chain = toHex(readGenesis(nodeCrypto, genesis).hash);
        const proof = sign(keyProofMessage(chain, json.id, parameter('challenge')));
        return { ...json, keys: json.keys.map((key) => key && { ...key, proof }) };
      },
    };
    const signJson = signers[this.routeOf(question)?.name ?? ''];
    if (signJson === undefined) return answer;
    return changeJson(answer, (json) => attempt(() => signJson(json as never)) ?? json);
  }

  async close(): Promise<void> {
    for (const server of this.#servers) server.close();
    for (const close of this.#closers) await close();
  }
}

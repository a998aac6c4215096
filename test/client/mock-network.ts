/**
 * The orderers of one chain that takes submissions, as functions behind the `fetch` of a client. A correct one passes its
 * requests to a REST server on loopback, and signs its claims as a consenter of its own.
 */
import type { Test } from 'tap';
import type { ItemJson } from '../../api/formats/json-types.ts';
import { Client } from '../../client/client.ts';
import type { ClientOptions } from '../../client/options.ts';
import type { FetchInit } from '../../client/transport/fetch.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { encodeList, splitList } from '../../ledger/envelope.ts';
import { LogGroup } from '../proofs/log-group.ts';
import { type FakeOptions, type FakePort, transactionIdOf } from '../support/fake-port.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { startTestApi } from '../support/test-api.ts';

export type Orderer = (url: URL, init: FetchInit) => Response | Promise<Response>;

/** `line`: the method and the path, such as `GET /v1/chain`. */
export type SentRequest = { readonly id: number; readonly line: string; readonly init: FetchInit };

/** An item of a list that an orderer does not take. */
export type Refusal = { readonly status: number; readonly code: string };

const idOf = ({ hostname }: URL): number => Number(/\d+/.exec(hostname));
const lineOf = ({ pathname, search }: URL, { method = 'GET' }: FetchInit): string =>
  `${method} ${pathname}${search}`;

export const trustOf = ({ main }: FakePort) => ({ crypto, genesis: main.storedBlocks[0]! });

export const json =
  (value: unknown): Orderer =>
  () =>
    Response.json(value);

export const rejecting =
  (status: number, code = 'no', members: object = {}): Orderer =>
  () =>
    Response.json({ status, code, detail: code, ...members }, { status });

export const down: Orderer = () => {
  throw new TypeError('fetch failed', { cause: { code: 'ECONNREFUSED', syscall: 'connect' } });
};

export const silent: Orderer = (_, { signal }) =>
  new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason)));

export async function mockNetwork(t: Test, options: FakeOptions = {}) {
  const { port, url } = await startTestApi(t, options);
  const { main } = port;
  const trust = trustOf(port);
  const policy = options.proofs ? addLog(t, port) : '';
  /** Of all clients, in their order. */
  const requests: SentRequest[] = [];

  const correct: Orderer = async (target, init) => {
    const [id, { pathname, search, searchParams }] = [idOf(target), target];
    if (pathname !== '/v1/claim') return fetch(url + pathname + search, init as RequestInit);
    const signer = main.signers[id - 1];
    return Response.json(await main.claim(searchParams.get('nonce')!, signer && { id, signer }));
  };

  /** An orderer that differs from `other` in the requests whose method and path match. */
  const at =
    (pattern: RegExp, orderer: Orderer, other = correct): Orderer =>
    (target, init) =>
      (pattern.test(lineOf(target, init)) ? orderer : other)(target, init);

  /** An orderer that certifies the items of each list for which `judge` gives no refusal. */
  const refusing = (judge: (envelopes: Uint8Array[]) => (Refusal | undefined)[]): Orderer =>
    at(/^POST/, async (target, init) => {
      const sent = splitList(init.body!)!;
      const refusals = judge(sent);
      const taken = sent.filter((_, row) => refusals[row] === undefined);
      main.extend(...taken);
      const response = taken[0] && (await correct(target, { ...init, body: encodeList(taken) }));
      const results = ((await response?.json()) ?? []) as ItemJson[];
      const items = sent.map((envelope, index) => {
        const { status, code } = refusals[index] ?? {};
        if (status === undefined) return { ...results.shift(), index };
        return { index, status, id: transactionIdOf(envelope), problem: { code, detail: code } };
      });
      return Response.json(items);
    });

  /** Without `trust`. A test may replace the items of `orderers` later. No orderer is asked for the silence of another. */
  const optionsOf = (orderers: readonly Orderer[]): ClientOptions => ({
    orderers: orderers.map((_, row) => `http://orderer${row + 1}.invalid`),
    silenceMs: 60_000,
    async fetch(text, init) {
      const target = new URL(text);
      requests.push({ id: idOf(target), line: lineOf(target, init), init });
      return orderers[idOf(target) - 1]!(target, init);
    },
  });

  const clientOf = (orderers: readonly Orderer[], changes: Partial<ClientOptions> = {}): Client =>
    new Client({ ...optionsOf(orderers), trust, ...changes });

  /** The orderers that have got such a request since the last call. */
  const takeAsked = (pattern: RegExp): number[] =>
    requests.splice(0).flatMap(({ id, line }) => (pattern.test(line) ? id : []));

  const mocks = { correct, at, refusing, optionsOf, clientOf, requests, takeAsked };
  return { main, url, trust, policy, ...mocks };
}

/** Returns the policy of the log. */
function addLog(t: Test, { main }: FakePort): string {
  const { storedBlocks: blocks, signers } = main;
  const config = channelConfig(crypto, blocks[0]!);
  const group = new LogGroup(Object.assign(new SignedChain(1), { blocks, config, signers }));
  t.teardown(() => group.close());
  main.transparencyLog = group.members[0]!.log;
  return group.policy;
}

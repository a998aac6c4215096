/**
 * The answers of a correct orderer to the requests of the library. The real server would need real time and sockets, so
 * this follows `docs/api.md` instead. `test/http-liar/` puts a liar before real orderers.
 */
import { matchesFilter } from '../../../api/formats/envelope-content.ts';
import { ordererNonceOf } from '../../../api/formats/idempotency-keys.ts';
import { toBase64, toHex } from '../../../base/text.ts';
import { createClaim } from '../../../ledger/claim.ts';
import { nodeCrypto as crypto } from '../../../ledger/crypto/node.ts';
import {
  encodeList,
  headerTypes,
  serializedIdentity,
  signedEnvelope,
  splitList,
} from '../../../ledger/envelope.ts';
import { equalBytes } from '../../../ledger/protobuf.ts';
import { transactionIdOf } from '../../support/fake-port.ts';
import { members } from '../../support/model-chain.ts';
import type { ModelChain, ModelTransaction } from './model-chain.ts';

export type ModelRequest = {
  /** Below `/v1/`. */
  readonly path: string;
  readonly query: Readonly<Record<string, string | undefined>>;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Uint8Array | undefined;
  readonly sleep: (ms: number) => Promise<void>;
};

export type StreamEvent = { readonly event: string; readonly data?: unknown };

export type Reply = {
  readonly status: number;
  readonly link?: string | undefined;
  readonly json?: unknown;
  readonly bytes?: Uint8Array | string;
  readonly events?: AsyncIterable<StreamEvent>;
};

/** What one orderer has, and what it does with a submission. */
export type View = {
  readonly id: number;
  readonly oldest: number;
  /** True if it cannot rule out newer blocks, and orders nothing. */
  readonly isCutOff: boolean;
  /** True if the client with the token `writer` may only submit. */
  readonly refusesReads: boolean;
  chain(): ModelChain;
  order(envelopes: readonly Uint8Array[]): void;
};

/** Short pages make lists take several of them. */
const pageItems = 3;
/** The orderers reject an envelope with this data. */
export const forbiddenData = 'forbidden';

const ok = (json: unknown): Reply => ({ status: 200, json });
export const problem = (status: number, code: string, members: object = {}): Reply => ({
  status,
  json: {
    type: `/problems/${code}`,
    title: code,
    status,
    code,
    detail: code,
    instance: '',
    ...members,
  },
});
const creatorOf = (id: number) =>
  serializedIdentity(members[id - 1]!.mspId, members[id - 1]!.identity);

export const isForbidden = (envelope: Uint8Array): boolean =>
  Buffer.from(envelope).includes(forbiddenData);

/** The first transaction that an orderer has signed for this key. */
export function findByKey(chain: ModelChain, key: string): ModelTransaction | undefined {
  const nonce = ordererNonceOf(crypto.sha256, undefined, key);
  const ids = members.map(({ id }) => toHex(crypto.sha256(nonce, creatorOf(id))));
  return chain.transactions.find(({ id }) => ids.includes(id));
}

export async function answer(view: View, request: ModelRequest): Promise<Reply> {
  const { path, query, headers, sleep } = request;
  const [route, name = '', part] = path.split('/').map(decodeURIComponent);
  if (request.body !== undefined) return submit(view, request);
  if (view.refusesReads && headers['authorization'] === 'Bearer writer')
    return problem(403, 'not-a-reader');
  for (let seconds = 0; view.chain().blocks.length < Number(query['minHeight'] ?? 0); seconds++) {
    if (seconds === Number(query['timeout'])) return deny(view, 'no-such-block');
    await sleep(1_000);
  }
  const chain = view.chain();
  const { blocks } = chain;
  const tip = blocks.at(-1)!;
  if (route === 'chain')
    return ok({ height: `${blocks.length}`, oldest: `${view.oldest}`, tip: tip.json.hash });
  if (route === 'evidence') return ok([]);
  if (route === 'claim') {
    const state = {
      height: blocks.length,
      tip: tip.hash,
      oldest: view.oldest,
      configs: chain.configs,
      address: '',
    };
    return ok(createClaim(crypto, query['nonce']!, state, members[view.id - 1]));
  }
  if (route === 'configs') {
    const later = blocks.filter(({ config, number }) => config && number > Number(query['after']));
    return { status: 200, bytes: encodeList(later.map(({ bytes }) => bytes)) };
  }
  if (path === 'log/checkpoint')
    return view.isCutOff
      ? problem(503, 'catching-up')
      : { status: 200, bytes: await chain.checkpoint() };
  if (route === 'log') {
    const width = Number(path.split('/').at(-1));
    return width < chain.transactions.length
      ? { status: 200, bytes: chain.tile(width, part === 'entries') }
      : deny(view, 'no-such-tile');
  }
  if (route === 'proofs') {
    const found = query['ids']!.split(',').map((id) => chain.find(id));
    const kept = found.map((each) => (each && each.number >= view.oldest ? each : undefined));
    const [hasEnvelopes, hasHeaders] = [query['envelope'] !== 'false', query['headers'] === 'true'];
    return { status: 200, bytes: await chain.proofBatch(kept, hasEnvelopes, hasHeaders) };
  }
  if (path === 'transactions') return list(view, request);
  if (route === 'transactions') {
    const found = name === 'by-key' ? findByKey(chain, query['key']!) : chain.find(name);
    if (found === undefined || found.number < view.oldest)
      return deny(view, 'no-such-transaction', view.oldest > 0 ? { oldest: `${view.oldest}` } : {});
    if (part === 'proof') return { status: 200, bytes: await chain.proof(found) };
    return ok(
      part === 'receipt'
        ? chain.receipt(found)
        : { id: found.id, status: 'certified', block: found.block },
    );
  }
  const number = resolve(view, ['stream', 'stored'].includes(name) ? query['from']! : name);
  const isKept =
    name !== 'stream' &&
    name !== 'stored' &&
    (blocks[number]?.config || blocks[number + 1]?.config);
  if (number < view.oldest && !isKept) return problem(410, 'pruned', { oldest: `${view.oldest}` });
  if (name === 'stream') return { status: 200, events: stream(view, request, number) };
  if (number >= blocks.length) return deny(view, 'no-such-block', { height: `${blocks.length}` });
  if (name === 'stored') {
    const count = Math.min(pageItems, Number(query['limit']));
    return {
      status: 200,
      bytes: encodeList(blocks.slice(number, number + count).map(({ bytes }) => bytes)),
    };
  }
  if (part === 'header') return ok(blocks[number]!.json);
  const isJson = headers['accept'] === 'application/json';
  return isJson
    ? ok(chain.blockJson(number, query['transactions']))
    : { status: 200, bytes: blocks[number]!.bytes };
}

const deny = ({ isCutOff }: View, code: string, members?: object): Reply =>
  isCutOff ? problem(503, 'catching-up') : problem(404, code, members);

/** The number of a block, or the height if the chain lacks it. */
function resolve(view: View, name: string): number {
  const { blocks } = view.chain();
  if (name === 'latest' || name === 'oldest')
    return name === 'latest' ? blocks.length - 1 : view.oldest;
  if (/^\d{1,16}$/.test(name)) return Number(name);
  const found = blocks.find(
    ({ json }) => json.hash === name || (name.includes(':') && (json.time ?? '') >= name),
  );
  return found?.number ?? blocks.length;
}

async function* stream(
  view: View,
  { path, query, sleep }: ModelRequest,
  from: number,
): AsyncGenerator<StreamEvent> {
  for (let [number, idleSeconds] = [from, 0]; number <= Number(query['until'] ?? Infinity);) {
    const chain = view.chain();
    if (number >= chain.blocks.length) {
      await sleep(1_000);
      if (++idleSeconds % 15 === 0) yield { event: 'comment' };
    } else if (path.startsWith('headers'))
      yield { event: 'header', data: chain.headerEvent(number++) };
    else yield { event: 'block', data: chain.blockJson(number++, query['transactions']) };
  }
  yield { event: 'end', data: {} };
}

function list(view: View, { query }: ModelRequest): Reply {
  const step = query['order'] === 'desc' ? -1 : 1;
  const [from, until] = [Number(query['from']), Number(query['until'])];
  if (Math.min(from, until) < view.oldest)
    return problem(410, 'pruned', { oldest: `${view.oldest}` });
  if (Math.max(from, until) >= view.chain().blocks.length) return problem(503, 'catching-up');
  const inRange = view
    .chain()
    .transactions.filter(
      ({ number }) => step * (number - from) >= 0 && step * (until - number) >= 0,
    );
  const matches = (step > 0 ? inRange : inRange.reverse()).filter((each) =>
    matchesFilter(each, query),
  );
  const next = matches[pageItems];
  const link = next && `</v1/transactions?from=${next.number}&index=${next.index}>; rel="next"`;
  const decode = ({ listed, bytes }: ModelTransaction) => ({
    ...listed,
    ...(query['decode'] && { data: toBase64(bytes) }),
  });
  return { ...ok(matches.slice(0, pageItems).map(decode)), link };
}

async function submit(view: View, { query, headers, body, sleep }: ModelRequest): Promise<Reply> {
  const isList = headers['content-type']!.includes('envelopes');
  const envelopes = query['sign']
    ? [sign(view, body!, headers['idempotency-key'])]
    : isList
      ? splitList(body!)!
      : [body!];
  const known = envelopes.map((envelope) => view.chain().find(transactionIdOf(envelope)));
  const ids = envelopes.map(transactionIdOf);
  view.order(
    envelopes.filter(
      (envelope, row) =>
        known[row] === undefined && ids.indexOf(ids[row]!) === row && !isForbidden(envelope),
    ),
  );
  const isAdmitting = query['wait'] === 'admitted';
  if (view.isCutOff && !isAdmitting) await sleep(1000 * Number(query['timeout']));
  const items = envelopes.map((envelope, index) => {
    const id = transactionIdOf(envelope);
    const refuse = (status: number, code: string, members = {}) => ({
      index,
      status,
      id,
      ...members,
      problem: { code, detail: code },
    });
    const found = isAdmitting ? known[index] : view.chain().find(id);
    const block =
      found && (isList ? { number: found.block.number, index: found.index } : found.block);
    if (isForbidden(envelope))
      return view.isCutOff ? refuse(503, 'catching-up') : refuse(403, 'not-a-writer');
    if (found && !equalBytes(found.envelope, envelope))
      return refuse(409, 'identity-conflict', { block });
    return {
      index,
      status: found ? 200 : 202,
      id,
      duplicate: known[index] !== undefined,
      ...(block && { block }),
    };
  });
  if (!isAdmitting && items.some(({ status }) => status === 202))
    return problem(503, 'catching-up', {
      outcome: 'unknown',
      ...(!isList && { id: items[0]!.id }),
    });
  if (isList) return ok(items);
  const { index, status, ...members } = items[0]!;
  if (!('problem' in members)) {
    const [found, prefer] = [view.chain().find(members.id), headers['prefer']];
    const mayRead = !(view.refusesReads && headers['authorization'] === 'Bearer writer');
    // An orderer may ignore the preference, and those with an even number do.
    const isAttached = status === 200 && prefer && mayRead && view.id % 2 === 1;
    const attached =
      isAttached && found!.number >= view.oldest
        ? await view.chain().attachment(found!, prefer)
        : undefined;
    const stage = status === 200 ? 'certified' : 'admitted';
    return { status, json: { ...members, status: stage, attached } };
  }
  const { problem: refusal, ...others } = members;
  return problem(status, refusal.code, others);
}

let signedCount = 0;

/** A repeated key gives the envelope of the first request. */
function sign(view: View, data: Uint8Array, header: string | undefined): Uint8Array {
  const key: string = header === undefined ? `no key ${signedCount++}` : JSON.parse(header);
  const fields = {
    type: headerTypes.message,
    channel: 'main',
    timestampMs: 1,
    creator: creatorOf(view.id),
    data,
  };
  const nonce = ordererNonceOf(crypto.sha256, undefined, key);
  return (
    findByKey(view.chain(), key)?.envelope ??
    signedEnvelope(members[view.id - 1]!.signer, { ...fields, nonce })
  );
}

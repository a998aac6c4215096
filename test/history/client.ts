/** The operations of a client. Each is recorded with the times of its invocation and its completion. */
import { type Envelope, readJsonBlock, readStoredBlock, splitList, withLength } from './formats.ts';
import type {
  Absent,
  Block,
  Call,
  ChannelHistory,
  Denial,
  History,
  NoAnswer,
  Progress,
  Request,
} from './history.ts';
import { type Incoming, type Outgoing, send } from './http.ts';
import type { Network } from './network.ts';

export type Target = { readonly orderer: number; readonly channel: string };
export type Wait = 'admitted' | 'decided' | 'certified';
export type SubmitAnswer = Progress | Denial | NoAnswer;

/** The members of a transaction, of an item of a list, and of a problem. */
type Json = {
  readonly id?: string;
  readonly status?: number | string;
  readonly block?: { readonly number: string; readonly index: number; readonly hash?: string };
  readonly code?: string;
  readonly outcome?: string;
  readonly oldest?: string;
  readonly problem?: Json;
};

const jsonOf = ({ status, body }: Incoming) =>
  typeof status === 'number' ? JSON.parse(body.toString()) : {};

const noAnswer = (status: Incoming['status']): NoAnswer => ({
  kind: status === 500 ? 'internal' : 'unknown',
});

function progressOf(stage: Wait, { block }: Json): Progress {
  if (stage === 'admitted' || block === undefined) return { kind: 'admitted' };
  const { number, index, hash } = block;
  return { kind: stage, place: { number: Number(number), index, ...(hash && { hash }) } };
}

/** By the table in `docs/api.md`. */
function failureOf(status: Incoming['status'], json: Json): Denial | NoAnswer {
  if (status === 'unsent') return { kind: 'refused', code: 'unsent' };
  const { code = '', outcome } = json.problem ?? json;
  if (status === 'lost' || status === 500 || outcome === 'unknown') return noAnswer(status);
  if (code !== 'identity-conflict')
    return { kind: status < 500 && json.id !== undefined ? 'rejected' : 'refused', code };
  const block = json.block ?? json.problem?.block;
  if (block === undefined) return { kind: 'refused', code };
  return { kind: 'rejected', code, rival: { number: Number(block.number), index: block.index } };
}

const submitAnswerOf = (status: Incoming['status'], json: Json): SubmitAnswer =>
  status === 200 || status === 202
    ? progressOf(json.status as Wait, json)
    : failureOf(status, json);

function absenceOf({ status }: Incoming, { code, oldest }: Json): Absent | NoAnswer {
  if (code === 'no-such-block') return { kind: 'absent', oldest: 0 };
  if (code === 'no-such-transaction') return { kind: 'absent', oldest: Number(oldest ?? 0) };
  return noAnswer(status);
}

export class Client {
  readonly history: History;
  readonly #network: Network;
  readonly #seenBlocks = new Set<string>();
  /** Called with each block that arrives for the first time. */
  onBlock: (channel: string, block: Block) => void = () => {};

  constructor(network: Network, history: History) {
    this.#network = network;
    this.history = history;
  }

  async #call(target: Target, outgoing: Outgoing): Promise<[Call, Incoming]> {
    const network = this.#network;
    const { orderer, channel } = target;
    const [before, start] = [network.processOf(orderer), performance.now()];
    const incoming = await send(network, target, outgoing);
    const process = network.processOf(orderer) === before ? before : undefined;
    const disk = network.disks.get(orderer) ?? 0;
    return [{ channel, orderer, process, disk, start, end: performance.now() }, incoming];
  }

  #record(call: Call, request: Request): void {
    this.history.operations.push({ ...call, ...request });
  }

  channelOf(name: string): ChannelHistory {
    return this.history.channels.find((channel) => channel.name === name) as ChannelHistory;
  }

  #addBlock(channel: string, block: Block): Block {
    const key = `${channel} ${block.hash} ${block.hashOfEnvelopes}`;
    if (this.#seenBlocks.has(key)) return block;
    this.#seenBlocks.add(key);
    this.channelOf(channel).blocks.push({ ...block, seenAt: performance.now() });
    this.onBlock(channel, block);
    return block;
  }

  #post(target: Target, wait: Wait, body: Buffer, headers: Record<string, string>) {
    return this.#call(target, { path: `/v1/transactions?wait=${wait}&timeout=1`, headers, body });
  }

  async submit(target: Target, { id, label, bytes }: Envelope, wait: Wait): Promise<SubmitAnswer> {
    const headers = { 'content-type': 'application/octet-stream' };
    const [call, incoming] = await this.#post(target, wait, bytes, headers);
    const answer = submitAnswerOf(incoming.status, jsonOf(incoming));
    this.#record(call, { kind: 'submit', id, label, answer });
    return answer;
  }

  async submitList(target: Target, envelopes: readonly Envelope[], wait: Wait): Promise<void> {
    const body = Buffer.concat(envelopes.map(({ bytes }) => withLength(bytes)));
    const headers = { 'content-type': 'application/vnd.verbatim.envelopes' };
    const [call, incoming] = await this.#post(target, wait, body, headers);
    const json = jsonOf(incoming);
    const itemAnswer = (item: Json): SubmitAnswer => {
      if (item.problem !== undefined) return failureOf(item.status as number, item);
      // An item has no stage of its own: 200 says that it has reached the one that was asked for.
      return progressOf(item.status === 200 && wait !== 'decided' ? 'certified' : 'decided', item);
    };
    for (const [index, { id, label }] of envelopes.entries()) {
      const answer = Array.isArray(json)
        ? itemAnswer(json[index])
        : failureOf(incoming.status, json);
      this.#record(call, { kind: 'submit', id, label, answer });
    }
  }

  /** The orderer signs the label, which is also the idempotency key. */
  async submitData(target: Target, label: string, wait: Wait): Promise<void> {
    const headers = { 'content-type': 'text/plain', 'idempotency-key': label };
    const [call, incoming] = await this.#post(target, wait, Buffer.from(label), headers);
    const json = jsonOf(incoming);
    const answer = submitAnswerOf(incoming.status, json);
    this.#record(call, { kind: 'submit', id: json.id, label, answer });
  }

  async readStatus(target: Target, id: string): Promise<void> {
    const [call, incoming] = await this.#call(target, { path: `/v1/transactions/${id}` });
    const json = jsonOf(incoming);
    const answer =
      incoming.status === 200 ? progressOf(json.status, json) : absenceOf(incoming, json);
    this.#record(call, { kind: 'status', id, answer });
  }

  async readReceipt(target: Target, id: string): Promise<void> {
    const [call, incoming] = await this.#call(target, { path: `/v1/transactions/${id}/receipt` });
    const json = jsonOf(incoming);
    const block = { number: json.header?.number, index: json.index };
    const answer =
      incoming.status === 200 ? progressOf('certified', { block }) : absenceOf(incoming, json);
    this.#record(call, { kind: 'status', id, answer });
  }

  /** `waitsForHeight`: a block is asked for by `minHeight`, which has a 404 of its own. */
  async readBlock(target: Target, name: number | string, waitsForHeight = false): Promise<void> {
    const minHeight = waitsForHeight ? `minHeight=${Number(name) + 1}&timeout=0` : 'timeout=1';
    const headers = { accept: 'application/octet-stream' };
    const [call, incoming] = await this.#call(target, {
      path: `/v1/blocks/${name}?${minHeight}`,
      headers,
    });
    if (incoming.status === 200) {
      const { number, hash } = this.#addBlock(target.channel, readStoredBlock(incoming.body));
      this.#record(call, { kind: 'block', name, answer: { kind: 'found', number, hash } });
    } else
      this.#record(call, { kind: 'block', name, answer: absenceOf(incoming, jsonOf(incoming)) });
  }

  async readList(target: Target, from: number): Promise<void> {
    const [call, incoming] = await this.#call(target, { path: `/v1/transactions?from=${from}` });
    if (incoming.status === 200) {
      const ids = jsonOf(incoming).map(({ id }: Json) => id);
      const answer = { kind: 'page', ids, isLast: !incoming.hasNextPage } as const;
      this.#record(call, { kind: 'list', from, answer });
    } else this.#record(call, { kind: 'list', from, answer: noAnswer(incoming.status) });
  }

  /** Follows the chain for this time, and returns the next block number. */
  async stream(
    target: Target,
    from: number,
    timeoutMs: number,
    isResumed: boolean,
  ): Promise<number> {
    const numbers: number[] = [];
    let text = '';
    const onData = (bytes: Buffer): void => {
      const events = (text + bytes.toString('latin1')).split('\n\n');
      text = events.pop() as string;
      for (const event of events) {
        const [, data] = /^event: block\ndata: (.*)$/m.exec(event) ?? [];
        if (data !== undefined)
          numbers.push(this.#addBlock(target.channel, readJsonBlock(data)).number);
      }
    };
    const path = `/v1/blocks/stream?transactions=full${isResumed ? '' : `&from=${from}`}`;
    const headers = isResumed ? { 'last-event-id': String(from - 1) } : {};
    const [call] = await this.#call(target, { path, headers, timeoutMs, onData });
    this.#record(call, { kind: 'stream', from, numbers });
    return from + numbers.length;
  }

  /** Reads stored blocks. Returns the next block number, and `oldest` if block `from` was pruned. */
  async readRange(target: Target, from: number): Promise<{ next: number; oldest?: number }> {
    const path = `/v1/blocks/stored?from=${from}`;
    const [call, incoming] = await this.#call(target, { path, timeoutMs: 10_000 });
    if (incoming.status === 410) return { next: from, oldest: Number(jsonOf(incoming).oldest) };
    const stored = incoming.status === 200 ? splitList(incoming.body) : [];
    const numbers = stored.map(
      (bytes) => this.#addBlock(target.channel, readStoredBlock(bytes)).number,
    );
    this.#record(call, { kind: 'stream', from, numbers });
    return { next: from + numbers.length };
  }
}

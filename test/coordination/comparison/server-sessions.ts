/** The sessions of a comparison at one server. Each has a place, which it keeps when it reconnects. */
import { encodeConnectRequest } from '../../../coordination/wire/handshake.ts';
import { opcodes, xids } from '../../../coordination/wire/protocol.ts';
import { JuteReader } from '../../../ledger/coordination/jute.ts';
import { RawClient } from '../raw-client.ts';
import { describeEventFrame, describeReply, readSessionId } from './replies.ts';
import { bodyOf, type Request } from './request.ts';

/** Offsets of the session's ID. `RawClient` would round those of ZooKeeper, which have 57 bits. */
const idAt = { request: 20, response: 8 } as const;
const passwordAt = 20;
const timeoutMs = 40_000;

const setWatchesXid = -8;
const fixedXids = new Map<number, number>([
  [opcodes.ping, xids.ping],
  [opcodes.auth, xids.auth],
  [opcodes.setWatches, setWatchesXid],
  [opcodes.setWatches2, setWatchesXid],
]);

export class ServerSessions {
  /** Of the last reply. */
  zxid = 0;
  readonly #port: number;
  readonly #places: { readonly client: RawClient; readonly response: Buffer }[] = [];
  readonly #numbers = new Map<string, number>();

  constructor(port: number) {
    this.#port = port;
  }

  /** Opens a session at this place, or continues the one that is there. Describes the response. */
  async connect(place: number, kind: 'new' | 'again'): Promise<string[]> {
    const earlier = kind === 'again' ? this.#places[place]!.response : undefined;
    this.#places[place]?.client.socket.destroy();
    const password = earlier?.subarray(passwordAt, passwordAt + 16) ?? Buffer.alloc(16);
    const fields = { lastZxid: this.zxid, timeoutMs, session: 0, hasReadOnlyFlag: true };
    const frame = encodeConnectRequest({ ...fields, password });
    earlier?.copy(frame, idAt.request, idAt.response, idAt.response + 8);
    const client = new RawClient(this.#port);
    client.socket.write(frame);
    const response = await client.nextFrame();
    if (response === undefined) return ['closed'];
    this.#places[place] = { client, response };
    const id = readSessionId(new JuteReader(response.subarray(idAt.response)));
    if (id !== '0:0' && !this.#numbers.has(id)) this.#numbers.set(id, this.#numbers.size);
    const session = this.#numbers.get(id);
    return [`${response.length} bytes, timeout ${response.readInt32BE(4)}, session ${session}`];
  }

  /** Sends all requests at once. Describes the events and replies up to the last one, in order. */
  async exchange(place: number, requests: readonly Request[]): Promise<string[]> {
    const { client } = this.#places[place]!;
    client.socket.cork();
    for (const each of requests) client.send(each.opcode, bodyOf(each), fixedXids.get(each.opcode));
    client.socket.uncork();
    const frames: string[] = [];
    for (let answered = 0; answered < requests.length;) {
      const reply = await client.next().catch(() => undefined);
      if (reply === undefined) return [...frames, 'closed'];
      this.zxid = Math.max(this.zxid, reply.zxid);
      if (reply.xid === xids.event) frames.push(describeEventFrame(reply));
      else frames.push(describeReply(requests[answered++]!.opcode, reply, this.#numbers));
    }
    return frames;
  }

  /** Resolves when the server has closed the connection, or has sent another frame. */
  async waitForEnd(place: number): Promise<string[]> {
    return [(await this.#places[place]!.client.nextFrame())?.toString('hex') ?? 'closed'];
  }

  close(): void {
    for (const { client } of this.#places) client.socket.destroy();
  }
}

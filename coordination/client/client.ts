/** The TypeScript client of the coordination service. It needs a gateway, not a ZooKeeper. */
import { JuteWriter, readText } from '../../ledger/coordination/jute.ts';
import { childPath, parentOf, systemPaths } from '../wire/paths.ts';
import { type AclEntry, codes, opcodes, readAcl, type Stat } from '../wire/protocol.ts';
import * as recipes from './recipes.ts';
import * as requests from './requests.ts';
import type { ClientSession } from './session.ts';
import { Subscriptions, watch } from './subscriptions.ts';
import {
  CoordinationError,
  type CoordinationOptions,
  type CreatedNode,
  type CreateOptions,
  ignoring,
  type Leader,
  type Lock,
  type NodeChange,
  type NodeData,
  type PartResult,
  type ReadNode,
  type SessionInfo,
  type TransactionPart,
  type WaitOptions,
  type WatchOptions,
} from './types.ts';

/**
 * A session with the coordination service. Requests take effect in the order of the calls. While the
 * client moves to another gateway they wait, and each write takes effect once. Methods reject with a
 * CoordinationError.
 */
export class CoordinationClient {
  readonly #subscriptions: Subscriptions;
  readonly #session: ClientSession;

  private constructor(options: CoordinationOptions) {
    this.#subscriptions = new Subscriptions(options);
    this.#session = this.#subscriptions.session;
  }

  /** Opens a session. */
  static async connect(options: CoordinationOptions): Promise<CoordinationClient> {
    const client = new CoordinationClient(options);
    await client.#session.opened;
    // The reply has the newest zxid, and follows those to the credentials.
    await client.exists('/').catch((error) => {
      // The caller gets no client to close, and its connections would keep the process running.
      client.#session.end(error);
      throw error;
    });
    return client;
  }

  get sessionId(): number {
    return this.#session.id;
  }

  /** As the gateway has granted it. */
  get sessionTimeoutMs(): number {
    return this.#session.timeoutMs;
  }

  /** The newest write that the client has seen. No later read is older. */
  get lastZxid(): number {
    return this.#session.lastZxid;
  }

  /** Aborts when the session has expired or was closed. The client never opens another one. */
  get ended(): AbortSignal {
    return this.#session.ended;
  }

  /** With `parents`, missing ones are created without data. */
  async create(
    path: string,
    data: NodeData = '',
    options: CreateOptions & { readonly parents?: boolean } = {},
  ): Promise<CreatedNode> {
    const create = () => requests.write(this.#session, { create: path, data, ...options });
    const created = options.parents
      ? requests.withPath(this.#session, parentOf(path), create)
      : create();
    return (await created) as CreatedNode;
  }

  get(path: string): Promise<ReadNode> {
    return requests.get(this.#session, path);
  }

  /** Undefined if there is no such node. */
  exists(path: string): Promise<Stat | undefined> {
    return requests.exists(this.#session, path);
  }

  /** With `version`, fails unless the node has that version. */
  async set(
    path: string,
    data: NodeData,
    options: { readonly version?: number } = {},
  ): Promise<Stat> {
    return (await requests.write(this.#session, { set: path, data, ...options })).stat!;
  }

  /** With `recursive`, the nodes below it are deleted first, one by one. */
  async delete(
    path: string,
    options: { readonly version?: number; readonly recursive?: boolean } = {},
  ): Promise<void> {
    const { recursive = false, ...expected } = options;
    if (recursive) {
      // Nothing is deleted if the node itself cannot be.
      if (systemPaths.includes(path))
        throw new CoordinationError(codes.badArguments, path, 'this node cannot be deleted');
      if (expected.version !== undefined) await this.transaction([{ check: path, ...expected }]);
      for await (const names of this.childPages(path)) {
        const remove = (name: string) => this.delete(childPath(path, name), { recursive });
        await Promise.all(names.map((name) => remove(name).catch(ignoring('no-node'))));
      }
    }
    await requests.write(this.#session, { delete: path, ...expected });
  }

  /** Their names, in ascending order. */
  children(path: string): Promise<string[]> {
    return requests.children(this.#session, path);
  }

  /** The same in pages. A child that exists all the time is in exactly one. */
  childPages(
    path: string,
    options: { readonly pageSize?: number } = {},
  ): AsyncGenerator<string[], void, void> {
    return requests.childPages(this.#session, path, options.pageSize ?? 1_000);
  }

  async getAcl(path: string): Promise<AclEntry[]> {
    const body = requests.beginWithPath(path);
    return readAcl(await this.#session.request({ opcode: opcodes.getAcl, path, body }));
  }

  /** `version`: the expected `aversion` of the node. */
  async setAcl(
    path: string,
    acl: readonly AclEntry[],
    options: { readonly version?: number } = {},
  ): Promise<void> {
    const body = requests.writeVersion(
      requests.writeCheckedAcl(requests.beginWithPath(path), acl),
      options.version,
    );
    await this.#session.request({ opcode: opcodes.setAcl, path, isWrite: true, body });
  }

  /** All parts take effect, with one zxid, or none does. An error has the path of the failed part. */
  transaction(parts: readonly TransactionPart[]): Promise<PartResult[]> {
    return requests.transact(this.#session, parts);
  }

  /** Later reads see every write that any client had completed before this call. */
  async sync(): Promise<void> {
    await this.#session.request({ opcode: opcodes.sync, body: new JuteWriter().text('/') });
  }

  /** Yields each change once and in order, also those while the client had no connection. */
  watch(path: string, options: WatchOptions = {}): AsyncGenerator<NodeChange, void, void> {
    return watch(this.#subscriptions, path, {
      ...options,
      from: options.from ?? this.lastZxid + 1,
    });
  }

  /** Waits for an exclusive lock. Clients get it in the order of their calls. */
  lock(path: string, options: WaitOptions = {}): Promise<Lock> {
    return recipes.lock(this.#subscriptions, path, '', options.signal);
  }

  /** Waits until this client is the leader. `data` describes it, such as by its address. */
  elect(path: string, data: NodeData, options: WaitOptions = {}): Promise<Lock> {
    return recipes.lock(this.#subscriptions, path, data, options.signal);
  }

  /** The winner of an election, or the holder of a lock; undefined if there is none. */
  leader(path: string): Promise<Leader | undefined> {
    return recipes.leader(this.#session, path);
  }

  /** Adds to a counter in one write, and returns its new value. A new counter begins at 0. */
  async add(path: string, amount = 1): Promise<number> {
    if (!Number.isSafeInteger(amount)) throw new TypeError('the amount must be a whole number');
    const body = requests.beginWithPath(path).long(amount);
    const add = () => this.#session.request({ opcode: opcodes.add, path, isWrite: true, body });
    return (await requests.withPath(this.#session, path, add)).long();
  }

  enqueue(path: string, data: NodeData): Promise<void> {
    return recipes.enqueue(this.#session, path, data);
  }

  /** Waits for the oldest item of a queue, and removes it. Each item goes to one client. */
  dequeue(path: string, options: WaitOptions = {}): Promise<Uint8Array> {
    return recipes.dequeue(this.#subscriptions, path, options.signal);
  }

  /** Waits until `count` calls wait at this path. The barrier stays open until it is deleted. */
  barrier(path: string, count: number, options: WaitOptions = {}): Promise<void> {
    return recipes.barrier(this.#subscriptions, path, count, options.signal);
  }

  /** The sessions of all gateways. */
  async sessions(): Promise<SessionInfo[]> {
    const sessions: SessionInfo[] = [];
    for (let count = -1; count < sessions.length;) {
      count = sessions.length;
      const body = new JuteWriter().long(sessions.at(-1)?.id ?? 0);
      const reply = await this.#session.request({ opcode: opcodes.getSessions, body });
      while (reply.bool()) {
        const [id, timeoutMs, gateway] = [reply.long(), reply.int(), reply.long()];
        sessions.push({
          id,
          timeoutMs,
          gateway,
          ephemeralCount: reply.int(),
          ephemerals: reply.list(readText),
        });
      }
    }
    return sessions;
  }

  /**
   * Ends the session, which deletes its ephemeral nodes and releases its locks. If no gateway
   * responds, the session expires later.
   */
  async close(): Promise<void> {
    const session = this.#session;
    const end = (): void => session.end(new CoordinationError(codes.sessionExpired));
    const timer = setTimeout(end, session.timeoutMs / 2);
    await session.request({ opcode: opcodes.closeSession, body: new JuteWriter() }).catch(() => {});
    clearTimeout(timer);
    end();
  }
}

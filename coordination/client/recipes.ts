/** Locks, queues and barriers, made of nodes as ZooKeeper's recipes are. `client.ts` describes them. */
import { childPath, nameOf, parentOf, sequenceOf } from '../wire/paths.ts';
import { codes } from '../wire/protocol.ts';
import { childPages, children, ensurePath, exists, get, withPath, write } from './requests.ts';
import type { ClientSession } from './session.ts';
import { abortable, type Subscriptions } from './subscriptions.ts';
import { CoordinationError, ignoring, type Leader, type Lock, type NodeData } from './types.ts';

/** Curator sorts contenders by what follows `lock-`. */
const lockPrefix = 'verbatim-lock-';

/** The sequential children, lowest first. Those of Curator's and kazoo's locks count, too. */
export function contendersAmong(names: readonly string[]): string[] {
  return names
    .filter((name) => sequenceOf(name) !== undefined)
    .sort((a, b) => sequenceOf(a)! - sequenceOf(b)!);
}

function addChild(session: ClientSession, path: string, data: NodeData, ephemeral: boolean) {
  return withPath(session, parentOf(path), () =>
    write(session, { create: path, data, ephemeral, sequential: true }),
  );
}

const remove = (session: ClientSession, path: string): Promise<unknown> =>
  write(session, { delete: path }).catch(ignoring('no-node', 'session-expired'));

export async function lock(
  subscriptions: Subscriptions,
  path: string,
  data: NodeData,
  signal: AbortSignal | undefined,
): Promise<Lock> {
  const { session } = subscriptions;
  signal?.throwIfAborted();
  const created = addChild(session, childPath(path, lockPrefix), data, true);
  try {
    const own = await abortable(created, signal);
    await abortable(waitUntilFirst(subscriptions, path, own.path, signal), signal);
    return hold(subscriptions, own.path, own.stat!.czxid);
  } catch (error) {
    created.then((own) => remove(session, own.path)).catch(() => {});
    throw error;
  }
}

/** Each contender watches the one before it, so that a release wakes only one. */
async function waitUntilFirst(
  subscriptions: Subscriptions,
  path: string,
  own: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { session } = subscriptions;
  for (;;) {
    const contenders = contendersAmong(await children(session, path));
    const index = contenders.indexOf(nameOf(own));
    if (index < 0) throw new CoordinationError(codes.noNode, own, 'another client has deleted it');
    if (index === 0) return;
    const previous = childPath(path, contenders[index - 1]!);
    for await (const _ of subscriptions.wakeUps('persistent', previous, signal))
      if ((await exists(session, previous)) === undefined) break;
  }
}

function hold(subscriptions: Subscriptions, path: string, token: number): Lock {
  const { session } = subscriptions;
  const lost = new AbortController();
  let timer: NodeJS.Timeout | undefined;
  let removal: Promise<unknown> | undefined;
  /** The node is deleted in any case: the session may last after all. */
  const end = (reason: unknown): Promise<unknown> => {
    clearTimeout(timer);
    removal ??= remove(session, path).catch(ignoring('connection-loss'));
    lost.abort(reason);
    return removal;
  };
  const lose = (reason: unknown): void => void end(reason).catch(() => {});
  const checkSession = (): void => {
    if (session.certainMs > 0) timer = setTimeout(checkSession, session.certainMs).unref();
    else lose(new CoordinationError(codes.connectionLoss, path, 'no gateway confirms the session'));
  };
  const watchNode = async (): Promise<never> => {
    for await (const _ of subscriptions.wakeUps('persistent', path, lost.signal))
      if ((await exists(session, path)) === undefined) break;
    throw new CoordinationError(codes.noNode, path, 'the node of the lock was deleted');
  };
  checkSession();
  watchNode().catch(lose);
  const release = async (): Promise<void> => {
    await end(new Error('the lock was released'));
  };
  return { token, path, lost: lost.signal, release };
}

export async function leader(session: ClientSession, path: string): Promise<Leader | undefined> {
  for (;;) {
    const [first] = contendersAmong(
      (await children(session, path).catch(ignoring('no-node'))) ?? [],
    );
    if (first === undefined) return undefined;
    const node = await get(session, childPath(path, first)).catch(ignoring('no-node'));
    if (node !== undefined) return { token: node.stat.czxid, data: node.data };
  }
}

export async function enqueue(session: ClientSession, path: string, data: NodeData): Promise<void> {
  await addChild(session, childPath(path, 'item-'), data, false);
}

export async function dequeue(
  subscriptions: Subscriptions,
  path: string,
  signal: AbortSignal | undefined,
): Promise<Uint8Array> {
  const { session } = subscriptions;
  await abortable(ensurePath(session, path), signal);
  const wakeUps = subscriptions.wakeUps('persistent', path, signal);
  try {
    for (;;) {
      await wakeUps.next();
      const data = await takeFirst(session, path, signal);
      if (data !== undefined) return data;
    }
  } finally {
    await wakeUps.return(undefined as never);
  }
}

/** The client that deletes an item has it. That write is not aborted: the item would be lost. */
async function takeFirst(session: ClientSession, path: string, signal: AbortSignal | undefined) {
  for await (const names of childPages(session, path, 32)) {
    for (const item of names.map((name) => childPath(path, name))) {
      const node = await abortable(get(session, item).catch(ignoring('no-node')), signal);
      if (node && (await write(session, { delete: item }).catch(ignoring('no-node'))))
        return node.data;
    }
  }
  return undefined;
}

export async function barrier(
  subscriptions: Subscriptions,
  path: string,
  count: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { session } = subscriptions;
  if (!(count >= 1)) throw new RangeError('a barrier needs at least one participant');
  const open = childPath(path, 'open');
  const created = addChild(session, childPath(path, 'participant-'), '', true);
  try {
    await abortable(created, signal);
    for await (const _ of subscriptions.wakeUps('persistent', path, signal)) {
      const names = await abortable(children(session, path), signal);
      if (names.includes(nameOf(open))) return;
      if (names.length >= count)
        await write(session, { create: open }).catch(ignoring('node-exists'));
    }
  } finally {
    created.then((own) => remove(session, own.path)).catch(() => {});
  }
}

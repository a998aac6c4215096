/** The requests that set, find and remove watches, apart from reads. */
import { readText } from '../../ledger/coordination/jute.ts';
import {
  codes,
  type EventType,
  eventTypes,
  opcodes,
  watcherTypes,
  watchModes,
} from '../wire/protocol.ts';
import type { Read } from './reads.ts';
import { encodeEvent, type WatchKind, watchKinds } from './watches.ts';

const addWatch: Read = ({ watches, client }, request, reply) => {
  const [path, mode] = [request.text(), request.int()];
  if (!request.isValid) return codes.malformed;
  if (mode !== watchModes.persistent && mode !== watchModes.recursive) return codes.badArguments;
  const kind = mode === watchModes.persistent ? 'persistent' : 'recursive';
  watches.add(client, kind, path);
  reply.int(codes.ok);
  return codes.ok;
};

const kindsByType = new Map<number, readonly WatchKind[]>([
  [watcherTypes.children, ['children']],
  [watcherTypes.data, ['data']],
  [watcherTypes.any, watchKinds],
  [watcherTypes.persistent, ['persistent']],
  [watcherTypes.recursive, ['recursive']],
]);

function findWatches(isRemoved: boolean): Read {
  return ({ watches, client }, request) => {
    const [path, kinds] = [request.text(), kindsByType.get(request.int())];
    if (!request.isValid || kinds === undefined) return codes.malformed;
    const found = kinds.filter((kind) => watches.has(client, kind, path));
    if (isRemoved) for (const kind of found) watches.remove(client, kind, path);
    return found.length > 0 ? codes.ok : codes.noWatcher;
  };
}

/**
 * A client that has connected again sets its watches again. It gets the events that it has missed
 * since `zxid`, before the reply.
 */
function setWatches(hasLastingWatches: boolean): Read {
  return ({ state: { tree }, watches, client }, request) => {
    const zxid = request.long();
    const [data = [], missing = [], children = [], persistent = [], recursive = []] = Array.from(
      { length: hasLastingWatches ? 5 : 3 },
      () => request.list(readText),
    );
    if (!request.isValid) return codes.malformed;
    const restore = (kind: WatchKind, path: string, missed?: EventType | false): void => {
      if (missed) client.sendEvent(encodeEvent(missed, path));
      else watches.add(client, kind, path);
    };
    for (const path of data) {
      const node = tree.get(path);
      restore('data', path, node ? node.mzxid > zxid && eventTypes.data : eventTypes.deleted);
    }
    for (const path of missing) restore('data', path, tree.get(path) && eventTypes.created);
    for (const path of children) {
      const node = tree.get(path);
      restore(
        'children',
        path,
        node ? node.pzxid > zxid && eventTypes.children : eventTypes.deleted,
      );
    }
    for (const path of persistent) restore('persistent', path);
    for (const path of recursive) restore('recursive', path);
    return codes.ok;
  };
}

export const watchRequests: readonly (readonly [opcode: number, read: Read])[] = [
  [opcodes.addWatch, addWatch],
  [opcodes.checkWatches, findWatches(false)],
  [opcodes.removeWatches, findWatches(true)],
  [opcodes.setWatches, setWatches(false)],
  [opcodes.setWatches2, setWatches(true)],
];

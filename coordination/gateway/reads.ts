/** The requests that a gateway answers from its own tree, without the orderers. */

import { type JuteReader, type JuteWriter, writeText } from '../../ledger/coordination/jute.ts';
import { decodeAcl, maskAcl, superIdentity } from '../state/acl.ts';
import type { Session, State } from '../state/state.ts';
import type { Node, Tree } from '../state/tree.ts';
import { compareText, parentOf } from '../wire/paths.ts';
import {
  type Code,
  codes,
  opcodes,
  permissions,
  readPartHeader,
  writeAcl,
  writeEndOfParts,
  writePartHeader,
} from '../wire/protocol.ts';
import { permitsClient } from './borrowed-identities.ts';
import { shownAcl, shownIdentities } from './identities.ts';
import type { LimitLog } from './limit-log.ts';
import type { ServedClient } from './served-client.ts';
import type { Watches, WatchKind } from './watches.ts';

export type ReadContext = {
  readonly state: State;
  readonly watches: Watches;
  readonly limitLog: LimitLog;
  readonly client: ServedClient;
};

/** Writes the body of the reply. That of a failed request is discarded. */
export type Read = (context: ReadContext, request: JuteReader, reply: JuteWriter) => Code;

/** Of a reply that the client can ask to be shorter. */
const replyBytesMax = 1 << 19;
/** A request of a few bytes must not make a reply of gigabytes. */
const multiReadBytesMax = ({ limits }: State): number => Math.max(16 << 20, limits.requestBytes);

/** The node if the client may read it. */
function findReadable(
  { state, client }: ReadContext,
  request: JuteReader,
  path: string,
  wanted: number = permissions.read,
): Node | Code {
  if (!request.isValid) return codes.malformed;
  const node = state.tree.get(path);
  if (node === undefined) return codes.noNode;
  return permitsClient(node.acl, wanted, client.identities) ? node : codes.noAuth;
}

/** A request with a path and a flag that sets a watch. As a part of `multiRead`, it sets none. */
function watchedRead(kind: WatchKind, write: (tree: Tree, node: Node, reply: JuteWriter) => void) {
  return (context: ReadContext, request: JuteReader, reply: JuteWriter, isPart = false): Code => {
    const [path, isWatched] = [request.text(), request.bool()];
    const node = findReadable(context, request, path);
    if (typeof node === 'number') return node;
    if (isWatched && !isPart) context.watches.add(context.client, kind, node.path);
    write(context.state.tree, node, reply);
    return codes.ok;
  };
}

const getData = watchedRead('data', (tree, node, reply) =>
  tree.writeStat(reply.blob(node.data), node),
);

/** The sorted names of one node with many children, which clients read again and again. */
let lastListed: { readonly node: Node; readonly names: readonly string[] } | undefined;

function childNames(tree: Tree, node: Node): readonly string[] {
  if (tree.childrenOf(node.path).size < 100) return tree.childNames(node.path);
  // An imported child does not replace its parent.
  if (lastListed?.node !== node || lastListed.names.length !== tree.childrenOf(node.path).size)
    lastListed = { node, names: tree.childNames(node.path) };
  return lastListed.names;
}

const getChildren = watchedRead('children', (tree, node, reply) =>
  reply.list(childNames(tree, node), writeText),
);

const getChildren2 = watchedRead('children', (tree, node, reply) =>
  tree.writeStat(reply.list(childNames(tree, node), writeText), node),
);

const getChildrenPage: Read = (context, request, reply) => {
  const [path, after, countMax] = [request.text(), request.text(), request.int()];
  const node = findReadable(context, request, path);
  if (typeof node === 'number') return node;
  if (countMax < 1) return codes.badArguments;
  const names = childNames(context.state.tree, node);
  let start = 0;
  for (let end = names.length; start < end;) {
    const middle = (start + end) >>> 1;
    if (names[middle]! <= after) start = middle + 1;
    else end = middle;
  }
  let end = start;
  for (let bytes = 0; end < names.length && end - start < countMax && bytes < replyBytesMax; end++)
    bytes += 4 + names[end]!.length;
  reply.list(names.slice(start, end), writeText).bool(end < names.length);
  return codes.ok;
};

/** Needs no permission, and sets its watch on a missing node, too. */
const exists: Read = ({ state: { tree }, watches, client }, request, reply) => {
  const [path, isWatched] = [request.text(), request.bool()];
  if (!request.isValid) return codes.malformed;
  if (path.includes('\0')) return codes.badArguments;
  if (isWatched) watches.add(client, 'data', path);
  const node = tree.get(path);
  if (node === undefined) return codes.noNode;
  tree.writeStat(reply, node);
  return codes.ok;
};

const getAcl: Read = (context, request, reply) => {
  const node = findReadable(context, request, request.text(), permissions.read | permissions.admin);
  if (typeof node === 'number') return node;
  const isAdmin = permitsClient(node.acl, permissions.admin, context.client.identities);
  const acl = shownAcl(decodeAcl(node.acl), context.client.identities);
  context.state.tree.writeStat(writeAcl(reply, isAdmin ? acl : maskAcl(acl)), node);
  return codes.ok;
};

const getAllChildrenNumber: Read = (context, request, reply) => {
  const node = findReadable(context, request, request.text());
  if (typeof node === 'number') return node;
  const { tree } = context.state;
  reply.int((node.path === '/' ? tree.size : tree.subtree(node.path).length) - 1);
  return codes.ok;
};

const getEphemerals: Read = ({ state, client }, request, reply) => {
  const text = request.text();
  const prefix = ['', '/'].includes(text.trim()) ? '' : text;
  const paths = [...state.tree.ephemeralsOf(client.session)].filter((path) =>
    path.startsWith(prefix),
  );
  reply.list(paths.sort(compareText), writeText);
  return request.isValid ? codes.ok : codes.malformed;
};

const whoAmI: Read = ({ client }, _request, reply) => {
  reply.list(shownIdentities(client.identities), (_, { scheme, id }) => {
    const isDigest = scheme === 'digest' || scheme === superIdentity.scheme;
    reply.text(scheme).text(isDigest ? id.split(':', 1)[0]! : id);
  });
  return codes.ok;
};

const multiRead: Read = (context, request, reply) => {
  const first = reply.length;
  for (
    let opcode = readPartHeader(request);
    opcode !== undefined;
    opcode = readPartHeader(request)
  ) {
    if (opcode !== opcodes.getData && opcode !== opcodes.getChildren) return codes.malformed;
    const start = reply.length;
    if (start - first > multiReadBytesMax(context.state)) {
      context.limitLog.report('reply_bytes', context.client);
      return codes.quotaExceeded;
    }
    writePartHeader(reply, opcode, codes.ok);
    const read = opcode === opcodes.getData ? getData : getChildren;
    const code = read(context, request, reply, true);
    if (code === codes.ok) continue;
    reply.length = start;
    writePartHeader(reply, opcodes.error, code).int(code);
  }
  writeEndOfParts(reply);
  return request.isValid ? codes.ok : codes.malformed;
};

/** Of one session in the reply to `getSessions`. */
const listedEphemeralsMax = 1_000;

/** Sessions above an ID, with the ephemeral nodes that the client could find by listing children. */
const getSessions: Read = ({ state: { sessions, tree }, client }, request, reply) => {
  const after = request.long();
  if (!request.isValid) return codes.malformed;
  const first = reply.length;
  const isVisible = (path: string): boolean =>
    permitsClient(tree.get(parentOf(path))!.acl, permissions.read, client.identities);
  const writeSession = ({ id, timeoutMs, gateway }: Session): void => {
    const owned = tree.ephemeralsOf(id);
    reply.bool(true).long(id).int(timeoutMs).long(gateway).int(owned.size);
    const listed = [...owned].slice(0, listedEphemeralsMax).filter(isVisible);
    reply.list(listed.sort(compareText), writeText);
  };
  for (const session of sessions.values()) {
    if (reply.length - first > replyBytesMax) break;
    if (session.id > after) writeSession(session);
  }
  reply.bool(false);
  return codes.ok;
};

const getRequestLimit: Read = ({ state }, _request, reply) => {
  reply.int(state.limits.requestBytes);
  return codes.ok;
};

export const treeReads: readonly (readonly [opcode: number, read: Read])[] = [
  [opcodes.exists, exists],
  [opcodes.getData, getData],
  [opcodes.getAcl, getAcl],
  [opcodes.getChildren, getChildren],
  [opcodes.getChildren2, getChildren2],
  [opcodes.getChildrenPage, getChildrenPage],
  [opcodes.getAllChildrenNumber, getAllChildrenNumber],
  [opcodes.getEphemerals, getEphemerals],
  [opcodes.whoAmI, whoAmI],
  [opcodes.multiRead, multiRead],
  [opcodes.getSessions, getSessions],
  [opcodes.getRequestLimit, getRequestLimit],
  // The servers of the service are orderers, which change by `verbatim network`.
  [opcodes.reconfig, () => codes.reconfigDisabled],
];

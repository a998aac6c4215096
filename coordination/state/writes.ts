/**
 * Executes the requests that change the tree. The checks have ZooKeeper's order, so that a request
 * with several faults gets the same code.
 */
import type { JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';
import { isValidPath, parentOf, systemPaths } from '../wire/paths.ts';
import {
  anyVersion,
  type Code,
  codes,
  createFlags,
  opcodes,
  permissions,
  writeEndOfParts,
  writePartHeader,
} from '../wire/protocol.ts';
import { resolveAcl } from './acl.ts';
import { exceedsQuota } from './quota.ts';
import type { Session } from './state.ts';
import type { Transaction } from './transaction.ts';
import { containerTtl, copyNode, dataLength, type Node, newNode, nodeBytes } from './tree.ts';
import {
  type CreateRequest,
  readParts,
  readWriteRequest,
  type WriteRequest,
} from './write-requests.ts';

type WriteContext = {
  readonly transaction: Transaction;
  readonly session: Session;
  /** Gets the body of the reply, and nothing if the request fails. */
  readonly reply: JuteWriter;
};

const ttlMsMax = 2 ** 40 - 1;

/** A request that fails changes nothing. */
export function executeWrite(context: WriteContext, opcode: number, body: JuteReader): Code {
  if (opcode === opcodes.multi) {
    const parts = readParts(body);
    return parts === undefined ? codes.malformed : executeParts(context, parts);
  }
  const request = readWriteRequest(opcode, body);
  if (request === undefined) return codes.unimplemented;
  return body.isValid ? execute(context, request) : codes.malformed;
}

/** The reply has a code for each part, also if one has failed. */
function executeParts(context: WriteContext, parts: readonly WriteRequest[]): Code {
  const { transaction, reply } = context;
  for (const [failed, part] of parts.entries()) {
    writePartHeader(reply, replyOpcode(part), codes.ok);
    const code = execute(context, part);
    if (code === codes.ok) continue;
    transaction.undo();
    reply.length = 0;
    for (const index of parts.keys()) {
      const otherCode = index < failed ? codes.ok : codes.notAttempted;
      const partCode = index === failed ? code : otherCode;
      writePartHeader(reply, opcodes.error, partCode).int(partCode);
    }
    break;
  }
  writeEndOfParts(reply);
  return codes.ok;
}

function replyOpcode(part: WriteRequest): number {
  if (part.kind !== 'create') return opcodes[part.kind];
  return part.opcode === opcodes.create ? opcodes.create : opcodes.create2;
}

function execute(context: WriteContext, request: WriteRequest): Code {
  if (request.kind === 'create') return create(context, request);
  if (request.kind === 'delete') return remove(context, request.path, request.version);
  if (!isValidPath(request.path)) return codes.badArguments;
  if (request.kind === 'setAcl') return setAcl(context, request);
  const { transaction, session, reply } = context;
  const node = transaction.tree.get(request.path);
  if (node === undefined) return codes.noNode;
  const permission = request.kind === 'check' ? permissions.read : permissions.write;
  if (!transaction.permits(node, permission, session.identities)) return codes.noAuth;
  if (request.kind === 'add') return add(context, node, request.amount);
  if (request.kind !== 'setData') return checkVersion(node.version, request.version);
  const bytes = (request.data?.length ?? 0) - dataLength(node);
  if (!hasRoom(transaction, bytes) || exceedsQuota(transaction.tree, node.path, 0, bytes))
    return codes.quotaExceeded;
  const code = checkVersion(node.version, request.version);
  if (code === codes.ok) transaction.tree.writeStat(reply, transaction.setData(node, request.data));
  return code;
}

const checkVersion = (version: number, expected: number): Code =>
  expected === anyVersion || expected === version ? codes.ok : codes.badVersion;

export const hasRoom = ({ tree, limits }: Transaction, bytes: number): boolean =>
  bytes <= 0 || tree.bytes + bytes <= limits.treeBytes;

/** The other rules apply to a path only when it has its suffix, and its parent was found. */
const hasParent = (path: string): boolean => path.includes('/') && !path.includes('\0');

function create({ transaction, session, reply }: WriteContext, request: CreateRequest): Code {
  const { tree, limits, zxid, timeMs } = transaction;
  const { opcode, flags, ttlMs } = request;
  if (!areFlagsValid(request) || !hasParent(request.path)) return codes.badArguments;
  const acl = resolveAcl(request.acl, session.identities);
  if (acl === undefined) return codes.invalidAcl;
  const parent = tree.get(parentOf(request.path));
  if (parent === undefined) return codes.noNode;
  if (!transaction.permits(parent, permissions.create, session.identities)) return codes.noAuth;
  const path = isSequential(flags) ? request.path + formatSequence(parent.creates) : request.path;
  if (!isValidPath(path)) return codes.badArguments;
  if (tree.get(path) !== undefined) return codes.nodeExists;
  if (parent.owner !== 0) return codes.noChildrenForEphemerals;
  const node = newNode(path, request.data, zxid, timeMs);
  node.acl = acl === parent.acl ? parent.acl : acl; // shares the memory
  if (opcode === opcodes.createContainer) node.ttlMs = containerTtl;
  else if (opcode === opcodes.createTtl) node.ttlMs = ttlMs;
  else if (isEphemeral(flags)) node.owner = session.id;
  const isFull =
    !hasRoom(transaction, nodeBytes(node)) ||
    tree.ephemeralsOf(node.owner).size >= limits.ephemeralsPerSession ||
    exceedsQuota(tree, path, 1, dataLength(node));
  if (isFull) return codes.quotaExceeded;
  transaction.create(node);
  reply.text(path);
  if (opcode !== opcodes.create) tree.writeStat(reply, node);
  return codes.ok;
}

function areFlagsValid({ opcode, flags, ttlMs }: CreateRequest): boolean {
  if (opcode !== opcodes.createTtl) return flags >= 0 && flags <= createFlags.container;
  const hasTtl = flags === createFlags.ttl || flags === createFlags.ttlSequential;
  return hasTtl && ttlMs > 0 && ttlMs <= ttlMsMax;
}

const isEphemeral = (flags: number): boolean =>
  flags === createFlags.ephemeral || flags === createFlags.ephemeralSequential;

const isSequential = (flags: number): boolean => (flags & createFlags.sequential) !== 0;

/** As `%010d`. The counter becomes negative after 2³¹ children, as in ZooKeeper. */
const formatSequence = (count: number): string =>
  count < 0 ? `-${String(-count).padStart(9, '0')}` : String(count).padStart(10, '0');

function remove({ transaction, session }: WriteContext, path: string, version: number): Code {
  const { tree } = transaction;
  if (!hasParent(path) || systemPaths.includes(path)) return codes.badArguments;
  const parent = tree.get(parentOf(path));
  if (parent === undefined) return codes.noNode;
  if (!transaction.permits(parent, permissions.delete, session.identities)) return codes.noAuth;
  const node = tree.get(path);
  if (node === undefined) return codes.noNode;
  if (checkVersion(node.version, version) !== codes.ok) return codes.badVersion;
  if (tree.childrenOf(path).size > 0) return codes.notEmpty;
  transaction.delete(node);
  return codes.ok;
}

function setAcl(
  { transaction, session, reply }: WriteContext,
  request: Extract<WriteRequest, { kind: 'setAcl' }>,
): Code {
  const acl = resolveAcl(request.acl, session.identities);
  if (acl === undefined) return codes.invalidAcl;
  const node = transaction.tree.get(request.path);
  if (node === undefined) return codes.noNode;
  if (!transaction.permits(node, permissions.admin, session.identities)) return codes.noAuth;
  if (checkVersion(node.aversion, request.version) !== codes.ok) return codes.badVersion;
  const after = copyNode(node);
  after.acl = acl;
  after.aversion = (node.aversion + 1) | 0;
  if (!hasRoom(transaction, nodeBytes(after) - nodeBytes(node))) return codes.quotaExceeded;
  transaction.replace(node, after);
  transaction.tree.writeStat(reply, after);
  return codes.ok;
}

/** Adds to the decimal number in a node, in which no data stands for 0. Replies with the sum. */
function add({ transaction, session, reply }: WriteContext, node: Node, amount: number): Code {
  if (!transaction.permits(node, permissions.read, session.identities)) return codes.noAuth;
  const text = node.data || '0';
  const value = /^-?\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (![value, amount, value + amount].every(Number.isSafeInteger)) return codes.badArguments;
  transaction.setData(node, String(value + amount));
  reply.long(value + amount);
  return codes.ok;
}

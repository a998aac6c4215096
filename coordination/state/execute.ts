/** Executes one operation. Whatever it contains, the result is a code, and never an exception. */
import { JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';
import { isValidPath, parentOf } from '../wire/paths.ts';
import { type Code, codes, opcodes } from '../wire/protocol.ts';
import { isSuper } from './acl.ts';
import { areValidLimits } from './limits.ts';
import type { Operation } from './operations.ts';
import { authenticate, connect, dropReplies, endSession, keepReply } from './sessions.ts';
import type { Reply, Session, State } from './state.ts';
import { type Change, Transaction } from './transaction.ts';
import { containerTtl, type Node, nodeBytes, type Tree } from './tree.ts';
import { executeWrite, hasRoom } from './writes.ts';

export type Result = Reply & {
  readonly kind: 'result';
  /** The gateway that submitted the operation. */
  readonly gateway: number;
  readonly session: number;
  /** What has become of the session, if anything. */
  readonly sessionEvent: 'connected' | 'ended' | undefined;
  readonly changes: readonly Change[];
};

/** What the operations of one bundle share. */
export type Context = {
  readonly state: State;
  readonly gateway: number;
  /** The time on which the orderers have agreed. A faulty primary can hold it back. */
  readonly agreedTimeMs: number;
  /** The time that nodes get. */
  readonly timeMs: number;
  /** Empty between two operations. */
  readonly reply: JuteWriter;
};

export const createReplyWriter = (): JuteWriter => new JuteWriter(1_024);

const noChanges: readonly Change[] = [];

export function createResult(
  { gateway, reply }: Context,
  session: number,
  code: Code,
  changes = noChanges,
  sessionEvent?: Result['sessionEvent'],
): Result {
  return { kind: 'result', gateway, session, code, body: reply.takeBlob(), changes, sessionEvent };
}

/** Takes the next zxid. */
const begin = ({ state, timeMs }: Context): Transaction =>
  new Transaction(state, ++state.zxid, timeMs);

export function execute(context: Context, operation: Operation): Result {
  const { state, gateway } = context;
  const resultOf = (code: Code) => createResult(context, operation.session, code);
  // These change nothing, so earlier versions, which skip them as malformed, reach the same state.
  if (operation.kind === 'snapshotStart' || operation.kind === 'snapshotPiece')
    return resultOf(codes.ok);
  if (operation.kind === 'reap') return reap(context, operation.path);
  if (operation.kind === 'limits') {
    if (!areValidLimits(operation.limits)) return resultOf(codes.badArguments);
    state.limits = operation.limits;
    return resultOf(codes.ok);
  }
  if (operation.kind === 'connect') {
    const session = connect(state, gateway, operation);
    if (typeof session === 'number') return resultOf(session);
    return createResult(context, session.id, codes.ok, noChanges, 'connected');
  }
  const session = state.sessions.get(operation.session);
  if (session === undefined) return resultOf(codes.sessionExpired);
  const isOwner = session.gateway === gateway;
  if (operation.kind === 'expire') {
    const isSilent =
      operation.connections === session.connections &&
      (isOwner || operation.lastBundle === state.gateways.get(session.gateway)?.lastBundle);
    return isSilent ? end(context, session) : resultOf(codes.badVersion);
  }
  if (!isOwner) return resultOf(codes.sessionMoved);
  if (operation.kind === 'authenticate') return resultOf(authenticate(session, operation.identity));
  if (operation.kind === 'import') return importNode(context, session, operation);
  if (operation.kind !== 'request') return resultOf(codes.malformed);
  return executeRequest(context, session, new JuteReader(operation.bytes));
}

function end(context: Context, session: Session): Result {
  const transaction = begin(context);
  endSession(context.state, session, transaction);
  return createResult(context, session.id, codes.ok, transaction.changes, 'ended');
}

function executeRequest(context: Context, session: Session, reader: JuteReader): Result {
  const opcode = reader.int();
  if (opcode === opcodes.closeSession) return end(context, session);
  if (opcode === opcodes.once) return writeOnce(context, session, reader);
  if (opcode !== opcodes.sync) return write(context, session, opcode, reader);
  const path = reader.text();
  if (reader.isValid) context.reply.text(path);
  return createResult(context, session.id, reader.isValid ? codes.ok : codes.malformed);
}

function write(context: Context, session: Session, opcode: number, body: JuteReader): Result {
  const transaction = begin(context);
  const code = executeWrite({ transaction, session, reply: context.reply }, opcode, body);
  return createResult(context, session.id, code, transaction.changes);
}

/** A numbered write. A client that has lost its connection sends it again, and gets the same reply. */
function writeOnce(context: Context, session: Session, reader: JuteReader): Result {
  const { state, reply } = context;
  const [number, received, opcode] = [reader.long(), reader.long(), reader.int()];
  if (!reader.isValid || !Number.isSafeInteger(number))
    return createResult(context, session.id, codes.malformed);
  dropReplies(state, session, received);
  if (number <= session.lastNumber) {
    const kept = session.replies.get(number);
    reply.rawBlob(kept?.body ?? '');
    return createResult(context, session.id, kept?.code ?? codes.connectionLoss);
  }
  session.lastNumber = number;
  const result = write(context, session, opcode, reader);
  keepReply(state, session, number, { code: result.code, body: result.body });
  return result;
}

/** True for a container that has lost its last child, and for a node that has outlived its TTL. */
export function isDue(tree: Tree, node: Node, timeMs: number): boolean {
  if (node.ttlMs === 0 || tree.childrenOf(node.path).size > 0) return false;
  return node.ttlMs === containerTtl ? node.creates !== 0 : timeMs - node.mtime > node.ttlMs;
}

function reap(context: Context, path: string): Result {
  const { tree } = context.state;
  const node = tree.get(path);
  if (node === undefined || !isDue(tree, node, context.agreedTimeMs))
    return createResult(context, 0, codes.badVersion);
  const transaction = begin(context);
  transaction.delete(node);
  return createResult(context, 0, codes.ok, transaction.changes);
}

/** Leaves room for more writes than the service can ever make. */
export const importedZxidMax = 2 ** 52;

/** Stores a node with its metadata. Later zxids are above all of its origin. */
function importNode(
  context: Context,
  session: Session,
  { zxid, node }: Extract<Operation, { kind: 'import' }>,
): Result {
  const { state } = context;
  const { tree } = state;
  const failure = (code: Code) => createResult(context, session.id, code);
  if (!isSuper(session.identities)) return failure(codes.noAuth);
  const before = tree.get(node.path);
  const numbers = [node.czxid, node.mzxid, node.pzxid, node.ctime, node.mtime, node.ttlMs];
  const isValid =
    isValidPath(node.path) &&
    numbers.every(Number.isSafeInteger) &&
    zxid <= importedZxidMax &&
    node.owner === 0 &&
    !before?.owner &&
    (node.ttlMs === 0 || before === undefined || before.ttlMs === node.ttlMs);
  if (!isValid) return failure(codes.badArguments);
  if (tree.get(parentOf(node.path))?.owner !== 0) return failure(codes.noNode);
  state.zxid = Math.max(state.zxid, zxid);
  const transaction = begin(context);
  if (!hasRoom(transaction, nodeBytes(node) - nodeBytes(before)))
    return failure(codes.quotaExceeded);
  transaction.change(before, node);
  return createResult(context, session.id, codes.ok, transaction.changes);
}

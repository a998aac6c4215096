/** How each kind of request is scheduled: which are ordered, which wait, and which can take long. */

import { JuteReader } from '../../ledger/coordination/jute.ts';
import { dataLength, type Tree } from '../state/tree.ts';
import { pathLengthMax } from '../wire/paths.ts';
import { opcodes } from '../wire/protocol.ts';

export type Request = {
  readonly xid: number;
  readonly opcode: number;
  /** The whole frame. */
  readonly bytes: Buffer;
  readonly receivedAtMs: number;
  /** With the pings that follow it: a frame keeps the memory of its neighbours in use. */
  heldBytes: number;
};

export const requestHeaderBytes = 8;

export const bodyOf = ({ bytes }: Request): JuteReader =>
  new JuteReader(bytes.subarray(requestHeaderBytes));

/** For requests that begin with a path. It makes no reader, which would take a tenth of a read's time. */
function pathOf({ bytes }: Request): string {
  const start = requestHeaderBytes + 4;
  if (bytes.length < start) return '';
  const length = bytes.readUInt32BE(requestHeaderBytes);
  // No node has a longer path: a character takes at most three bytes.
  return length > 3 * pathLengthMax ? '' : bytes.toString('utf8', start, start + length);
}

export const orderedOpcodes: ReadonlySet<number> = new Set([
  ...[opcodes.create, opcodes.create2, opcodes.createContainer, opcodes.createTtl],
  ...[opcodes.delete, opcodes.setData, opcodes.setAcl, opcodes.check, opcodes.multi],
  ...[opcodes.add, opcodes.once, opcodes.sync, opcodes.closeSession],
]);

/** These take several steps, and later requests wait for their reply. */
export const isBarrier = (opcode: number): boolean =>
  opcode === opcodes.auth || opcode === opcodes.sasl || opcode === opcodes.getChanges;

const costlyOpcodes: ReadonlySet<number> = new Set([
  ...[opcodes.getAllChildrenNumber, opcodes.getEphemerals, opcodes.getSessions],
  ...[opcodes.getChildrenPage, opcodes.multiRead, opcodes.getChanges],
]);

const estimatedNameBytes = 64;

/** About the size of the reply to a read if it were served now; infinite if that can take long. */
export function estimateReplyBytes(tree: Tree, request: Request): number {
  const { opcode } = request;
  if (opcode === opcodes.getData) return dataLength(tree.get(pathOf(request)));
  if (opcode === opcodes.getAcl) return tree.get(pathOf(request))?.acl.length ?? 0;
  if (opcode === opcodes.getChildren || opcode === opcodes.getChildren2)
    return estimatedNameBytes * tree.childrenOf(pathOf(request)).size;
  return costlyOpcodes.has(opcode) ? Number.POSITIVE_INFINITY : 0;
}

const cheapReplyBytesMax = 16 << 10;

/** True if a request of a few bytes takes much more than other requests. */
export const isCostly = (tree: Tree, request: Request): boolean =>
  estimateReplyBytes(tree, request) > cheapReplyBytesMax;

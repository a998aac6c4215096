/** The operations that gateways write into the chain, in bundles (`ledger/coordination/bundle.ts`). */
import {
  readSnapshotPiece,
  type SnapshotPiece,
  writeSnapshotPiece,
} from '../../ledger/coordination/bundle.ts';
import { JuteReader, type JuteWriter } from '../../ledger/coordination/jute.ts';
import { type Identity, readIdentity, writeIdentity } from '../wire/protocol.ts';
import { type Limits, readLimits, writeLimits } from './limits.ts';
import { type Node, readNode, writeNode } from './tree.ts';

/**
 * Gateways that know the operation `limits` draw their numbers from this range. Those of version 0.2
 * draw lower ones.
 */
export const gatewayNumbers = { first: 2 ** 48, end: 2 ** 49 - 1 } as const;

export type Operation = { readonly session: number } & (
  | {
      /** A client has connected. Session 0 opens a new one. */
      readonly kind: 'connect';
      readonly passwordHash: string;
      readonly timeoutMs: number;
      readonly identities: readonly Identity[];
    }
  /** A client's request as it was received: opcode and body. */
  | { readonly kind: 'request'; readonly bytes: Uint8Array }
  /** A client has proved an identity to its gateway. */
  | { readonly kind: 'authenticate'; readonly identity: Identity }
  | {
      /**
       * The client or its gateway was silent for the timeout. No effect if the session has had
       * another connection since, or that gateway another bundle.
       */
      readonly kind: 'expire';
      readonly connections: number;
      readonly lastBundle: number;
    }
  /** Deletes a container or a node with a TTL, if it is due. */
  | { readonly kind: 'reap'; readonly path: string }
  /** A node of a ZooKeeper that had reached this zxid. */
  | { readonly kind: 'import'; readonly zxid: number; readonly node: Node }
  /** An operator has changed the limits. */
  | { readonly kind: 'limits'; readonly limits: Limits }
  /** Consecutive pieces of an operation that is too large for one bundle. */
  | { readonly kind: 'piece' | 'lastPiece'; readonly bytes: Uint8Array }
  /** A gateway offers to write the state after this block into the chain (`chain/publisher.ts`). */
  | { readonly kind: 'snapshotStart' }
  | ({ readonly kind: 'snapshotPiece' } & SnapshotPiece)
);

/** The index is the byte. `parseSnapshotPiece` knows that of a piece, too. */
const kinds = [
  undefined,
  'connect',
  'request',
  'authenticate',
  'expire',
  'reap',
  'import',
  'piece',
  'lastPiece',
  'limits',
  'snapshotStart',
  'snapshotPiece',
] as const;

/** Length, kind and session. */
export const operationHeaderBytes = 13;
/** The same, with the height, index and digest of a piece. */
export const snapshotPieceHeaderBytes = operationHeaderBytes + 48;

/** With its length. */
export function writeOperation(writer: JuteWriter, operation: Operation): JuteWriter {
  const begin = writer.beginSized();
  writer.byte(kinds.indexOf(operation.kind)).long(operation.session);
  switch (operation.kind) {
    case 'connect':
      writer.blob(operation.passwordHash).int(operation.timeoutMs);
      writer.list(operation.identities, writeIdentity);
      break;
    case 'authenticate':
      writeIdentity(writer, operation.identity);
      break;
    case 'expire':
      writer.long(operation.connections).long(operation.lastBundle);
      break;
    case 'reap':
      writer.text(operation.path);
      break;
    case 'import':
      writeNode(writer.long(operation.zxid), operation.node);
      break;
    case 'limits':
      writeLimits(writer, operation.limits);
      break;
    case 'snapshotStart':
      break;
    case 'snapshotPiece':
      writeSnapshotPiece(writer, operation);
      break;
    default:
      writer.raw(operation.bytes);
  }
  return writer.endSized(begin);
}

/** `bytes`: without their length. Undefined if they are malformed. */
export function parseOperation(bytes: Uint8Array): Operation | undefined {
  const reader = new JuteReader(bytes);
  const operation = readOperation(reader);
  return reader.isValid && reader.remaining === 0 ? operation : undefined;
}

/** Parses no other operation, which may be large. */
export const isSnapshotStart = (bytes: Uint8Array): boolean =>
  kinds[bytes[0] ?? 0] === 'snapshotStart' && parseOperation(bytes) !== undefined;

function readOperation(reader: JuteReader): Operation | undefined {
  const kind = kinds[reader.byte()];
  const session = reader.long();
  switch (kind) {
    case undefined:
      return undefined;
    case 'connect':
      return {
        kind,
        session,
        passwordHash: reader.blob() ?? '',
        timeoutMs: reader.int(),
        identities: reader.list(readIdentity),
      };
    case 'authenticate':
      return { kind, session, identity: readIdentity(reader) };
    case 'expire':
      return { kind, session, connections: reader.long(), lastBundle: reader.long() };
    case 'reap':
      return { kind, session, path: reader.text() };
    case 'import':
      return { kind, session, zxid: reader.long(), node: readNode(reader) };
    case 'limits':
      return { kind, session, limits: readLimits(reader) };
    case 'snapshotStart':
      return { kind, session };
    case 'snapshotPiece':
      return { kind, session, ...readSnapshotPiece(reader) };
    default:
      return { kind, session, bytes: reader.rest() };
  }
}

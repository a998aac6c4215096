/**
 * Parses the content of a record in ZooKeeper's log:
 *
 *     session long · number of the request int · zxid long · time long · type int · fields of the type
 *     from 3.6 on, unless digests are off: version int · digest long
 */
import { JuteReader, readText } from '../../ledger/coordination/jute.ts';
import { opcodes } from '../wire/protocol.ts';
import { digestVersion } from './checksums.ts';
import {
  containerOwner,
  readOwner,
  readSourceAcl,
  type SourceWrite,
  ttlOwner,
} from './source-tree.ts';

export type SourceTransaction = Readonly<ReturnType<typeof parseTransaction>>;

/** Types that are no requests of clients. */
const types = { createSession: -10, deleteContainer: 20 } as const;
const digestBytes = 12;

/** `writes`: undefined if the type is unknown, or its fields are malformed. `digest`: of the tree after the transaction. */
export function parseTransaction(content: Buffer) {
  const reader = new JuteReader(content);
  const [session] = [readOwner(reader), reader.int()];
  const [zxid, timeMs, type] = [reader.long(), reader.long(), reader.int()];
  let writes: SourceWrite[] | undefined;
  if (type === opcodes.multi) writes = readMulti(reader, session);
  else if (type === opcodes.closeSession) writes = readClose(reader, content, session);
  else writes = readWrite(type, reader, session);
  if (!reader.isValid) writes = undefined;
  const hasDigest = reader.remaining === digestBytes && reader.int() === digestVersion;
  return { zxid, timeMs, type, writes, digest: hasDigest ? reader.long() : undefined };
}

/** No write for a transaction that leaves the tree as it is; undefined for an unknown type. */
function readWrite(type: number, reader: JuteReader, session: bigint): SourceWrite[] | undefined {
  switch (type) {
    case opcodes.create:
    case opcodes.create2:
    case opcodes.createContainer:
    case opcodes.createTtl:
      return [readCreate(type, reader, session)];
    case opcodes.delete:
    case types.deleteContainer:
      return [{ kind: 'delete', path: reader.text() }];
    case opcodes.setData:
    case opcodes.reconfig:
      return [{ kind: 'setData', path: reader.text(), data: reader.blob(), version: reader.int() }];
    case opcodes.setAcl:
      return [
        { kind: 'setAcl', path: reader.text(), acl: readSourceAcl(reader), version: reader.int() },
      ];
    case opcodes.check:
      reader.buffer(); // the path
      reader.int(); // the version
      return [];
    case opcodes.error:
    case types.createSession:
      reader.int(); // the code, or the timeout
      return [];
    default:
      return undefined;
  }
}

function readCreate(type: number, reader: JuteReader, session: bigint): SourceWrite {
  const [path, data, acl] = [reader.text(), reader.blob(), readSourceAcl(reader)];
  let storedOwner = containerOwner;
  if (type === opcodes.create || type === opcodes.create2)
    storedOwner = reader.bool() ? session : 0n;
  const parentCreates = type === opcodes.create && reader.remaining === 0 ? -1 : reader.int();
  if (type === opcodes.createTtl) storedOwner = ttlOwner | readOwner(reader);
  return { kind: 'create', path, data, acl, storedOwner, parentCreates };
}

/** One that has failed has a part of the type `error`, and changes nothing. */
function readMulti(reader: JuteReader, session: bigint): SourceWrite[] | undefined {
  const parts = reader.list(() => ({ type: reader.int(), bytes: reader.buffer() }));
  if (parts.some(({ type }) => type === opcodes.error)) return [];
  const writes: SourceWrite[] = [];
  for (const { type, bytes } of parts) {
    const fields = new JuteReader(bytes);
    const write = readWrite(type, fields, session);
    if (write === undefined || !fields.isValid) return undefined;
    writes.push(...write);
  }
  return writes;
}

/** From 3.6 on, it lists the ephemeral nodes of the session, unless that is turned off. */
function readClose(reader: JuteReader, content: Buffer, session: bigint): SourceWrite[] {
  // A list of two paths begins as a digest does, but is longer.
  const isOnlyDigest =
    reader.remaining === digestBytes &&
    content.readInt32BE(content.length - digestBytes) === digestVersion;
  const paths = reader.remaining === 0 || isOnlyDigest ? [] : reader.list(readText);
  return [
    ...paths.map((path) => ({ kind: 'delete', path }) as const),
    { kind: 'closeSession', session },
  ];
}

/** Turns replies into texts that are equal if two servers have given the same answer. */

import { codes, opcodes, readAcl, readIdentity } from '../../../coordination/wire/protocol.ts';
import { JuteReader, readText } from '../../../ledger/coordination/jute.ts';
import type { RawReply } from '../raw-client.ts';

/** The number of a session in the test, by the two halves of its ID at one server. */
export type SessionNumbers = ReadonlyMap<string, number>;

export const readSessionId = (reader: JuteReader): string => `${reader.int()}:${reader.int()}`;

function readStat(reader: JuteReader, sessions: SessionNumbers): unknown {
  const [czxid, mzxid] = [reader.long(), reader.long(), reader.long(), reader.long()];
  const [version, cversion, aversion] = [reader.int(), reader.int(), reader.int()];
  const id = readSessionId(reader);
  const [length, children, pzxid] = [reader.int(), reader.int(), reader.long()];
  const owner = sessions.get(id) ?? id;
  return { czxid, mzxid, pzxid, version, cversion, aversion, owner, length, children };
}

const sorted = (items: readonly unknown[]): string[] =>
  items.map((item) => JSON.stringify(item)).sort();

function readBody(opcode: number, reader: JuteReader, sessions: SessionNumbers): unknown[] {
  const stat = () => readStat(reader, sessions);
  switch (opcode) {
    case opcodes.create:
    case opcodes.sync:
      return [reader.text()];
    case opcodes.create2:
    case opcodes.createContainer:
    case opcodes.createTtl:
      return [reader.text(), stat()];
    case opcodes.exists:
    case opcodes.setData:
    case opcodes.setAcl:
      return [stat()];
    case opcodes.getData:
      return [reader.blob(), stat()];
    case opcodes.getAcl: {
      const acl = readAcl(reader);
      // The scheme `auth` yields the identities of a client in no defined order.
      return [
        acl.filter(({ scheme }) => scheme === 'digest').length > 1 ? sorted(acl) : acl,
        stat(),
      ];
    }
    case opcodes.getChildren:
    case opcodes.getEphemerals:
      return [reader.list(readText).sort()];
    case opcodes.getChildren2:
      return [reader.list(readText).sort(), stat()];
    case opcodes.whoAmI:
      return sorted(reader.list(readIdentity));
    case opcodes.getAllChildrenNumber:
    case opcodes.error:
      return [reader.int()];
    case opcodes.multi:
    case opcodes.multiRead:
      return readParts(reader, sessions);
    default:
      return [];
  }
}

function readParts(reader: JuteReader, sessions: SessionNumbers): unknown[] {
  const parts: unknown[] = [];
  for (let isDone = false; !isDone && reader.isValid;) {
    const opcode = reader.int();
    isDone = reader.bool();
    parts.push([opcode, reader.int(), ...(isDone ? [] : readBody(opcode, reader, sessions))]);
  }
  return parts;
}

/** Bytes that no field accounts for are part of the text. */
export function describeReply(opcode: number, reply: RawReply, sessions: SessionNumbers): string {
  const reader = new JuteReader(reply.body);
  const body = reply.code === codes.ok ? readBody(opcode, reader, sessions) : [];
  const rest = reader.isValid ? reader.rest().toString('hex') : 'too short';
  const zxid = opcode === opcodes.auth ? '' : reply.zxid;
  return `code ${reply.code} xid ${reply.xid} zxid ${zxid} ${JSON.stringify(body)} ${rest}`;
}

export function describeEventFrame({ zxid, code, body }: RawReply): string {
  const reader = new JuteReader(body);
  return `event ${reader.int()} ${reader.int()} ${reader.text()} ${zxid} ${code} ${reader.remaining}`;
}

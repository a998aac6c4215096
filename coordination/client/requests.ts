/** The requests for single nodes, and their replies. `client.ts` describes them. */
import { requireEncodable } from '../../base/text.ts';
import { type JuteReader, JuteWriter, readText } from '../../ledger/coordination/jute.ts';
import { isValidPath, parentOf } from '../wire/paths.ts';
import {
  type AclEntry,
  anyVersion,
  codes,
  createFlags,
  opcodes,
  openAcl,
  readPartHeader,
  readStat,
  type Stat,
  writeAcl,
  writeEndOfParts,
  writePartHeader,
} from '../wire/protocol.ts';
import type { ClientSession } from './session.ts';
import {
  CoordinationError,
  type CreateOptions,
  ignoring,
  type NodeData,
  type PartResult,
  type ReadNode,
  type TransactionPart,
} from './types.ts';

/** Throws unless the path is valid. `suffix`: what the service will add to it. */
export function beginWithPath(path: string, suffix = ''): JuteWriter {
  if (typeof path === 'string' && isValidPath(path + suffix)) return new JuteWriter().text(path);
  const detail = 'a path begins with a slash, and has no empty name and no control character';
  throw new CoordinationError(codes.badArguments, JSON.stringify(path), detail);
}

function writeData(writer: JuteWriter, data: NodeData): JuteWriter {
  if (typeof data === 'string') return writer.text(requireEncodable('data', data));
  if (data instanceof Uint8Array) return writer.buffer(data);
  throw new TypeError('the data of a node must be a Uint8Array or a string');
}

export function writeCheckedAcl(writer: JuteWriter, acl: readonly AclEntry[]): JuteWriter {
  for (const { id } of acl) requireEncodable('the id in an ACL', id);
  return writeAcl(writer, acl);
}

export function writeVersion(writer: JuteWriter, version: number = anyVersion): JuteWriter {
  if (version !== (version | 0)) throw new TypeError('a version must be a whole number');
  return writer.int(version);
}

type Encoded = { readonly opcode: number; readonly path: string; readonly body: JuteWriter };

function encodeCreate(path: string, data: NodeData, options: CreateOptions): Encoded {
  const {
    ephemeral = false,
    sequential = false,
    container = false,
    ttlMs,
    acl = openAcl,
  } = options;
  const lifetimes = [ephemeral, container, ttlMs !== undefined].filter(Boolean).length;
  if (lifetimes > 1 || (container && sequential))
    throw new TypeError(
      '`ephemeral`, `container` and `ttlMs` exclude each other; so do `container` and `sequential`',
    );
  const body = writeCheckedAcl(writeData(beginWithPath(path, sequential ? '0' : ''), data), acl);
  if (container)
    return { opcode: opcodes.createContainer, path, body: body.int(createFlags.container) };
  if (ttlMs !== undefined) {
    body.int(sequential ? createFlags.ttlSequential : createFlags.ttl).long(ttlMs);
    return { opcode: opcodes.createTtl, path, body };
  }
  body.int((ephemeral ? createFlags.ephemeral : 0) | (sequential ? createFlags.sequential : 0));
  return { opcode: opcodes.create2, path, body };
}

function encodePart(part: TransactionPart): Encoded {
  if ('create' in part) return encodeCreate(part.create, part.data ?? '', part);
  if ('set' in part) {
    const body = writeVersion(writeData(beginWithPath(part.set), part.data), part.version);
    return { opcode: opcodes.setData, path: part.set, body };
  }
  const [opcode, path] =
    'delete' in part ? [opcodes.delete, part.delete] : [opcodes.check, part.check];
  return { opcode, path, body: writeVersion(beginWithPath(path), part.version) };
}

function readResult(reply: JuteReader, part: TransactionPart, path: string): PartResult {
  if ('create' in part) return { path: reply.text(), stat: readStat(reply) };
  return 'set' in part ? { path, stat: readStat(reply) } : { path };
}

export async function write(session: ClientSession, part: TransactionPart): Promise<PartResult> {
  const encoded = encodePart(part);
  return readResult(await session.request({ isWrite: true, ...encoded }), part, encoded.path);
}

export async function transact(
  session: ClientSession,
  parts: readonly TransactionPart[],
): Promise<PartResult[]> {
  const encoded = parts.map(encodePart);
  const body = new JuteWriter();
  for (const part of encoded) writePartHeader(body, part.opcode, -1).raw(part.body.finish());
  const reply = await session.request({
    opcode: opcodes.multi,
    isWrite: true,
    body: writeEndOfParts(body),
  });
  return encoded.map(({ path }, index) => {
    if (readPartHeader(reply) !== opcodes.error) return readResult(reply, parts[index]!, path);
    const code = reply.int();
    if (code !== codes.ok) throw new CoordinationError(code, path);
    return { path };
  });
}

/** Creates the missing nodes down to the path, without data. */
export async function ensurePath(session: ClientSession, path: string): Promise<void> {
  if ((await exists(session, path)) !== undefined) return;
  await withPath(session, parentOf(path), () =>
    write(session, { create: path }).catch(ignoring('node-exists')),
  );
}

/** Repeats a write after creating the path that it needs, if that is missing. */
export async function withPath<T>(
  session: ClientSession,
  path: string,
  attempt: () => Promise<T>,
): Promise<T> {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      ignoring('no-node')(error);
      await ensurePath(session, path);
    }
  }
}

const read = async (session: ClientSession, opcode: number, path: string): Promise<JuteReader> =>
  session.request({ opcode, path, body: beginWithPath(path).bool(false) });

export async function get(session: ClientSession, path: string): Promise<ReadNode> {
  const reply = await read(session, opcodes.getData, path);
  return { data: new Uint8Array(reply.buffer()), stat: readStat(reply) };
}

export function exists(session: ClientSession, path: string): Promise<Stat | undefined> {
  return read(session, opcodes.exists, path).then(readStat, ignoring('no-node'));
}

export async function* childPages(
  session: ClientSession,
  path: string,
  pageSize: number,
): AsyncGenerator<string[], void, void> {
  for (let after = '', hasMore = true; hasMore;) {
    const body = beginWithPath(path)
      .text(after)
      .int(Math.min(pageSize, 2 ** 30));
    const reply = await session.request({ opcode: opcodes.getChildrenPage, path, body });
    const names = reply.list(readText);
    hasMore = reply.bool();
    after = names.at(-1) ?? after;
    if (names.length > 0) yield names;
  }
}

export async function children(session: ClientSession, path: string): Promise<string[]> {
  return (await read(session, opcodes.getChildren, path)).list(readText);
}

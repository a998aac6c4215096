/** Parses the requests of clients that change the tree. */
import { JuteReader } from '../../ledger/coordination/jute.ts';
import { type AclEntry, createFlags, opcodes, readAcl, readPartHeader } from '../wire/protocol.ts';

type Target = { readonly path: string; readonly version: number };

export type CreateRequest = {
  readonly kind: 'create';
  /** One of the four opcodes that create. */
  readonly opcode: number;
  readonly path: string;
  readonly data: string | null;
  readonly acl: readonly AclEntry[];
  readonly flags: number;
  /** −1 if the request has none. */
  readonly ttlMs: number;
};

export type WriteRequest =
  | CreateRequest
  | (Target & { readonly kind: 'delete' | 'check' })
  | (Target & { readonly kind: 'setData'; readonly data: string | null })
  | (Target & { readonly kind: 'setAcl'; readonly acl: readonly AclEntry[] })
  | { readonly kind: 'add'; readonly path: string; readonly amount: number };

/** The opcode of a request, or that within `once`. */
export function readOpcode(request: Uint8Array): { opcode: number; bodyAt: number } {
  const reader = new JuteReader(request);
  let opcode = reader.int();
  if (opcode === opcodes.once) [, , opcode] = [reader.long(), reader.long(), reader.int()];
  return { opcode, bodyAt: request.length - reader.remaining };
}

/** Undefined if the opcode is another one. The caller checks `reader.isValid`. */
export function readWriteRequest(opcode: number, reader: JuteReader): WriteRequest | undefined {
  const path = reader.text();
  switch (opcode) {
    case opcodes.create:
    case opcodes.create2:
    case opcodes.createContainer:
    case opcodes.createTtl:
      return {
        kind: 'create',
        opcode,
        path,
        data: reader.blob(),
        acl: readAcl(reader),
        flags: reader.int(),
        ttlMs: opcode === opcodes.createTtl ? reader.long() : -1,
      };
    case opcodes.delete:
      return { kind: 'delete', path, version: reader.int() };
    case opcodes.check:
      return { kind: 'check', path, version: reader.int() };
    case opcodes.setData:
      return { kind: 'setData', path, data: reader.blob(), version: reader.int() };
    case opcodes.setAcl:
      return { kind: 'setAcl', path, acl: readAcl(reader), version: reader.int() };
    case opcodes.add:
      return { kind: 'add', path, amount: reader.long() };
    default:
      return undefined;
  }
}

/** The parts of a `multi`; undefined if they are malformed, or one is not allowed there. */
export function readParts(reader: JuteReader): WriteRequest[] | undefined {
  const parts: WriteRequest[] = [];
  for (let opcode = readPartHeader(reader); opcode !== undefined; opcode = readPartHeader(reader)) {
    const part = readWriteRequest(opcode, reader);
    if (part === undefined || part.kind === 'setAcl' || part.kind === 'add') return undefined;
    parts.push(part.kind === 'create' ? withOpcodeOfFlags(part) : part);
  }
  return reader.isValid ? parts : undefined;
}

/** Alone, a request makes a container by its opcode. In a `multi`, ZooKeeper goes by the flags. */
function withOpcodeOfFlags(part: CreateRequest): CreateRequest {
  const isContainer = part.flags === createFlags.container;
  if (
    part.opcode === opcodes.createTtl ||
    isContainer === (part.opcode === opcodes.createContainer)
  )
    return part;
  return { ...part, opcode: isContainer ? opcodes.createContainer : opcodes.create };
}

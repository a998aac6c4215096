/** The state as chunks of bytes. Equal states have equal chunks. */
import { JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';
import { type Code, readIdentity, writeIdentity } from '../wire/protocol.ts';
import { areDefaultLimits, readLimits, writeLimits } from './limits.ts';
import { addSession, keepReply } from './sessions.ts';
import { createState, type Session, type State } from './state.ts';
import { type Node, readNode, Tree, writeNode } from './tree.ts';

const chunkBytes = 1 << 18;

/**
 * The chunks are those of the state at the time of this call, even if it changes while they are
 * taken. The first one has everything but the nodes.
 */
export function encodeState(state: State): Iterable<Uint8Array> {
  const writer = new JuteWriter().long(state.zxid).long(state.forgottenBlock);
  writer.list([...state.gateways], (_, [id, { creator, lastBundle, lastBlock, partial }]) =>
    writer.long(id).blob(creator).long(lastBundle).long(lastBlock).blob(partial),
  );
  writer.list([...state.sessions.values()], writeSession);
  // With the default limits, the bytes are those that gateways of version 0.2 write and read.
  if (!areDefaultLimits(state.limits)) writeLimits(writer, state.limits);
  return chunksOf(writer.finish(), state.tree.nodes());
}

function writeSession(writer: JuteWriter, session: Session): void {
  writer.long(session.id).blob(session.passwordHash).int(session.timeoutMs);
  writer.long(session.gateway).long(session.connections).long(session.lastNumber);
  writer.list(session.identities, writeIdentity);
  writer.list([...session.replies], (_, [number, { code, body }]) =>
    writer.long(number).int(code).blob(body),
  );
}

function* chunksOf(first: Uint8Array, nodes: readonly Node[]): Generator<Uint8Array> {
  yield first;
  let writer = new JuteWriter();
  for (const node of nodes) {
    if (writer.length >= chunkBytes) {
      yield writer.finish();
      writer = new JuteWriter(2 * chunkBytes);
    }
    writeNode(writer, node);
  }
  yield writer.finish();
}

/** Reads the first chunk; undefined if it is malformed. Pass the others to `addNodes`. */
export function decodeState(chunk: Uint8Array): State | undefined {
  const reader = new JuteReader(chunk);
  const state = createState(new Tree());
  state.zxid = reader.long();
  state.forgottenBlock = reader.long();
  reader.list(() =>
    state.gateways.set(reader.long(), {
      creator: reader.blob() ?? '',
      lastBundle: reader.long(),
      lastBlock: reader.long(),
      partial: reader.blob() ?? '',
    }),
  );
  reader.list(() => readSession(reader, state));
  if (reader.remaining > 0) state.limits = readLimits(reader);
  return reader.isValid && reader.remaining === 0 ? state : undefined;
}

function readSession(reader: JuteReader, state: State): void {
  const session = addSession(state, reader.long(), reader.blob() ?? '');
  session.timeoutMs = reader.int();
  session.gateway = reader.long();
  session.connections = reader.long();
  session.lastNumber = reader.long();
  session.identities = reader.list(readIdentity);
  reader.list(() =>
    keepReply(state, session, reader.long(), {
      code: reader.int() as Code,
      body: reader.blob() ?? '',
    }),
  );
}

/** False if the chunk is malformed. */
export function addNodes({ tree }: State, chunk: Uint8Array): boolean {
  const reader = new JuteReader(chunk);
  while (reader.isValid && reader.remaining > 0) tree.replace(undefined, readNode(reader));
  return reader.isValid;
}

/** PBFT's state and registers, for tests that look into an orderer or play one. */

import type { Channel } from '../../orderer/channel/channel.ts';
import type { Commit, Prepare } from '../../orderer/consensus/pbft/message.ts';
import type { Replica } from '../../orderer/consensus/pbft/state.ts';
import { pbftFrameKinds } from '../../orderer/consensus/pbft/wire/codec.ts';
import { voteCodec } from '../../orderer/consensus/pbft/wire/votes.ts';
import type { Attestation } from '../../orderer/consensus/types.ts';
import { VoteBoard } from '../../orderer/consensus/vote-board.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';

export type Register = Prepare | Commit | Attestation;

/** Those of the stages and those of PBFT, ascending. */
export const allFrameKinds: readonly number[] = Object.values({
  ...frameKinds,
  ...pbftFrameKinds,
}).sort((a, b) => a - b);

export const pbftStateOf = (channel: Channel): Readonly<Replica> =>
  channel.protocolState as Replica;

export const boardRegisters = (n: number, window: number): number =>
  new VoteBoard(voteCodec, n, window).registerCount;

/** Indexes and bytes do not depend on the number of replicas. */
const boardOf = (window: number): VoteBoard => new VoteBoard(voteCodec, 0, window);

export function registerIndex(window: number, register: Register): number {
  if (register.kind === 'attest') return boardOf(window).attestationIndex(register);
  return voteCodec.indexOf(window, register);
}

export function encodeRegister(register: Register): Uint8Array {
  if (register.kind === 'attest') return boardOf(1).encodeAttestation(register);
  return voteCodec.encode(register);
}

export function decodeRegister(
  window: number,
  index: number,
  bytes: Uint8Array,
): Register | undefined {
  const board = boardOf(window);
  if (board.isVote(index)) return voteCodec.decode(window, index, bytes);
  return board.decodeAttestation(index, bytes);
}

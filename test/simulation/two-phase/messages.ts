/** What strategies against the two-phase protocol share: its messages on the wire, and the counter. */
import type { CounterCall, Report } from '../../../counter/interface.ts';
import type { Message } from '../../../orderer/consensus/two-phase/message.ts';
import { messageCodec } from '../../../orderer/consensus/two-phase/wire/codec.ts';
import type { Digest } from '../../../orderer/consensus/types.ts';
import { toHex } from '../../../orderer/encoding/bytes.ts';
import type { AttackSetup, WireMessage } from '../byzantine/interceptor.ts';

export function encode(message: Message): WireMessage {
  return messageCodec.laneOf(message) === 'frame'
    ? { lane: 'frame', ...messageCodec.encodeFrame(message) }
    : { lane: 'proposal', bytes: messageCodec.encodeProposal(message) };
}

/** Undefined for a message of the stages. */
export function decode({ context }: AttackSetup, message: WireMessage): Message | undefined {
  if (message.lane === 'proposal') return messageCodec.decodeProposal(context, message.bytes);
  return message.lane === 'frame'
    ? messageCodec.decodeFrame(context, message.kind, message.bytes)
    : undefined;
}

export const encodeReport = (report: Report): WireMessage => encode({ kind: 'report', report });

export function decodeReport(setup: AttackSetup, message: WireMessage): Report | undefined {
  const decoded = decode(setup, message);
  return decoded?.kind === 'report' ? decoded.report : undefined;
}

/** Undefined if the counter refuses the call, is down, or is busy. */
export function callCounter(setup: AttackSetup, call: CounterCall): Report | undefined {
  const answer = setup.callCounter(call);
  return answer?.kind === 'report' ? answer.report : undefined;
}

export const randomDigest = ({ random }: AttackSetup): Digest => toHex(random.bytes(32));

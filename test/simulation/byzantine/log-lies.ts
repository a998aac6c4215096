/** What a Byzantine orderer does to the transparency log, besides its strategy against the protocol. */
import { logFrameKind } from '../../../orderer/encoding/frame-kinds.ts';
import { decodeMessage, encodeMessage, type Message } from '../../../proofs/log/messages.ts';
import { type AttackHooks, type AttackSetup, broadcast, type WireMessage } from './interceptor.ts';

const frameOf = (message: Message): WireMessage => ({
  lane: 'frame',
  kind: logFrameKind,
  bytes: encodeMessage(message),
});

const pickTime = (random: AttackSetup['random']): number =>
  random.pick([0, 1, 2 ** 31, Number.MAX_SAFE_INTEGER]);

/** All liars falsify a start in the same way, so that their answers agree. */
function falsify(message: Message, { signer, random }: AttackSetup): Message {
  if ('seconds' in message && random.chance(0.5)) return { ...message, seconds: pickTime(random) };
  if ('signature' in message)
    return { ...message, signature: signer.sign(Buffer.from('cosignature/v1\nanother text\n')) };
  if (!('start' in message)) return { ...message, height: random.below(2 * message.height) };
  const { start } = message;
  if (random.chance(0.3)) return { ...message, start: { ...start, height: start.height + 1 } };
  const edge = start.edge.map((items) => items.map((byte, at) => (at % 52 === 30 ? ~byte : byte)));
  return { ...message, start: { ...start, edge } };
}

export function lieAboutLog(setup: AttackSetup): AttackHooks {
  const { random } = setup;
  const manner = random.pick(['silent', 'false', 'false', 'asking'] as const);
  return {
    transformSent(_to, sent) {
      const isOfLog = sent.lane === 'frame' && sent.kind === logFrameKind;
      const message = isOfLog ? decodeMessage(sent.bytes) : undefined;
      if (message === undefined || manner === 'asking') return [sent];
      const lie = frameOf(falsify(message, setup));
      return manner === 'silent' ? [] : [lie, lie];
    },
    tick() {
      if (manner !== 'asking' || !random.chance(0.3)) return;
      const kind = random.pick(['cosignature-request', 'timed-request', 'start-request'] as const);
      const height = random.pick([0, 1, random.below(100), Number.MAX_SAFE_INTEGER]);
      const request: Message =
        kind === 'timed-request' ? { kind, height, seconds: pickTime(random) } : { kind, height };
      broadcast(setup, frameOf(request));
    },
  };
}

/**
 * Keeps the errors of a receiver out of the transport and the event loop, which it shares with other
 * channels. After an error, the receiver gets no further event.
 */
import type { Receiver } from './transport.ts';

export function guardReceiver(receiver: Receiver, onFatal: (error: Error) => void): Receiver {
  let hasFailed = false;
  const guard =
    <A, B, C>(handle: (a: A, b: B, c: C) => void) =>
    (a?: A, b?: B, c?: C): void => {
      if (hasFailed) return;
      try {
        handle.call(receiver, a as A, b as B, c as C);
      } catch (error) {
        hasFailed = true;
        onFatal(error as Error);
      }
    };
  return {
    onConnection: guard(receiver.onConnection),
    onPayload: guard(receiver.onPayload),
    onProposal: guard(receiver.onProposal),
    onRegister: guard(receiver.onRegister),
    onFrame: guard(receiver.onFrame),
    turn: guard(receiver.turn),
  };
}

/** Connects the thread of a channel to the token in the main thread. Both ends of the port are here. */
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import {
  Answerer,
  type Answers,
  type Call,
  Caller,
} from '../../orderer/host/channels/thread-calls.ts';
import type { KeyDevice } from './key-device.ts';
import type { Token } from './token.ts';

type Problems = { readonly kind: 'problems'; readonly problems: Token['problems'] };
type SignArguments = Parameters<KeyDevice['sign']>;

/** A port for one run of a channel. It may be sent to a thread. */
export function openTokenPort(token: Token): MessagePort {
  const { port1: port, port2 } = new MessageChannel();
  const answerer = new Answerer(port, {
    async sign(...args: SignArguments) {
      const signature = await token.sign(...args);
      // A copy, because a view would be sent with its whole buffer.
      return signature && Uint8Array.from(signature);
    },
  });
  const sendProblems = (): void =>
    port.postMessage({ kind: 'problems', problems: token.problems } satisfies Problems);
  port.on('message', (call: Call) => void answerer.onCall(call));
  port.once('close', token.onChange(sendProblems));
  port.unref();
  sendProblems();
  return port2;
}

/** The token behind such a port. Once the port is closed, it signs nothing. */
export function connectToToken(port: MessagePort): KeyDevice {
  const closed = new AbortController();
  const caller = new Caller(port, closed.signal);
  let problems: Token['problems'] = new Map();
  port.on('message', (event: Answers | Problems) => {
    if (event.kind === 'problems') problems = event.problems;
    else caller.onAnswers(event);
  });
  port.once('close', () => closed.abort());
  return {
    problemOf: (key) => problems.get(key),
    sign: (...args) =>
      caller.call('sign', args).catch(() => undefined) as ReturnType<KeyDevice['sign']>,
  };
}

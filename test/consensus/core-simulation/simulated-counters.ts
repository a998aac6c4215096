/**
 * The real counter with cheap signatures, for tests of the core: Ed25519 would take most of their time.
 * A signature is a hash of key and bytes, and no test computes one except through a counter.
 */
import { hash } from 'node:crypto';
import { Counter, type CounterPlatform, type CounterState } from '../../../counter/counter.ts';
import type { CounterAnswer, CounterCall, CounterEpoch } from '../../../counter/interface.ts';
import type { CodecContext, CounterStart } from '../../../orderer/consensus/interface.ts';
import type { ReplicaId } from '../../../orderer/consensus/types.ts';
import { digestOfText } from './simulated-chain.ts';

const sha256: CodecContext['sha256'] = (...parts) => hash('sha256', Buffer.concat(parts), 'buffer');
const sign = (key: string, bytes: Uint8Array): string =>
  hash('sha512', Buffer.concat([Buffer.from(key), bytes]));

const keyOf = (replica: ReplicaId): string => digestOfText(`key ${replica}`);
const instance = '01'.repeat(24);

/** The state of a counter that has not been used. */
export const newCounter: CounterState = { instance };

export function epochOf(n: number): CounterEpoch {
  const members = Array.from({ length: n }, (_, replica) => ({ key: keyOf(replica), instance }));
  return { channel: 'main', number: 0, id: digestOfText('epoch'), sequence: 0, members };
}

export function contextOf(limits: Omit<CodecContext, 'epoch' | 'sha256'>): CodecContext {
  const { n, window, referencesMax } = limits;
  return { epoch: Buffer.from(epochOf(n).id, 'hex'), n, window, referencesMax, sha256 };
}

export const verifyReport: CounterStart['verify'] = (replica, signed, signature) =>
  sign(keyOf(replica), signed) === Buffer.from(signature).toString('hex');

/** Opens the epoch, as an orderer does, and makes the call. Returns the counter's next state. */
export function callCounter(
  epoch: CounterEpoch,
  replica: ReplicaId,
  state: CounterState,
  call: CounterCall,
): { readonly state: CounterState; readonly answer: CounterAnswer } {
  const key = keyOf(replica);
  const platform: CounterPlatform = {
    key,
    sha256,
    sign: (bytes) => sign(key, bytes),
    verify: (signer, bytes, signature) => sign(signer, bytes) === signature,
    drawInstance: () => '02'.repeat(24),
  };
  const counter = new Counter(platform, epoch.channel, state);
  counter.call({ kind: 'open', epoch });
  const answer = counter.call(call);
  return { state: counter.state, answer };
}

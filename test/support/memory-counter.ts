/** The shipped counter and session of one orderer, in this process, with its state in memory. */
import { randomBytes } from 'node:crypto';
import { fromHex } from '../../base/text.ts';
import { Counter, type CounterPlatform } from '../../counter/counter.ts';
import { toHex } from '../../counter/fields.ts';
import { type CounterCall, type CounterStatus, identityOf } from '../../counter/interface.ts';
import { Session } from '../../counter/session.ts';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import type { CounterEntry } from '../../ledger/counters.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { ed25519Pem } from '../../ledger/public-key.ts';

/** A counter with a new key. */
export function createCounter(channel: string): Counter {
  const { signer } = generateSigner('ed25519');
  const spki = Buffer.from(signer.publicKeyPem.replace(/-----[A-Z ]+-----/g, ''), 'base64');
  const platform: CounterPlatform = {
    key: toHex(spki.subarray(-32)),
    sha256: referenceBulk.sha256,
    sign: (bytes) => toHex(signer.sign(bytes)),
    verify: (key, bytes, signature) =>
      nodeCrypto.publicKey(ed25519Pem(fromHex(key)!))!.verify(bytes, fromHex(signature)!),
    drawInstance: () => toHex(randomBytes(24)),
  };
  return new Counter(platform, channel, { instance: platform.drawInstance() });
}

/** What a config lists for this counter. */
export function entryOf(counter: Counter): CounterEntry {
  const { key, instance } = identityOf(counter.call({ kind: 'identify' }));
  return { key: fromHex(key)!, instance: fromHex(instance)! };
}

/** The socket of one orderer, at which a counter listens or none. */
export class CounterSocket {
  /** All calls that have reached a counter. */
  readonly calls: CounterCall['kind'][] = [];
  #counter: Counter | undefined;
  #session: Session | undefined;
  #connections = 0;

  constructor(counter: Counter) {
    this.#counter = counter;
  }

  get counter(): Counter | undefined {
    return this.#counter;
  }

  /** Replaces the counter, and ends the connection to it. */
  listen(counter: Counter | undefined): void {
    this.#connections++;
    this.#counter = counter;
    this.#session?.disconnected();
    if (counter !== undefined) this.#session?.connected();
  }

  /** For a new process of the orderer. */
  connect() {
    const session: Session = new Session({
      send: (call) => {
        const connection = this.#connections;
        setImmediate(() => {
          if (connection !== this.#connections) return;
          this.calls.push(call.kind);
          session.answered(this.#counter!.call(call));
        });
      },
      onRollback: () => {},
    });
    this.#session = session;
    this.listen(this.#counter);
    const socket = this;
    return {
      call: session.call.bind(session),
      get status(): CounterStatus {
        const answer = socket.counter?.call({ kind: 'identify' });
        if (answer === undefined) return { kind: 'unreachable', cause: 'no process listens' };
        return { kind: 'reachable', identity: identityOf(answer) };
      },
    };
  }
}

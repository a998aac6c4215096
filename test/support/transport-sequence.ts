/**
 * Sends numbered proposals while connections break, and verifies that the received ones have no
 * gaps.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Test } from 'tap';
import type { RdmaOptions } from '../../orderer/transport/rdma-options.ts';
import { rdmaTransport } from '../../orderer/transport/rdma-transport.ts';
import type { Transport } from '../../orderer/transport/transport.ts';
import { registerBytes } from '../../rdma-binding/interface.ts';

const numbered = (number: number, length: number): Buffer => {
  const bytes = Buffer.alloc(length);
  bytes.writeUInt32LE(number);
  return bytes;
};
const numberOf = (bytes: Uint8Array): number => Buffer.from(bytes).readUInt32LE();

export class TransportSequence {
  /** Numbers of the received proposals, by connection. */
  readonly received: number[][] = [];
  readonly sender: Transport;
  readonly #proposalBytes: number;
  #sentCount = 0;
  #newestRegister = 0;

  private constructor(sender: Transport, proposalBytes: number) {
    this.sender = sender;
    this.#proposalBytes = proposalBytes;
  }

  static async start(
    t: Test,
    [caller, receiver]: readonly [RdmaOptions, RdmaOptions],
    proposalBytes: number,
  ): Promise<TransportSequence> {
    const [senderTransport, receiverTransport] = [rdmaTransport(caller), rdmaTransport(receiver)];
    for (const transport of [senderTransport, receiverTransport])
      t.teardown(() => transport.close());
    const sequence = new TransportSequence(senderTransport, proposalBytes);
    const noopReceiver = {
      onPayload() {},
      onFrame() {},
      turn() {},
      onConnection() {},
      onProposal() {},
      onRegister() {},
    };
    await receiverTransport.start({
      ...noopReceiver,
      onConnection: (_, up) => {
        if (up) sequence.received.push([]);
      },
      onProposal: (_, bytes) => sequence.received.at(-1)!.push(numberOf(bytes)),
      onRegister: (_, _line, bytes) => {
        sequence.#newestRegister = numberOf(bytes);
      },
    });
    await senderTransport.start(noopReceiver);
    return sequence;
  }

  send(): void {
    const next = this.#sentCount + 1;
    if (this.sender.sendProposal(1, numbered(next, this.#proposalBytes))) this.#sentCount = next;
    this.sender.writeRegister(1, 5, numbered(this.#sentCount, registerBytes));
    this.sender.flush();
  }

  /** Sends as fast as possible until the condition is true. */
  async sendUntil(condition: () => boolean): Promise<void> {
    while (!condition()) {
      this.send();
      await new Promise(setImmediate);
    }
  }

  /**
   * Resolves when the newest register value has arrived without being sent again, and a last
   * proposal.
   */
  async waitUntilReceived(): Promise<void> {
    while (this.#newestRegister !== this.#sentCount) await sleep(20);
    do {
      this.send();
      await sleep(20);
    } while (this.received.at(-1)?.at(-1) !== this.#sentCount);
  }

  /** Expects that within each connection no proposal is missing, reordered or repeated. */
  verify(t: Test): void {
    t.ok(
      this.received.length > 1,
      `${this.received.length} connections, ${this.#sentCount} proposals`,
    );
    let last = 0;
    for (const numbers of this.received) {
      const first = numbers[0] ?? last + 1;
      t.ok(first > last);
      t.strictSame(
        numbers,
        numbers.map((_, i) => first + i),
      );
      last = numbers.at(-1) ?? last;
    }
  }
}

/**
 * The process of one orderer's trusted counter: the shipped counter on a simulated disk, and the
 * shipped session on a simulated socket. The process can be suspended, crash before or after a write,
 * and lose its state. It never goes back to an earlier state, not even for a Byzantine orderer.
 */

import { fromHex } from '../../base/text.ts';
import { Counter, type CounterPlatform, type CounterState } from '../../counter/counter.ts';
import { toHex } from '../../counter/fields.ts';
import {
  type CounterAnswer,
  type CounterCall,
  type CounterPort,
  type CounterStatus,
  instanceBytes,
  keyBytes,
} from '../../counter/interface.ts';
import { Session } from '../../counter/session.ts';
import type { CounterEntry } from '../../ledger/counters.ts';
import { ed25519Pem } from '../../ledger/public-key.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';

export const crashMoments = ['now', 'before its write', 'after its write'] as const;
type CrashMoment = (typeof crashMoments)[number];

/** The socket of one process of the orderer. */
type Connection = {
  readonly session: Session;
  status: CounterStatus;
  /** True if a Byzantine strategy votes with the counter. Calls of its channel get no answer. */
  isTakenOver?: boolean;
  /** The counter's process at the other end, as far as the orderer has noticed. */
  peer: Counter | undefined;
};
type Request = { readonly call: CounterCall; readonly connection: Connection };

const unreachable = { kind: 'unreachable', cause: 'no process listens' } as const;
/** A socket is faster than the network. */
const socketShare = 0.1;

export class SimulatedCounter {
  readonly #cluster: SimulatedCluster;
  readonly #id: number;
  readonly #platform: CounterPlatform;
  /** What the disk has. */
  #durable: CounterState;
  /** Undefined while the process is down. */
  #counter: Counter | undefined;
  #connection: Connection | undefined;
  /** The first is under way. */
  #requests: Request[] = [];
  /** Events of the socket that the orderer has not read yet. */
  readonly #events: (() => void)[] = [];
  /** The ID of the epoch that was opened last. */
  #epochId = '';
  #plannedCrash: { readonly moment: CrashMoment; readonly downMs: number } | undefined;
  #frozenUntilMs = 0;

  constructor(cluster: SimulatedCluster, id: number) {
    const { keys, random, work } = cluster;
    const { publicKeyPem, sign } = keys.signer(`counter ${id}`, true);
    const spki = Buffer.from(publicKeyPem.replace(/-----[A-Z ]+-----/g, ''), 'base64');
    this.#cluster = cluster;
    this.#id = id;
    this.#platform = {
      key: toHex(spki.subarray(-keyBytes)),
      sha256: keys.sha256,
      sign(bytes) {
        work.counterSignatures++;
        return toHex(sign(bytes));
      },
      verify(key, bytes, signature) {
        work.counterVerifications++;
        return keys.isSignedBy(ed25519Pem(fromHex(key)!), bytes, fromHex(signature)!);
      },
      drawInstance: () => toHex(random.counters.bytes(instanceBytes)),
    };
    this.#durable = { instance: this.#platform.drawInstance() };
  }

  /** What an administrator lists in a config. */
  get entry(): CounterEntry {
    return { key: fromHex(this.#platform.key)!, instance: fromHex(this.#durable.instance)! };
  }

  /** Connects a new process of the orderer. The one before it gets no more answers. `wrap` may change the calls. */
  connect(
    wrap: (counter: CounterPort) => CounterPort,
  ): CounterPort & { readonly status: CounterStatus } {
    const session = new Session({
      send: (call) =>
        connection.peer === this.#counter &&
        !connection.isTakenOver &&
        this.#receive({ call, connection }),
      onRollback: () => this.#cluster.addFailure(`the counter of orderer ${this.#id} went back`),
    });
    const connection: Connection = { session, status: unreachable, peer: undefined };
    this.#connection = connection;
    this.#onConnected();
    return {
      call: (call, done) => wrap(session).call(call, done),
      get status() {
        return connection.status;
      },
    };
  }

  /** The process of the orderer has ended. The counter still executes the calls that it has sent. */
  disconnect(): void {
    this.#connection = undefined;
  }

  #onConnected(): void {
    const connection = this.#connection;
    if (connection === undefined || this.#counter === undefined) return;
    connection.peer = this.#counter;
    this.#updateStatus(connection, this.#counter.call({ kind: 'identify' }));
    connection.session.connected();
  }

  #updateStatus(connection: Connection, answer: CounterAnswer): void {
    if (answer.kind === 'identity')
      connection.status = { kind: 'reachable', identity: answer.identity };
  }

  // Calls.

  #receive(request: Request): void {
    this.#cluster.work.counterCalls++;
    if (this.#requests.push(request) === 1) this.#serveNext();
  }

  #serveNext(): void {
    const [request] = this.#requests;
    if (request !== undefined)
      this.#schedule(socketShare * this.#cluster.profile.travelMs, () => this.#execute(request));
  }

  #execute(request: Request): void {
    const answer = this.#call(request.call);
    if (this.#counter?.state === this.#durable) {
      this.#answer(request, answer);
      return;
    }
    const { profile, work, orderers } = this.#cluster;
    work.counterWrites++;
    const endWrite = (): void => {
      if (this.#crashesAt('before its write')) return;
      this.#write();
      if (!this.#crashesAt('after its write')) this.#answer(request, answer);
    };
    this.#schedule(profile.syncMs, endWrite, orderers[this.#id]!.storage.syncMsMin);
  }

  #call(call: CounterCall): CounterAnswer {
    const answer = this.#counter!.call(call);
    if (call.kind === 'open' && answer.kind === 'report') this.#epochId = call.epoch.id;
    if (call.kind === 'renew') this.#cluster.countEvent('counter renewed');
    const result =
      answer.kind === 'report' ? Object.values(answer.report).slice(0, 4) : Object.values(answer);
    this.#cluster.trace(this.#id, `counter ${call.kind}: ${JSON.stringify(result)}`);
    return answer;
  }

  #write(): void {
    const { state } = this.#counter!;
    if (state === this.#durable) return;
    this.#durable = state;
    const { epoch } = state;
    if (epoch !== undefined)
      this.#cluster.checker.onCounterWritten(this.#id, this.#epochId, epoch.position);
  }

  #answer({ connection }: Request, answer: CounterAnswer): void {
    this.#requests.shift();
    this.#serveNext();
    this.#inOrderer(connection, () => {
      this.#updateStatus(connection, answer);
      connection.session.answered(answer);
    });
  }

  /**
   * A call of a Byzantine orderer besides those of its channel. Undefined if the counter is down, or
   * busy with another call.
   */
  callAtOnce(call: CounterCall): CounterAnswer | undefined {
    if (this.#counter === undefined || this.#requests.length > 0) return undefined;
    const answer = this.#call(call);
    if (this.#connection && call.kind !== 'report') this.#connection.isTakenOver = true;
    this.#write();
    return answer;
  }

  /** Executes an action of this process after a random delay, unless the process has ended by then. */
  #schedule(delayMsMax: number, action: () => void, delayMsMin = 0): void {
    const { eventQueue, random, areFaultsOver } = this.#cluster;
    const counter = this.#counter;
    const run = (): void => {
      if (this.#counter !== counter) return;
      if (eventQueue.now >= this.#frozenUntilMs) action();
      else eventQueue.schedule(this.#frozenUntilMs - eventQueue.now, run);
    };
    const limitMs = areFaultsOver ? Math.min(1, delayMsMax) : delayMsMax;
    eventQueue.schedule(delayMsMin + random.counters.between(0, limitMs), run);
  }

  /** The orderer reads the events of its socket in order, also after it was suspended. */
  #inOrderer(connection: Connection | undefined, action: () => void): void {
    if (connection === undefined) return;
    this.#events.push(() => this.#connection === connection && action());
    this.#cluster.orderers[this.#id]!.schedule(0, () => this.#events.shift()?.());
  }

  // Control by the simulation.

  /** Starts the process unless it is running. */
  start(): void {
    if (this.#counter !== undefined) return;
    const counter = new Counter(this.#platform, this.#cluster.config.channel, this.#durable);
    this.#counter = counter;
    this.#inOrderer(this.#connection, () => this.#counter === counter && this.#onConnected());
  }

  /** Ends the process at once. A write that is under way may have reached the disk. */
  kill(): void {
    if (this.#counter === undefined) return;
    if (this.#counter.state !== this.#durable && this.#cluster.random.counters.chance(0.5))
      this.#write();
    this.#end();
  }

  #end(): void {
    const connection = this.#connection;
    this.#counter = undefined;
    this.#requests = [];
    this.#inOrderer(connection, () => {
      connection!.status = unreachable;
      connection!.session.disconnected();
    });
  }

  /** Ends the process at this moment of its next call that changes the state, and restarts it later. */
  crash(moment: CrashMoment, downMs: number): void {
    this.#plannedCrash = { moment, downMs };
    this.#crashesAt('now');
  }

  #crashesAt(moment: CrashMoment): boolean {
    if (this.#plannedCrash?.moment !== moment) return false;
    this.#cluster.eventQueue.schedule(this.#plannedCrash.downMs, () => this.start());
    this.#cluster.countEvent(`counter crashed ${moment}`);
    this.#plannedCrash = undefined;
    if (moment === 'now') this.kill();
    else this.#end();
    return true;
  }

  /** The process ends, and finds its file damaged at the next start. So it draws a new instance. */
  loseState(downMs: number): void {
    this.crash('now', downMs);
    this.#durable = { instance: this.#platform.drawInstance() };
  }

  freeze(durationMs: number): void {
    this.#frozenUntilMs = this.#cluster.eventQueue.now + durationMs;
  }

  endFaults(): void {
    this.#plannedCrash = undefined;
    this.#frozenUntilMs = 0;
    this.start();
  }
}

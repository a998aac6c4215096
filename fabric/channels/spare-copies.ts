/**
 * Lets a transaction travel once although Fabric's Gateway sends it to all orderers of a BFT channel.
 * One orderer carries it. At the others it is a *spare copy*: it is neither verified nor admitted, and is
 * answered when the carrier's batch is decided. If that takes too long, it is ordered like any envelope
 * (`orderer/admission/carrier-watch.ts`). So no acknowledged transaction depends on a carrier.
 * Such a transaction then takes 1.5 times the CPU time of one that is sent to one orderer, instead of 3.2 times.
 *
 * A request does not say where else it was sent, and a client of one orderer must not wait. So the
 * envelopes of a connection count as spare copies only after a *probe*: one of them, which was ordered
 * as usual, was carried by another orderer as well. That ends with the first one that no other carries.
 */
import { encodeList, splitList } from '../../ledger/envelope.ts';
import type { CarrierWatch } from '../../orderer/admission/carrier-watch.ts';
import type { OnOrderResult, OrderResult } from './channel.ts';
import { mayWait, type OrderList, tooManyPending } from './pending-orders.ts';

/** The pause before the next probe doubles, so that a faulty carrier can cause few delays. */
const probePauseMs = { first: 50, max: 10_000 };
/** A probe keeps a copy of its envelope. */
const probedBytesMax = 16 << 20;

type Sender = {
  sendsToOthers: boolean;
  probeAtMs: number;
  pauseMs: number;
  /** Its spare copies that have no result yet. */
  spareCount: number;
  /** Each orders a later envelope that is no spare copy, and must not overtake these. */
  readonly followers: (() => void)[];
};

/** Each function copies the envelope before it returns. */
type SpareCopiesPort = {
  order(envelope: Uint8Array, onResult: OnOrderResult): void;
  /** As `orderUnlessCarried`. */
  orderSpare(envelope: Uint8Array, onResult: OnOrderResult): void;
  /** True if an orderer that is ranked before this one carries the envelope. */
  probe(envelope: Uint8Array): Promise<boolean>;
  nowMs(): number;
};

export class SpareCopies {
  readonly #port: SpareCopiesPort;
  readonly #senders = new WeakMap<object, Sender>();
  #probedBytes = 0;
  #followerBytes = 0;

  constructor(port: SpareCopiesPort) {
    this.#port = port;
  }

  order(envelope: Uint8Array, connection: object, onResult: OnOrderResult): void {
    const sender = this.#senders.get(connection);
    if (sender === undefined) {
      // Commands open a connection for a single transaction, which needs no probe.
      this.#senders.set(connection, {
        sendsToOthers: false,
        probeAtMs: 0,
        pauseMs: probePauseMs.first,
        spareCount: 0,
        followers: [],
      });
      this.#port.order(envelope, onResult);
    } else if (sender.sendsToOthers) this.#orderSpare(envelope, sender, onResult);
    else if (sender.spareCount > 0) this.#orderLater(envelope, sender, onResult);
    else {
      if (this.#port.nowMs() >= sender.probeAtMs && this.#probedBytes < probedBytesMax)
        void this.#probe(envelope, sender);
      this.#port.order(envelope, onResult);
    }
  }

  #orderSpare(envelope: Uint8Array, sender: Sender, onResult: OnOrderResult): void {
    sender.spareCount++;
    this.#port.orderSpare(envelope, (result) => {
      // An invalid envelope ends the reliance, too: its wait delays the results of its whole list.
      if (result.kind !== 'ordered' && sender.sendsToOthers) this.#pause(sender);
      if (--sender.spareCount === 0) for (const order of sender.followers.splice(0)) order();
      onResult(result);
    });
  }

  #orderLater(envelope: Uint8Array, sender: Sender, onResult: OnOrderResult): void {
    if (!mayWait(envelope.length, this.#followerBytes)) {
      onResult({ kind: 'unavailable', why: tooManyPending });
      return;
    }
    const copy = Uint8Array.from(envelope);
    this.#followerBytes += copy.length;
    sender.followers.push(() => {
      this.#followerBytes -= copy.length;
      this.#port.order(copy, onResult);
    });
  }

  async #probe(envelope: Uint8Array, sender: Sender): Promise<void> {
    const bytes = envelope.length;
    sender.probeAtMs = Infinity;
    this.#probedBytes += bytes;
    // If the channel has stopped, the result of the envelope itself reports that.
    sender.sendsToOthers = await this.#port.probe(envelope).catch(() => false);
    this.#probedBytes -= bytes;
    if (!sender.sendsToOthers) this.#pause(sender);
  }

  #pause(sender: Sender): void {
    sender.sendsToOthers = false;
    sender.probeAtMs = this.#port.nowMs() + sender.pauseMs;
    sender.pauseMs = Math.min(2 * sender.pauseMs, probePauseMs.max);
  }
}

const ordered: OrderResult = { kind: 'ordered' };

/** In the thread of the channel: passes those envelopes of a list to `order` that no other orderer carries. */
export async function orderUnlessCarried(
  list: Uint8Array,
  carriers: CarrierWatch,
  order: OrderList,
): ReturnType<OrderList> {
  const isCarried = await carriers.watch(list, 'all');
  if (!isCarried.includes(true)) return order(list);
  if (!isCarried.includes(false)) return isCarried.map(() => ordered);
  const others = (splitList(list) ?? []).filter((_, row) => !isCarried[row]);
  const results = await order(encodeList(others));
  let next = 0;
  return isCarried.map((isDone) => (isDone ? ordered : results[next++]));
}

/**
 * Raises alarms from the error counters of RDMA NICs. An attacker that injects packets into the
 * RDMA network, or guesses memory keys, is rejected by the NIC itself, and software learns of it
 * late or never. The counters do not name the sender, so no peer is banned for it.
 */

import { type PortCounters, readPortCounters } from '../../rdma-binding/nic.ts';
import type { ConnectionLog } from './rdma-options.ts';

/** Interval of reading the counters: ten seconds. */
const pollHeartbeats = 20;
/** Shorter than that interval, so that no transport gets the same reading twice. */
const readingMsMax = 9_000;
/**
 * Limit per interval. A rejected access ends its connection, so correct peers cause at most one
 * each.
 */
const accessErrorsMax = 32;
/**
 * Limits per interval: a number, and a share of all packets. On a busy link one lost packet puts
 * hundreds of later ones out of order.
 */
const outOfOrderMax = 1000;
const outOfOrderShareMax = 1 / 4;

/** Names of each counter, which differ between drivers. */
const counterNames = {
  received: ['port_rcv_packets', 'rcvd_pkts', 'rx_pkts'],
  accessErrors: ['resp_remote_access_errors'],
  // An injected packet has a guessed sequence number. If that is too low, it counts as a duplicate.
  outOfOrder: [
    'duplicate_request',
    'responder_dup_request',
    'out_of_sequence',
    'oos_drop_count',
    'responder_oos',
  ],
} as const;

export type NicAlarm = 'refusedAccesses' | 'disorderedPackets';

/** Compares two readings of one port. */
export function detectAlarms(previous: PortCounters, current: PortCounters): NicAlarm[] {
  // A counter that is missing, or was reset or wrapped, is treated as unchanged.
  const increaseOf = (kind: keyof typeof counterNames): number =>
    Math.max(
      ...counterNames[kind].map((name) => (current[name] ?? 0) - (previous[name] ?? Infinity)),
    );
  const alarms: NicAlarm[] = [];
  if (increaseOf('accessErrors') > accessErrorsMax) alarms.push('refusedAccesses');
  const [received, outOfOrder] = [increaseOf('received'), increaseOf('outOfOrder')];
  const isExcessive = outOfOrder > outOfOrderMax && outOfOrder > received * outOfOrderShareMax;
  if (received > 0 && isExcessive) alarms.push('disorderedPackets');
  return alarms;
}

/** The transports of a thread share each reading, which opens dozens of files. */
let latest:
  | { readonly atMs: number; readonly ports: Promise<Map<string, PortCounters>> }
  | undefined;

function readCounters(): Promise<ReadonlyMap<string, PortCounters>> {
  const atMs = performance.now();
  if (latest === undefined || atMs - latest.atMs >= readingMsMax)
    latest = { atMs, ports: readPortCounters(Object.values(counterNames).flat()) };
  return latest.ports;
}

export class NicMonitor {
  readonly #onAlarm: (name: NicAlarm) => void;
  readonly #log: ConnectionLog;
  #heartbeats = 0;
  #previous: ReadonlyMap<string, PortCounters> = new Map();
  #activeAlarms: readonly string[] = [];

  constructor(onAlarm: (name: NicAlarm) => void, log: ConnectionLog) {
    this.#onAlarm = onAlarm;
    this.#log = log;
  }

  /** Must be called every 500 ms. */
  heartbeat(): void {
    if (this.#heartbeats++ % pollHeartbeats !== 0) return;
    void readCounters().then((ports) => this.check(ports));
  }

  /** Counts each alarm in every interval, and logs it only when it begins. */
  check(ports: ReadonlyMap<string, PortCounters>): void {
    const activeAlarms: string[] = [];
    for (const [port, current] of ports) {
      for (const alarm of detectAlarms(this.#previous.get(port) ?? {}, current)) {
        this.#onAlarm(alarm);
        activeAlarms.push(`${port} ${alarm}`);
        if (this.#activeAlarms.includes(`${port} ${alarm}`)) continue;
        this.#log('NIC alarm', undefined, { level: 'warn', port, alarm });
      }
    }
    this.#activeAlarms = activeAlarms;
    this.#previous = ports;
  }
}

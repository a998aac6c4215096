/**
 * A replica of `verbatim bench lanes` in the pattern of DARE and APUS, as a reference. The leader has
 * all batches, and writes each into the log of every follower. A batch is decided when the writes to a
 * majority are complete. Followers are passive: they send nothing, check nothing and store nothing, and
 * over `shm` and `verbs` they are not even woken. So this tolerates crashes only, and no power cut.
 *
 * The device reports no completion of a write. A short read after the writes serves as one, since a
 * connection keeps its order.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { openDevice } from '../../rdma-binding/index.ts';
import {
  type ConnectionId,
  type DeviceCallbacks,
  type RegionToken,
  streamKeyBytes,
  tokenBytes,
} from '../../rdma-binding/interface.ts';
import type { Load, Results } from '../harness/load.ts';
import { batchBytes, type Plan, window } from './lanes-replica.ts';

type Follower = {
  readonly log: RegionToken;
  /** The region that the leader reads after its writes. */
  readonly probe: RegionToken;
  written: number;
  completed: number;
};

const probeBytes = 8;
/** The keys protect nothing here, but cost the same as those of the other patterns. */
const [leaderKey, followerKey] = [1, 2].map((fill) => Buffer.alloc(streamKeyBytes, fill)) as [
  Buffer,
  Buffer,
];

function open({ provider }: Plan, callbacks: Partial<DeviceCallbacks>) {
  const ignore = (): void => {};
  const device = openDevice(provider, {
    onAccepted: ignore,
    onMessage: ignore,
    onDisconnected: ignore,
    onRegister: ignore,
    onRecord: ignore,
    onDrain: ignore,
    onReadComplete: ignore,
    turn: ignore,
    ...callbacks,
  });
  setInterval(() => device.heartbeat(), 500);
  return device;
}

function requireOk(code: string): void {
  if (code !== 'RDMA_OK') throw new Error(`the leader cannot reach a follower's memory: ${code}`);
}

class Leader {
  readonly #plan: Plan;
  readonly #results: Results;
  readonly #device: ReturnType<typeof open>;
  readonly #quorum: number;
  readonly #followers = new Map<ConnectionId, Follower>();
  readonly #connections = new Set<ConnectionId>();
  readonly #batch = new Uint8Array(batchBytes);
  #decided = 0;
  #lastDecidedAt = 0;

  constructor(plan: Plan, results: Results) {
    this.#plan = plan;
    this.#results = results;
    this.#quorum = faultModelOf('crash', plan.addresses.length).quorum;
    this.#device = open(plan, {
      onMessage: (connection, tokens) => {
        const [log, probe] = [tokens.slice(0, tokenBytes), tokens.slice(tokenBytes)];
        this.#followers.set(connection, { log, probe, written: 0, completed: 0 });
      },
      onDisconnected: (connection) => void this.#connections.delete(connection),
      onReadComplete: (connection) => {
        const follower = this.#followers.get(connection)!;
        follower.completed = follower.written;
        this.#decide();
        this.#replicate();
      },
    });
  }

  /** Tries again until the follower listens, and has granted its memory. */
  async connect(address: string): Promise<void> {
    let connection = 0;
    while (!this.#followers.has(connection)) {
      if (!this.#connections.has(connection)) {
        connection = this.#device.connect(address);
        if (connection !== 0) {
          this.#connections.add(connection);
          this.#device.protect(connection, leaderKey, followerKey);
          // A device takes regions only from a peer to which it has granted one.
          this.#device.grant(connection, probeBytes, 'read');
        }
      }
      await sleep(10);
    }
  }

  start(): void {
    this.#lastDecidedAt = performance.now();
    this.#replicate();
    this.#device.flush();
  }

  /** Gives each follower without writes under way the batches that it lacks. */
  #replicate(): void {
    const followers = [...this.#followers.values()];
    const slowest = Math.min(...followers.map(({ completed }) => completed));
    const last = Math.min(this.#decided + this.#plan.depth, slowest + window);
    for (const [connection, follower] of this.#followers) {
      if (follower.written > follower.completed || follower.written >= last) continue;
      for (; follower.written < last; follower.written++) {
        const offset = (follower.written % window) * batchBytes;
        requireOk(this.#device.write(connection, follower.log, offset, this.#batch));
      }
      requireOk(this.#device.read(connection, follower.probe, 0, probeBytes));
    }
  }

  #decide(): void {
    const completed = Array.from(this.#followers.values(), (follower) => follower.completed);
    // The leader is one of the quorum.
    const decided = completed.sort((a, b) => b - a)[this.#quorum - 2]!;
    for (; this.#decided < decided; this.#decided++) {
      const now = performance.now();
      this.#results.transactions++;
      this.#results.latencies.record(now - this.#lastDecidedAt);
      this.#lastDecidedAt = now;
    }
  }
}

function openFollower(plan: Plan): Load {
  const device = open(plan, {
    onAccepted(connection) {
      device.protect(connection, followerKey, leaderKey);
      const log = device.grant(connection, window * batchBytes, 'write');
      device.send(connection, Buffer.concat([log, device.grant(connection, probeBytes, 'read')]));
    },
  });
  device.listen(plan.addresses[plan.self]!);
  return { start() {} };
}

export async function openLoad(plan: Plan, results: Results): Promise<Load> {
  if (plan.self !== 0) return openFollower(plan);
  const leader = new Leader(plan, results);
  await Promise.all(plan.addresses.slice(1).map((address) => leader.connect(address)));
  return leader;
}

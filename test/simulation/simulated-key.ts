/**
 * The device with the key of a simulated orderer. It makes one signature at a time, or several, which then overtake
 * each other. It can hang, fail now and then, and be lost.
 */
import type { Signer } from '../../ledger/crypto-interface.ts';
import type { OrdererSigner } from '../../orderer/signing/orderer-signer.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';

export type KeyDeviceProfile = { readonly signMs: number; readonly isSerial: boolean };

export type KeyFault = 'hung' | 'failing' | 'lost';

export class SimulatedKey {
  readonly #cluster: SimulatedCluster;
  readonly #id: number;
  /** Undefined if the key is a file. */
  readonly #profile: KeyDeviceProfile | undefined;
  /** The time at which each fault ends. */
  readonly #endsMs: Record<KeyFault, number> = { hung: 0, failing: 0, lost: 0 };
  #busyUntilMs = 0;

  constructor(cluster: SimulatedCluster, id: number) {
    this.#cluster = cluster;
    this.#id = id;
    this.#profile = cluster.profile.keyDevices?.[id] ?? undefined;
  }

  get problem(): string | undefined {
    return this.#has('lost') ? 'the device is lost' : undefined;
  }

  /** False if the key is a file. */
  inject(fault: KeyFault, durationMs: number): boolean {
    this.#endsMs[fault] = this.#cluster.eventQueue.now + durationMs;
    return this.#profile !== undefined;
  }

  /** The signer that the orderer gets for this key. */
  hold(signer: Signer | undefined): OrdererSigner | undefined {
    const profile = this.#profile;
    if (signer === undefined || profile === undefined) return signer;
    return {
      ...signer,
      device: this,
      sign: (message) => this.#answer(signer.sign(message), profile),
    };
  }

  #has(fault: KeyFault): boolean {
    return this.#cluster.eventQueue.now < this.#endsMs[fault];
  }

  #answer(signature: Uint8Array, { signMs, isSerial }: KeyDeviceProfile) {
    const { eventQueue, orderers, random } = this.#cluster;
    const startMs = Math.max(eventQueue.now, this.#endsMs.hung, isSerial ? this.#busyUntilMs : 0);
    this.#busyUntilMs = startMs + signMs * random.keys.between(0.5, 1.5);
    return new Promise<Uint8Array | undefined>((resolve) =>
      orderers[this.#id]!.scheduleIfAlive(this.#busyUntilMs - eventQueue.now, () => {
        const hasFailed = this.#has('lost') || (this.#has('failing') && random.keys.chance(0.5));
        resolve(hasFailed ? undefined : signature);
      }),
    );
  }
}

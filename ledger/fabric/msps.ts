/**
 * The organisations of a channel config. One organisation can be in several groups, with the same
 * definition. Reading one takes milliseconds, so the configs and channels that have it share the result.
 */

import { ByteCache } from '../byte-cache.ts';
import type { Crypto } from '../crypto-interface.ts';
import { equalBytes, toUtf8 } from '../protobuf.ts';
import { ConfigError, inContext, parseMessage } from './message.ts';
import { type Msp, type MspLevel, readMsp } from './msp/msp.ts';

type Definition = { readonly bytes: Uint8Array; readonly msp: Msp };

/** By the hash of level and definition. A usual definition has 5 kB. */
const caches = new WeakMap<Crypto, ByteCache<Msp, () => Msp>>();
const cachedBytesMax = 65_536;

export class MspReader {
  readonly #crypto: Crypto;
  readonly #level: MspLevel;
  readonly #byId = new Map<string, Definition>();

  constructor(crypto: Crypto, level: MspLevel) {
    this.#crypto = crypto;
    this.#level = level;
  }

  /** Each organisation once. */
  get msps(): readonly Msp[] {
    return [...this.#byId.values()].map(({ msp }) => msp);
  }

  /** Reads the organisation of a group. `bytes`: msp.MSPConfig */
  read(group: string, bytes: Uint8Array): Msp {
    const msp = bytes.length > cachedBytesMax ? this.#define(bytes) : this.#defineOnce(bytes);
    if (msp.id === '') throw new ConfigError(`MSP for org ${group} has empty MSP ID`);
    const definition = this.#byId.get(msp.id) ?? { bytes, msp };
    if (!equalBytes(definition.bytes, bytes)) {
      throw new ConfigError(`Attempted to define two different versions of MSP: ${msp.id}`);
    }
    this.#byId.set(msp.id, definition);
    return definition.msp;
  }

  #defineOnce(bytes: Uint8Array): Msp {
    const cache =
      caches.get(this.#crypto) ??
      new ByteCache({ entriesMax: 256 }, (_, define: () => Msp) => define());
    caches.set(this.#crypto, cache);
    const key = this.#crypto.sha256(toUtf8(`${this.#level} `), bytes);
    // A copy, so that the cache does not keep the whole config.
    return cache.get(key, () => this.#define(Uint8Array.from(bytes)));
  }

  #define(bytes: Uint8Array): Msp {
    const { type, config } = parseMessage('MSPConfig', bytes);
    if (type === 0) {
      // Peers read all fields, also those that have no effect here.
      const context = 'setting up the MSP manager failed: failed unmarshalling fabric msp config';
      inContext(context, () => parseMessage('FabricMSPConfig', config));
    }
    try {
      return readMsp(this.#crypto, bytes, this.#level);
    } catch (error) {
      throw new ConfigError((error as Error).message);
    }
  }
}

/**
 * The organisations of a channel config. One organisation can be in several groups, with the same
 * definition. Definitions that did not change since the previous config are not read again.
 */

import type { Crypto } from '../crypto-interface.ts';
import { type Msp, type MspLevel, readMsp } from '../msp/msp.ts';
import { equalBytes } from '../protobuf.ts';
import { ConfigError, inContext, parseMessage } from './message.ts';

type Definition = { readonly bytes: Uint8Array; readonly msp: Msp };

export class MspReader {
  readonly #crypto: Crypto;
  readonly level: MspLevel;
  readonly #previous: ReadonlyMap<string, Definition>;
  /** By the name of the group that defined the organisation first. */
  readonly byGroup = new Map<string, Definition>();
  readonly #byId = new Map<string, Definition>();

  constructor(crypto: Crypto, level: MspLevel, previous?: MspReader) {
    this.#crypto = crypto;
    this.level = level;
    this.#previous = previous?.level === level ? previous.byGroup : new Map();
  }

  /** Each organisation once. */
  get msps(): readonly Msp[] {
    return [...this.#byId.values()].map(({ msp }) => msp);
  }

  /** Reads the organisation of a group. `bytes`: msp.MSPConfig */
  read(group: string, bytes: Uint8Array): Msp {
    const found = this.#previous.get(group) ?? this.byGroup.get(group);
    const msp = found && equalBytes(found.bytes, bytes) ? found.msp : this.#define(bytes);
    if (msp.id === '') throw new ConfigError(`MSP for org ${group} has empty MSP ID`);
    const definition = this.#byId.get(msp.id) ?? { bytes, msp };
    if (!equalBytes(definition.bytes, bytes)) {
      throw new ConfigError(`Attempted to define two different versions of MSP: ${msp.id}`);
    }
    this.#byId.set(msp.id, definition);
    this.byGroup.set(group, definition);
    return definition.msp;
  }

  #define(bytes: Uint8Array): Msp {
    const { type, config } = parseMessage('MSPConfig', bytes);
    if (type === 0) {
      // Peers read all fields, also those that have no effect here.
      const context = 'setting up the MSP manager failed: failed unmarshalling fabric msp config';
      inContext(context, () => parseMessage('FabricMSPConfig', config));
    }
    try {
      return readMsp(this.#crypto, bytes, this.level);
    } catch (error) {
      throw new ConfigError((error as Error).message);
    }
  }
}

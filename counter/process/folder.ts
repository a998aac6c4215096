/** A counter's folder, which has its private key and its state: creates it, reads it and opens it. */
import { createPrivateKey, generateKeyPairSync, type KeyObject } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Counter, type CounterPlatform, type CounterState } from '../counter.ts';
import {
  type CounterAnswer,
  type CounterIdentity,
  type CounterMember,
  type IdentityCall,
  identityOf,
} from '../interface.ts';
import type { CounterRequest } from '../messages.ts';
import { lockFolder } from './lock.ts';
import { drawInstance, platformOf } from './platform.ts';
import {
  type Content,
  type Loss,
  readState,
  StateWriter,
  stateFileName,
  syncFolder,
  writeState,
} from './state-file.ts';

const keyFileIn = (folder: string): string => join(folder, 'key.pem');
export const defaultSocketOf = (folder: string): string => join(folder, 'socket');

/** True if the folder has a key, whatever its state is. */
export const hasCounter = (folder: string): boolean => existsSync(keyFileIn(folder));

type CreateOptions = {
  /** True if it may be copied to its machine until its first start. Only one copy may ever be started. */
  readonly isMovable?: boolean;
  readonly privateKey?: KeyObject;
  /** The caller must know for certain that no counter has run with this instance. */
  readonly instance?: string;
};

/** The folder may exist, and may be renamed later. */
export async function createCounter(
  folder: string,
  {
    isMovable = false,
    privateKey = generateKeyPairSync('ed25519').privateKey,
    instance = drawInstance(),
  }: CreateOptions = {},
): Promise<CounterMember> {
  mkdirSync(dirname(resolve(folder)), { recursive: true });
  // The orderer's group passes through it to the default socket.
  mkdirSync(folder, { recursive: true, mode: 0o750 });
  const unlock = await lockFolder(folder);
  try {
    if (hasCounter(folder)) throw new Error(`${folder} has a counter already`);
    await writeState(folder, { firstInstance: instance, channels: new Map() }, isMovable);
    // The key is last, so that an interrupted creation can be repeated.
    const pem = privateKey.export({ format: 'pem', type: 'pkcs8' });
    writeFileSync(`${keyFileIn(folder)}.new`, pem, { mode: 0o600, flush: true });
    renameSync(`${keyFileIn(folder)}.new`, keyFileIn(folder));
    syncFolder(folder);
    syncFolder(dirname(resolve(folder)));
    return { key: platformOf(privateKey).key, instance };
  } finally {
    unlock();
  }
}

export function readKeyFile(path: string): KeyObject {
  const pem = readFileSync(path);
  try {
    const key = createPrivateKey(pem);
    if (key.asymmetricKeyType === 'ed25519') return key;
  } catch {
    // OpenSSL's errors do not say what is wrong.
  }
  throw new Error(`${path} is not an Ed25519 private key in PEM format`);
}

function readPrivateKey(folder: string): KeyObject {
  const path = keyFileIn(folder);
  if (statSync(path, { throwIfNoEntry: false }) === undefined)
    throw new Error(`${folder} has no counter, because ${path} is missing`);
  return readKeyFile(path);
}

export const readCounterKey = (folder: string): string => platformOf(readPrivateKey(folder)).key;

/**
 * What a config must list for this channel, or without a name for a new channel. It changes nothing, and
 * works while the counter runs. Throws if the next start would draw a new instance.
 */
export function readCounter(folder: string, channel?: string): CounterMember {
  const key = readCounterKey(folder);
  let content = readState(folder);
  // A read beside a write of the running counter can return half of a sector.
  for (let retry = 0; retry < 3 && content === 'damaged'; retry++) content = readState(folder);
  if (typeof content === 'string')
    throw new Error(
      `the state of the counter in ${folder} is ${content}, so its next start draws a new instance`,
    );
  const known = channel === undefined ? undefined : content.channels.get(channel);
  return { key, instance: known?.instance ?? content.firstInstance };
}

/** Like a call to the process, including the new instance after a loss. Rejects if the counter runs. */
export async function callStoppedCounter(
  folder: string,
  channel: string,
  call: IdentityCall,
): Promise<CounterIdentity> {
  const counters = await OpenFolder.open(folder);
  try {
    return identityOf(counters.call({ channel, call }));
  } finally {
    await counters.close();
  }
}

/** The counters of all channels, with the lock of their folder. */
export class OpenFolder {
  /** Why all channels have got a new instance, if they have. */
  readonly loss: Loss | undefined;
  readonly #folder: string;
  readonly #platform: CounterPlatform;
  readonly #firstInstance: string;
  readonly #counters = new Map<string, Counter>();
  readonly #writer: StateWriter;
  readonly #unlock: () => void;

  static async open(folder: string): Promise<OpenFolder> {
    const platform = platformOf(readPrivateKey(folder));
    protect(folder);
    const unlock = await lockFolder(folder);
    try {
      const found = readState(folder);
      const isLost = typeof found === 'string';
      const content = isLost ? { firstInstance: drawInstance(), channels: new Map() } : found;
      // A copy is left as it is: it may be a link to the file of a counter that runs elsewhere.
      const previous = isLost ? undefined : new StateWriter(folder, []);
      try {
        // This also makes durable what the last process wrote and did not sync.
        await writeState(folder, content);
        previous?.retire();
      } finally {
        previous?.close();
      }
      return new OpenFolder(folder, platform, content, isLost ? found : undefined, unlock);
    } catch (error) {
      unlock();
      throw error;
    }
  }

  private constructor(
    folder: string,
    platform: CounterPlatform,
    { firstInstance, channels }: Content,
    loss: Loss | undefined,
    unlock: () => void,
  ) {
    this.loss = loss;
    this.#folder = folder;
    this.#platform = platform;
    this.#firstInstance = firstInstance;
    for (const [channel, state] of channels)
      this.#counters.set(channel, new Counter(platform, channel, state));
    this.#writer = new StateWriter(folder, channels.keys());
    this.#unlock = unlock;
  }

  /** What a config must list for a new channel. */
  get member(): CounterMember {
    return { key: this.#platform.key, instance: this.#firstInstance };
  }

  /** The answer must not leave before `sync` or `close` has succeeded. Throws if a write fails. */
  call({ channel, call }: CounterRequest): CounterAnswer {
    const counter =
      this.#counters.get(channel) ??
      new Counter(this.#platform, channel, { instance: this.#firstInstance });
    const before = counter.state;
    const answer = counter.call(call);
    if (counter.state === before) return answer;
    if (!this.#writer.write(channel, counter.state)) return { kind: 'refusal', code: 'full' };
    this.#counters.set(channel, counter);
    return answer;
  }

  sync(): void {
    this.#writer.sync();
  }

  async close(): Promise<void> {
    try {
      this.#writer.sync();
      await this.#writer.flushMark();
      const channels = new Map<string, CounterState>();
      for (const [channel, { state }] of this.#counters) channels.set(channel, state);
      // A file that took the place of this one may hold the votes of a later instance.
      if (this.#writer.isLinked)
        await writeState(this.#folder, { firstInstance: this.#firstInstance, channels });
      this.#writer.retire();
    } finally {
      this.#writer.close();
      this.#unlock();
    }
  }
}

/** Takes from other users what a copy or the set-up of a volume may have given them. */
function protect(folder: string): void {
  const [owner, user] = [statSync(keyFileIn(folder)).uid, process.geteuid?.()];
  // Files of this process would lock the owner out.
  if (user !== undefined && owner !== user)
    throw new Error(`the counter in ${folder} belongs to user ${owner}, and this is user ${user}`);
  chmodSync(keyFileIn(folder), 0o600);
  for (const path of [folder, join(folder, stateFileName)].filter(existsSync)) {
    const { uid, mode } = statSync(path);
    if (uid !== owner)
      throw new Error(
        `${path} belongs to user ${uid}, who could roll the counter back: give it to user ${owner}`,
      );
    chmodSync(path, path === folder ? mode & 0o7755 : 0o600);
  }
}

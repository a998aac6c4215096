/** Plays one seed at a ZooKeeper and at a gateway, which have had the same requests before. */
import { quotaRoot } from '../../../coordination/wire/paths.ts';
import { codes, opcodes, openAcl } from '../../../coordination/wire/protocol.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { credentials, type Profile, RandomRequests } from './random-requests.ts';
import { describeRequest, type Request, request } from './request.ts';
import type { ServerSessions } from './server-sessions.ts';

export type Difference = {
  readonly step: string;
  readonly zookeeper: readonly string[];
  readonly gateway: readonly string[];
};

const places = [0, 1, 2];
const profiles: readonly Profile[] = ['watches', 'acls', 'watches', 'quotas'];
const ping = request(opcodes.ping);

const create = (path: string, data = ''): Request =>
  request(opcodes.create, path, data, openAcl, 0);

export class RandomRun {
  readonly differences: Difference[] = [];
  /** ZooKeeper's frames. */
  readonly frames: string[] = [];
  requestCount = 0;
  readonly #servers: readonly [zookeeper: ServerSessions, gateway: ServerSessions];
  readonly #random: SeededRandom;
  readonly #requests: RandomRequests;
  readonly #root: string;
  readonly #profile: Profile;

  constructor(zookeeper: ServerSessions, gateway: ServerSessions, seed: number) {
    this.#servers = [zookeeper, gateway];
    this.#random = new SeededRandom(BigInt(seed), 'requests');
    this.#root = `/seed${seed}`;
    this.#profile = profiles[seed % profiles.length]!;
    this.#requests = new RandomRequests(this.#random, this.#root, this.#profile);
  }

  async play(steps: number): Promise<void> {
    for (const place of places) await this.#connect(place, 'new');
    await this.#send(0, [create(this.#root)]);
    if (this.#profile === 'quotas') await this.#setQuotas();
    for (let step = 0; step < steps && this.differences.length < 3; step++) await this.#step();
    for (const place of places) await this.#closeSession(place, places.slice(place + 1));
  }

  async #step(): Promise<void> {
    const random = this.#random;
    const place = random.pick(places);
    if (random.chance(0.01)) {
      await this.#closeSession(place, places.toSpliced(place, 1));
      await this.#connect(place, 'new');
    } else if (random.chance(0.02)) await this.#reconnect(place);
    else if (random.chance(0.04)) await this.#authenticate(place);
    else if (this.#profile === 'quotas' && random.chance(0.15)) await this.#readQuota(place);
    else {
      const isPipelined = this.#profile !== 'quotas' && random.chance(0.15);
      const length = isPipelined ? 2 + random.below(12) : 1;
      const requests = Array.from({ length }, () => this.#requests.next(place));
      // ZooKeeper checks writes against the old ACL for as long as `setAcl` is in progress.
      const last = requests.findIndex(({ opcode }) => opcode === opcodes.setAcl);
      await this.#send(place, last < 0 ? requests : requests.slice(0, last + 1));
    }
  }

  async #compare(step: string, act: (server: ServerSessions) => Promise<string[]>): Promise<void> {
    const [zookeeper = [], gateway = []] = await Promise.all(this.#servers.map(act));
    this.frames.push(...zookeeper);
    if (zookeeper.join('\n') !== gateway.join('\n'))
      this.differences.push({ step, zookeeper, gateway });
  }

  #connect(place: number, kind: 'new' | 'again'): Promise<void> {
    return this.#compare(`${place}: connect ${kind}`, (server) => server.connect(place, kind));
  }

  async #send(place: number, requests: readonly Request[]): Promise<void> {
    this.requestCount += requests.length;
    const step = `${place}: ${requests.map(describeRequest).join('\n')}`;
    const [zookeeper = [], gateway = []] = await Promise.all(
      this.#servers.map((server) => server.exchange(place, requests)),
    );
    this.frames.push(...zookeeper);
    const replies = zookeeper.filter((frame) => frame.startsWith('code'));
    const checks = replies.filter((_, at) => requests[at]!.opcode === opcodes.checkWatches);
    // ZooKeeper's `checkWatches` finds the watches of other clients, too.
    const isExpected = (frame: string, at: number): boolean =>
      frame === gateway[at] ||
      (checks.includes(frame) &&
        frame.replace('code 0', `code ${codes.noWatcher}`) === gateway[at]);
    if (zookeeper.length !== gateway.length || !zookeeper.every(isExpected))
      this.differences.push({ step, zookeeper, gateway });
    for (const reply of replies) {
      const [, path] = /\["(\/seed[^"\\]*\d{10})"/.exec(reply) ?? [];
      if (path !== undefined) this.#requests.createdPaths.push(path);
    }
  }

  /** The ephemeral nodes of a session are deleted in no defined order. */
  async #closeSession(place: number, others: readonly number[]): Promise<void> {
    for (const each of [place, ...others]) await this.#send(each, [ping]);
    for (const each of [place, ...others]) {
      const last = each === place ? request(opcodes.closeSession) : ping;
      // A session that has ended has no identities, which its own last events could need.
      const first = each === place && this.#profile === 'acls' ? -1 : 0;
      await this.#compare(`${each}: after the end of ${place}`, async (server) =>
        (await server.exchange(each, [last])).slice(first).sort(),
      );
    }
    await this.#compare(`${place}: end`, (server) => server.waitForEnd(place));
    if (this.#random.chance(0.3)) await this.#connect(place, 'again');
  }

  async #reconnect(place: number): Promise<void> {
    await this.#connect(place, 'again');
    const zxid = Math.max(0, this.#servers[0].zxid - this.#random.below(30));
    await this.#send(place, [this.#requests.setWatches(place, zxid)]);
  }

  async #authenticate(place: number): Promise<void> {
    const random = this.#random;
    const scheme = random.pick(random.chance(0.8) ? ['digest'] : ['ip', 'world', 'unknown']);
    const proof = random.chance(0.1) ? 'super:test' : random.pick(credentials);
    await this.#send(place, [ping]);
    await this.#send(place, [request(opcodes.auth, 0, scheme, proof)]);
    if (scheme === 'digest' || scheme === 'ip') return;
    await this.#compare(`${place}: end`, (server) => server.waitForEnd(place));
    await this.#reconnect(place);
  }

  /** As zkCli.sh sets them, but also one inside another. */
  async #setQuotas(): Promise<void> {
    const random = this.#random;
    await this.#send(0, [create(quotaRoot + this.#root)]);
    for (const name of ['/a', '/a/b', '/b']) {
      const [count, bytes] = [1 + random.below(5), 20 + random.below(60)];
      const limits = random.pick([
        `count=${count},bytes=${bytes}`,
        `count=-1,bytes=-1=;countHardLimit=${count}`,
        `count=1,bytes=-1=;byteHardLimit=${bytes}`,
        `count=-1,bytes=-1=;byteHardLimit=${bytes};countHardLimit=${count}`,
      ]);
      const path = quotaRoot + this.#root + name;
      const statistics = create(`${path}/zookeeper_stats`, 'count=0,bytes=0');
      await this.#send(0, [create(path), create(`${path}/zookeeper_limits`, limits), statistics]);
    }
  }

  async #readQuota(place: number): Promise<void> {
    const name = this.#random.pick(['/a', '/a/b', '/b']);
    const path = `${quotaRoot}${this.#root}${name}/zookeeper_stats`;
    // A new node for statistics counts the subtree again.
    if (name === '/b' && this.#random.chance(0.3))
      await this.#send(place, [request(opcodes.delete, path, -1), create(path, 'count=0,bytes=0')]);
    await this.#send(place, [request(opcodes.getData, path, false)]);
  }
}

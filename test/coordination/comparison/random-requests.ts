/** Random requests on a few paths, so that most of them meet the effects of earlier ones. */
import { digestOf } from '../../../coordination/gateway/identities.ts';
import { type AclEntry, opcodes, openAcl } from '../../../coordination/wire/protocol.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import { type Request, request, withParts } from './request.ts';

/** `watches`: anyone may read all nodes. `acls`: all watches are lasting ones. */
export type Profile = 'watches' | 'acls' | 'quotas';

export const credentials = ['ann:one', 'bob:two', 'bob:t:wo', 'nameless', 'zoë:drei'];

const names = ['/a', '/a', '/b', '/b', '/c', '/a/a', '/a/b', '/a/b/c', '/b/a', '/b/ü €', '/ab'];
const oddNames = [
  ...['/', '//a', '/a/', '/.', '/..', '/a/./b', '/.a', '/...', '/ ', '/x/y', '/a\0', '/a\n'],
  ...['/\u007f', '/\u009f', '/\u00a0', '/\ud7ff', '/\uf8ff', '/\uf900', '/\ufff0', '/😀'],
];
const oddPaths = ['a', 'a/b', '/zookeeper/', '/none/a'];
const systemPaths = ['/', '/zookeeper', '/zookeeper/config', '/zookeeper/quota'];

const identities = [
  ...credentials.map((each) => ['digest', digestOf(Buffer.from(each))]),
  ...['127.0.0.1', '127.0.0.0/8', '127.0.0.2/31', '192.0.2.1', '0.0.0.0/0'].map((id) => ['ip', id]),
  ...[0, 1, 2].map(() => ['world', 'anyone']),
  ['auth', ''],
  ['auth', 'ignored'],
];
const oddIdentities = [
  ...['ann', 'ann:', ':x', 'a:b:c', 'a:b:', ''].map((id) => ['digest', id]),
  ...['host', '192.0.2', '192.0.2.256', '192.0.2.4/33', '192.0.2.4/', '::1::'].map((id) => [
    'ip',
    id,
  ]),
  ['world', 'someone'],
  ['super', ''],
  ['sasl', 'ann'],
  ['', ''],
];

export class RandomRequests {
  /** Sequential nodes that were created. */
  readonly createdPaths: string[] = [];
  readonly #random: SeededRandom;
  readonly #root: string;
  readonly #profile: Profile;
  readonly #watchKinds = new Map<string, number>();

  constructor(random: SeededRandom, root: string, profile: Profile) {
    this.#random = random;
    this.#root = root;
    this.#profile = profile;
  }

  #path(): string {
    const random = this.#random;
    if (random.chance(0.01)) return random.pick(oddPaths);
    if (random.chance(0.15) && this.createdPaths.length > 0)
      return random.pick(this.createdPaths.slice(-6));
    return this.#root + random.pick(random.chance(0.07) ? oddNames : names);
  }

  #readPath(): string {
    if (this.#random.chance(0.03)) return this.#random.pick(systemPaths);
    return this.#random.chance(0.12) ? this.#root : this.#path();
  }

  /** ZooKeeper fails on watches of relative paths, and cannot send characters beyond U+FFFF. */
  #echoedPath(): string {
    const path = this.#readPath();
    return /^[^/]|😀/u.test(path) ? this.#root : path;
  }

  #data(): string | null {
    return this.#random.pick([null, '', 'x', 'ü\0', 'data'.repeat(this.#random.below(12))]);
  }

  #version(): number {
    return this.#random.pick([-1, -1, -1, -1, -1, 0, 0, 1, 2, -2]);
  }

  #acl(): readonly AclEntry[] | null {
    const random = this.#random;
    if (random.chance(this.#profile === 'acls' ? 0.4 : 0.85)) return openAcl;
    if (random.chance(0.05)) return random.pick([null, []]);
    const acl = Array.from({ length: 1 + random.below(3) }, () => {
      const [scheme, id] = random.pick(random.chance(0.08) ? oddIdentities : identities);
      return { permissions: random.pick([31, random.below(32), 63]), scheme: scheme!, id: id! };
    });
    if (random.chance(0.1)) acl.push(acl[0]!);
    if (this.#profile !== 'acls') acl.push({ permissions: 1, scheme: 'world', id: 'anyone' });
    return acl;
  }

  #create(isPart: boolean): Request {
    const random = this.#random;
    const path = random.chance(0.01) ? '/' : this.#path();
    const isOdd = random.chance(0.1) && path !== '/';
    const fields = [path, this.#data(), this.#acl()];
    if (path === '/') return request(opcodes.create, ...fields, 0);
    if (random.chance(0.1))
      return request(opcodes.createContainer, ...fields, isOdd ? random.pick([0, 2, 7]) : 4);
    if (random.chance(0.1)) {
      const long = random.pick(isOdd ? [0, 2 ** 40, 1] : [3_600_000, 2 ** 40 - 1]);
      const flags = random.pick(isOdd && !isPart ? [0, 1, 4, 5, 7] : [5, 6]);
      return request(opcodes.createTtl, ...fields, flags, { long });
    }
    const oddFlags = isPart ? [-1, 4, 7] : [-1, 4, 5, 6, 7, 256];
    const flags = random.pick(isOdd ? oddFlags : [0, 0, 0, 0, 1, 1, 2, 3]);
    const opcode = isPart || random.chance(0.5) ? opcodes.create : opcodes.create2;
    return request(opcode, ...fields, flags);
  }

  #write(isPart: boolean): Request {
    const random = this.#random;
    if (random.chance(0.4)) return this.#create(isPart);
    if (random.chance(0.45)) {
      const path = random.chance(0.02) ? random.pick(systemPaths) : this.#path();
      return request(opcodes.delete, path, this.#version());
    }
    if (random.chance(0.65))
      return request(opcodes.setData, this.#path(), this.#data(), this.#version());
    if (isPart) return request(opcodes.check, this.#readPath(), this.#version());
    return request(opcodes.setAcl, this.#path(), this.#acl(), this.#version());
  }

  /** The mode of `addWatch`, or −1 for one-time watches: one kind for each client and path. */
  #watchKind(place: number, path: string): number {
    const kinds = this.#profile === 'acls' ? [0, 1] : [-1, -1, -1, 0, 1];
    const kind = this.#watchKinds.get(place + path) ?? this.#random.pick(kinds);
    this.#watchKinds.set(place + path, kind);
    return kind;
  }

  #read(place: number): Request {
    const random = this.#random;
    const path = this.#readPath();
    const { exists, getData, getChildren, getChildren2 } = opcodes;
    if (random.chance(0.65)) {
      const isWatched = this.#watchKind(place, path) < 0 && random.chance(0.7);
      return request(random.pick([exists, getData, getChildren, getChildren2]), path, isWatched);
    }
    const part = () =>
      request(random.pick([getData, getChildren]), this.#readPath(), random.chance(0.2));
    return random.pick([
      request(opcodes.getAcl, path),
      request(opcodes.getAcl, path),
      request(opcodes.sync, this.#echoedPath()),
      request(opcodes.getAllChildrenNumber, path),
      request(opcodes.getEphemerals, random.pick([path, path, '', ' / ', ` ${this.#root}`, null])),
      request(opcodes.whoAmI),
      withParts(opcodes.multiRead, Array.from({ length: random.below(4) }, part)),
    ]);
  }

  #watchRequest(place: number): Request {
    const random = this.#random;
    const path = this.#echoedPath();
    const kind = this.#watchKind(place, path);
    if (kind >= 0 && random.chance(0.6)) return request(opcodes.addWatch, path, kind);
    const opcode = random.pick([opcodes.checkWatches, opcodes.removeWatches]);
    return request(opcode, path, kind < 0 ? random.pick([1, 2, 3]) : 3);
  }

  next(place: number): Request {
    const random = this.#random;
    if (random.chance(0.35)) return this.#write(false);
    if (random.chance(0.7)) return this.#read(place);
    if (random.chance(0.6)) return this.#watchRequest(place);
    const length = random.below(this.#profile === 'quotas' ? 2 : 5);
    return withParts(
      opcodes.multi,
      Array.from({ length }, () => this.#write(true)),
    );
  }

  /** For a client that has seen all writes up to `zxid`. */
  setWatches(place: number, zxid: number): Request {
    const paths = (kind: number): string[] =>
      Array.from({ length: 5 }, () => this.#echoedPath()).filter(
        (path) => this.#watchKind(place, path) === kind,
      );
    const fields = [{ long: zxid }, paths(-1), paths(-1), paths(-1)];
    if (this.#random.chance(0.3)) return request(opcodes.setWatches, ...fields);
    return request(opcodes.setWatches2, ...fields, paths(0), paths(1));
  }
}

/**
 * In three cases, a client matches an ACL entry whose ID is none of its identities:
 *
 * - The user `super` matches each entry of the scheme `sasl`, as in ZooKeeper.
 * - An IPv6 address matches each range that contains it.
 * - A certificate matches the ID that a ZooKeeper on Java 17 has misread from it (`subject-name.ts`).
 *
 * The state machine has none of these rules, and released gateways must reach the same tree. So the gateway
 * applies them. For a read it does so at once. Before a write, it has the ID of the matching entry ordered as
 * a further identity of the session, which *borrows* it until its next connection.
 *
 * A borrowed identity never permits more than ZooKeeper would. A write can lack one if another client has
 * just set the ACL, and this gateway has not applied that block yet.
 */
import { decodeAcl, grantedPermissions, permits } from '../state/acl.ts';
import { operationBytesMax } from '../state/apply.ts';
import { isInIpv6Range } from '../state/ipv6.ts';
import { fitsSession } from '../state/sessions.ts';
import { limits, type State } from '../state/state.ts';
import { fromStored, readWrites, replaceAcls } from '../state/stored-acls.ts';
import { parentOf } from '../wire/paths.ts';
import type { AclEntry, Identity } from '../wire/protocol.ts';

const saslSuperUser = 'super';

/** The scheme of a misread subject. No ACL has it, and the scheme `auth` does not stand for it. */
export const misreadScheme = 'misread';

const matchesOthers = ({ scheme, id }: Identity): boolean =>
  (scheme === 'sasl' && id === saslSuperUser) ||
  (scheme === 'ip' && id.includes(':')) ||
  scheme === misreadScheme;

/** `own`: an identity that matches others. */
function matches(own: Identity, stored: Identity): boolean {
  if (own.scheme === misreadScheme) return stored.scheme === 'x509' && stored.id === own.id;
  const entry = fromStored(stored);
  return own.scheme === entry?.scheme && (own.scheme === 'sasl' || isInIpv6Range(own.id, entry.id));
}

/** The entries of a stored ACL that these identities match by one of the three rules. */
function findMatches(acl: readonly AclEntry[], identities: readonly Identity[]): AclEntry[] {
  const matchers = identities.filter(matchesOthers);
  return acl.filter((entry) => matchers.some((own) => matches(own, entry)));
}

/** As `permits`, with the three rules. For what a gateway decides alone: reads and events. */
export function permitsClient(
  acl: string,
  wanted: number,
  identities: readonly Identity[],
): boolean {
  if (permits(acl, wanted, identities)) return true;
  if (!identities.some(matchesOthers)) return false;
  return findMatches(decodeAcl(acl), identities).some(({ permissions }) => permissions & wanted);
}

/** The identities for which the scheme `auth` stands: those that are proven, and not borrowed. */
function provenIdentities(identities: readonly Identity[]): Identity[] {
  const users = identities.filter(({ scheme }) => scheme === 'sasl').map(({ id }) => id);
  const misread = identities.find(({ scheme }) => scheme === misreadScheme);
  return identities.filter((identity) => {
    const entry = fromStored(identity);
    if (entry !== undefined) return entry.scheme === 'sasl' && users.includes(entry.id);
    if (identity.scheme === 'x509') return identity.id !== misread?.id;
    return identity.scheme === 'digest';
  });
}

type BorrowingPort = {
  readonly state: State;
  readonly client: { readonly identities: readonly Identity[] };
  /** Has the identity ordered before all later writes of the client. */
  borrow(identity: Identity): void;
  /** The session has no room for an identity, so that a write may be refused. */
  onLimit(): void;
};

/** The identities that one connection borrows. */
export class BorrowedIdentities {
  readonly #port: BorrowingPort;
  /** The stored IDs that were already submitted as identities. */
  readonly #borrowed = new Set<string>();
  /** The matching entries in the ACLs of the client's earlier writes, which the tree does not have yet. */
  readonly #underWay = new Set<string>();

  constructor(port: BorrowingPort) {
    this.#port = port;
  }

  /**
   * Borrows what a request needs, and returns the request that is to be ordered. `request`: opcode and
   * body, with stored ACLs. `isAlone`: true if the client has no earlier write under way.
   */
  prepare(request: Uint8Array, isAlone: boolean): Uint8Array {
    const { state, client } = this.#port;
    const { identities } = client;
    if (!identities.some(matchesOthers)) return request;
    if (isAlone) this.#underWay.clear();
    const checkedPaths = new Set<string>();
    for (const { write } of readWrites(request)) {
      const isInParent = write.kind === 'create' || write.kind === 'delete';
      checkedPaths.add(isInParent ? parentOf(write.path) : write.path);
      for (const id of this.#underWay) this.#borrow(id);
      this.#underWay.clear();
      for (const { id } of 'acl' in write ? findMatches(write.acl, identities) : [])
        this.#underWay.add(id);
    }
    for (const acl of new Set(Array.from(checkedPaths, (path) => state.tree.get(path)?.acl)))
      if (acl !== undefined) this.#borrowFrom(acl, identities);
    return this.#borrowed.size === 0 ? request : this.#resolveAuth(request, identities);
  }

  /** Borrows only entries that add a permission, because a session has room for few identities. */
  #borrowFrom(acl: string, identities: readonly Identity[]): void {
    let granted = grantedPermissions(acl, identities);
    for (const { id, permissions } of findMatches(decodeAcl(acl), identities)) {
      if ((permissions & ~granted) !== 0) this.#borrow(id);
      granted |= permissions;
    }
  }

  #borrow(id: string): void {
    const identity = { scheme: 'x509', id };
    const { identities } = this.#port.client;
    if (this.#borrowed.has(id) || identities.some((own) => own.scheme === 'x509' && own.id === id))
      return;
    const ownCount = identities.filter(
      (own) => own.scheme !== 'x509' || !this.#borrowed.has(own.id),
    ).length;
    const hasRoom = ownCount + this.#borrowed.size < limits.identitiesPerSession;
    if (hasRoom && fitsSession(identity)) {
      this.#borrowed.add(id);
      this.#port.borrow(identity);
    } else this.#port.onLimit();
  }

  /** Expands the scheme `auth` here, because the state machine would include the borrowed identities. */
  #resolveAuth(request: Uint8Array, identities: readonly Identity[]): Uint8Array {
    const proven = provenIdentities(identities);
    const invalid: Identity = { scheme: '', id: '' };
    const resolve = (acl: readonly AclEntry[]): AclEntry[] => {
      const asked = new Set<number>();
      return acl.flatMap((entry) => {
        const { scheme, permissions } = entry;
        if (scheme !== 'auth') return [entry];
        // There are 32 sets of permissions. Further entries would only multiply the work.
        if (asked.has(permissions)) return [];
        const isValid = proven.length > 0 && asked.add(permissions).size <= 32;
        return (isValid ? proven : [invalid]).map((identity) => ({ permissions, ...identity }));
      });
    };
    return replaceAcls(request, resolve, operationBytesMax(this.#port.state.limits));
  }
}

/**
 * The file `clients.json`: the clients of an orderer by name, each with its credentials and roles. It is
 * not part of the channel config, so that each operator decides on the readers of their machine, and
 * removing one needs no quorum. Signed tokens would need no file, but could not be revoked without one.
 */
import { createHash } from 'node:crypto';
import { attempt } from '../../base/attempt.ts';
import { locateJsonFault } from '../../base/json-fault.ts';
import { type Client, type Role, roles, withIncludedRoles } from './roles.ts';

export type ClientEntry = {
  readonly roles: readonly Role[];
  /** SHA-256 of its bearer token, in hex. The token itself is not stored. */
  readonly tokenSha256?: string;
  /** The common name in the subject of its certificate. */
  readonly commonName?: string;
  /** Overrides the setting `api.requestsPerSecond`. 0: no limit. */
  readonly requestsPerSecond?: number;
};

export type ClientEntries = ReadonlyMap<string, ClientEntry>;

/** The entry with this name has no credentials. All clients have its roles. */
export const anyoneName = 'anyone';

/**
 * A `commonName` that begins like this names the id of a key, which its client proves in a key connection. It is no
 * member of its own, because version 0.4 rejects a file with unknown ones.
 */
export const keyNamePrefix = 'key:';

/** Tokens are random and long, so a fast hash without salt is enough. */
export const hashToken = (token: string): string =>
  createHash('sha256').update(token).digest('hex');

/** Finds clients by their credentials. */
export class ClientList {
  /** Every client without credentials. */
  readonly anonymous: Client;
  /** Equal for lists with the same clients, however their files are laid out. */
  readonly digest: string;
  /** True if a client can prove itself only with a certificate. */
  readonly hasCertificateClients: boolean;
  readonly #byTokenHash = new Map<string, Client>();
  readonly #byCommonName = new Map<string, Client>();

  constructor(entries: ClientEntries) {
    const sharedRoles = entries.get(anyoneName)?.roles ?? [];
    const toClient = (name: string | undefined, entry?: ClientEntry): Client => {
      const own = [...(entry?.roles ?? []), ...sharedRoles];
      const { requestsPerSecond } = entry ?? {};
      return {
        name,
        roles: withIncludedRoles(own),
        ...(requestsPerSecond !== undefined && { requestsPerSecond }),
      };
    };
    this.anonymous = toClient(undefined, entries.get(anyoneName));
    this.digest = digestOf(entries);
    this.hasCertificateClients = [...entries.values()].some(
      ({ commonName, tokenSha256 }) =>
        commonName?.startsWith(keyNamePrefix) === false && tokenSha256 === undefined,
    );
    for (const [name, entry] of entries) {
      const client = toClient(name, entry);
      if (entry.tokenSha256 !== undefined) this.#byTokenHash.set(entry.tokenSha256, client);
      if (entry.commonName !== undefined) this.#byCommonName.set(entry.commonName, client);
    }
  }

  findByToken(token: string): Client | undefined {
    return this.#byTokenHash.get(hashToken(token));
  }

  findByCommonName(commonName: string): Client | undefined {
    return commonName.startsWith(keyNamePrefix) ? undefined : this.#byCommonName.get(commonName);
  }

  findByKey(id: string): Client | undefined {
    return this.#byCommonName.get(keyNamePrefix + id);
  }
}

function digestOf(entries: ClientEntries): string {
  const lines = [...entries].map(([name, entry]) => {
    const { tokenSha256, commonName, requestsPerSecond } = entry;
    const ownRoles = roles.filter((role) => entry.roles.includes(role));
    return JSON.stringify([name, ownRoles, tokenSha256, commonName, requestsPerSecond]);
  });
  return createHash('sha256').update(lines.sort().join('\n')).digest('hex');
}

/** It names the role `auditor` only where no other role includes it, because version 0.4 rejects a file with it. */
export function formatClients(entries: ClientEntries): string {
  const listed = [...entries].map(([name, entry]) => {
    const others = entry.roles.filter((role) => role !== 'auditor');
    return [name, others.length > 0 ? { ...entry, roles: others } : entry];
  });
  return `${JSON.stringify(Object.fromEntries(listed), null, 2)}\n`;
}

/** Returns the reason as a text if the content is invalid. */
export function parseClients(json: string): ClientEntries | string {
  const value: unknown = attempt(() => JSON.parse(json));
  if (value === undefined) {
    const isEdited = json.includes('{');
    return `it is not valid JSON${isEdited ? ` at ${locateJsonFault(json)}` : ''}`;
  }
  if (!isObject(value)) return 'it must be an object with a field for each client';
  const owners = new Map<string, string>();
  for (const [name, entry] of Object.entries(value)) {
    const fault = findFault(name, entry);
    if (fault !== undefined) return `client ${JSON.stringify(name)}: ${fault}`;
    for (const member of ['tokenSha256', 'commonName'] as const) {
      const credential = (entry as ClientEntry)[member];
      if (credential === undefined) continue;
      const other = owners.get(`${member} ${credential}`);
      if (other !== undefined) return `clients "${other}" and "${name}" have the same ${member}`;
      owners.set(`${member} ${credential}`, name);
    }
  }
  return new Map(Object.entries(value));
}

const isObject = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** For each member of an entry, what its value must be, and the test. */
const members: Readonly<Record<keyof ClientEntry, readonly [string, (value: unknown) => boolean]>> =
  {
    roles: [
      `a list of ${roles.join(', ')}`,
      (value) => Array.isArray(value) && value.every((role) => roles.includes(role)),
    ],
    tokenSha256: [
      'the SHA-256 of the token as 64 lowercase hex digits',
      (value) => typeof value === 'string' && /^[0-9a-f]{64}$/.test(value),
    ],
    commonName: ['a text', (value) => typeof value === 'string' && value !== ''],
    requestsPerSecond: [
      'a whole number, or 0 for no limit',
      (value) => Number.isSafeInteger(value) && (value as number) >= 0,
    ],
  };

function findFault(name: string, entry: unknown): string | undefined {
  if (!/^[A-Za-z0-9][\w.@-]{0,63}$/.test(name)) {
    return 'a name has up to 64 letters, digits and _ . @ -, and begins with a letter or digit';
  }
  if (!isObject(entry) || !('roles' in entry)) return 'it must be an object with the field roles';
  for (const [member, value] of Object.entries(entry)) {
    if (!Object.hasOwn(members, member)) {
      return `unknown field ${JSON.stringify(member)}; known are ${Object.keys(members).join(', ')}`;
    }
    const [expected, isValid] = members[member as keyof ClientEntry];
    if (!isValid(value)) return `${member} must be ${expected}`;
  }
  const hasCredentials = 'tokenSha256' in entry || 'commonName' in entry;
  if (name !== anyoneName) return hasCredentials ? undefined : 'it needs tokenSha256 or commonName';
  return hasCredentials ? 'this name stands for clients without credentials' : undefined;
}

/** The roles of clients, and the problem for a client that lacks one. `docs/access.md` explains them. */
import { type Problem, problem } from '../http/errors.ts';

/**
 * `auditor`: reads the transparency log and the configs, and no other transaction. `reader`: reads the
 * chain and the state of the orderers. `writer`: also submits data that the orderer signs. `operator`:
 * reads, and uses the operations port. `administrator`: reads, and adds and removes channels.
 */
export const roles = ['reader', 'writer', 'operator', 'administrator', 'auditor'] as const;
export type Role = (typeof roles)[number];

/** Each role includes `auditor`, and each other one also includes `reader`. */
export const withIncludedRoles = (listed: readonly Role[]): ReadonlySet<Role> =>
  new Set(
    listed.flatMap((role): Role[] => (role === 'auditor' ? [role] : ['auditor', 'reader', role])),
  );

/** The sender of a request. */
export type Client = {
  /** Its name in `clients.json`; undefined for a client without credentials. */
  readonly name: string | undefined;
  readonly roles: ReadonlySet<Role>;
  /** Overrides the setting `api.requestsPerSecond`. */
  readonly requestsPerSecond?: number;
  /** True if the channel lets it in, and not this orderer's operator, who therefore cannot remove it. */
  readonly isGuest?: boolean;
  /** True for a key that the config of the channel lists for an orderer. */
  readonly isOrderer?: boolean;
};

/** Every client of an orderer without access control. */
export const unrestrictedClient: Client = { name: undefined, roles: new Set(roles) };

const missingRoleCodes = {
  // Version 0.4 gave this code for the same routes.
  auditor: 'not-a-reader',
  reader: 'not-a-reader',
  writer: 'not-a-writer',
  operator: 'not-an-operator',
  administrator: 'not-an-administrator',
} as const;

/** Undefined if the client has the role. */
export function checkRole(client: Client, role: Role): Problem | undefined {
  if (client.roles.has(role)) return undefined;
  const needed = `This request needs the role ${role}`;
  return client.name === undefined
    ? problem('no-credentials', `${needed}, and has no token or client certificate.`, { role })
    : problem(missingRoleCodes[role], `${needed}, which client "${client.name}" lacks.`, { role });
}

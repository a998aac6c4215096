/** The access policy of an orderer's ports. It follows the settings and the file with the clients. */

import type { Socket } from 'node:net';
import {
  AccessControl,
  type AccessPolicy,
  type AccessRule,
} from '../../api/access/access-control.ts';
import { ClientList, parseClients } from '../../api/access/client-list.ts';
import { createAddressList } from '../../api/access/rate-limits.ts';
import { oncePerObject } from '../../base/per-object.ts';
import { findPeerUser } from '../../rdma-binding/socket-owner.ts';
import { LiveFiles } from '../files/live-files.ts';
import { FileError } from '../files/stored-file.ts';
import { readTextFile } from '../files/text-file.ts';
import type { Log } from '../observability/log.ts';
import type { HostSettings } from '../settings/host-settings.ts';

/**
 * Throws if `api.access` is `clients` and their file cannot be used. `spell` returns the name of a setting as the
 * operator's file spells it.
 */
export function openClientAccess(
  settings: Pick<LiveFiles<HostSettings>, 'get' | 'current'>,
  spell: (name: string) => string,
  log: Log,
) {
  const { clientsFile: file, access } = settings.current.api;
  const clients = new LiveFiles(
    {
      files: [file],
      read() {
        const remedy = `${spell('api.access')} is "clients", so copy it from the folder of the network, with orderers.token if that exists, or create it with \`verbatim [fabric] network access clients\``;
        const entries = parseClients(readTextFile(file, remedy));
        if (typeof entries === 'string') throw new FileError(`${file} is invalid: ${entries}`);
        return new ClientList(entries);
      },
      onChange: () => log({ level: 'info', message: 'clients read again', file }),
      onError: (why) =>
        log({ level: 'error', message: 'clients not read again, using the previous ones', why }),
    },
    access === 'clients' ? undefined : new ClientList(new Map()),
  );

  let last: { api: HostSettings['api']; list: unknown; policy: AccessPolicy } | undefined;
  /** Returns the same object until the settings or the clients change. */
  function getPolicy(): AccessPolicy {
    const { api } = settings.get();
    const list = api.access === 'clients' ? clients.get() : undefined;
    if (last?.api === api && last.list === list) return last.policy;
    if (last !== undefined && last.api.access !== api.access)
      log({ level: 'info', message: `${spell('api.access')} changed`, access: api.access });
    const withoutClients: AccessRule =
      api.access === 'anyone' ? { kind: 'anyone' } : { kind: 'owner', isOwner: isOwnConnection };
    const policy: AccessPolicy = {
      rule: list === undefined ? withoutClients : { kind: 'clients', clients: list },
      requestsPerSecond: api.requestsPerSecond,
      trustedProxies: createAddressList(api.trustedProxies),
    };
    last = { api, list, policy };
    return policy;
  }

  return { clients, access: new AccessControl(getPolicy) };
}

/** Root can read the keys of the owner anyway. */
export const isOwnConnection: (socket: Socket) => boolean = oncePerObject((socket: Socket) => {
  const user = findPeerUser(socket);
  return user !== undefined && (user === 0 || user === process.geteuid?.());
});

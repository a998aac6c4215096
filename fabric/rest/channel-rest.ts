/**
 * The REST interface of one channel, in the channel's thread. It listens on a Unix socket in the
 * channel's folder; `rest-server.ts` forwards the requests of clients to it.
 */
import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { buildServer } from '../../api/rest/server.ts';
import { type ApiDependencies, createApiPort } from '../../orderer/api-adapter/api-adapter.ts';
import { createClientRules } from '../channels/client-rules.ts';
import type { RestOptions } from '../channels/thread-messages.ts';

export type ChannelRest = {
  /** The path of the socket, valid in this process only. */
  readonly socket: string;
  close(): Promise<void>;
};

const socketName = 'rest.sock';

export async function openChannelRest(
  dependencies: ApiDependencies,
  folder: string,
  { version, browsers, hasExpirationChecks }: RestOptions,
): Promise<ChannelRest> {
  const { crypto, epochs, log } = dependencies;
  const currentConfig = () => epochs.channel.config;
  const clientRules = createClientRules(crypto, currentConfig, hasExpirationChecks);
  const server = buildServer(createApiPort({ ...dependencies, version, clientRules }), {
    crypto,
    browsers,
    logger: { error: (details, message) => log({ level: 'error', message, ...details }) },
  });
  // The socket of a process that was killed.
  await rm(join(folder, socketName), { force: true });
  const handle = await open(folder);
  try {
    // The path of a socket has at most 107 bytes, and that of the folder may be longer.
    const socket = `/proc/self/fd/${handle.fd}/${socketName}`;
    await server.listen({ path: socket });
    return {
      socket,
      async close() {
        await server.close();
        await handle.close();
      },
    };
  } catch (error) {
    await handle.close();
    throw error;
  }
}

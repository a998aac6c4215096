/** `verbatim sidecar`: gives an application in any language the protection of the client library. */
import { Failure } from '../../base/failure.ts';
import { rootOf } from '../../client/light/configs.ts';
import { fastestCrypto as crypto } from '../../ledger/crypto/sodium.ts';
import { genesisOption, ordererUrls, readTrustedGenesis } from '../client/connection.ts';
import { createSigner, writerCommand } from '../client/envelopes.ts';
import { findGatewayOrderers } from '../client/readers.ts';
import { parseOperationsListen } from '../coordination/gateway-flags.ts';
import { openAccess } from '../sidecar/access.ts';
import { openClients } from '../sidecar/clients.ts';
import type { Log } from '../sidecar/outage-log.ts';
import { explainListen, isLoopbackHost, waitForStopSignal } from '../terminal/listen.ts';

const log: Log = (level, message, fields) =>
  console.error(JSON.stringify({ time: new Date(), level, message, ...fields }));

const sidecar = writerCommand(
  'sidecar',
  "serve the orderers' routes to an application: sign its data, and verify each answer",
  'verbatim sidecar --listen 127.0.0.1:8000',
)
  .addOption(genesisOption())
  .option('--listen <address>', 'its address (default: 127.0.0.1:8000)', parseOperationsListen)
  .option(
    '--token-file <file>',
    'the token that requests must have (default: serve only this user, on loopback)',
  )
  .option('--read-only', 'serve only reads, which need no key')
  .option('--hosts <names...>', 'sites whose pages may use it, as in the setting api.hosts')
  .action(async (flags) => {
    const { listen = { host: '127.0.0.1', port: 8000 }, tokenFile, hosts = [] } = flags;
    if (tokenFile === undefined && !isLoopbackHost(listen.host))
      throw new Failure(
        'usage',
        `Whoever reaches ${listen.host} could sign with your key. Name a token with --token-file, or listen on 127.0.0.1.`,
      );
    const access = openAccess(tokenFile, log);
    const genesis = readTrustedGenesis(flags.genesis);
    const { channel } = rootOf(crypto, genesis);
    const sign = flags.readOnly ? undefined : await createSigner({ ...flags, channel });
    const orderers = await findGatewayOrderers([...new Set(ordererUrls())], genesis);
    const getClient = openClients(orderers, genesis, log);
    const { buildSidecar } = await import('../sidecar/server.ts');
    const app = buildSidecar({ getClient, channel, sign, access, log, hosts });
    // A log on a full disk or a closed pipe must not end the sidecar.
    process.stderr.on('error', () => {});
    const stopped = waitForStopSignal();
    const url = await app.listen(listen).catch(explainListen(listen, '--listen'));
    console.log(
      `Sidecar of ${channel} at ${url}, with ${orderers.length} orderers. Ctrl-C stops it.`,
    );
    await stopped;
    await app.close();
  });

export const commands = [sidecar];

/** Starts a sidecar within the process of a test, for orderers that the test provides. */
import { AccessControl } from '../../api/access/access-control.ts';
import { createEnvelopeSigner } from '../../cli/client/envelopes.ts';
import { buildSidecar, type SidecarOptions } from '../../cli/sidecar/server.ts';
import { Client } from '../../client/client.ts';
import { rootOf } from '../../client/light/configs.ts';
import { nodeCrypto as crypto, generateSigner, signerFromPem } from '../../ledger/crypto/node.ts';

type Owner = { teardown(callback: () => unknown): void };

export async function startTestSidecar(
  owner: Owner,
  orderers: readonly string[],
  genesis: Uint8Array,
  options: Partial<SidecarOptions> = {},
) {
  const client = new Client({ orderers, trust: { crypto, genesis } });
  const { channel } = rootOf(crypto, genesis);
  const signer = signerFromPem(generateSigner('ed25519').privateKeyPem);
  const identity = { msp: 'ShopMSP', certificate: signer.publicKeyPem, signer };
  const logged: Record<string, unknown>[] = [];
  const app = buildSidecar({
    getClient: () => client,
    channel,
    sign: createEnvelopeSigner({ channel, identity }),
    access: new AccessControl(),
    log: (level, message, fields) => void logged.push({ level, message, ...fields }),
    ...options,
  });
  owner.teardown(() => app.close());
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  /** The values of the lines of `/metrics` that begin like this. */
  const readMetric = async (start: string): Promise<number[]> =>
    (await (await fetch(`${url}/metrics`)).text())
      .split('\n')
      .filter((line) => line.startsWith(`verbatim_sidecar_${start}`))
      .map((line) => Number(line.split(' ').at(-1)));
  return { app, url, tcpPort: Number(new URL(url).port), logged, readMetric };
}

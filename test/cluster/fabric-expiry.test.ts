/** The certificates of all Fabric orderers and of their administrator expire, and the manual's steps renew them. */
import { reserveBasePort } from '../networks/ports.ts';
import 'reflect-metadata';
import { createPrivateKey, webcrypto } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as x509 from '@peculiar/x509';
import t from 'tap';
import { parseDocument } from 'yaml';
import { createFabricNetwork, readOrderer } from '../../cli/fabric/create-network.ts';
import * as homes from '../../cli/fabric/home.ts';
import { parseOrganisations } from '../../cli/fabric/options.ts';
import { createIdentity, organisationFolder } from '../../cli/fabric/organisation.ts';
import { blockFile } from '../../cli/network/fabric-files.ts';
import { readMspFolder } from '../../fabric/settings/msp-folder.ts';
import { createConfigBlock } from '../../ledger/config/fabric-genesis.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { readCertificate } from '../../ledger/fabric/certificates.ts';
import { withLowS } from '../../ledger/fabric/x509/low-s.ts';
import { verbatim } from '../networks/command-line.ts';
import { toPem } from '../support/fabric/certificate-writer.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';

const dayMs = 86_400_000;
const nowMs = 1_000 * Math.floor(Date.now() / 1_000);
const [soonMs, pastMs] = [nowMs + 10 * dayMs, nowMs - 2 * dayMs];
const parent = await makeTempFolder(t);
const [home, channel, ids] = [join(parent, 'home'), 'mychannel', [1, 2, 3, 4]];
const basePort = await reserveBasePort(t);
const run = (...args: string[]) => verbatim(['fabric', ...args], { VERBATIM_HOME: home });
t.teardown(() => run('network', 'down'));

// The network is a year old, so that its certificates were valid at the shifted time.
const { now } = Date;
Date.now = () => now() - 365 * dayMs;
const organisations = parseOrganisations(['Org1']);
const network = await createFabricNetwork(home, {
  channel,
  peers: '3',
  basePort,
  orderers: ids,
  organisations,
});
Date.now = now;
const certificates = homes.certificatesFolder(home);
const administrator = homes.administratorFolder(home);
const folders = ids.map((id) => homes.ordererFolder(home, id));

/** Issues the certificate in this file again, for the same key. Returns a function that writes it. */
async function reissue(file: string, authority: 'ca' | 'tlsca', notAfterMs: number) {
  const folder = join(organisationFolder(certificates, homes.ordererOrganisation), authority);
  const der = createPrivateKey(readFileSync(join(folder, 'priv_sk'))).export({
    format: 'der',
    type: 'pkcs8',
  });
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256' };
  const old = new x509.X509Certificate(readFileSync(file, 'utf8'));
  const issued = await x509.X509CertificateGenerator.create({
    issuer: old.issuerName,
    subject: old.subjectName,
    notBefore: old.notBefore,
    notAfter: new Date(notAfterMs),
    publicKey: old.publicKey,
    signingKey: await webcrypto.subtle.importKey('pkcs8', der, algorithm, false, ['sign']),
    extensions: old.extensions,
  });
  const issuer = readFileSync(join(folder, `${authority}.example.com-cert.pem`), 'utf8');
  const [own, parent] = [issued.toString(), issuer].map((pem) => readCertificate(nodeCrypto, pem));
  const canonical = withLowS(nodeCrypto.certificates!, own!, parent!);
  if (typeof canonical === 'string') throw new Error(canonical);
  return () => writeFileSync(file, toPem(canonical.der, 'CERTIFICATE'));
}

/** Returns a function that gives all orderers and the administrator certificates with this expiry. */
async function prepareExpiry(notAfterMs: number): Promise<() => void> {
  const writes = await Promise.all(
    [...folders, administrator].flatMap((folder) => {
      const signcerts = join(folder, 'msp/signcerts');
      const tls = join(folder, folder === administrator ? 'tls/client.crt' : 'tls/server.crt');
      return [
        reissue(join(signcerts, readdirSync(signcerts)[0]!), 'ca', notAfterMs),
        reissue(tls, 'tlsca', notAfterMs),
      ];
    }),
  );
  return () => {
    for (const write of writes) write();
  };
}

/** Replaces the files in this folder by ones with new keys. */
async function renew(folder: string, role: 'orderer' | 'admin', name: string): Promise<void> {
  const [fresh, hosts] = [join(parent, name), ['localhost', '127.0.0.1']];
  await createIdentity(certificates, homes.ordererOrganisation, role, name, hosts, fresh);
  cpSync(fresh, folder, { recursive: true });
  rmSync(fresh, { recursive: true });
}

/** Stops the orderers, and sets or removes the two settings of the manual. */
async function stopAndSetRecovery(isOn: boolean): Promise<void> {
  await run('network', 'down');
  for (const file of ids.map((id) => homes.settingsFile(home, id))) {
    const document = parseDocument(readFileSync(file, 'utf8'));
    for (const [path, value] of [
      [['General', 'Authentication', 'NoExpirationChecks'], true],
      [['General', 'TLS', 'TLSHandshakeTimeShift'], '240h'],
    ] as const) {
      if (isOn) document.setIn(path, value);
      else document.deleteIn(path);
    }
    writeFileSync(file, document.toString());
  }
}

// The channel lists the certificates that will have expired. Until then, the files have later ones for the same keys.
const [expire, expireSoon] = [await prepareExpiry(pastMs), await prepareExpiry(soonMs)];
expire();
const msp = readMspFolder(homes.ordererMspFolder(home), homes.ordererMsp);
const block = createConfigBlock({
  ...{ channel, peers: '3', peerOrganisations: [], strictBlocks: true, hardened: true },
  ordererOrganisation: { name: 'OrdererOrg', mspId: homes.ordererMsp, msp },
  consenters: ids.map((id) => readOrderer(home, network, id)),
  timestampMs: nowMs,
  nonce: new Uint8Array(24),
});
writeFileSync(blockFile(network), block);
expireSoon();

t.test('fabric expiry: the status announces it, with orderer, date and remedy', async (t) => {
  t.match(await run('network'), { code: 0 });
  const { code, stdout } = await run('network', 'status');
  t.equal(code, 0);
  for (const subject of [
    'Orderer 3 has a warning: "The identity',
    'Orderer 3 has a warning: "The TLS',
    'The identity of the administrator',
  ])
    t.match(stdout, new RegExp(`${subject}.* expires on ${new Date(soonMs).toUTCString()}`));
  t.match(stdout, /Replace its files.*Expired certificates/);
});

t.test('fabric expiry: afterwards, the status has the date and the remedy', async (t) => {
  await run('network', 'down');
  t.match(await run('network', 'status'), {
    code: 1,
    stdout: /1, 2, 3 and 4 did not respond/,
  });
  expire();
  await stopAndSetRecovery(true);
  const started = await run('network');
  t.match(started, {
    stderr: new RegExp(`expired at ${new Date(pastMs).toJSON()}.*Replace its files`),
  });
  const { code, stdout } = await run('network', 'status');
  t.equal(code, 1);
  t.match(
    stdout,
    new RegExp(
      `cannot be asked.* expired at ${new Date(pastMs).toJSON()}.*\nNext step: replace its files`,
    ),
  );
  t.match(
    stdout,
    `The TLS certificate of the administrator expired on ${new Date(pastMs).toUTCString()}`,
  );
});

t.test("fabric expiry: the manual's steps renew all certificates and keys", async (t) => {
  const isReady = async () => (await run('network', 'status')).code === 0;
  await renew(administrator, 'admin', 'Admin');
  for (const id of ids) await renew(homes.ordererFolder(home, id), 'orderer', `orderer${id}`);
  await until(isReady);
  for (const id of ids) {
    const address = homes.ordererAddress(network, id);
    const flags = {
      '--certificates': `${homes.ordererMsp}=${homes.ordererFolder(home, id)}`,
      '--admin': `${homes.ordererMsp}=${homes.administratorMspFolder(home)}`,
      '--channel': channel,
      '--orderer': address,
      '--witness': homes.ordererAddress(network, (id % ids.length) + 1),
      '--tls-root': homes.ordererTlsRoot(home),
    };
    const replaced = await run(
      'orderer',
      'replace',
      `${id}`,
      address,
      ...Object.entries(flags).flat(),
    );
    t.match(replaced, { code: 0, stdout: 'in force' });
    await until(isReady);
  }
  await stopAndSetRecovery(false);
  t.match(await run('network'), { code: 0 });
  t.match(await run('orderer', 'fast-path', 'true'), { code: 0 }, 'the channel orders');
  t.notMatch((await run('network', 'status')).stdout, /expire/);
});

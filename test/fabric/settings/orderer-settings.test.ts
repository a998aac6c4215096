import { mkdirSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import t, { type Test } from 'tap';
import {
  loadOrdererSettings,
  readOrdererSettings,
} from '../../../fabric/settings/orderer-settings.ts';
import { findSettingsFile } from '../../../fabric/settings/settings-file.ts';
import { SettingsError } from '../../../orderer/settings/settings-reader.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { sampleSettings } from './sample.ts';

async function read(t: Test, yaml: string, environment: Readonly<Record<string, string>> = {}) {
  const file = join(await makeTempFolder(t), 'orderer.yaml');
  writeFileSync(file, yaml);
  return readOrdererSettings(file, environment);
}

const defaults = {
  general: {
    listen: { host: '127.0.0.1', port: 7050 },
    receiveBytesMax: 104_857_600,
    sendBytesMax: 104_857_600,
    connectionTimeoutMs: 5_000,
    keepalive: { clientIntervalMinMs: 60_000, intervalMs: 7_200_000, timeoutMs: 20_000 },
    throttling: { rate: 0, inactivityTimeoutMs: 5_000 },
    timeWindowMs: 900_000,
    hasExpirationChecks: true,
  },
  ledgerFolder: '/var/hyperledger/production/orderer',
  hasMetrics: false,
  statsd: undefined,
  participation: { enabled: true, bodyBytesMax: 1_048_576 },
  warnings: [],
};

t.test('settings: the file of Fabric’s releases is read, without warnings', async (t) => {
  const settings = await read(t, sampleSettings);
  const folder = join(settings.file, '..');
  t.match(settings, {
    ...defaults,
    msp: { id: 'SampleOrg', folder: join(folder, 'msp'), keystore: join(folder, 'msp/keystore') },
    operations: { listen: { host: '127.0.0.1', port: 8443 }, tls: { enabled: false } },
    admin: { listen: { host: '127.0.0.1', port: 9443 }, tls: { enabled: false } },
  });
  t.equal(settings.general.tls.privateKey, join(folder, 'tls/server.key'));
  t.strictSame(settings.general.tls.clientRootCas, []);
  t.strictSame(settings.warnings, []);
});

t.test('settings: an empty file has Fabric’s defaults', async (t) => {
  for (const yaml of ['', '---\n', 'General:\nAdmin:\n', 'General: {TLS: }\n']) {
    const settings = await read(t, yaml);
    t.match(settings, defaults, yaml);
    t.strictSame(settings.warnings, [], yaml);
    t.strictSame(settings.admin.listen, { host: '127.0.0.1', port: 0 });
  }
});

t.test('settings: the REST interface is off by default, and then local', async (t) => {
  t.equal((await read(t, '')).rest, undefined);
  const address = { ORDERER_VERBATIM_LISTENADDRESS: ':9444' };
  const { rest, host, warnings } = await read(t, 'Verbatim: { Hosts: [example.com] }', address);
  t.match(rest, { listen: { host: '127.0.0.1', port: 9444 }, tls: { enabled: false } });
  t.strictSame([host.api.hosts, warnings], [['example.com'], []]);
  const listed = await read(t, 'Verbatim: { ListenAddress: "0.0.0.0:9444", Access: anyone }');
  await t.rejects(read(t, 'Verbatim: { ListenAddress: "0.0.0.0:9444" }'), {
    message: /beyond loopback.*Verbatim.Access/,
  });
  t.strictSame(listed.rest?.listen, { host: '0.0.0.0', port: 9444 });
  await t.rejects(read(t, 'Verbatim: { ListenAddress: 9444 }'), {
    message: /^Verbatim\.ListenAddress .* must be an address/,
  });
});

t.test('settings: those of every orderer stand under Verbatim, by one rule', async (t) => {
  const { host, file } = await read(t, '');
  t.match(host, {
    api: { access: 'anyone', clientsFile: join(file, '../clients.json') },
    transport: { provider: 'tcp' },
    viewTimeoutMs: 150,
  });
  const yaml = 'Verbatim: { PaceMs: 0, Access: clients, Transport: { Provider: verbs } }';
  const changed = await read(t, yaml, {
    ORDERER_VERBATIM_VIEWTIMEOUTMS: '900',
    ORDERER_VERBATIM_TRUSTEDPROXIES: '[10.0.0.1, 10.1.0.0/16]',
    ORDERER_VERBATIM_TRANSPORT_NICADDRESS: '10.0.0.7',
    ORDERER_VERBATIM_TRANSPORT_POLLUS: '1000',
  });
  t.hasStrict(changed.host, {
    api: { access: 'clients', trustedProxies: ['10.0.0.1', '10.1.0.0/16'] },
    transport: { provider: 'verbs', nicAddress: '10.0.0.7', pollUs: 1000 },
    viewTimeoutMs: 900,
    paceMs: 0,
  });
  t.strictSame(changed.warnings, []);
  const wrong: Readonly<Record<string, RegExp>> = {
    'TickMs: 10ms': /^Verbatim\.TickMs in .* 1 to 1000.*"10ms"$/,
    'TickMs: 100': /^Verbatim\.ViewTimeoutMs .*three times Verbatim\.TickMs$/,
    'Transport: { Provider: rdma }': /^Verbatim\.Transport\.Provider in .* shm or tcp or verbs/,
    'Transport: { NicAddress: nic0 }': /^Verbatim\.Transport\.NicAddress in .* an IP address/,
    'Access: owner, ListenAddress: "0.0.0.0:1"': /beyond loopback/,
  };
  for (const [keys, message] of Object.entries(wrong))
    await t.rejects(read(t, `Verbatim: { ${keys} }`), { constructor: SettingsError, message });
});

t.test('settings: a statsd server gets metrics only if it is the provider', async (t) => {
  const server = { ORDERER_METRICS_STATSD_ADDRESS: '127.0.0.1:8125' };
  t.equal((await read(t, sampleSettings, server)).statsd, undefined);
  const provider = 'Metrics: { Provider: statsd }';
  const { statsd, hasMetrics, warnings } = await read(t, provider, server);
  const address = { host: '127.0.0.1', port: 8125 };
  t.strictSame(statsd, { network: 'udp', address, writeIntervalMs: 30_000, prefix: '' });
  t.strictSame([hasMetrics, warnings], [false, []]);
  const changed = await read(t, sampleSettings, {
    ORDERER_METRICS_PROVIDER: 'statsd',
    ORDERER_METRICS_STATSD_NETWORK: 'tcp',
    ORDERER_METRICS_STATSD_ADDRESS: ':9125',
    ORDERER_METRICS_STATSD_WRITEINTERVAL: '5s',
    ORDERER_METRICS_STATSD_PREFIX: 'org1.orderer',
  });
  t.strictSame(changed.statsd, {
    network: 'tcp',
    address: { host: '127.0.0.1', port: 9125 },
    writeIntervalMs: 5_000,
    prefix: 'org1.orderer',
  });

  const wrong: Readonly<Record<string, RegExp>> = {
    '': /yaml: Metrics\.Statsd\.Address .*a server/,
    'Address: "localhost:0"': /Metrics\.Statsd\.Address .*a server/,
    'Address: localhost': /^Metrics\.Statsd\.Address in .* an address/,
    'Address: "a:1", Network: http': /Metrics\.Statsd\.Network .*udp or tcp.*"http"$/,
    'Address: "a:1", WriteInterval: 30': /^Metrics\.Statsd\.WriteInterval in .* with its unit/,
    'Address: "a:1", WriteInterval: 1ms':
      /Metrics\.Statsd\.WriteInterval must be from 100ms to 24h/,
    'Address: "a:1", WriteInterval: 25h':
      /Metrics\.Statsd\.WriteInterval must be from 100ms to 24h/,
    'Address: "a:1", Prefix: "a b"': /Metrics\.Statsd\.Prefix must have .* no space/,
  };
  for (const [statsd, message] of Object.entries(wrong)) {
    const yaml = `Metrics: { Provider: statsd, Statsd: { ${statsd} } }`;
    await t.rejects(read(t, yaml), { constructor: SettingsError, message }, yaml);
  }
});

t.test('settings: environment variables override the file, as in containers', async (t) => {
  const tls = '/var/hyperledger/orderer/tls';
  const settings = await read(t, sampleSettings, {
    ORDERER_GENERAL_LISTENADDRESS: '0.0.0.0',
    ORDERER_GENERAL_LISTENPORT: '7060',
    ORDERER_GENERAL_LOCALMSPID: 'OrdererMSP',
    ORDERER_GENERAL_LOCALMSPDIR: '/var/hyperledger/orderer/msp',
    ORDERER_GENERAL_TLS_ENABLED: 'true',
    ORDERER_GENERAL_TLS_PRIVATEKEY: `${tls}/server.key`,
    ORDERER_GENERAL_TLS_CERTIFICATE: `${tls}/server.crt`,
    ORDERER_GENERAL_TLS_ROOTCAS: `[${tls}/ca.crt]`,
    ORDERER_GENERAL_TLS_CLIENTROOTCAS: `[${tls}/ca.crt, ${tls}/other.crt]`,
    ORDERER_GENERAL_CLUSTER_CLIENTCERTIFICATE: `${tls}/server.crt`,
    ORDERER_GENERAL_CLUSTER_CLIENTPRIVATEKEY: `${tls}/server.key`,
    ORDERER_GENERAL_CLUSTER_ROOTCAS: `[${tls}/ca.crt]`,
    ORDERER_GENERAL_BOOTSTRAPMETHOD: 'none',
    ORDERER_GENERAL_AUTHENTICATION_NOEXPIRATIONCHECKS: 'true',
    ORDERER_GENERAL_THROTTLING_RATE: '500',
    ORDERER_CHANNELPARTICIPATION_ENABLED: 'true',
    ORDERER_CHANNELPARTICIPATION_MAXREQUESTBODYSIZE: '10 MB',
    ORDERER_ADMIN_TLS_ENABLED: 'true',
    ORDERER_ADMIN_TLS_CERTIFICATE: `${tls}/server.crt`,
    ORDERER_ADMIN_TLS_PRIVATEKEY: `${tls}/server.key`,
    ORDERER_ADMIN_TLS_CLIENTROOTCAS: `[${tls}/ca.crt]`,
    ORDERER_ADMIN_LISTENADDRESS: '0.0.0.0:7053',
    ORDERER_OPERATIONS_LISTENADDRESS: 'orderer.example.com:9443',
    ORDERER_METRICS_PROVIDER: 'prometheus',
    ORDERER_FILELEDGER_LOCATION: '',
  });
  t.match(settings, {
    general: {
      listen: { host: '0.0.0.0', port: 7060 },
      tls: {
        enabled: true,
        certificate: `${tls}/server.crt`,
        clientRootCas: [`${tls}/ca.crt`, `${tls}/other.crt`],
      },
      throttling: { rate: 500 },
      hasExpirationChecks: false,
    },
    cluster: { clientCertificate: `${tls}/server.crt`, rootCas: [`${tls}/ca.crt`] },
    msp: { id: 'OrdererMSP', keystore: '/var/hyperledger/orderer/msp/keystore' },
    ledgerFolder: defaults.ledgerFolder,
    operations: { listen: { host: 'orderer.example.com', port: 9443 } },
    hasMetrics: true,
    admin: {
      listen: { host: '0.0.0.0', port: 7053 },
      tls: { enabled: true, clientAuthRequired: true, clientRootCas: [`${tls}/ca.crt`] },
    },
    participation: { enabled: true, bodyBytesMax: 10_485_760 },
    warnings: [],
  });
});

t.test('settings: an override does not need its section in the file', async (t) => {
  const settings = await read(t, 'General:\n', { ORDERER_ADMIN_LISTENADDRESS: ':7053' });
  t.strictSame(settings.admin.listen, { host: '', port: 7053 });
});

t.test('settings: names ignore case, and values may be anchors and quoted texts', async (t) => {
  const settings = await read(
    t,
    `
x: &tls { Enabled: "true", Certificate: a.crt, PrivateKey: a.key }
general:
  listenport: "7051"
  TLS: { <<: *tls, clientrootcas: "[ca.crt]" }
  localMspId: 123
operations: { ListenAddress: "[::1]:8443" }
---
general: { listenport: 1 } # a second document is ignored
`,
  );
  t.match(settings, {
    general: { listen: { port: 7051 }, tls: { enabled: true, clientRootCas: [/\/ca\.crt$/] } },
    msp: { id: '123' },
    operations: { listen: { host: '::1', port: 8443 } },
  });
  t.equal(settings.warnings.length, 3);
  t.match(settings.warnings, [
    /^x\.Enabled .*unknown/,
    /^x\.Certificate .*unknown/,
    /^x\.PrivateKey .*unknown/,
  ]);
});

t.test(
  'settings: relative paths of the admin server may begin at the working folder',
  async (t) => {
    const folder = await makeTempFolder(t);
    const file = join(folder, 'orderer.yaml');
    const inWorkingFolder = join(relative(process.cwd(), folder), 'here.crt');
    writeFileSync(join(folder, 'here.crt'), '');
    writeFileSync(
      file,
      `Admin: { TLS: { Certificate: ${inWorkingFolder}, PrivateKey: tls/server.key } }`,
    );
    const { tls } = readOrdererSettings(file, {}).admin;
    t.equal(tls.certificate, join(folder, 'here.crt'));
    t.equal(tls.privateKey, join(folder, 'tls/server.key'));
  },
);

t.test('settings: a wrong value is an error that names key and file', async (t) => {
  const wrong: Readonly<Record<string, RegExp>> = {
    'General: { ListenPort: 70500 }':
      /^General\.ListenPort in .*orderer\.yaml .* 0 to 65535.* 70500$/,
    'General: { ListenPort: -1 }': /^General\.ListenPort in/,
    'General: { ListenPort: constructor }': /^General\.ListenPort in/,
    'General: { TLS: { Enabled: constructor } }': /^General\.TLS\.Enabled in .* true or false/,
    'General: { TLS: { Enabled: yes } }': /^General\.TLS\.Enabled in .* true or false, not "yes"/,
    'General: { TLS: { Enabled: true } }': /yaml: General\.TLS\.Certificate .*a file/,
    'General: { TLS: { ClientRootCAs: { File: x } } }': /^General\.TLS\.ClientRootCAs .* a list/,
    'General: { Authentication: { TimeWindow: 15 } }': /TimeWindow in .* unit, such as 15m, not 15/,
    'General: { Authentication: { TimeWindow: -1s } }': /^General\.Authentication\.TimeWindow in/,
    'General: { LocalMSPID: [a] }': /^General\.LocalMSPID in .* a text.*\["a"\]/,
    'General: 5': /orderer\.yaml: General .*a section/,
    '- General': /orderer\.yaml: the file .*a section/,
    'General: { BootstrapMethod: file }': /BootstrapMethod .*none.*"file".*osnadmin/,
    'General: { BCCSP: { Default: GM } }': /General\.BCCSP\.Default .*SW or PKCS11.*"GM"/,
    'General: { BCCSP: { Default: PKCS11 } }': /General\.BCCSP\.PKCS11\.Library must be set/,
    'General: { BCCSP: { Default: PKCS11, PKCS11: { KeyIds: [{ SKI: ab }] } } }':
      /KeyIds in .* SKI and ID/,
    'General: { Cluster: { ListenPort: 7055 } }': /ServerPrivateKey .*together/,
    'Admin: { ListenAddress: 9443 }':
      /^Admin\.ListenAddress .* such as 127\.0\.0\.1:9443, not 9443/,
    'Admin: { ListenAddress: "localhost:http" }': /^Admin\.ListenAddress/,
    'Admin: { TLS: { Enabled: true, Certificate: a, PrivateKey: b } }':
      /Admin\.TLS\.ClientAuthRequired must be set to true if Admin\.TLS\.Enabled is set to true/,
    'ChannelParticipation: { MaxRequestBodySize: 4 GB }': /MaxRequestBodySize .* below 4 GB/,
    'ChannelParticipation: { MaxRequestBodySize: 1 TB }': /MaxRequestBodySize/,
    'General: { a: 1, a: 2 }': /orderer\.yaml .*read: .*unique/,
    'General:\n\tListenPort: 1': /orderer\.yaml cannot be read: .*line 2/,
  };
  for (const [yaml, message] of Object.entries(wrong))
    await t.rejects(read(t, yaml), { constructor: SettingsError, message }, yaml);
  await t.rejects(read(t, '', { ORDERER_GENERAL_LISTENPORT: 'abc' }), {
    message: /variable ORDERER_GENERAL_LISTENPORT .* 0 to 65535.*"abc"/,
  });
});

t.test('settings: values may have the other forms that Fabric reads', async (t) => {
  const idFile = join(await makeTempFolder(t), 'id');
  writeFileSync(idFile, 'BankMSP\n');
  const yaml = `General: { ListenAddress: "[::]", ConnectionTimeout: 7000000000, LocalMSPID: { File: ${idFile} } }`;
  t.match(await read(t, yaml, { ORDERER_GENERAL_LISTENPORT: '0x1b8b' }), {
    general: { listen: { host: /^::$/, port: 7051 }, connectionTimeoutMs: 7_000 },
    msp: { id: /^BankMSP$/ },
    warnings: { length: 0 },
  });
  t.equal((await read(t, '', { ORDERER_GENERAL_LOCALMSPID_FILE: idFile })).msp.id, 'BankMSP');
});

t.test('settings: an HSM is named as in Fabric, in any letter case', async (t) => {
  const yaml = `General: { BCCSP: { default: PKCS11, pkcs11: { library: a.so, label: L, pin: 98765432, hash: SHA2,
    security: 256, SoftwareVerify: true, Immutable: false, KeyIDs: [{ ski: AB, id: first }] } } }`;
  const { token, warnings } = await read(t, yaml, { ORDERER_GENERAL_BCCSP_PKCS11_ALTID: 'other' });
  const keyIds = new Map([['ab', 'first']]);
  t.strictSame(token, {
    library: 'a.so',
    label: 'L',
    pin: '98765432',
    pinAttempt: 1,
    keyIds,
    altId: 'other',
  });
  t.strictSame(warnings, []);
  t.equal((await read(t, yaml, { ORDERER_GENERAL_BCCSP_PKCS11_PIN: '0012' })).token?.pin, '0012');
  t.equal((await read(t, yaml, { ORDERER_GENERAL_BCCSP_DEFAULT: 'SW' })).token, undefined);
});

t.test('settings: a text that looks like a number is taken as it is written', async (t) => {
  for (const text of ['01234567', '0x10', '0o17', '1e3', '1.50', '+1', '76543210000000000001']) {
    const section = `{ Library: a, Label: ${text}, Pin: ${text}, KeyIds: [{ SKI: ${text}, ID: ${text} }] }`;
    const { token } = await read(t, `General: { BCCSP: { Default: PKCS11, PKCS11: ${section} } }`);
    t.strictSame([token?.label, token?.pin, ...token!.keyIds], [text, text, [text, text]]);
  }
});

t.test('settings: no error shows the PIN', async (t) => {
  const start =
    'General:\n BCCSP:\n  Default: PKCS11\n  PKCS11:\n   Library: a\n   Label: b\n   Pin: ';
  for (const pin of [
    '[7654321]',
    '{ a: 7654321 }',
    '*7654321',
    '|7654321',
    '"a" 7654321',
    '@7654321',
  ]) {
    const error = await read(t, `${start}${pin}\n`).catch((thrown) => thrown);
    t.type(error, SettingsError, pin);
    t.notMatch(error.message, '654321');
  }
});

t.test('settings: a file that expands without bound is refused', async (t) => {
  const levels = Array.from('bcdefghij', (name, index) => {
    const previous = String.fromCharCode(97 + index);
    return `${name}: &${name} [${Array(9).fill(`*${previous}`).join(', ')}]`;
  });
  await t.rejects(read(t, `a: &a [x]\n${levels.join('\n')}`), { message: /alias count/ });
  await t.rejects(read(t, `#${'x'.repeat(1_048_576)}`), { message: /larger than 1 MB/ });
});

t.test('settings: what has no effect is listed in warnings', async (t) => {
  const settings = await read(
    t,
    `
General:
  ListenPrt: 1
  TLS: { TLSHandshakeTimeShift: 1h }
  Cluster: { ListenAddress: '::', ListenPort: 1, ServerCertificate: a.crt, ServerPrivateKey: a.key }
  Profile: { Enabled: true }
Metrics: { Provider: graphite, Statsd: { Address: 5 } }
Debug: { BroadcastTraceDir: /tmp/trace }
`,
  );
  t.equal(settings.warnings.length, 4);
  t.match(settings.warnings, [
    /^Debug\.BroadcastTraceDir .*not supported/,
    /^General\.Profile\.Enabled .*not supported/,
    /^Metrics\.Provider graphite .*not supported/,
    /^General\.ListenPrt .*unknown/,
  ]);
});

t.test(
  'settings: the file is found in FABRIC_CFG_PATH, as orderer.yaml or orderer.yml',
  async (t) => {
    const folder = await makeTempFolder(t);
    mkdirSync(join(folder, 'empty'));
    writeFileSync(join(folder, 'orderer.yml'), 'General: { ListenPort: 7777 }');
    const settings = loadOrdererSettings({ FABRIC_CFG_PATH: folder });
    t.equal(settings.general.listen.port, 7777);
    writeFileSync(join(folder, 'orderer.yaml'), 'General: { ListenPort: 8888 }');
    t.equal(findSettingsFile([join(folder, 'empty'), folder]), join(folder, 'orderer.yaml'));
    t.throws(() => findSettingsFile([join(folder, 'empty')]), {
      message: /orderer\.yaml .*not found .*\/empty\..*FABRIC_CFG_PATH/,
    });
  },
);

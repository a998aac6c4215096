/** The settings of the executable `orderer`: `orderer.yaml` with the keys of Hyperledger Fabric. */
import { join } from 'node:path';
import type { HostSettings } from '../../orderer/settings/host-settings.ts';
import type { TokenSettings } from '../hsm/sessions.ts';
import { type Address, type Environment, findSettingsFile, SettingsFile } from './settings-file.ts';
import { readStatsd } from './statsd-settings.ts';
import { readCluster, readTls } from './tls-settings.ts';
import { readHost, readRest } from './verbatim-settings.ts';

export type OrdererSettings = Readonly<ReturnType<typeof readOrdererSettings>>;

/** A free port that only this machine reaches. */
const anyPort: Address = { host: '127.0.0.1', port: 0 };

/** Sections and keys of Fabric that have no effect here and need no warning. */
const unusedKeys = [
  'Admin.TLS.RootCAs',
  'Consensus',
  'Debug',
  'FileLedger.Prefix',
  'General.Backoff',
  'General.BCCSP',
  'General.BootstrapFile',
  'General.Cluster',
  'General.GenesisFile',
  'General.GenesisMethod',
  'General.GenesisProfile',
  'General.LedgerType',
  'General.Profile',
  'Kafka',
  'Operations.TLS.RootCAs',
  'RAMLedger',
];

/**
 * Reads the `orderer.yaml` in `FABRIC_CFG_PATH`, in the working folder or in
 * `/etc/hyperledger/fabric`. Throws a `SettingsError` that names the key and the file.
 */
export function loadOrdererSettings(environment: Environment): OrdererSettings {
  const { FABRIC_CFG_PATH: folder } = environment;
  const folders = [...(folder ? [folder] : []), '.', '/etc/hyperledger/fabric'];
  return readOrdererSettings(findSettingsFile(folders), environment);
}

/** `previous`: the settings in force, if the file is read again. */
export function readOrdererSettings(
  path: string,
  environment: Environment,
  previous?: HostSettings,
) {
  const file = new SettingsFile(path, environment);
  refuseUnsupported(file);
  const mspFolder = file.path('General.LocalMSPDir', 'msp');
  const general = readGeneral(file);
  const settings = {
    file: path,
    /** What an orderer of a REST network has, too. */
    host: readHost(file, previous),
    /** Broadcast and Deliver. */
    general,
    cluster: readCluster(file, general.tls),
    msp: {
      id: file.text('General.LocalMSPID', 'SampleOrg'),
      folder: mspFolder,
      keystore: file.path('General.BCCSP.SW.FileKeyStore.KeyStore') || join(mspFolder, 'keystore'),
    },
    /** Undefined if the key is in `keystore`. It has the PIN, so it must never be logged. */
    token: readToken(file),
    ledgerFolder: file.path('FileLedger.Location', '/var/hyperledger/production/orderer'),
    /** After a standstill of this length, `/healthz` fails and Broadcast refuses envelopes. */
    standstillMs: file.milliseconds('Verbatim.StandstillTimeout', 15_000),
    /** True if envelopes wait for `BatchTimeout` or a full batch, as in Fabric. */
    honoursBatchTimeout: file.flag('Verbatim.HonourBatchTimeout'),
    operations: {
      listen: file.address('Operations.ListenAddress', anyPort),
      tls: readTls(file, 'Operations.TLS'),
    },
    /** True if the operations server has them. */
    hasMetrics: file.text('Metrics.Provider', 'disabled') === 'prometheus',
    statsd: readStatsd(file),
    admin: {
      listen: file.address('Admin.ListenAddress', anyPort),
      tls: readTls(file, 'Admin.TLS'),
    },
    rest: readRest(file),
    participation: {
      enabled: file.flag('ChannelParticipation.Enabled', true),
      bodyBytesMax: file.bytes('ChannelParticipation.MaxRequestBodySize', 1_048_576),
    },
  };
  if (settings.admin.tls.enabled && !settings.admin.tls.clientAuthRequired) {
    throw file.error(
      `Admin.TLS.ClientAuthRequired must be set to true if Admin.TLS.Enabled is set to true`,
    );
  }
  return { ...settings, warnings: findWarnings(file) };
}

function readGeneral(file: SettingsFile) {
  return {
    listen: {
      host: file.host('General.ListenAddress', '127.0.0.1'),
      port: file.integer('General.ListenPort', 7050, 65_535),
    },
    tls: readTls(file, 'General.TLS'),
    receiveBytesMax: file.bytes('General.MaxRecvMsgSize', 104_857_600),
    sendBytesMax: file.bytes('General.MaxSendMsgSize', 104_857_600),
    connectionTimeoutMs: file.milliseconds('General.ConnectionTimeout', 5_000),
    keepalive: {
      clientIntervalMinMs: file.milliseconds('General.Keepalive.ServerMinInterval', 60_000),
      intervalMs: file.milliseconds('General.Keepalive.ServerInterval', 7_200_000),
      timeoutMs: file.milliseconds('General.Keepalive.ServerTimeout', 20_000),
    },
    /** Transactions per second of all clients; 0 for no limit. */
    throttling: {
      rate: file.integer('General.Throttling.Rate', 0),
      inactivityTimeoutMs: file.milliseconds('General.Throttling.InactivityTimeout', 5_000),
    },
    /** Accepted difference between the clocks of a client and this orderer. */
    timeWindowMs: file.milliseconds('General.Authentication.TimeWindow', 900_000),
    hasExpirationChecks: !file.flag('General.Authentication.NoExpirationChecks'),
  };
}

/** Throws for settings without which the orderer would not do what its operator expects. */
function refuseUnsupported(file: SettingsFile): void {
  const method = file.text('General.BootstrapMethod') || file.text('General.GenesisMethod', 'none');
  if (method !== 'none') {
    throw file.error(
      `General.BootstrapMethod must be none, not "${method}": there is no system channel. Join channels with osnadmin.`,
    );
  }
}

/** Settings that have no effect, each with its key. */
function findWarnings(file: SettingsFile): string[] {
  const provider = file.text('Metrics.Provider', 'disabled');
  const ineffective = [
    ...['Verbatim.TLS.TLSHandshakeTimeShift'].filter((key) => file.milliseconds(key, 0) > 0),
    ...['Debug.BroadcastTraceDir', 'Debug.DeliverTraceDir'].filter((key) => file.text(key) !== ''),
    ...['General.Profile.Enabled'].filter((key) => file.flag(key)),
  ];
  file.ignore(...unusedKeys);
  return [
    ...ineffective.map((key) => `${key} is not supported and has no effect`),
    ...(['disabled', 'prometheus', 'statsd'].includes(provider)
      ? []
      : [`Metrics.Provider ${provider} is not supported: metrics are disabled`]),
    ...(file.flag('ChannelParticipation.Enabled', true)
      ? []
      : [
          'ChannelParticipation.Enabled is false: osnadmin cannot join channels. Fabric 3 ignores this setting',
        ]),
    ...file.unknownKeys().map((key) => `${key} is unknown and has no effect`),
  ];
}

const tokenSection = 'General.BCCSP.PKCS11';

/**
 * Reads `General.BCCSP`, which says whether the key of the orderer's identity is in an HSM. Undefined if it is a file.
 * `Hash`, `Security`, `SoftwareVerify` and `Immutable` are not read: in Fabric they concern new keys and
 * verification, and this orderer uses the HSM for neither.
 */
function readToken(file: SettingsFile): TokenSettings | undefined {
  const provider = file.text('General.BCCSP.Default', 'SW');
  if (provider === 'SW') return undefined;
  if (provider !== 'PKCS11')
    throw file.error(`General.BCCSP.Default must be SW or PKCS11, not "${provider}"`);
  const required = (name: string, value = file.text(`${tokenSection}.${name}`)): string => {
    if (value !== '') return value;
    throw file.error(`${tokenSection}.${name} must be set if General.BCCSP.Default is PKCS11`);
  };
  const keyIds = file.records(`${tokenSection}.KeyIds`, ['SKI', 'ID']);
  return {
    library: required('Library'),
    label: required('Label'),
    pin: required('Pin', file.secret(`${tokenSection}.Pin`)),
    pinAttempt: file.integer(`${tokenSection}.PinAttempt`, 1),
    keyIds: new Map(keyIds.map(({ SKI, ID }) => [SKI.toLowerCase(), ID])),
    altId: file.text(`${tokenSection}.AltID`),
  };
}

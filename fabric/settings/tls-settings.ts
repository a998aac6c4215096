/** The settings of TLS, and of the connections between orderers. */
import type { SettingsFile } from './settings-file.ts';

export type TlsSettings = Readonly<ReturnType<typeof readTls>>;

/** TLS of one server. The texts are paths. */
export function readTls(file: SettingsFile, section: string) {
  const tls = {
    enabled: file.flag(`${section}.Enabled`),
    certificate: file.path(`${section}.Certificate`),
    privateKey: file.path(`${section}.PrivateKey`),
    clientAuthRequired: file.flag(`${section}.ClientAuthRequired`),
    clientRootCas: file.paths(`${section}.ClientRootCAs`),
    /** Certificates of clients may have expired this long ago. */
    handshakeTimeShiftMs: file.milliseconds(`${section}.TLSHandshakeTimeShift`, 0),
  };
  for (const [key, value] of [
    ['Certificate', tls.certificate],
    ['PrivateKey', tls.privateKey],
  ]) {
    if (tls.enabled && !value)
      throw file.error(`${section}.${key} must name a file if ${section}.Enabled is true`);
  }
  return tls;
}

/** Connections between orderers. Empty texts and port 0 if the file does not name them. */
export function readCluster(file: SettingsFile, general: TlsSettings) {
  const listen = {
    host: file.host('General.Cluster.ListenAddress'),
    port: file.integer('General.Cluster.ListenPort', 0, 65_535),
  };
  const files = ['ServerCertificate', 'ServerPrivateKey'].map((key) =>
    file.text(`General.Cluster.${key}`),
  );
  const listener = [listen.host, listen.port, ...files];
  if (listener.some(Boolean) && !listener.every(Boolean)) {
    throw file.error(
      'General.Cluster.ListenPort, ListenAddress, ServerCertificate and ServerPrivateKey must be set together, or not at all',
    );
  }
  const generalShiftMs = general.handshakeTimeShiftMs;
  const ownShiftMs = file.milliseconds('General.Cluster.TLSHandshakeTimeShift', 0);
  const serverTls: TlsSettings = {
    ...general,
    enabled: true,
    certificate: file.path('General.Cluster.ServerCertificate'),
    privateKey: file.path('General.Cluster.ServerPrivateKey'),
    handshakeTimeShiftMs: ownShiftMs,
  };
  const clientCertificate = file.path('General.Cluster.ClientCertificate');
  const isLikeGeneral =
    general.enabled &&
    serverTls.certificate === general.certificate &&
    ownShiftMs === generalShiftMs;
  // Without a certificate for it, this orderer and probably the others connect without TLS.
  const hasTls = general.enabled || clientCertificate !== '';
  const generalRootCas = file.paths('General.TLS.RootCAs');
  return {
    listen,
    /** Undefined if that port is off, or has the certificate of `General.TLS`. */
    serverTls: listen.port !== 0 && hasTls && !isLikeGeneral ? serverTls : undefined,
    clientCertificate,
    clientPrivateKey: file.path('General.Cluster.ClientPrivateKey'),
    rootCas: [...(general.enabled ? generalRootCas : []), ...file.paths('General.Cluster.RootCAs')],
    // Certificates of other orderers may have expired this long ago. Fabric takes the first with a
    // port for the cluster, and otherwise the second.
    handshakeTimeShiftMs: Math.max(ownShiftMs, generalShiftMs),
  };
}

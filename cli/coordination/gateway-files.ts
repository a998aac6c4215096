/** The files of a gateway that are read again when they change: its certificate and its users. */
import { messageOf } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import type { Log } from '../../coordination/chain/log.ts';
import type { GatewayTls } from '../../coordination/gateway/listener.ts';
import { findCertificateFault } from '../../orderer/files/certificate-check.ts';
import { LiveFiles } from '../../orderer/files/live-files.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { readCertificates, readKeyPair } from '../../orderer/files/tls-files.ts';
import type { StartFlags } from './gateway-flags.ts';
import { type JaasUsers, parseJaasUsers } from './jaas.ts';

type LiveFile<T> = { readonly file: string; readonly live: LiveFiles<T> };

export type GatewayFiles = {
  readonly tls: LiveFile<GatewayTls> | undefined;
  readonly users: LiveFile<JaasUsers> | undefined;
};

/** Throws a Failure if a file is invalid now. After a later fault, the previous content stays. */
export function openGatewayFiles(flags: StartFlags, log: Log): GatewayFiles {
  const { tlsCert, tlsKey, tlsCa, saslUsers } = flags;
  const open = <T>(files: string[], read: (previous?: T) => T) => {
    const file = files[0]!;
    const live = new LiveFiles<T>({
      files,
      read,
      onChange: () => log({ level: 'info', message: 'changed file in use', file }),
      onError: (why) => log({ level: 'error', message: 'changed file rejected', file, why }),
    });
    return { file, live };
  };
  const users = saslUsers === undefined ? undefined : open([saslUsers], () => readUsers(saslUsers));
  if ((tlsCert ?? tlsKey ?? tlsCa) === undefined) return { tls: undefined, users };
  if (tlsCert === undefined || tlsKey === undefined)
    throw new Failure('usage', 'TLS needs both --tls-cert and --tls-key.');
  const read = (previous?: GatewayTls): GatewayTls => {
    const { certificate: cert, key } = readKeyPair(tlsCert, tlsKey);
    const tls = { cert, key, ...(tlsCa && { ca: readCertificates(tlsCa) }) };
    const use = {
      purposes: ['server'],
      key,
      previous: previous?.cert,
      previousKey: previous?.key,
    } as const;
    const why = findCertificateFault(cert, use);
    if (why !== undefined && previous !== undefined) throw new Error(why);
    if (why !== undefined)
      log({ level: 'error', message: 'clients may reject the certificate', file: tlsCert, why });
    return tls;
  };
  return { tls: open([tlsCert, tlsKey, ...(tlsCa ? [tlsCa] : [])], read), users };
}

function readUsers(file: string): JaasUsers {
  const text = readTextFile(file);
  try {
    return parseJaasUsers(text);
  } catch (error) {
    throw new Failure('configuration', `${file}: ${messageOf(error)}.`);
  }
}

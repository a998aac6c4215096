/** Records that an orderer or a counter has had a folder (`seed.ts`). They are kept outside of its volume. */
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { errorCode } from '../terminal/file-errors.ts';

/**
 * True if this call has created the record. Of all calls with one name, at most one does. If records can be read,
 * it is also true for a repetition of that call, which has the same `seedId`.
 */
export type AddRecord = (name: string, seedId?: string) => Promise<boolean>;

/** Exists in a new folder until it is complete, and so only while its orderer or counter has never run. */
export const seedIdFile = (folder: string): string => join(folder, '.unfinished.seed');

/** Adds the record for a new folder. A repeated command recognises the record that it has made for this very folder. */
export async function addRecordFor(folder: string, addRecord: AddRecord, name: string) {
  const file = seedIdFile(folder);
  if (!existsSync(file)) await writeDurably(file, randomUUID());
  return addRecord(name, readFileSync(file, 'utf8'));
}

/** `place`: a folder, or `kubernetes`. */
export function recordsAt(place: string | undefined): AddRecord {
  if (place === undefined)
    throw new Failure('usage', 'Name the place of the records with --records.');
  return place === 'kubernetes' ? kubernetesRecords(process.env) : folderRecords(place);
}

/** Files in a folder. It must exist: a missing one may be a volume that is not mounted. */
export function folderRecords(folder: string): AddRecord {
  return async (name, seedId) => {
    const [file, ending] = [join(folder, name), seedId ? ` ${seedId}\n` : '\n'];
    try {
      await writeDurably(file, `${new Date().toISOString()}${ending}`, { isNew: true });
      return true;
    } catch (error) {
      if (errorCode(error) === 'EEXIST')
        return !!seedId && attempt(() => readFileSync(file, 'utf8').endsWith(ending)) === true;
      if (errorCode(error) !== 'ENOENT') throw error;
      throw new Failure('configuration', `The folder of the records, ${folder}, is missing.`);
    }
  };
}

const serviceAccountFolder = '/var/run/secrets/kubernetes.io/serviceaccount';
const kubernetesTimeoutMs = 15_000;

/** ConfigMaps in the namespace of the pod. Its service account needs only the right to create them. */
export function kubernetesRecords(environment: NodeJS.ProcessEnv): AddRecord {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = environment;
  if (!host) {
    throw new Failure(
      'configuration',
      '--records kubernetes works only in a pod: KUBERNETES_SERVICE_HOST is not set.',
    );
  }
  return async (name) => {
    const { status, body } = await createConfigMap(host, port, name);
    if (status === 201) return true;
    // The response may not be from Kubernetes, such as that of a proxy.
    const { reason, message } = attempt(() => JSON.parse(body)) ?? {};
    if (status === 409 && reason === 'AlreadyExists') return false;
    const why = message ?? `status ${status}`;
    throw new Failure('rejected', `ConfigMap ${name} was not created: ${why}.`);
  };
}

function createConfigMap(
  host: string,
  port: string,
  name: string,
): Promise<{ readonly status: number | undefined; readonly body: string }> {
  const read = (file: string): string =>
    readFileSync(join(serviceAccountFolder, file), 'utf8').trim();
  const options = {
    host,
    port,
    method: 'POST',
    path: `/api/v1/namespaces/${read('namespace')}/configmaps`,
    ca: read('ca.crt'),
    headers: { authorization: `Bearer ${read('token')}`, 'content-type': 'application/json' },
    signal: AbortSignal.timeout(kubernetesTimeoutMs),
  };
  const configMap = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    // It has no label of a Helm release, so that tools that prune a release do not delete it.
    metadata: { name, labels: { 'app.kubernetes.io/component': 'verbatim-seed-record' } },
    immutable: true,
    data: {
      meaning: 'This orderer or counter may have voted. Keep this record as long as its chain.',
    },
  };
  return new Promise((resolve, reject) => {
    const onError = ({ message }: Error): void => {
      const why = `no response from the Kubernetes API (${message})`;
      reject(new Failure('unreachable', `ConfigMap ${name} was not created: ${why}.`));
    };
    request(options, (response) => {
      text(response).then((body) => resolve({ status: response.statusCode, body }), onError);
    })
      .on('error', onError)
      .end(JSON.stringify(configMap));
  });
}

/**
 * Stands in for the nodes and the storage of a cluster. It gives each claim a volume, mounts the volumes of
 * each new pod, runs its init containers if a claim is new, and reports the pod as ready. It starts no other
 * container: `deployment/helm.test.ts` runs those.
 */
import { chmodSync, chownSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Test } from 'tap';
import type { Manifest } from '../deployment/chart.ts';
import { makeVolume, runContainer } from '../deployment/containers.ts';
import { apiServerPort, type ControlPlane } from './control-plane.ts';

export class WorkerNode {
  readonly #api: ControlPlane;
  readonly #folder: string;
  readonly #namespace: string;
  readonly #base: string;
  /** The pods that were started, by their uid. */
  readonly #started = new Set<string>();
  /** The output of each init container that has ended, by the uid of its pod. */
  readonly #logs = new Map<string, string[]>();
  /** The folders of the claims that a pod has used. */
  readonly #usedClaims = new Set<string>();
  /** The last output of the init containers of each pod, by its name. */
  readonly outputs = new Map<string, string>();
  /** A pod is not ready while this is true for it. */
  isFailing: (pod: Manifest) => boolean = () => false;
  /** The lowest number of ready orderers since the test has set this field. */
  readyOrderersMin = 0;

  private constructor(api: ControlPlane, folder: string, namespace: string) {
    this.#api = api;
    this.#folder = folder;
    this.#namespace = namespace;
    this.#base = `/api/v1/namespaces/${namespace}`;
  }

  /** Runs until the test ends. */
  static async start(t: Test, api: ControlPlane, folder: string, namespace: string) {
    const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' };
    await api.send('POST', '/apis/storage.k8s.io/v1/storageclasses', {
      metadata: { name: 'test', annotations },
      provisioner: 'example.com/test',
      allowVolumeExpansion: true,
    });
    const node = new WorkerNode(api, folder, namespace);
    let isRunning = true;
    const loop = (async () => {
      for (; isRunning; await sleep(200)) await node.#update();
    })();
    t.teardown(() => {
      isRunning = false;
      return loop;
    });
    return node;
  }

  async #update(): Promise<void> {
    for (const claim of await this.#list('persistentvolumeclaims'))
      if (claim.status.phase === 'Pending') await this.#provision(claim);
    const pods = await this.#list('pods');
    const orderers = pods.filter(({ metadata }) => /^verbatim-\d+$/.test(metadata.name));
    this.readyOrderersMin = Math.min(this.readyOrderersMin, orderers.filter(isReady).length);
    for (const pod of pods) {
      const mayBeReady = (await this.#startPod(pod)) && !this.isFailing(pod);
      if (mayBeReady !== isReady(pod)) await this.#report(pod, mayBeReady);
    }
  }

  async #list(kind: string): Promise<Manifest[]> {
    return (await this.#api.send('GET', `${this.#base}/${kind}`)).items;
  }

  async #provision({ metadata: { name, namespace, uid }, spec }: Manifest): Promise<void> {
    await this.#api.send('POST', '/api/v1/persistentvolumes', {
      metadata: { name: uid },
      spec: {
        claimRef: { name, namespace, uid },
        accessModes: spec.accessModes,
        capacity: spec.resources.requests,
        storageClassName: spec.storageClassName,
        csi: { driver: 'test.example.com', volumeHandle: uid },
      },
    });
  }

  #report({ metadata: { name, uid } }: Manifest, isReady: boolean): Promise<unknown> {
    // An old time, so that no rollout waits for minReadySeconds.
    const since = { lastTransitionTime: '2020-01-01T00:00:00Z' };
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False', ...since }];
    const change = { metadata: { uid }, status: { phase: 'Running', conditions } };
    // The API refuses the change if a new pod has the name by now. The next update sees that pod.
    return this.#api.send('PATCH', `${this.#base}/pods/${name}/status`, change).catch(() => {});
  }

  /** False while a volume of the pod is missing. */
  async #startPod(pod: Manifest): Promise<boolean> {
    if (this.#started.has(pod.metadata.uid)) return true;
    const folders = new Map<string, string>();
    const claims: string[] = [];
    for (const volume of pod.spec.volumes) {
      const folder = await this.#mount(pod, volume);
      if (folder === undefined) return false;
      folders.set(volume.name, folder);
      if (volume.persistentVolumeClaim) claims.push(folder);
    }
    const hasNewClaim = claims.some((claim) => !this.#usedClaims.has(claim));
    if (hasNewClaim && !(await this.#initialise(pod, folders))) return false;
    for (const claim of claims) this.#usedClaims.add(claim);
    this.#started.add(pod.metadata.uid);
    return true;
  }

  /** Runs the init containers, and throws if one fails. False while one would wait. `folders`: by volume. */
  async #initialise(pod: Manifest, folders: ReadonlyMap<string, string>): Promise<boolean> {
    const { name, labels, uid } = pod.metadata;
    const { initContainers = [], securityContext: context } = pod.spec;
    const id = labels?.['apps.kubernetes.io/pod-index'];
    const logs = this.#logs.get(uid) ?? [];
    this.#logs.set(uid, logs);
    for (const container of initContainers.slice(logs.length)) {
      const { command, env, volumeMounts, securityContext } = container;
      if (container.name === 'wait' && !existsSync(join(folders.get('network')!, 'genesis.block')))
        return false;
      const { code, stdout, stderr } = await runContainer({
        host: this.#api.host,
        user: securityContext.runAsUser ?? context.runAsUser ?? assignedId,
        group: context.fsGroup ?? assignedId,
        command: command.map((word: string) => word.replace('$(VERBATIM_ID)', id)),
        environment: {
          ...Object.fromEntries(env.map(({ name, value = id }: Manifest) => [name, value])),
          KUBERNETES_SERVICE_HOST: this.#api.host.address,
          KUBERNETES_SERVICE_PORT: `${apiServerPort}`,
        },
        mounts: volumeMounts.map(({ name, mountPath, readOnly }: Manifest) => ({
          source: folders.get(name)!,
          target: mountPath,
          isReadOnly: readOnly,
        })),
      });
      if (code !== 0) throw new Error(`an init container of ${name} has failed: ${stderr}`);
      logs.push(stdout);
      writeFileSync(join(this.#folder, `${name}.${container.name}.output`), stdout);
    }
    this.outputs.set(name, logs.join(''));
    return true;
  }

  /** The folder of a volume, which belongs to root and fsGroup; undefined if its source is missing. */
  async #mount(pod: Manifest, volume: Manifest): Promise<string | undefined> {
    const { fsGroup = assignedId } = pod.spec.securityContext;
    let name = `${pod.metadata.uid}-${volume.name}`;
    if (volume.persistentVolumeClaim) {
      const path = `${this.#base}/persistentvolumeclaims/${volume.persistentVolumeClaim.claimName}`;
      const claim = await this.#api.send('GET', path);
      if (claim?.status.phase !== 'Bound' || claim.metadata.deletionTimestamp) return undefined;
      name = claim.metadata.uid;
    }
    const folder = makeVolume(this.#folder, name, 0, fsGroup);
    chmodSync(folder, 0o2775);
    for (const source of volume.projected?.sources ?? [volume]) {
      const files = await this.#filesOf(pod, source);
      if (files === undefined) return undefined;
      for (const [file, content] of files) {
        writeFileSync(join(folder, file), content, { mode: source.secret?.defaultMode ?? 0o644 });
        chownSync(join(folder, file), 0, fsGroup);
      }
    }
    return folder;
  }

  async #filesOf(
    pod: Manifest,
    source: Manifest,
  ): Promise<[string, string | Buffer][] | undefined> {
    const { secret, configMap, serviceAccountToken, downwardAPI } = source;
    if (downwardAPI) return [[downwardAPI.items[0].path, this.#namespace]];
    if (serviceAccountToken) {
      const path = `${this.#base}/serviceaccounts/${pod.spec.serviceAccountName}/token`;
      const answer = await this.#api.send('POST', path, { spec: {} });
      return answer && [[serviceAccountToken.path, answer.status.token]];
    }
    if (!secret && !configMap) return [];
    const path = secret ? `secrets/${secret.secretName}` : `configmaps/${configMap.name}`;
    const { data } = (await this.#api.send('GET', `${this.#base}/${path}`)) ?? {};
    if (data === undefined) return secret?.optional ? [] : undefined;
    const keys: string[] =
      (secret ?? configMap).items?.map(({ key }: Manifest) => key) ?? Object.keys(data);
    if (keys.some((key) => data[key] === undefined)) return undefined;
    return keys.map((key) => [key, Buffer.from(data[key], secret ? 'base64' : 'utf8')]);
  }
}

/** User and group of a pod that names none, as OpenShift would assign them. */
const assignedId = 1_000_680_000;

const isReady = ({ status }: Manifest): boolean =>
  status.conditions?.some((one: Manifest) => one.type === 'Ready' && one.status === 'True') ??
  false;

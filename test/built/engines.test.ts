/**
 * Builds the images with Docker's engine, and follows the manual there and on a kubelet. The image is built once, and the
 * networks run side by side, because most of their time is spent waiting.
 */
import t from 'tap';
import { skipReason } from '../support/programs.ts';
import * as recovery from './chart-recovery.ts';
import * as restarts from './chart-restarts.ts';
import * as variants from './chart-variants.ts';
import { startCluster } from './cluster.ts';
import * as compose from './compose.ts';
import { buildImages, startDocker } from './docker.ts';
import * as images from './images.ts';
import { findUnusedBlocks, skipReason as sandboxSkipReason } from './sandbox.ts';

const programs = [
  ...['mmdebstrap', 'dpkg-scanpackages', 'tini', 'curl', 'openssl', 'softhsm2-util', 'iptables'],
  ...['dockerd', 'docker', 'docker-compose', 'containerd', 'helm', 'kubectl', 'coredns', 'etcd'],
  ...['kubelet', 'kube-proxy', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'],
];

/** They use the same ports, so they run one after the other. */
const dockerTests = {
  'compose: four orderers are restored, upgraded, given counters and a gateway, and deleted':
    compose.runFourOrderers,
  'compose: three orderers with counters are monitored, and survive the loss of volumes':
    compose.runThreeWithCounters,
  'compose: a network of version 0.4 keeps its keys and its size': compose.openNetworkOfVersion04,
  'compose: members found a consortium, and one is restored': compose.foundConsortium,
  'image: it has its version, and what RDMA needs': images.checkFiles,
  'image: a container stops before its orderer has started': images.stopDuringStart,
  'image: it runs installed orderers': images.runInstalledOrderers,
  "image: it takes the place of Fabric's, also with an HSM": images.runFabricOrderers,
};

/** The longest is the first. */
const chartTests = {
  'chart: evictions and an upgrade fail no request': restarts.restartUnderLoad,
  'chart: upgrades keep the quorum although a pod has failed': restarts.upgradeWithFailures,
  'chart: one volume is lost, and then all': recovery.recoverFromLosses,
  'chart: a running network gets gateways and counters': recovery.addCountersAndGateways,
  'chart: with keys in Secrets, an orderer with a lost volume does not vote as before':
    recovery.keepKeysInSecrets,
  'chart: a new pod becomes ready although another one stays down': recovery.startWithoutOnePod,
  'chart: orderers for Fabric order, and are restored': variants.orderForFabric,
  'chart: members found a consortium': variants.foundConsortium,
  'chart: with RDMA, an orderer may lock memory': variants.lockMemory,
};

t.test(
  'manual: the steps for Docker and Kubernetes work on real engines',
  { skip: skipReason(...programs) || sandboxSkipReason() },
  async (t) => {
    const docker = await startDocker(t);
    await buildImages(docker);
    const cluster = await startCluster(t, docker);
    t.jobs = 5;
    await Promise.all([
      t.test('Docker', async (t) => {
        for (const [title, test] of Object.entries(dockerTests))
          await t.test(title, (t) => test(t, docker));
      }),
      ...Object.entries(chartTests).map(([title, test]) => t.test(title, (t) => test(t, cluster))),
    ]);
    t.strictSame(findUnusedBlocks(), [], 'every block was run');
  },
);

/** Runs both images of the Dockerfile with `docker run`. */
import type { Test } from 'tap';
import { version } from '../../base/version.ts';
import { skiOf } from '../fabric/hsm/soft-token.ts';
import { openShell } from './docker.ts';
import { type Sandbox, takeBlock } from './sandbox.ts';

const [image, fabricImage] = [`verbatim:${version}`, `verbatim-fabric-orderer:${version}`];
const hosts = '127.0.0.{1,2,3,4}';
const stopAll = `names=$(docker ps --quiet); docker stop $names >&2
  docker inspect --format '{{.State.ExitCode}}' $names; docker rm --volumes $names >&2`;

export async function checkFiles(t: Test, docker: Sandbox): Promise<void> {
  const shell = await openShell(docker, 'files');
  const inImage = (command: string) =>
    shell.run(`docker run --rm --network none ${image} ${command}`);
  t.match(await inImage('verbatim --version'), version);
  // Without a device, this is what can be checked of RDMA.
  for (const library of ['libibverbs.so.1', 'librdmacm.so.1'])
    await inImage(`sh -c '/lib/*/ld-linux-*.so.* --list /usr/lib/*/${library}'`);
}

/** A module that never ends keeps Node in the moment before an orderer has its handlers. */
export async function stopDuringStart(t: Test, docker: Sandbox): Promise<void> {
  const shell = await openShell(docker, 'stop');
  await shell.run(
    'cat > ~/slow.cjs',
    'console.log("loading"); Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0);',
  );
  for (const each of [image, `${fabricImage} orderer`]) {
    const exitCode = await shell.run(`
      id=$(docker run --detach --network none --volume ~/slow.cjs:/slow.cjs --env NODE_OPTIONS=--require=/slow.cjs ${each})
      until docker logs $id | grep -q loading; do sleep 0.2; done
      ${stopAll}`);
    t.equal(exitCode, '143\n', `${each} ends by SIGTERM, and is not killed`);
  }
}

export async function runInstalledOrderers(t: Test, docker: Sandbox): Promise<void> {
  const shell = await openShell(docker, 'installed');
  await shell.paste(`export VERBATIM_HOME=~/ledger; verbatim network init --hosts ${hosts}
    mkdir /var/lib/verbatim /etc/verbatim
    cp -r ~/ledger/{genesis.block,clients.json,orderers.token,orderer?} /var/lib/verbatim`);
  const script = takeBlock('containers', 'The image', 1);
  for (const id of [1, 2, 3, 4]) await shell.run(script.replaceAll('orderer2', `orderer${id}`));
  const submitted = await shell.run(`until verbatim status >&2; do sleep 1; done
    echo hello | verbatim submit`);
  t.match(submitted, 'block 1, index 0');
  const inImage = `docker run --rm -i --network host --user 0 --volume ~/ledger:/home/verbatim/network ${image} verbatim`;
  await shell.run(`${inImage} get receipt ${submitted.split(' ')[0]} | ${inImage} verify receipt`);
  t.equal(await shell.run(stopAll), '0\n0\n0\n0\n');
}

/** The variables of Fabric's test-network, with the default paths of the image. */
const fabricVariables = `FABRIC_LOGGING_SPEC=INFO
ORDERER_GENERAL_LISTENADDRESS=127.0.0.$i
ORDERER_GENERAL_LOCALMSPID=OrdererMSP
ORDERER_GENERAL_BOOTSTRAPMETHOD=none
ORDERER_GENERAL_TLS_ENABLED=true
ORDERER_GENERAL_CLUSTER_CLIENTCERTIFICATE=tls/server.crt
ORDERER_GENERAL_CLUSTER_CLIENTPRIVATEKEY=tls/server.key
ORDERER_GENERAL_CLUSTER_ROOTCAS=[tls/ca.crt]
ORDERER_ADMIN_LISTENADDRESS=127.0.0.$i:7150
ORDERER_ADMIN_TLS_ENABLED=true
ORDERER_ADMIN_TLS_CERTIFICATE=tls/server.crt
ORDERER_ADMIN_TLS_PRIVATEKEY=tls/server.key
ORDERER_ADMIN_TLS_CLIENTROOTCAS=[tls/ca.crt]
ORDERER_OPERATIONS_LISTENADDRESS=127.0.0.$i:9443
ORDERER_METRICS_PROVIDER=prometheus
ORDERER_VERBATIM_LISTENADDRESS=127.0.0.$i:8001
ORDERER_VERBATIM_ACCESS=anyone`;

/** Orderer 1 has its key in SoftHSM, whose files only their group may use. */
export async function runFabricOrderers(t: Test, docker: Sandbox): Promise<void> {
  const shell = await openShell(docker, 'fabric');
  await shell.paste(`cd; export VERBATIM_HOME=~/network; verbatim fabric network init --hosts ${hosts}
    for i in 1 2 3 4; do
      mkdir $i; cp -r network/organizations/ordererOrganizations/*/orderers/orderer$i.*/{msp,tls} $i
      echo "${fabricVariables}" > $i/orderer.env
    done
    # The keys belong to the user who has made them, and the container runs as root.
    chown -R 1000:1000 {1,2,3,4}`);
  const ski = skiOf(await shell.run('cat 1/msp/keystore/priv_sk'));
  await shell.run(`cd 1; install -d -m 2770 -g softhsm /var/lib/softhsm{,/tokens}
    softhsm2-util --init-token --free --label ForFabric --so-pin 1234 --pin 98765432
    softhsm2-util --import msp/keystore/priv_sk --token ForFabric --label key --id ${ski} --pin 98765432
    rm -r msp/keystore
    printf 'ORDERER_GENERAL_BCCSP_%s\\n' DEFAULT=PKCS11 PKCS11_{LIBRARY=/usr/lib/softhsm/libsofthsm2.so,LABEL=ForFabric,PIN=98765432} >> orderer.env
    ${takeBlock('containers', 'The image', 2)}`);
  await shell.run(`for i in 2 3 4; do
      docker run --detach --name orderer$i --network host --env-file $i/orderer.env \\
        --volume ~/$i/msp:/etc/hyperledger/fabric/msp:ro --volume ~/$i/tls:/etc/hyperledger/fabric/tls:ro ${fabricImage} orderer
    done
    for name in $(docker ps --quiet); do until docker logs $name 2>&1 | grep 'Beginning to serve requests'; do sleep 1; done; done
    verbatim fabric network`);

  const writer = 'organizations/peerOrganizations/org1.example.com/users/User1@org1.example.com';
  const submitted = await shell.run(`export VERBATIM_API=127.0.0.1:8001/channels/mychannel
    echo hello | verbatim submit --msp Org1MSP --msp-folder $VERBATIM_HOME/${writer}/msp`);
  t.match(submitted, 'block 1, index 0', 'the orderer with the HSM signs its batch');
  const update = await shell.attempt('verbatim fabric orderer fast-path false');
  t.match(update, { code: 0 }, 'a config is ordered through Broadcast, and read through Deliver');
  t.match(await shell.run('curl -sf 127.0.0.2:9443/metrics'), /^verbatim_.*channel="mychannel"/m);
  await shell.run('docker exec orderer2 verbatim server backup - > chain.backup');
  const volume = `docker inspect --format '{{range .Mounts}}{{if eq .Destination "/var/hyperledger"}}{{.Source}}{{end}}{{end}}' orderer2`;
  t.match(await shell.run(`ls $(${volume})/production/orderer`), 'mychannel');
  t.equal(await shell.run(stopAll), '0\n0\n0\n0\n');
}

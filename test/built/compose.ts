/** Follows the manual for Compose. */
import type { Test } from 'tap';
import { dashboardQueries } from '../networks/monitoring-queries.ts';
import { readProjectFile } from '../support/programs.ts';
import { root } from '../support/sources.ts';
import { openShell } from './docker.ts';
import { type Sandbox, type Shell, takeBlock } from './sandbox.ts';

const block = (heading: string, position = 1) => takeBlock('containers', heading, position);

/** The commands in a row of the manual's table. */
const commandsTo = (task: string): string =>
  new RegExp(`^\\| ${task} \\|.*`, 'm')
    .exec(readProjectFile('docs/containers.md'))![0]
    .match(/(?<=`)docker [^`]+/g)!
    .join('\n');

const verbatim = 'docker compose run --rm -T verbatim';
const submit = `echo hello | ${verbatim} submit`;
const untilReady = (ids: readonly number[]): string =>
  ids.map((id) => `until curl -sf localhost:800${id}/readyz; do sleep 1; done`).join('\n');
const inVolume = (name: string): string => `/var/lib/docker/volumes/${name}/_data`;

/** The loops wait for Prometheus to scrape. */
const untilFound = (expression: string, count = 1): string =>
  `until [ $(curl -s localhost:9090/api/v1/query --data-urlencode query='${expression}' | grep -o '"metric"' | wc -l) -ge ${count} ]; do sleep 1; done`;

async function startNetwork(t: Test, shell: Shell): Promise<void> {
  const output = await shell.paste(block('Compose'));
  t.match(output, 'block 1, index 0');
  const token = output.trim().split('\n').at(-1);
  const statusOf = (options: string) =>
    shell.run(`curl -s -o /dev/null -w '%{http_code}' ${options} localhost:8001/v1/chain`);
  t.equal(await statusOf(''), '401');
  t.equal(await statusOf(`--oauth2-bearer ${token}`), '200');
  t.match(await shell.run(`curl -sfL -H 'accept: text/html' localhost:8001`), '<script');
  const keys = await shell.run(`cd ${inVolume('verbatim_admin')}
    grep -rl 'PRIVATE KEY' . ${inVolume('verbatim_shared')} | sort`);
  t.equal(keys, './network/admin/key.pem\n./network/client/key.pem\n');
}

async function operate(t: Test, shell: Shell): Promise<void> {
  const token = (await shell.run(commandsTo('add a client'))).split('\n')[0];
  await shell.run(
    `until curl -sf -d hello -H 'content-type: text/plain' --oauth2-bearer ${token} localhost:8002/v1/transactions; do sleep 1; done`,
  );
  const startOf = "docker inspect --format '{{.State.StartedAt}}' verbatim-orderer1-1";
  const started = await shell.run(startOf);
  const nextVersion = `echo 'LABEL version=next' >> '${root}/Dockerfile'`;
  const output = await shell.run(`exec 2>&1; ${nextVersion}\n${commandsTo('upgrade')}`);
  t.notMatch(output, 'Compiling', 'the backups, with their keys, are no input of the build');
  t.not(await shell.run(startOf), started, 'an upgrade replaces the container');
}

async function restoreAndReplace(t: Test, shell: Shell): Promise<void> {
  await shell.paste(block('Back up and restore', 1));
  const restore = 'docker compose exec -T orderer2 verbatim server restore - < orderer2.backup';
  t.not((await shell.attempt(restore)).code, 0, 'a running orderer is not restored');
  await shell.paste(block('Back up and restore', 2));
  await shell.run(untilReady([2]));
  await shell.paste(block('Back up and restore', 3));
  await shell.run(untilReady([2]));
  t.match(await shell.run(submit), 'index 0');
  const wrongCard = `${verbatim} network replace 2 --card orderer1.card`;
  t.match(await shell.attempt(wrongCard), { code: 2, stderr: 'orderer1' });
}

async function addGateway(t: Test, shell: Shell): Promise<void> {
  const gateways = 'curl -s localhost:9090/api/v1/targets';
  t.notMatch(await shell.run(gateways), 'gateway:9181', 'no target without its profile');
  await shell.paste(`cd '${root}'\n${takeBlock('coordination-deployment', 'Compose')}`);
  await shell.run(untilFound('verbatim_gateway_serving == 1'));
  const key = `${inVolume('verbatim_gateway')}/client/key.pem`;
  const ownersKey = `${inVolume('verbatim_admin')}/network/client/key.pem`;
  const compare = `cmp ${key} ${ownersKey}`;
  t.match(await shell.attempt(compare), { code: 1 }, 'the gateway has a key of its own');
  await shell.run(`cp ${ownersKey} ${key}; docker compose run --rm --no-deps init-gateway`);
  t.match(await shell.attempt(compare), { code: 1 }, 'also in a volume of version 0.4');
}

async function deleteNetwork(t: Test, shell: Shell): Promise<void> {
  await shell.run('docker compose down --volumes');
  const failed = await shell.attempt('docker compose up --detach');
  t.not(failed.code, 0, 'what the profile has kept does not give a network without a chain');
  const advice = /`(docker compose --profile .*)`/.exec(
    await shell.run('docker compose logs init'),
  );
  t.equal(advice?.[1], `${commandsTo('stop')} --volumes`);
  await shell.run(`${advice![1]}; rm .env`);
  t.notMatch(await shell.run('docker volume ls'), 'verbatim_');
}

export async function runFourOrderers(t: Test, docker: Sandbox): Promise<void> {
  const shell = await openShell(docker, 'four');
  await startNetwork(t, shell);
  await restoreAndReplace(t, shell);
  await operate(t, shell);
  await shell.run('echo VERBATIM_FAULT_MODEL=hybrid > .env');
  await shell.paste(block('Other sizes and fault models', 2));
  await shell.run(untilFound('verbatim_counter_reachable == 1', 4));
  await addGateway(t, shell);
  await deleteNetwork(t, shell);
}

export async function runThreeWithCounters(t: Test, docker: Sandbox): Promise<void> {
  const shell = await openShell(docker, 'three');
  await shell.paste('cd deploy/compose');
  await shell.paste(block('Other sizes and fault models', 1));
  t.match(await shell.run(submit), 'block 1, index 0');

  const healthCheckOf = (container: string) =>
    `docker inspect --format '{{join (slice .Config.Healthcheck.Test 1) " "}}' ${container}`;
  const probe = (container: string) =>
    shell.attempt(`docker exec verbatim-orderer1-1 $(${healthCheckOf(container)})`);
  await shell.run(`docker compose stop counter2 orderer2 orderer3
    while curl -sf localhost:8001/readyz; do sleep 1; done`);
  const exitCodes =
    "docker inspect --format '{{.State.ExitCode}}' verbatim-{counter2,orderer2,orderer3}-1";
  t.equal(await shell.run(exitCodes), '0\n0\n0\n');
  t.match(await probe('verbatim-orderer1-1'), { code: 1, stderr: 'is not ready' });
  t.match(await probe('verbatim:0.7.0'), { code: 0 }, "the image's check needs no quorum");

  await shell.run(`docker compose rm --force {seed-counter,counter}2 {card,seed,orderer}{2,3}
    docker volume rm verbatim_{counter2,orderer2,orderer3}
    docker compose up --detach
    for port in 8002 8003; do until curl -sf localhost:$port/livez; do sleep 1; done; done
    ${verbatim} network restart --replace 2 3 --cards orderer{2,3}.card
    ${untilReady([1, 2, 3])}`);
  t.match(await shell.run(submit), 'index 0', 'after the loss of three volumes');

  // These have no values without TLS, without a limit of the disk, or without faulty orderers.
  const queries = dashboardQueries().filter(
    (query) => !/certificate_expiry|disk_limit|suspicions|offences/.test(query),
  );
  await shell.run(queries.map((query) => untilFound(query)).join('\n'));
  const targets = await shell.run('curl -s localhost:9090/api/v1/query?query=up');
  t.equal(targets.match(/"metric"/g)?.length, 3, 'only members are targets');
  t.match(await shell.run('curl -s localhost:9090/api/v1/rules'), 'VerbatimNoQuorum');

  await shell.run(`rm -r ${inVolume('verbatim_admin')}/*`);
  const init = await shell.attempt('docker compose run --rm --no-deps init');
  t.match(init, { code: 3, stderr: 'a network exists' }, 'no second network');
  await shell.run('docker compose down --volumes; rm .env');
}

export async function openNetworkOfVersion04(t: Test, docker: Sandbox): Promise<void> {
  const shell = await openShell(docker, 'earlier');
  await shell.paste('cd deploy/compose');
  await shell.run(`echo VERBATIM_FAULT_MODEL=hybrid > .env
    docker compose run --rm -T --entrypoint sh verbatim -ec '
      verbatim network init --fault-model hybrid --hosts orderer1 orderer2 orderer3 orderer4
      verbatim counter show --home network/counter1 > network/counter1/entry
      mkdir -m 770 records; chmod g+x network; chmod -R g+rX network/counter1'
    for job in seed-counter1 card1 init seed1; do docker compose run --rm --no-deps $job; done`);
  for (const kind of ['orderer', 'counter']) {
    const key = `${inVolume(`verbatim_${kind}1`)}/${kind}/key.pem`;
    const earlierKey = `${inVolume('verbatim_admin')}/network/${kind}1/key.pem`;
    t.match(await shell.attempt(`cmp ${key} ${earlierKey}`), { code: 0 }, kind);
  }
  const settings = await shell.run(`cat ${inVolume('verbatim_shared')}/orderer.json`);
  const { api, transport } = JSON.parse(settings);
  for (const addresses of [api.endpoints, transport.addresses])
    t.strictSame(Object.keys(addresses), ['1', '2', '3', '4']);
  t.match(await shell.attempt('VERBATIM_ORDERERS=5 docker compose run --rm --no-deps init'), {
    code: 3,
    stderr: 'Set VERBATIM_ORDERERS=4',
  });
  await shell.run('docker compose down --volumes; rm .env');
}

/** Alpha follows the manual. The other members differ in the name of their project, and publish no ports. */
export async function foundConsortium(t: Test, docker: Sandbox): Promise<void> {
  const shell = await openShell(docker, 'members');
  const [selectFile, up, makeCard, join] = block('One member').trim().split('\n');
  await shell.paste(`cd deploy/compose; ${selectFile}`);
  await shell.run(`docker network create members
    for name in a b c d; do verbatim keygen $name.pem > $name.pub; done; cp a.pub member.pub
    echo 'services: {orderer: {ports: !reset []}}' > unpublished.yaml`);
  const as = (name: string, script: string) =>
    shell.run(
      name === 'a'
        ? script
        : `export COMPOSE_PROJECT_NAME=${name} COMPOSE_FILE=member.yaml:unpublished.yaml
          ${script.replaceAll('alpha', name).replace(/a\.example|member\.pub/g, (word) => word.replace(/^\w+/, name))}`,
    );
  const asAll = (script: string) => Promise.all([...'abcd'].map((name) => as(name, script)));
  const connect = 'docker network connect --alias a.example members $(docker compose ps --quiet)';
  await asAll(`${up}\n${connect}\n${makeCard}`);
  await shell.run(`verbatim consortium propose network {alpha,b,c,d}.card > p
    for name in a b c d; do verbatim consortium approve p --yes --key $name.pem; done`);
  await asAll(join!);
  await asAll('docker compose up --wait');

  const inContainer = 'docker compose exec -T orderer verbatim';
  await as('d', `${inContainer} server backup - > d.backup`);
  await shell.run(`${inContainer} consortium propose channel trade > p`);
  for (const name of 'abc')
    await as(
      name,
      `cat ${name}.pem | docker compose exec -T orderer sh -c 'umask 077; cat > /tmp/key.pem'
      docker compose exec -T orderer sh -c 'cd /tmp; cat > p; verbatim consortium approve p --yes --key key.pem >&2; cat p' < p > approved
      mv approved p`,
    );
  await shell.run(`${inContainer} consortium apply /dev/stdin < p`);
  const submitToTrade = `until ${inContainer} status --channel trade; do sleep 1; done
    echo hello | ${inContainer} submit --channel trade`;
  t.match(await as('d', submitToTrade), 'block 1,');

  const restored = await as(
    'd',
    `docker compose down --volumes; ${up}; ${connect}
    ${inContainer} server restore - < d.backup; ${inContainer} consortium join
    ${submitToTrade}`,
  );
  t.match(restored, 'block 3,', 'it votes in a new epoch of a channel that its backup lacks');
  await asAll('docker compose down --volumes');
}

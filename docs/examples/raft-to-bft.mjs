/**
 * Changes the config of a Raft channel to the consensus type BFT, as docs/fabric.md describes. It reads
 * and writes the JSON of `configtxlator`. Each argument is the MSP id and the certificate of one
 * consenter, in the order of the config:
 *
 *     node raft-to-bft.mjs OrdererMSP=orderer{1,2,3,4}/msp/signcerts/cert.pem < old.json > new.json
 */
import { readFileSync } from 'node:fs';

/** Fabric requires these options of SmartBFT in a channel of this type. */
const bftOptions = {
  request_batch_max_count: 500,
  request_batch_max_bytes: 10485760,
  request_batch_max_interval: '50ms',
  incoming_message_buffer_size: 200,
  request_pool_size: 100000,
  request_max_bytes: 10485760,
  request_forward_timeout: '2s',
  request_complain_timeout: '20s',
  request_auto_remove_timeout: '3m',
  view_change_resend_interval: '5s',
  view_change_timeout: '20s',
  collect_timeout: '1s',
  leader_heartbeat_timeout: '1m',
  leader_heartbeat_count: 10,
  sync_on_start: true,
};

function fail(message) {
  console.error(message);
  process.exit(2);
}

function readIdentity(argument) {
  const [, mspId, file] = /^([^=]+)=(.+)$/.exec(argument) ?? fail(`${argument} is not MSPID=FILE.`);
  return { msp_id: mspId, identity: readFileSync(file).toString('base64') };
}

/** The policy that a quorum of the consenters has signed. */
function quorumPolicy(consenters) {
  const f = Math.floor((consenters.length - 1) / 3);
  const quorum = Math.ceil((consenters.length + f + 1) / 2);
  const identities = consenters.map(({ msp_id, identity }) => ({
    principal_classification: 'IDENTITY',
    principal: { mspid: msp_id, id_bytes: identity },
  }));
  const rules = consenters.map((_, index) => ({ signed_by: index }));
  return { type: 1, value: { identities, rule: { n_out_of: { n: quorum, rules } } } };
}

const identities = process.argv.slice(2).map(readIdentity);
const config = JSON.parse(readFileSync(0, 'utf8'));
const { values, policies } = config.channel_group.groups.Orderer;
const consensus = values.ConsensusType.value;
if (consensus.type !== 'etcdraft')
  fail(`The channel has the type ${consensus.type}, not etcdraft.`);
const raftConsenters = consensus.metadata.consenters;
if (identities.length !== raftConsenters.length) {
  const hosts = raftConsenters.map(({ host, port }) => `${host}:${port}`).join(', ');
  fail(`Name one MSPID=FILE for each consenter, in this order: ${hosts}.`);
}

const consenters = raftConsenters.map((consenter, index) => ({
  ...consenter,
  id: index + 1,
  ...identities[index],
}));
consensus.type = 'BFT';
consensus.metadata = bftOptions;
values.Orderers = { mod_policy: 'Admins', value: { consenter_mapping: consenters }, version: 0 };
policies.BlockValidation.policy = quorumPolicy(consenters);
console.log(JSON.stringify(config));

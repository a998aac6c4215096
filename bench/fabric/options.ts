/** The option of `verbatim bench` for orderers of Hyperledger Fabric. */
import { Option } from 'commander';

/** Options of `verbatim bench` that have no effect with --fabric. */
const otherOptions = [
  'perRequest',
  'connections',
  'rate',
  'writers',
  'durability',
  'provider',
  'oneInFlight',
  'killPrimary',
  'stopPrimary',
  'overload',
  'idle',
  'orderers',
  'compareEtcd',
  'compareZookeeper',
  'profile',
];

export const fabricOption: Option = new Option(
  '--fabric',
  'measure the executable `orderer` with signed transactions of Hyperledger Fabric: many on a stream, a stream for each, one at a time; and idle channels',
).conflicts(otherOptions);

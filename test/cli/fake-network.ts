/** Runs `verbatim network start` with fake orderers. Arguments: the home and the base port. */
import { join } from 'node:path';
import { runNetwork } from '../../cli/network/foreground.ts';

const [, , home = '', basePort] = process.argv;
const options = {
  channel: 'main',
  writers: 'listed',
  orderers: 4,
  durability: 'sync',
  basePort: Number(basePort),
} as const;
await runNetwork(home, options, join(import.meta.dirname, 'fake-orderer.js')).catch((error) => {
  console.error(error.message);
  process.exitCode = error.exitCode;
});
process.exit();

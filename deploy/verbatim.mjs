#!/usr/bin/env node
/** The command `verbatim`: runs `deploy/cli.ts`, compiled to `out/`. */
import { runProgram } from './first-use.mjs';

const words = process.argv.slice(['consortium', 'server'].includes(process.argv[2]) ? 3 : 2);
const [command = '', subcommand = '', action = 'up'] = words;
const startsOrderers =
  ['start', 'bench', 'host', 'join', 'move', 'rekey'].includes(command) ||
  (command === 'network' && ['start', 'up'].includes(subcommand)) ||
  (command === 'fabric' && subcommand === 'network' && /^(up$|-)/.test(action));

runProgram('deploy/cli.js', {
  usesAddons: startsOrderers || command === 'network',
  needsAddons: startsOrderers,
});

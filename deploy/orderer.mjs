#!/usr/bin/env node
/** The command `orderer`: runs `fabric/main.ts`, compiled to `out/`. */
import { runProgram } from './first-use.mjs';

const startsOrderer = [undefined, 'start'].includes(process.argv[2]);
runProgram('fabric/main.js', { usesAddons: startsOrderer, needsAddons: startsOrderer });

/** A process that makes one call, and ends: the reference for a command. Its input is the place and the call, as JSON. */
import { readFileSync } from 'node:fs';
import { type Call, makeCall, type Place } from './calls.ts';
import { openCalls } from './open.ts';

const [place, call]: [Place, Call] = JSON.parse(readFileSync(0, 'utf8'));
await makeCall(await openCalls(place), call);
process.exit();

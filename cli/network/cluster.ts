/** The program of an orderer, for the test of the units. `orderers.ts` takes the place of this file. */
import { join } from 'node:path';

export const ordererProgram = join(import.meta.dirname, '../../orderer/main.js');

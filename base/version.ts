/** The version of this program, from `package.json`. */
import { createRequire } from 'node:module';
import { dirname } from 'node:path';

const require = createRequire(import.meta.url);
const packageFile = require.resolve('@verbatim-bft/verbatim/package.json');

export const packageFolder = dirname(packageFile);
export const version: string = require(packageFile).version;

/** The functions of `deploy/bundles.mjs`, for tests that change a copy of the compiled code. */
import { join } from 'node:path';
import { root } from './sources.ts';

type Bundles = {
  leaveBundles(out: string): void;
  makeBundle(out: string, name: 'orderers'): Promise<string | undefined>;
  useBundle(out: string, name: 'orderers'): void;
};

export const { leaveBundles, makeBundle, useBundle }: Bundles = await import(
  join(root, 'deploy/bundles.mjs')
);

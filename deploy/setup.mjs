#!/usr/bin/env node
/**
 * Installs packages and compiles the addons, TypeScript and the dashboard. `npm start` and
 * `npm test` run it first; it is plain JavaScript, because nothing is compiled yet. A step is
 * skipped if its inputs and results have not changed since it last succeeded.
 *
 *     node deploy/setup.mjs [packages] [runner] [native] [pkcs11] [javascript] [packaged] [--project NAME]...
 *
 * Default: all steps but the last, which compiles the addons for `npm pack`. With `--project`, the step
 * `javascript` builds only those files of `projects/`, such as `core` or `tests/core`, and what they refer to.
 */
import { runChecked } from './requirements.mjs';

runChecked(1, async () => (await import('./build-steps.mjs')).runSteps());

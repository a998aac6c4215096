/**
 * Node's options for tests and simulations. They compile early and cheaply, and collect garbage seldom and in one thread:
 * most tests end before V8 would optimise their code, and all cores are busy with other tests.
 */
export const testNodeOptions: readonly string[] = [
  '--enable-source-maps',
  '--always-sparkplug',
  '--max-semi-space-size=64',
  '--single-threaded-gc',
];

/** Loads the code that decodes and verifies blocks. It is two thirds of all, and few pages need it. */
export async function loadLedger() {
  try {
    return (await import('./ledger/ledger.ts')).ledger;
  } catch {
    // A browser does not repeat a failed import.
    throw new Error('A script of this page could not be loaded. Reload the page.');
  }
}

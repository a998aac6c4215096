/** The log of a gateway. It contains no passwords and no data of nodes. */
export type Log = (
  entry: { readonly level: 'error' | 'warn' | 'info'; readonly message: string } & Readonly<
    Record<string, unknown>
  >,
) => void;

export const describeError = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

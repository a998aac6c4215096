/** The log of a gateway. It contains no passwords and no data of nodes. */
import { messageOf } from '../../base/attempt.ts';

export type Log = (
  entry: { readonly level: 'error' | 'warn' | 'info'; readonly message: string } & Readonly<
    Record<string, unknown>
  >,
) => void;

/** For text of an orderer or a client that may reach a terminal. JSON stays valid. */
export const escapeControls = (text: string): string =>
  text.replace(/\p{Cc}/gu, (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, '0')}`);

/** The message of an error that may quote an orderer. */
export const describeError = (error: unknown): string =>
  escapeControls(messageOf(error).slice(0, 400));

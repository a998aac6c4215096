/** The part of `fetch` that the client uses. Browsers have it, and `node-fetch.ts` gives it to Node. */

export type FetchInit = {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly signal?: AbortSignal;
  readonly redirect?: 'manual';
};

/** `value` is undefined at the end. */
export type ReplyBody = {
  getReader(): {
    read(): Promise<{ readonly value?: Uint8Array | undefined }>;
    cancel(): Promise<void>;
  };
  cancel(): Promise<void>;
};

/** Every `Response` is one. */
export type Reply = {
  readonly ok: boolean;
  readonly status: number;
  readonly headers: { get(name: string): string | null };
  readonly body: ReplyBody | null;
};

/** Without a response, it rejects with the reason of its signal, or with a TypeError that has a `cause`. */
export type Fetch = (url: string, init: FetchInit) => Promise<Reply>;

/** Returns `send` with the header `Authorization`, if there is a token. */
export function withToken(token: string | undefined, send: Fetch): Fetch {
  if (token === undefined) return send;
  const authorization = `Bearer ${token}`;
  return (url, init) => send(url, { ...init, headers: { ...init.headers, authorization } });
}

/** Parses server-sent events from a response body (WHATWG HTML §9.2). */

export type ServerEvent = { readonly event: string; readonly data: string };

/** Maximum characters in one event, so that a faulty sender cannot exhaust the memory. */
const eventLengthMax = 64 << 20;

/**
 * Yields each complete event; a comment becomes an event `comment` without data. `waitFor` may limit
 * the time for each chunk. Throws when the connection fails.
 */
export async function* readEvents(
  body: ReadableStream<Uint8Array>,
  waitFor: <T>(chunk: Promise<T>) => Promise<T>,
): AsyncGenerator<ServerEvent, void, void> {
  const decoder = new TextDecoder();
  const reader = body.getReader();
  let text = '';
  let lastCharacter = '';
  try {
    for (;;) {
      const { done, value } = await waitFor(reader.read());
      if (done) return;
      const chunk = decoder.decode(value, { stream: true });
      text += chunk;
      if (text.length > eventLengthMax)
        throw new Error(`an event is longer than ${eventLengthMax} characters`);
      // A search in `text` would copy all of it for each chunk.
      const tail = lastCharacter + chunk;
      lastCharacter = tail.slice(-1);
      if (!tail.includes('\n\n')) continue;
      const eventTexts = text.split('\n\n');
      text = eventTexts.pop() ?? '';
      for (const eventText of eventTexts) {
        const event = parseEvent(eventText);
        if (event !== undefined) yield event;
      }
    }
  } finally {
    await reader.cancel().catch(() => {});
  }
}

/** Undefined for a block of fields without data, such as `retry`. */
function parseEvent(eventText: string): ServerEvent | undefined {
  if (eventText.startsWith(':')) return { event: 'comment', data: '' };
  const fields = new Map<string, string>();
  for (const line of eventText.split('\n')) {
    const colon = line.indexOf(': ');
    if (colon > 0) fields.set(line.slice(0, colon), line.slice(colon + 2));
  }
  const data = fields.get('data');
  return data === undefined ? undefined : { event: fields.get('event') ?? 'message', data };
}

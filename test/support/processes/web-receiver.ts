import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import * as z from 'zod';

const hex = (digits: number) => z.string().regex(new RegExp(`^(?!0+$)[0-9a-f]{${digits}}$`));
const nanos = z.string().transform((digits) => Number(BigInt(digits) / 1_000_000n));
const value = z.union([
  z.strictObject({ stringValue: z.string() }).transform(({ stringValue }) => stringValue),
  z.strictObject({ intValue: z.coerce.number().int() }).transform(({ intValue }) => intValue),
  z.strictObject({ doubleValue: z.number() }).transform(({ doubleValue }) => doubleValue),
]);
const attributes = z
  .array(z.strictObject({ key: z.string(), value }))
  .refine((all) => new Set(all.map(({ key }) => key)).size === all.length, 'has a key twice')
  .transform((all) => Object.fromEntries(all.map((each) => [each.key, each.value])));
const span = z.object({
  traceId: hex(32),
  spanId: hex(16),
  traceState: z.string().optional(),
  parentSpanId: hex(16).optional(),
  name: z.string(),
  kind: z.int(),
  startTimeUnixNano: nanos,
  endTimeUnixNano: nanos,
  attributes,
  status: z.object({ code: z.int().default(0), message: z.string().optional() }).optional(),
  links: z.array(z.object({ traceId: hex(32), spanId: hex(16) })).optional(),
});
/** The JSON of OTLP. The tests also read with it what the SDK of OpenTelemetry sends, so that it is no private dialect. */
const exported = z.object({
  resourceSpans: z.array(z.object({ resource: z.object({ attributes }), scopeSpans: z.array(z.object({ spans: z.array(span) })) })),
});

export type ReceivedSpan = z.infer<typeof span> & { readonly resource: z.infer<typeof attributes> };

export const spansIn = (body: string): ReceivedSpan[] =>
  exported
    .parse(JSON.parse(body))
    .resourceSpans.flatMap(({ resource, scopeSpans }) =>
      scopeSpans.flatMap(({ spans }) => spans.map((each) => ({ ...each, resource: resource.attributes }))),
    );

export interface Posted {
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** An HTTP server on loopback that keeps the requests which it accepts. */
export class WebReceiver {
  readonly accepted: Posted[] = [];
  /** Requests that it has read, also those that it refused or left without a response. */
  seen = 0;
  answer: (posted: Posted) => { readonly status: number; readonly body?: string; readonly headers?: Record<string, string> } | 'hang' =
    () => ({ status: 200 });
  readonly #server: Server = createServer((request, response) => {
    const respond = (body: string): void => {
      const posted = { path: request.url ?? '', headers: request.headers, body };
      const answer = this.answer(posted);
      this.seen++;
      if (answer === 'hang') return;
      if (answer.status === 200) this.accepted.push(posted);
      response.writeHead(answer.status, { 'content-type': 'application/json', ...answer.headers }).end(answer.body ?? '{}');
    };
    // A node may be killed while it sends.
    text(request).then(respond, () => {});
  });

  async start(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  get spans(): readonly ReceivedSpan[] {
    return this.accepted.flatMap(({ path, body }) => (path === '/v1/traces' ? spansIn(body) : []));
  }

  async stop(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}

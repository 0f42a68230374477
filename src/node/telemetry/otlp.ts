import type { Receiver } from './batch-exporter.ts';
import { GrpcChannel } from './grpc-channel.ts';
import { HttpChannel } from './http-channel.ts';
import { otlpJson } from './otlp-json.ts';
import { otlpProtobuf } from './otlp-protobuf.ts';
import type { SpanSource } from './spans.ts';

const exportMethod = '/opentelemetry.proto.collector.trace.v1.TraceService/Export';

const protocols = {
  'http/json': { encoding: otlpJson, connect: (url: string) => new HttpChannel(url, otlpJson.contentType) },
  'http/protobuf': { encoding: otlpProtobuf, connect: (url: string) => new HttpChannel(url, otlpProtobuf.contentType) },
  grpc: { encoding: otlpProtobuf, connect: (url: string) => new GrpcChannel(new URL(exportMethod, url)) },
};

export interface OtlpSettings {
  readonly protocol: keyof typeof protocols;
  /** The whole URL. Over HTTP, that includes its path. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  /** Attributes of the resource, such as `service.name`. */
  readonly resource: Readonly<Record<string, string>>;
  /** Time limit for a batch, with its retries. */
  readonly timeoutMs: number;
}

/** An OTLP collector as the receiver of an exporter. */
export function collectorOf({ protocol, url, headers, resource, timeoutMs }: OtlpSettings): Receiver<SpanSource> {
  const { encoding, connect } = protocols[protocol];
  return {
    name: 'the collector of traces',
    connect: () => connect(url),
    // Five seconds of full load at the default shares, and a few MB.
    maxQueued: 16_384,
    batchSize: 512,
    gatherMs: 500,
    requestMs: timeoutMs,
    giveUpMs: timeoutMs,
    isTemporary: (status) => [429, 502, 503, 504].includes(status),
    requestFor(sources) {
      const spans = sources.flatMap((source) => source());
      return { headers, body: encoding.requestOf(resource, spans) };
    },
    rejectedIn(response) {
      try {
        const count = encoding.rejectedIn(response);
        return Number.isSafeInteger(count) && count > 0 ? count : 0;
      } catch {
        // The status has said that the batch is accepted.
        return 0;
      }
    },
  };
}

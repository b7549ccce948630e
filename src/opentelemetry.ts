/**
 * OpenTelemetry spans for a program's requests, and for those that its node serves.
 *
 * This is the only module that loads `@opentelemetry/api`.
 */
import {
  type Attributes,
  type Context,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  type Tracer as SpanTracer,
  type TracerProvider,
  trace,
} from "@opentelemetry/api";
import type { CremaError } from "./foundation/base/errors.ts";
import type { NodeId, ShardId } from "./foundation/base/ids.ts";
import type { CremaCache } from "./library/api/crema-cache.ts";
import type { RequestSpan, ServedSpan, Tracer } from "./requests/contracts/tracing.ts";

/** Options of {@link traceCalls}. */
export interface TracingOptions {
  /** Default: the globally registered provider. */
  readonly tracerProvider?: TracerProvider;
}

/** Records each request of `cache` as a child of the active span. Returns a function that stops tracing. */
export function traceCalls(cache: CremaCache, { tracerProvider }: TracingOptions = {}): () => void {
  const provider = tracerProvider ?? trace.getTracerProvider();
  cache.traceWith(new CallTracer(provider.getTracer("crema-node")));
  return () => cache.traceWith(null);
}

class CallTracer implements Tracer {
  readonly #spans: SpanTracer;

  constructor(spans: SpanTracer) {
    this.#spans = spans;
  }

  asked(what: string, shard: ShardId): RequestSpan {
    const span = this.#spans.startSpan(`crema ${what}`, {
      kind: SpanKind.CLIENT,
      attributes: attributesOf(what, shard),
    });
    return new AskedSpan(span);
  }

  served(what: string, shard: ShardId, from: string): ServedSpan {
    const span = this.#spans.startSpan(
      `crema serve ${what}`,
      { kind: SpanKind.SERVER, attributes: attributesOf(what, shard) },
      contextOf(from),
    );
    return {
      ended(failure) {
        if (failure !== null) span.setStatus({ code: SpanStatusCode.ERROR, message: failure });
        span.end();
      },
    };
  }
}

class AskedSpan implements RequestSpan {
  readonly context: string;
  readonly #span: Span;
  #attempts = 0;
  #hops = 0;

  constructor(span: Span) {
    this.#span = span;
    this.context = traceParent(span);
  }

  sent(node: NodeId, isRemote: boolean): void {
    this.#attempts++;
    if (isRemote) this.#hops++;
    this.#span.setAttribute("crema.leader", node);
  }

  ended(error: CremaError | null): void {
    this.#span.setAttributes({ "crema.hops": this.#hops, "crema.retries": Math.max(0, this.#attempts - 1) });
    if (error !== null) {
      this.#span.setAttribute("error.type", error.code);
      this.#span.setStatus({ code: SpanStatusCode.ERROR, message: error.message });
    }
    this.#span.end();
  }
}

function attributesOf(what: string, shard: ShardId): Attributes {
  return { "db.system.name": "crema", "db.operation.name": what, "crema.shard": shard };
}

/** The version, the ids of trace and span, and whether it is recorded, as W3C Trace Context writes them. */
function traceParent(span: Span): string {
  const { traceId, spanId, traceFlags } = span.spanContext();
  return `00-${traceId}-${spanId}-${traceFlags.toString(16).padStart(2, "0")}`;
}

/** Whatever does not look like one begins a trace of its own. */
function contextOf(text: string): Context {
  const [, traceId, spanId, flags] = /^00-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})$/.exec(text) ?? [];
  if (traceId === undefined || spanId === undefined || flags === undefined) return ROOT_CONTEXT;
  const parent = { traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true };
  return trace.setSpanContext(ROOT_CONTEXT, parent);
}

import type { NotifierSetup } from '../../state/notifier.ts';
import type { Posting } from '../telemetry/channel.ts';
import { messageIdOf, signedPosting, type WebhookSender, withoutBrackets } from '../telemetry/notifications.ts';
import type { BatchSummary } from './summaries.ts';

/** The request that brings a summary to its receiver. Users' text is only ever in the body, as JSON. */
export function postingOf(
  { kind, url, secret }: NotifierSetup,
  summary: BatchSummary,
  sender: WebhookSender,
): Posting & { readonly url: string } {
  const { type, batch, occasion, ts, title, lines, data } = summary;
  const id = messageIdOf(sender, `summary ${batch} ${occasion}`);
  const text = [title, ...lines].join('\n');
  switch (kind) {
    case 'ntfy': {
      // The server takes JSON only at its root. A repeat with the same `sequence_id` replaces the first message.
      const root = new URL(url);
      const path = root.pathname.split('/').filter(Boolean);
      root.pathname = [...path.slice(0, -1), ''].join('/');
      return {
        url: root.href,
        headers: {},
        body: JSON.stringify({ topic: path.at(-1), title, message: lines.join('\n'), sequence_id: id }),
      };
    }
    case 'slack': {
      const escaped = text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
      return { url, headers: {}, body: JSON.stringify({ text: escaped, mrkdwn: false, unfurl_links: false, unfurl_media: false }) };
    }
    case 'webhook': {
      const key = secret === undefined ? undefined : Buffer.from(secret, 'base64');
      return { url, ...signedPosting({ type, id, ts, text: withoutBrackets(text), data }, key, sender) };
    }
  }
}

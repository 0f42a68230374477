// Routes that must not compile. The compiler is this file's judge: the build fails if an expected error is missing.

import * as z from 'zod';
import { jsonText, route, type Route } from '../../src/api/route.ts';
import { noQuery } from '../../src/contract/requests/general.ts';

const answer = z.object({ name: z.string(), items: z.array(z.object({ count: z.int(), note: z.string().optional() })) });
const facts = { method: 'GET', path: '/', needs: 'read', summary: '', query: noQuery, answers: { 200: answer } } as const;
const own = { ...facts, cell: 'own' } as const;
const right = { name: 'a', items: [{ count: 1 }] };

export const routes: readonly Route[] = [
  route({ ...own, handle: () => ({ body: right }) }),
  route({ ...own, handle: () => Promise.resolve({ body: jsonText(right) }) }),
  // @ts-expect-error The cell is missing.
  route({ ...facts, handle: () => ({ body: right }) }),
  // @ts-expect-error A field is missing.
  route({ ...own, handle: () => ({ body: { items: [] } }) }),
  // @ts-expect-error A field has another type.
  route({ ...own, handle: () => ({ body: { name: 'a', items: [{ count: '1' }] } }) }),
  // @ts-expect-error The schema lacks a field.
  route({ ...own, handle: () => ({ body: { ...right, more: 1 } }) }),
  // @ts-expect-error The schema lacks a field of an item.
  route({ ...own, handle: () => Promise.resolve({ body: { name: 'a', items: [{ count: 1, more: 1 }] } }) }),
  // @ts-expect-error The schema lacks a field of an encoded body.
  route({ ...own, handle: () => ({ body: jsonText({ ...right, more: 1 }) }) }),
  // @ts-expect-error The text may encode anything.
  route({ ...own, handle: () => ({ body: JSON.stringify(right) }) }),
  // @ts-expect-error The status is not declared.
  route({ ...own, handle: () => ({ status: 201, body: right }) }),
  // @ts-expect-error The body may be missing.
  route({ ...own, handle: () => ({ body: [right].at(1) }) }),
];

// Values that outlast a reload, files too. If the browser refuses to keep them, the page works as without.

const storeName = 'values';

const resultOf = <T>(request: IDBRequest<T>): Promise<T> =>
  new Promise((resolve, reject) => {
    request.addEventListener('success', () => resolve(request.result));
    request.addEventListener('error', () => reject(new Error('the browser keeps no values', { cause: request.error })));
  });

async function inStore<T>(mode: IDBTransactionMode, use: (store: IDBObjectStore) => IDBRequest<T>): Promise<T> {
  const opening = indexedDB.open('quorate');
  opening.addEventListener('upgradeneeded', () => opening.result.createObjectStore(storeName));
  const database = await resultOf(opening);
  return await resultOf(use(database.transaction(storeName, mode).objectStore(storeName))).finally(() => database.close());
}

export const keptValue = <T>(name: string): Promise<T | undefined> =>
  inStore<T>('readonly', (store) => store.get(name)).catch(() => undefined);

export const keepValue = (name: string, value: object | undefined): Promise<unknown> =>
  inStore('readwrite', (store) => store.put(value, name)).catch(() => undefined);

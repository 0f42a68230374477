#!/bin/sh
# Makes dist/bundle, the executable as a few files: loading its 1,700 modules one by one took most of a start.
# Commands are loaded lazily, so each gets a file of its own (--splitting). Packages with native code stay outside.
# Lines are short, because Node.js prints that of an uncaught error first, and a pipe would get nothing else.
set -e
rm -rf dist/bundle dist/metafiles
esbuild daemon/main.ts daemon/launch.ts daemon/bench/gossip-hosts.ts daemon/bench/idle-agents.ts \
  daemon/bench/queue-worker.ts daemon/node/faults/reviver.ts src/process/reaper.ts \
  src/process/deadline-keeper.ts \
  --bundle --splitting --format=esm --platform=node --target=node26 \
  --external:level --external:msgpackr \
  --minify-syntax --minify-whitespace --line-limit=200 \
  --banner:js="const require=process.getBuiltinModule('module').createRequire(import.meta.url);" \
  --sourcemap --sources-content=false \
  --entry-names=[name] --outdir=dist/bundle --metafile=dist/metafiles/commands.json --log-level=warning
# `quorate start` as one function, which daemon/launch.ts calls. Fastify's compilers and `inject` are never loaded.
esbuild daemon/start-main.ts \
  --bundle --format=cjs --platform=node --target=node26 --supported:dynamic-import=false \
  --external:level --external:msgpackr \
  --external:@fastify/ajv-compiler --external:@fastify/fast-json-stringify-compiler --external:light-my-request \
  --minify-syntax --minify-whitespace --line-limit=200 \
  --legal-comments=external \
  --define:import.meta.url=bundleUrl --define:import.meta.resolve=resolveImport \
  --banner:js='(function(require,bundleUrl,resolveImport){' --footer:js='})' \
  --sourcemap --sources-content=false \
  --outfile=dist/bundle/daemon.js --metafile=dist/metafiles/daemon.json --log-level=warning
# One character beyond ASCII makes V8 keep the whole script with two bytes for each. esbuild leaves those of patterns.
if LC_ALL=C grep -n '[^[:print:][:space:][:cntrl:]]' dist/bundle/daemon.js >&2; then
  echo 'dist/bundle/daemon.js has characters beyond ASCII in the lines above: write them as \uXXXX' >&2
  exit 1
fi
# The thread that checks results against schemas, as one script.
esbuild src/node/work/schema-checker.ts --bundle --format=cjs --platform=node --target=node26 --minify \
  --outfile=dist/bundle/schema-checker.cjs --metafile=dist/metafiles/schema-checker.json --log-level=warning
# The dashboard. The names of its files have a hash of their content, so that browsers may keep them.
rm -rf dist/ui
esbuild ui/main.tsx ui/style.css --bundle --splitting --format=esm --target=es2023 --minify --chunk-names=chunk-[hash] \
  --alias:csv-parse=csv-parse/browser/esm --alias:csv-stringify=csv-stringify/browser/esm \
  --entry-names=[name]-[hash] --outdir=dist/ui --metafile=dist/metafiles/dashboard.json --log-level=warning
# The simulator's page, in dist/ui/sim.
node dist/tools/build/bundle-sim.js
# The licences of the packages that these three folders have copies of.
node dist/tools/build/bundle-notices.js
# The Python package as one file, sdk/quorate.py.
node dist/tools/build/bundle-python.js

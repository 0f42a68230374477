#!/bin/sh
# build.sh all|package [--if-stale]: compiles and bundles either everything, or only what the package ships.
# With --if-stale it does nothing unless a source has changed since the last build began.
set -e
scope=$1
# The stamp has the scope of the last build as its content.
stamp=dist/.built
# Folders count too, because the removal of a file changes only them.
changed() { find daemon examples/cores examples/night sdk/quorate/*.py sim src test tools ui package.json package-lock.json tsconfig*.json -newer "$stamp"; }
if [ "$2" = --if-stale ] && grep -qsx -e all -e "$scope" "$stamp" && [ -z "$(changed)" ]; then exit; fi
mkdir -p dist
rm -f "$stamp"
echo "$scope" >"$stamp.next"
if [ "$scope" = package ]; then
  # The output of deleted sources must not ship, and the next incremental build can't rely on these files.
  rm -rf dist/src dist/sim dist/.tsbuildinfo
  # Rarer garbage collection and one thread save a third of the compiler's processor time.
  export GOGC=400
  tsc -p tsconfig.package.json --singleThreaded
else
  tsc -p .
fi
sh tools/build/bundle.sh
mv "$stamp.next" "$stamp"

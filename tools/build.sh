#!/bin/sh
# Compiles and bundles. With --if-stale it does nothing unless a source has changed since the last build began.
set -e
stamp=dist/.built
# Folders count too, because the removal of a file changes only them.
changed() { find daemon sim src test tools ui package.json package-lock.json tsconfig.json -newer "$stamp"; }
if [ "$1" = --if-stale ] && [ -e "$stamp" ] && [ -z "$(changed)" ]; then exit; fi
mkdir -p dist
rm -f "$stamp"
touch "$stamp.next"
tsc -p .
sh tools/bundle.sh
mv "$stamp.next" "$stamp"

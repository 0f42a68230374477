#!/bin/sh
# npm runs this after an install and before it packs, twice for an install from git, and for each `npx quorate` in a
# checkout.
set -e

# To install from git, npm clones the repository and starts a second `npm install` there, with _PACOTE_NO_PREPARE_ set.
# That second npm inherits --global. So it installs no build tools, and replaces the package's global folder by a link
# to the temporary clone. These lines correct both. Meanwhile the first npm must not unpack dependencies into that
# folder: it waits because package.json has `bundleDependencies`.
installed=$npm_config_global_prefix/lib/node_modules/quorate
if [ -n "$_PACOTE_NO_PREPARE_" ] && [ -L "$installed" ] && [ "$installed" -ef . ]; then
  rm "$installed"
  mkdir "$installed"
  # Most development dependencies serve only the tests.
  cp package.json package.json.whole
  node -e 'const manifest = require("./package.json");
    for (const name in manifest.devDependencies)
      if (!manifest.config.buildDependencies.includes(name)) delete manifest.devDependencies[name];
    fs.writeFileSync("package.json", JSON.stringify(manifest));'
  npm ci --global=false --location=project --prefix="$(pwd -P)" --include=dev --include=optional --ignore-scripts
  mv package.json.whole package.json
fi

case $npm_command in
  # A build would take seconds, and remove the files of commands and daemons that run beside it.
  exec) [ -e dist/bundle/main.js ] || sh tools/build/build.sh package ;;
  pack | publish) sh tools/build/build.sh package ;;
  *) sh tools/build/build.sh package --if-stale ;;
esac

#!/bin/sh
# npm runs this after an install and before it packs, but also for each `npx quorate` in a checkout.
# A build would then take seconds, and remove the files of commands and daemons that run beside it.
[ "$npm_command" = exec ] && [ -e dist/bundle/main.js ] || exec npm run build

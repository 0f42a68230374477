#!/bin/sh
# Upgrades a cluster node by node, and takes all nodes back if a step fails. See docs/upgrades.md.
#
#   upgrade.sh RESTART [SECONDS]
#
# `RESTART NODE new` must restart that node with the new release, and `RESTART NODE old` with the previous one. Each
# step is watched for SECONDS, 300 by default. QUORATE_ENDPOINTS and QUORATE_TOKEN name the cluster; QUORATE names the
# new release's executable. Exit codes: 0 all nodes are upgraded, 8 all went back, 1 a person has to look.
set -u
restart=${1:?usage: upgrade.sh RESTART [SECONDS]}
seconds=${2:-300}
quorate=${QUORATE:-quorate}

back() {
  while node=$($quorate upgrade next --back --wait 11m --timeout 5m -o table) || exit 1; [ -n "$node" ]; do
    "$restart" "$node" old || exit 1
  done
  exit 8
}

check() {
  $quorate upgrade check --since "$1" --timeout 5m
  case $? in 0) ;; 8) back ;; *) exit 1 ;; esac
}

while node=$($quorate upgrade next --wait 11m --timeout 5m -o table) || exit 1; [ -n "$node" ]; do
  "$restart" "$node" new || back
  # Some faults turn the canary back at once, and the others take time to show.
  check 2m
  sleep "$seconds"
  check "${seconds}s"
done

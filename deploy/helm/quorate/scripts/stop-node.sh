# The disruption budget can't see other regions, so the node waits for the cluster's one permit to restart. Then it
# hands over if it leads, and moves its clients. This needs no administrator's token.
#
# If the release is going, the permit's holder never returns. The headless service tells: after `helm uninstall` or
# `replicas: 0`, its name is gone. Otherwise this pod alone keeps that name in DNS. A failure of DNS has another code.
is_going() {
  node -e 'require("node:dns").lookup(process.argv[1], (error) => process.exit(error?.code === "ENOTFOUND" ? 0 : 1))' "$PEERS_NAME"
}
(
  while sleep 2 && kill -0 $$; do
    if is_going && sleep 2 && is_going; then kill $$; fi
  done
  # A node ends within 10 s of SIGTERM. One that hangs would otherwise use up the time that is meant for the permit.
  sleep 15
  node=$(cat "$QUORATE_DATA_DIR/node.pid") && grep -q quorate "/proc/$node/cmdline" && kill -9 "$node"
) > /dev/null 2>&1 &
# The request stays on the pod's loopback. A certificate that has expired must not let the pod stop without the permit.
export NODE_TLS_REJECT_UNAUTHORIZED=0 NODE_NO_WARNINGS=1

# The init container. It gives a new volume this pod's key or its join token, and the cluster's authority. It leaves notes
# for the node, which sees no other pod's key, nor the administrator's token. It also runs with the image of the previous release.
founders=/etc/quorate/founders
tokens=/etc/quorate/join
umask 077
mkdir -p "$QUORATE_DATA_DIR"
cd "$QUORATE_DATA_DIR"

# All other settings come from the pod's variables. A node that joins would otherwise keep those in this file for good.
write_settings() {
  printf 'name = "%s"\ngenesis = "genesis.json"\n' "$POD" > node.toml
  sync node.toml .
}

if [ -e "$tokens/$POD" ]; then
  [ -e peers.json ] || cat "$tokens/$POD" > join.token
  [ -s node.toml ] || write_settings
elif [ ! -s node.toml ]; then
  if [ ! -e "$founders/$POD.key" ]; then
    echo "$POD has no key in the Secret $RELEASE, and no join token in the Secret $RELEASE-join" >&2
    exit 1
  fi
  cat "$founders/$POD.key" > key
  for file in genesis.json cells.json; do
    [ ! -e "$founders/$file" ] || { cat "$founders/$file" > "$file"; sync "$file"; }
  done
  sync key
  write_settings
fi

# TLS follows the Secret, also on a restored volume. Only a change is written, because the disk may be full.
if [ -e "$founders/authority.pem" ]; then
  cmp -s "$founders/authority.pem" authority.pem || { cat "$founders/authority.pem" > authority.pem; sync authority.pem; }
  grep -q '^http-tls-authority' node.toml || { echo 'http-tls-authority = "authority.pem"' >> node.toml; sync node.toml; }
elif grep -q '^http-tls-authority' node.toml; then
  sed -i '/^http-tls-authority/d' node.toml
fi

# Some storage drivers open all files to the pod's group at each mount.
chmod -f go= . key seal.key operator.token authority.pem || true

genesis=$(sed -n 's/^genesis *= *"\(.*\)".*/\1/p' node.toml)
cluster_in() { sed -n 's/^  "clusterId": "\(.*\)".*/\1/p' "$1" 2>/dev/null || true; }
# True unless the node has joined, or was promoted or restored.
is_from_secret() { [ ! -e join.token ] && ! grep -qs '"promotions"' "$genesis"; }

rm -f secret.warning
own=$(cluster_in "$genesis")
other=$(cluster_in "$founders/genesis.json")
if [ -n "$own" ] && [ -n "$other" ] && [ "$own" != "$other" ]; then
  advice='that is right after a promotion or a restore'
  if is_from_secret; then
    advice="to keep the data, put the old Secret back; to begin with the new one, uninstall the release, and delete its volumes: kubectl delete pvc -n $NAMESPACE -l app.kubernetes.io/instance=$RELEASE"
  fi
  warning="the volume of $POD and the Secret $RELEASE are of different clusters, so the Secret's token is unknown here; $advice"
  echo "$warning" >&2
  # A node whose disk is full must still start.
  printf '{"level":"warn","volume":"%s","secret":"%s","msg":"%s"}\n' "$own" "$other" "$warning" > secret.warning || true
fi

# The node itself leaves an empty file if a later member has dialled it.
if [ -e await-members ] && [ ! -s await-members ]; then mv await-members was-dialled; fi
rm -f await-members
# A founder with peers.json knows that its cluster has run.
if [ -e peers.json ] || ! is_from_secret; then exit 0; fi
count=$(ls "$founders" | grep -c '\.key$' || true)
# The values know nothing of `kubectl scale`, but the cluster's DNS does.
has_further_pod() { grep -qs '^search.*\.svc\.' /etc/resolv.conf && getent hosts "$RELEASE-$count.$RELEASE-peers" > /dev/null; }
if [ "$REPLICAS" -gt "$count" ] || has_further_pod; then
  sign='the release has more pods than founders'
elif [ -n "$(ls "$tokens" 2>/dev/null)" ]; then
  sign="the Secret $RELEASE-join has tokens of other pods"
elif [ -e was-dialled ]; then
  sign='a node that is no founder has dialled it'
else
  exit 0
fi

# The value names this volume, so it permits nothing after the next loss, although it stays in the release.
await_members() {
  [ -s volume.id ] || echo "v$(od -An -N6 -tx1 /dev/urandom | tr -d ' \n')" > volume.id || return
  entry="$POD=$(cat volume.id)"
  case " $FOUND " in *" $entry "*) return ;; esac
  echo "$sign, and those may have the log. Once a majority of them is ready, they repair this pod. Only if the cluster is new, run \`helm upgrade -n $NAMESPACE $RELEASE CHART --reuse-values --set found.$entry\`, and then \`kubectl delete pod -n $NAMESPACE $POD\`" > await-members
}
await_members || [ -e store/db ]

cd "$QUORATE_DATA_DIR"
case " $STOPPED " in
  *" $POD "*)
    echo "$POD runs no node, because the value stopped names it" >&2
    exec sleep infinity
    ;;
esac
[ ! -e secret.warning ] || cat secret.warning >&2
if [ -e join.token ] && [ ! -e peers.json ]; then
  export QUORATE_JOIN="${QUORATE_JOIN:-$JOIN_URL}" QUORATE_JOIN_TOKEN_FILE=join.token QUORATE_ROLE="${QUORATE_ROLE:-$JOIN_ROLE}"
elif [ -e await-members ] && [ ! -e peers.json ]; then
  # An empty founder asks there for the members that can repair it.
  export QUORATE_JOIN="${QUORATE_JOIN:-$JOIN_URL}"
fi
# For the hook. Kubernetes would replace the shell's own variable for its process.
sh -c 'echo $PPID' > node.pid || true
exec quorate start

# Raises the counter $1 once, as the command of `quorate lock $1`. raisers.ts has the protocol.
set -u
counter=$1
condition=
[ "$2" = fenced ] && condition=--if-held=$counter:$QUORATE_LOCK_FENCE
quorate() { "$NODE" "$QUORATE" "$@"; }

echo "holds $QUORATE_LOCK_FENCE"
read -r _ || exit
value=$(quorate kv get "$counter") || exit
echo "read $value"
read -r _ || exit
quorate kv put "$counter" "$((${value% *} + 1)) $QUORATE_LOCK_FENCE" $condition >/dev/null
case $? in
  0) echo written ;;
  5) echo refused ;;
  *) echo unknown ;;
esac

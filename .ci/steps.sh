# Functions of .ci/run and .ci/all, which set `scratch` to a folder for this run.
summary="$scratch/summary"
ended="$scratch/ended"
touch "$ended"

# step MINUTES COMMAND…: runs the command within that time, and adds a line to the summary. A command that
# has ended in this run doesn't run again.
step() {
  local minutes=$1 began=$SECONDS code=0 verdict counts output running
  shift
  if grep -qxF -- "$*" "$ended"; then return; fi
  # Through a file, because a process that a test leaves behind would keep a pipe open.
  output=$(mktemp -p "$scratch")
  timeout --kill-after=30 "${minutes}m" "$@" >>"$output" 2>&1 &
  running=$!
  # `timeout` leaves the terminal's process group, so Ctrl-C doesn't reach it.
  trap 'kill $(jobs -pr) 2>/dev/null; exit 130' INT TERM
  tail -n +1 -f --pid="$running" "$output" &
  wait "$running" || code=$?
  wait $!
  case $code in
    0) verdict=passed ;;
    124) verdict='TIMED OUT' ;;
    *) verdict=FAILED ;;
  esac
  counts=$(sed -nE 's/^  ([0-9]+ (passing|pending|failing)).*/\1/p' "$output" | paste -sd ' ')
  printf '%-9s %5d s  %-24s %s\n' "$verdict" $((SECONDS - began)) "$counts" "$*" >>"$summary"
  # The end of a long log must say what has failed.
  sed -nE '/^  [0-9]+ failing/,$ { /^ *$|failing$|node:internal/!p }' "$output" | cut -c1-160 | sed -n '1,10s/^/  /p' >>"$summary"
  echo "$*" >>"$ended"
}

# Prints the summary, and fails if a step has failed.
summarize() {
  printf '\nCommit %s; this call took %d s:\n' "$(git rev-parse --short HEAD)" "$SECONDS"
  sed 's/^/  /' "$summary"
  ! grep -qE '^(FAILED|TIMED OUT)' "$summary"
}

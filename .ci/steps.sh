# Functions of .ci/run and .ci/all, which set `scratch` to a temporary folder.
summary="$scratch/summary"

# step MINUTES COMMAND…: runs the command within that time, and adds a line to the summary.
step() {
  local minutes=$1 began=$SECONDS code=0 verdict counts output
  shift
  # Through a file, because a process that a test leaves behind would keep a pipe open.
  output=$(mktemp -p "$scratch")
  timeout --kill-after=30 "${minutes}m" "$@" >>"$output" 2>&1 &
  tail -n +1 -f --pid=$! "$output"
  wait $! || code=$?
  case $code in
    0) verdict=passed ;;
    124) verdict='TIMED OUT' ;;
    *) verdict=FAILED ;;
  esac
  counts=$(sed -nE 's/^  ([0-9]+ (passing|pending|failing)).*/\1/p' "$output" | paste -sd ' ')
  printf '%-9s %5d s  %-24s %s\n' "$verdict" $((SECONDS - began)) "$counts" "$*" >>"$summary"
  # The end of a long log must say what has failed.
  sed -nE '/^  [0-9]+ failing/,$ { /^ *$|failing$|node:internal/!p }' "$output" | cut -c1-160 | sed -n '1,10s/^/  /p' >>"$summary"
}

# Prints the summary, and fails if a step has failed.
summarize() {
  printf '\nCommit %s, in %d s:\n' "$(git rev-parse --short HEAD)" "$SECONDS"
  sed 's/^/  /' "$summary"
  ! grep -qE '^(FAILED|TIMED OUT)' "$summary"
}

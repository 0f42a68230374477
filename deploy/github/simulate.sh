#!/bin/sh
# The work of action.yml, which names the variables. Ends with the exit code of `quorate sim run`.
set -u

sim() { node "$(dirname "$0")/../../bin/quorate.js" sim "$@"; }
# An indented block of Markdown: unlike a fenced one, no line in it can end it.
block() { printf '\n%s\n\n' "$(tr -d '\r' | sed 's/^/    /')"; }

# Some shells run commands that they find in arithmetic.
for number in "$SEEDS" "${ISSUE:-1}"; do
  case $number in '' | 0* | *[!0-9]*)
    echo 'seeds and issue must be whole numbers from 1 on' >&2
    exit 2
  esac
done
first=$(((GITHUB_RUN_NUMBER - 1) * SEEDS + 1))
folder=$(mktemp -d "$RUNNER_TEMP/simulation.XXXXXX") || exit
echo "folder=$folder" >> "$GITHUB_OUTPUT"

sim run --seed="$first" --seeds="$SEEDS" --jobs="$JOBS" --junit="$folder/junit.xml" --output=table -- "$SCENARIO" > "$folder/runs.txt"
code=$?
cat "$folder/runs.txt"
failed=$(sed -n 's/^  again: quorate sim replay //p' "$folder/runs.txt" | head -n 1)

{
  echo "### Seeds $first to $((first + SEEDS - 1)): $(grep -E '^[0-9]+ of [0-9]+ runs ok' "$folder/runs.txt" || echo 'no result')"
  if [ -n "$failed" ]; then
    seed=${failed%% *} scenario=${failed#* }
    sim run --seed="$seed" --svg="$folder/failed.svg" --html="$folder/failed.html" -- "$scenario" > /dev/null
    sim shrink --budget="$SHRINK" --out="$folder/shrunk.txt" -- "$seed" "$scenario"
    echo "quorate sim replay $failed" | block
    echo "The [artifact]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/actions/runs/$GITHUB_RUN_ID) has the picture of this run. Its shrunk scenario:"
    block < "$folder/shrunk.txt"
  fi
} > "$folder/summary.md"

cat "$folder/summary.md" >> "$GITHUB_STEP_SUMMARY"
if [ -n "$failed" ] && [ -n "$ISSUE" ]; then
  gh issue comment "$ISSUE" --repo "$GITHUB_REPOSITORY" --body-file "$folder/summary.md"
fi
exit "$code"

# The command of all workers. A task's type is its feature, and its payload names the files by which the test steers it.
set -e
at=$STAGE/$(cat)

case $QUORATE_TASK_TYPE in
  steps) quorate step run first -- sh -c 'echo "$QUORATE_STEP_KEY" >> "$0.steps"' "$at" ;;
  questions) quorate step ask colour 'Which colour?' ;;
  changes) echo new > made.txt ;;
esac

echo $$ >> "$at.runs"
echo '{"usd": 1}' > "$QUORATE_USAGE_FILE"
echo 'some output' >&2
while [ -e "$at.hold" ]; do sleep 0.1; done
if [ -e "$at.fail" ]; then
  echo 'HTTP 401: invalid key' >&2
  exit 1
fi
echo done

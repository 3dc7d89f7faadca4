#!/usr/bin/env bash
# build.sh PRESET TARGET...: a build for the tests. A warning counts as a failed test, and the
# status stays 0, so that the tests of what was built still run.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../../tools/build.sh"
build "$@"
warnings=$(warnings_of "$@")
if [ -n "$warnings" ]; then
  echo "FAIL the compiler warns in build/$1:"
  head -n 20 <<<"$warnings"
  echo "0 passed, 1 failed"
fi

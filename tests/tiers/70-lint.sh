#!/usr/bin/env bash
# clang-tidy, ruff, mypy and shellcheck on all files but those of tools/lint_exempt.txt
source "$(dirname "$0")/lib.sh"
need build lint
need_commands git=git
# For the generated headers and compile_commands.json.
timed_build release wire
group lint_test tools/lint_test.py
for linter in ruff mypy shellcheck; do group "$linter" tools/lint.py --only "$linter"; done
GROUP_SECONDS_MAX=1800
group clang-tidy tools/lint.py --only clang-tidy
finish

#!/usr/bin/env bash
# layers, lengths, bans, formatting, keys, presets; that checks and harness find planted failures
source "$(dirname "$0")/lib.sh"
need build check
start presets tests/tiers/presets.sh "$LOGS/presets"
group harness tests/tiers/lib_test.sh
group ahead tests/tiers/ahead_test.sh
group build_test tools/build_test.py
group tidy_test tools/tidy_test.py
group tidy tools/tidy
group config_keys tools/config_keys.py
group config_docs tools/config_docs.py --check
group command_docs_test tools/command_docs_test.py
group format tools/format.sh --check
collect
finish

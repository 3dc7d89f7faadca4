#!/usr/bin/env bash
# unit tests of every module under AddressSanitizer and UndefinedBehaviorSanitizer
source "$(dirname "$0")/lib.sh"
need build check
timed_build fuzz tier_unit
run_binaries fuzz unit
finish

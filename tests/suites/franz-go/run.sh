#!/usr/bin/env bash
# franz-go's own tests of its client (package kgo).
source "$(dirname "$0")/../lib.sh"
need go
make_tree() {
  go_module github.com/twmb/franz-go@v1.22.2 part
  (cd part && as_our_clients github.com/klauspost/compress)
  mv part src
}
[ -d src ] || make_tree
cd src/pkg/kgo
# The ETL tests move 500,000 records unless told otherwise.
export KGO_SEEDS=$broker KGO_LOG_LEVEL=none KGO_TEST_RF=1 KGO_TEST_RECORDS=20000
[ -z "${SUITE_LOGIN:-}" ] ||
  export KGO_TEST_SCRAM_SEEDS=$SUITE_LOGIN KGO_TEST_SCRAM=scram:scram-secret
go test -vet=off -json -count=1 -timeout 9m -run "$(joined "${tests[@]}")" .

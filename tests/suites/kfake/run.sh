#!/usr/bin/env bash
# kfake's tests that come from Kafka's clients-integration-tests. They are written for a broker in
# their own process; cluster.go takes its place.
source "$(dirname "$0")/../lib.sh"
need go
make_tree() {
  go_module github.com/twmb/franz-go/pkg/kfake@v0.0.0-20260918054303-01f206a7e32c part
  rm part/*.go
  cd part
  # The module names older clients than its tests compile with.
  GOWORK=off go mod edit -require=github.com/twmb/franz-go@v1.22.2 \
    -require=github.com/twmb/franz-go/pkg/kadm@v1.19.0 \
    -require=github.com/twmb/franz-go/pkg/kmsg@v1.15.0
  as_our_clients github.com/klauspost/compress
  cd ..
  mv part src
}
[ -d src ] || make_tree
cp "$here/cluster.go" src/
cd src
export KFAKE_BROKER=$broker GOWORK=off
# One at a time: they use the same names.
go test -mod=mod -vet=off -json -count=1 -parallel 1 -timeout 20m \
  -run "$(joined "${tests[@]}")" ./kafka_tests

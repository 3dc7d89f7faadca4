#!/usr/bin/env bash
# segmentio/kafka-go's own tests. They ask for the oldest versions that Kafka 4 still speaks.
source "$(dirname "$0")/../lib.sh"
need go
rm -rf src
go_module github.com/segmentio/kafka-go@v0.4.51 src
cd src
# The tests have localhost:9092 written into them as the broker's address.
sed -i "s/localhost:9092/$broker/g
        s/Host: \"localhost\", Port: 9092/Host: \"$host\", Port: $port/g
        s/b\.Host != \"localhost\"/b.Host != \"$host\"/; s/b\.Port != 9092/b.Port != $port/
        s/broker\.Port != 9092/broker.Port != $port/; s/127\.0\.0\.1:9092/$broker/g
        s/Coordinator\.Host != \"localhost\"/Coordinator.Host != \"$host\"/" ./*_test.go
sed -i "s/kafka\.TCP(\"localhost\")/kafka.TCP(\"$broker\")/" topics/*_test.go
sed -i "s/newClient(TCP(\"localhost\"))/newClient(TCP(\"$broker\"))/" client_test.go
sed -i "s/localhost:9093/${SUITE_LOGIN:-}/" writer_test.go
export KAFKA_SKIP_NETTEST=1 KAFKA_VERSION=3.7.0
# They mostly wait: not worth optimising.
go test -mod=mod -vet=off -gcflags='github.com/...=-N -l -dwarf=false' -c -o kafka-go.test .
# `go tool` would compile the standard library once more for it, with other options.
go build -o test2json cmd/test2json
# The first group makes the topic of offsets, and most tests ask only once: some groups before them.
for _ in {1..20}; do
  ./kafka-go.test -test.count=5 -test.run '^TestClientJoinGroup$' >/dev/null && break
done
# These die of a nil pointer in the tests' own getOffsets, whatever the broker.
broken='^TestReaderConsumerGroup$/(commits_on_close|verify_offset_committed)'
# A reader's test that fails can panic and take the process along: each has one of its own.
for name in "${tests[@]}"; do
  ./test2json -t ./kafka-go.test -test.v=test2json -test.count=1 -test.timeout 120s \
    -test.run "^$name\$" -test.skip "$broken" || true
done

#!/usr/bin/env bash
# librdkafka's test runner, one process a test number. The tests come with the source in an npm
# package; the library itself is the one in Confluent's Python package, which saves its build.
# LIBRDKAFKA_AT_ONCE=N runs several beside each other, which is known to suit the quick ones.
source "$(dirname "$0")/../lib.sh"
need node python suites
make_tree() {
  rm -rf part
  librdkafka_library part
  (cd part && npm pack --silent @confluentinc/kafka-javascript@1.10.1)
  tar xzf part/*.tgz -C part --strip-components=3 package/deps/librdkafka
  (cd part && ./configure --disable-curl --disable-gssapi)
  # Tests that are not compiled are then null pointers, and nobody calls them.
  sed -i 's/^#define _TEST_DECL(NAME) extern/& __attribute__((weak))/' part/tests/test.c
  mv part src
}
[ -d src ] || make_tree >&2
# Some tests create topics with Kafka's own tools.
KAFKA_PATH=$("$here/../../kafka/home.sh")
make --silent -j"$(nproc)" -C src/tests -f "$here/Makefile" TESTS="${tests[*]:-}" >&2
conf=$PWD/test-$port.conf
cat >"$conf" <<CONF
bootstrap.servers=$broker
broker.address.family=v4
test.timeout.multiplier=2
CONF
# For the two tests that log in.
cat - "$conf" <<CONF | grep -vx "bootstrap.servers=$broker" >"$conf.login"
bootstrap.servers=${SUITE_LOGIN:-}
security.protocol=SASL_PLAINTEXT
sasl.mechanism=PLAIN
sasl.username=adminplain
sasl.password=admin-secret
CONF
cd src/tests
# Below 4.2.0 the tests of share groups are skipped.
export KAFKA_PATH BROKERS=$broker TEST_KAFKA_VERSION=4.2.0
# What a test says is printed in one piece when it has ended.
run_test() {
  local said file=$conf
  if [[ -n ${SUITE_LOGIN:-} && $1 =~ ^01(35|42)$ ]]; then file=$conf.login; fi
  said=$(RDKAFKA_TEST_CONF=$file TESTS=$1 timeout -k 5 600 ./test-runner -p1 -L 2>&1) || true
  { flock 9 && printf 'number %s\n%s\n' "$1" "$said"; } 9<"$conf"
}
for number in "${tests[@]}"; do
  while [ "$(jobs -rp | wc -l)" -ge "${LIBRDKAFKA_AT_ONCE:-1}" ]; do wait -n || true; done
  run_test "$number" &
done
wait

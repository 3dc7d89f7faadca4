#!/usr/bin/env bash
# kafka-python's integration tests.
source "$(dirname "$0")/../lib.sh"
need python
version=3.0.12
make_tree() {
  rm -rf part
  mkdir part
  /usr/bin/python3 -m venv part/venv
  local pip=(part/venv/bin/pip --quiet --disable-pip-version-check)
  "${pip[@]}" install --no-deps pytest==8.4.2 iniconfig==2.1.0 packaging==25.0 pluggy==1.6.0 \
    pygments==2.19.2 pytest-mock==3.15.1 pytest-timeout==2.4.0 setuptools==80.9.0 \
    lz4==4.4.4 python-snappy==0.7.3 cramjam==2.11.0 zstandard==0.25.0 crc32c==2.7.1
  "${pip[@]}" download --dest part --no-deps --no-build-isolation --no-binary kafka-python \
    "kafka-python==$version"
  tar xzf "part/kafka_python-$version.tar.gz" -C part --strip-components=1
  # Without it "test" is the standard library's package.
  touch part/test/__init__.py
  mv part src
}
[ -d src ] || make_tree
# The package leaves out the module that starts brokers.
cp "$here/service.py" src/test/
cd src
# These tests give a response 0.5 to 2 s, which one slow sync of a shared disk can take.
sed -i -E 's/\.get\(timeout=1\)/.get(timeout=30)/; s/TIMEOUT_MS = 500$/TIMEOUT_MS = 6000/
           s/((bootstrap|position|delete_records)\(.*timeout_ms=)(500|1000)\)/\130000)/
           s/(poll\(.*timeout_ms=)2000\)/\130000)/' \
  test/integration/test_{admin,consumer,producer}_integration.py
# A consumer that subscribes during its bootstrap never asks for its topic, also on Apache Kafka.
# Without a given version, its constructor waits for the bootstrap.
sed -i "/^def kafka_consumer_factory/,/yield factory/{/'api_version'/d}" \
  test/integration/conftest.py
# A leader that has joined without its topic's metadata joins again. If poll's timeout ends during
# that join, the client forgets it and never takes its partitions. So the metadata come first.
sed -i -E 's/^( +consumers\.append\(c\))$/\1; [c.partitions_for_topic(each) for each in topics]/' \
  test/integration/conftest.py
# Their Kafka installation is looked for, and used only without KAFKA_URI.
export KAFKA_URI=kafka://$broker KAFKA_ROOT=$PWD KAFKA_VERSION=4.3.0
venv/bin/python3 -m pytest -v --color=no -p no:cacheprovider "${tests[@]/#/test/integration/}"

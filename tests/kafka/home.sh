#!/usr/bin/env bash
# Apache Kafka from Maven Central: tests/kafka/home.sh [VERSION] prints the folder of a Kafka home
# (libs/, bin/, config/), which it builds on first use (15 s, 130 MB) in $MOLDAU_CACHE.
#
#   4.3.1   broker and all command-line tools (the default)
#   4.4.0   the broker to compare with; Maven Central has no command-line tools of it
#   others  the broker (45 MB)
#
# Its scripts run Java so that it starts quickly (config/brief.jvm), not so that it is fast in the
# long run: whoever measures sets KAFKA_JVM_PERFORMANCE_OPTS, as start.sh does.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
source ../../tools/setup.sh

version=${1:-4.3.1}
home=$MOLDAU_CACHE/kafka-$version
broker=(kafka_2.13)
tools=(kafka-tools kafka-shell trogdor kafka-streams connect-runtime connect-json connect-file)
logging=(log4j-api log4j-core log4j-slf4j-impl log4j-1.2-api)
logging_version=2.25.3
# bin/<name>.sh -> class
tool_classes=(
  topics=org.apache.kafka.tools.TopicCommand
  configs=kafka.admin.ConfigCommand
  console-producer=org.apache.kafka.tools.ConsoleProducer
  console-consumer=org.apache.kafka.tools.consumer.ConsoleConsumer
  acls=org.apache.kafka.tools.AclCommand
  broker-api-versions=org.apache.kafka.tools.BrokerApiVersionsCommand
  consumer-groups=org.apache.kafka.tools.consumer.group.ConsumerGroupCommand
  share-groups=org.apache.kafka.tools.consumer.group.ShareGroupCommand
  console-share-consumer=org.apache.kafka.tools.consumer.ConsoleShareConsumer
  share-consumer-perf-test=org.apache.kafka.tools.ShareConsumerPerformance
  streams-groups=org.apache.kafka.tools.streams.StreamsGroupCommand
  client-metrics=org.apache.kafka.tools.ClientMetricsCommand
  cluster=org.apache.kafka.tools.ClusterTool
  delete-records=org.apache.kafka.tools.DeleteRecordsCommand
  features=org.apache.kafka.tools.FeatureCommand
  get-offsets=org.apache.kafka.tools.GetOffsetShell
  groups=org.apache.kafka.tools.GroupsCommand
  leader-election=org.apache.kafka.tools.LeaderElectionCommand
  log-dirs=org.apache.kafka.tools.LogDirsCommand
  metadata-quorum=org.apache.kafka.tools.MetadataQuorumCommand
  metadata-shell=org.apache.kafka.shell.MetadataShell
  producer-perf-test=org.apache.kafka.tools.ProducerPerformance
  consumer-perf-test=org.apache.kafka.tools.ConsumerPerformance
  reassign-partitions=org.apache.kafka.tools.reassign.ReassignPartitionsCommand
  replica-verification=org.apache.kafka.tools.ReplicaVerificationTool
  e2e-latency=org.apache.kafka.tools.EndToEndLatency
  verifiable-producer=org.apache.kafka.tools.VerifiableProducer
  verifiable-consumer=org.apache.kafka.tools.VerifiableConsumer
  transactions=org.apache.kafka.tools.TransactionsCommand
  dump-log=org.apache.kafka.tools.DumpLogSegments
  storage=kafka.tools.StorageTool
  server-start=kafka.Kafka
)

dependency() {
  echo "<dependency><groupId>$1</groupId><artifactId>$2</artifactId>"
  echo "<version>$3</version></dependency>"
}

write_pom() {
  local -a artifacts=("${broker[@]}")
  [ "$version" != 4.3.1 ] || artifacts+=("${tools[@]}")
  local artifact
  echo '<project><modelVersion>4.0.0</modelVersion><groupId>x</groupId><artifactId>x</artifactId>'
  echo '<version>1</version><packaging>pom</packaging><dependencies>'
  for artifact in "${artifacts[@]}"; do dependency org.apache.kafka "$artifact" "$version"; done
  for artifact in "${logging[@]}"; do
    dependency org.apache.logging.log4j "$artifact" "$logging_version"
  done
  dependency com.fasterxml.jackson.dataformat jackson-dataformat-yaml 2.19.0
  echo '</dependencies></project>'
}

write_logging() {
  cat <<'XML'
<Configuration>
  <Appenders><Console name="C"><PatternLayout pattern="[%d] %p %m (%c)%n"/></Console></Appenders>
  <Loggers><Root level="${sys:log.level:-WARN}"><AppenderRef ref="C"/></Root></Loggers>
</Configuration>
XML
}

# For `java @FILE`; errors are logged.
write_brief_options() {
  cat <<'OPTIONS'
# Java that lives for seconds: the better compiler and collector would cost more than they gain, and
# so does checking Apache Kafka's classes each time.
-XX:+UseSerialGC -XX:TieredStopAtLevel=1
-XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote
# All of Log4j takes a third of a second to set up; this is the plain logger of its interface.
-Dlog4j.provider=org.apache.logging.log4j.simple.internal.SimpleProvider
-Dorg.apache.logging.log4j.simplelog.logFile=system.out
-Dorg.apache.logging.log4j.simplelog.showdatetime=true
-Dorg.apache.logging.log4j.simplelog.dateTimeFormat="[yyyy-MM-dd HH:mm:ss,SSS]"
OPTIONS
}

write_runner() {
  cat <<'SH'
#!/usr/bin/env bash
# kafka-run-class.sh CLASS ARGUMENT...
# KAFKA_HEAP_OPTS, KAFKA_JVM_PERFORMANCE_OPTS, KAFKA_OPTS and KAFKA_LOG_LEVEL are heard.
home=$(cd "$(dirname "$(readlink -f "$0")")/.." && pwd)
level=${KAFKA_LOG_LEVEL:-WARN}
exec java ${KAFKA_HEAP_OPTS:--Xmx512m} ${KAFKA_JVM_PERFORMANCE_OPTS:-"@$home/config/brief.jvm"} \
  -Dlog4j2.configurationFile="$home/config/log4j2.xml" -Dlog.level="$level" \
  -Dorg.apache.logging.log4j.simplelog.level="$level" ${KAFKA_OPTS:-} -cp "$home/libs/*" "$@"
SH
}

write_compiler() {
  cat <<'SH'
#!/usr/bin/env bash
# javac.sh ARGUMENT...: compiles against the jars of this home; a warning is an error.
home=$(cd "$(dirname "$(readlink -f "$0")")/.." && pwd)
exec javac -J-XX:+UseSerialGC -J-XX:TieredStopAtLevel=1 -Xlint:all,-path -Werror \
  -cp "$home/libs/*" "$@"
SH
}

write_tool() {
  printf '#!/usr/bin/env bash\nhere=$(dirname "$(readlink -f "$0")")\n'
  printf 'exec "$here/kafka-run-class.sh" %s "$@"\n' "$1"
}

# put FILE MODE: from the standard input, whole or not at all, since others may be running it.
put() {
  cat >"$home/$1.$$"
  chmod "$2" "$home/$1.$$"
  mv "$home/$1.$$" "$home/$1"
}

# All but the jars; also into a home that another version of this script has made.
write_scripts() {
  local pair
  write_logging | put config/log4j2.xml 644
  write_brief_options | put config/brief.jvm 644
  write_runner | put bin/kafka-run-class.sh 755
  write_compiler | put bin/javac.sh 755
  for pair in "${tool_classes[@]}"; do
    write_tool "${pair#*=}" | put "bin/kafka-${pair%%=*}.sh" 755
  done
  put made-by 644 <home.sh
}

make_home() {
  local part=$home.part
  rm -rf "$part"
  mkdir -p "$part"/{bin,config,libs}
  write_pom >"$part/pom.xml"
  MAVEN_OPTS="-XX:+UseSerialGC -XX:TieredStopAtLevel=1 ${MAVEN_OPTS:-}" \
    mvn -q -B -Dstyle.color=never -f "$part/pom.xml" \
    org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies \
    -DincludeScope=runtime -DoutputDirectory="$part/libs" >&2
  rm -rf "$home"
  mv "$part" "$home"
}

# Whoever asks for a home runs its tools, and they are Java.
need java >&2
[ -d "$home/libs" ] || make_home
cmp --silent home.sh "$home/made-by" || write_scripts
echo "$home"

// Settings from environment variables, named as the container images of Apache Kafka (KAFKA_*) and
// Bitnami (KAFKA_CFG_*) name them: `_` is a dot, `__` an underscore, `___` a hyphen. Pure.
// Source: KafkaDockerWrapper.scala, docker/resources/common-scripts/configure.
#pragma once

#include <string>
#include <vector>

#include "config/properties.h"
#include "config/value.h"

namespace moldau::config {

struct AppliedEnvironment {
  Values variables;  // for each key that was set, the variable's name
  // About variables that were ignored and look like a misspelt setting.
  std::vector<std::string> hints;
};

// Sets the keys that the variables name. A KAFKA_* variable that names no broker setting is
// ignored: Kafka's scripts, clients and Kubernetes use that prefix too.
AppliedEnvironment apply_environment(const Values& environment, Properties& properties);

}  // namespace moldau::config

// Settings from environment variables, named as the container images of Apache Kafka, Confluent
// (KAFKA_*) and Bitnami (KAFKA_CFG_*) name them: `_` is a dot, `__` an underscore, `___` a hyphen.
// image_variables.h has those that name no key. Pure: the caller reads the files.
// Source: KafkaDockerWrapper.scala, docker/resources/common-scripts/configure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/secret.h"
#include "config/properties.h"
#include "config/providers.h"
#include "config/value.h"

namespace moldau::config {

// A SCRAM user that is created when the data directories are first formatted.
struct FirstUser {
  std::string mechanism;  // the name of the SCRAM mechanism
  std::string name;
  base::Secret password;

  friend bool operator==(const FirstUser&, const FirstUser&) = default;
};

// What the variables say about formatting empty data directories.
struct FirstFormat {
  std::optional<std::string> cluster_id;
  std::string initial_controllers;  // id@host:port:directory-id,...
  // If true and cluster_id is unset, the id may be derived from the static voters. Apache's image
  // needs no id either.
  bool id_from_voters = false;
  bool forbidden = false;
  std::vector<FirstUser> users;

  friend bool operator==(const FirstFormat&, const FirstFormat&) = default;
};

struct AppliedEnvironment {
  Values variables;  // for each key that was set, the variable's name
  // The key of each problem is a variable's name, and its message begins with that name.
  std::vector<Problem> problems;
  // Messages about variables that may be misspelt or missing. They do not stop a start.
  std::vector<std::string> hints;
  FirstFormat first_format;
};

// Sets the keys that the variables name. A KAFKA_* variable that names no broker setting is
// ignored: Kafka's scripts, clients and Kubernetes use that prefix too.
AppliedEnvironment apply_environment(const ProviderSources& sources, Properties& properties);

}  // namespace moldau::config

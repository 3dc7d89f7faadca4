// The variables that the start scripts of the images of Apache Kafka, Confluent and Bitnami read,
// other than those that spell a key. Each may also be given as NAME_FILE, the path of its value.
// Pure; any loop. Source: their scripts `configure`, `kafka-env.sh` and `libkafka.sh`.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace moldau::config {

enum class VariableUse : std::uint8_t {
  kKey,          // the variable's value is that of the key `target`
  kOtherName,    // the variable is an alias of the variable `target`
  kSecretsPath,  // the value names a file in /etc/kafka/secrets; `target` gets its path
  kSecretsText,  // like kSecretsPath, but `target` gets the file's text
  kCommand,      // the value is a shell command that would print the value of `target`
  kTls,          // internal/environment_tls.cc reads it
  kLogins,       // internal/environment_logins.cc reads it
  kCluster,      // internal/environment_cluster.cc reads it
};

struct ImageVariable {
  std::string_view name;
  VariableUse use;
  std::string_view target = {};
};

[[nodiscard]] std::span<const ImageVariable> image_variables();

}  // namespace moldau::config

#include "config/image_variables.h"

namespace moldau::config {

std::span<const ImageVariable> image_variables() {
  using enum VariableUse;
  // Of two names for one thing, the earlier row wins.
  static constexpr ImageVariable kRows[] = {
      {"KAFKA_CLUSTER_ID", kCluster},
      {"KAFKA_KRAFT_CLUSTER_ID", kOtherName, "KAFKA_CLUSTER_ID"},
      {"KAFKA_INITIAL_CONTROLLERS", kCluster},
      {"KAFKA_SKIP_KRAFT_STORAGE_INIT", kCluster},
      {"KAFKA_NODE_ID_COMMAND", kCommand, "node.id"},
      {"KAFKA_BROKER_ID_COMMAND", kCommand, "node.id"},
      {"KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND", kCommand, "controller.quorum.voters"},
      {"KAFKA_LOGS_DIRS", kKey, "log.dir"},
      {"KAFKA_SEGMENT_BYTES", kKey, "log.segment.bytes"},
      {"KAFKA_MAX_MESSAGE_BYTES", kKey, "message.max.bytes"},

      {"KAFKA_SSL_KEYSTORE_FILENAME", kSecretsPath, "ssl.keystore.location"},
      {"KAFKA_SSL_KEYSTORE_CREDENTIALS", kSecretsText, "ssl.keystore.password"},
      {"KAFKA_SSL_KEY_CREDENTIALS", kSecretsText, "ssl.key.password"},
      {"KAFKA_SSL_TRUSTSTORE_FILENAME", kSecretsPath, "ssl.truststore.location"},
      {"KAFKA_SSL_TRUSTSTORE_CREDENTIALS", kSecretsText, "ssl.truststore.password"},
      {"KAFKA_MOUNTED_CONF_DIR", kTls},
      {"KAFKA_TLS_TYPE", kTls},
      {"KAFKA_CFG_TLS_TYPE", kOtherName, "KAFKA_TLS_TYPE"},
      {"KAFKA_TLS_TRUSTSTORE_FILE", kTls},
      {"KAFKA_CERTIFICATE_PASSWORD", kTls},
      {"KAFKA_TLS_CLIENT_AUTH", kTls},
      {"KAFKA_CFG_TLS_CLIENT_AUTH", kOtherName, "KAFKA_TLS_CLIENT_AUTH"},
      {"ALLOW_PLAINTEXT_LISTENER", kTls},

      {"KAFKA_OPTS", kLogins},
      {"KAFKA_CLIENT_USERS", kLogins},
      {"KAFKA_CLIENT_USER", kOtherName, "KAFKA_CLIENT_USERS"},
      {"KAFKA_BROKER_USER", kOtherName, "KAFKA_CLIENT_USERS"},
      {"KAFKA_CLIENT_PASSWORDS", kLogins},
      {"KAFKA_CLIENT_PASSWORD", kOtherName, "KAFKA_CLIENT_PASSWORDS"},
      {"KAFKA_BROKER_PASSWORD", kOtherName, "KAFKA_CLIENT_PASSWORDS"},
      {"KAFKA_INTER_BROKER_USER", kLogins},
      {"KAFKA_INTER_BROKER_PASSWORD", kLogins},
      {"KAFKA_CONTROLLER_USER", kLogins},
      {"KAFKA_CONTROLLER_PASSWORD", kLogins},
  };
  return kRows;
}

}  // namespace moldau::config

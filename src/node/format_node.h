// format_node() prepares a node's data directories, as `kafka-storage format` does: identity files
// in every directory, the records a new cluster starts with, and, for a quorum whose voters are in
// the log, the snapshot that names its first voters (--standalone, --initial-controllers). All
// directories are looked at and locked before the first is written; nothing that is formatted
// already is touched, and it must agree with what is asked. One loop. Source: Formatter.java (4.3's
// layout), MetaPropertiesEnsemble.java.
#pragma once

#include <expected>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "config/broker_config.h"
#include "config/environment.h"
#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "wire/user_scram_credential_record.h"

namespace moldau::broker {

struct FormatRequest {
  std::string cluster_id;
  bool ignore_formatted = false;
  // The node has lost its metadata log and keeps its other directories. Implies ignore_formatted.
  bool new_metadata_log = false;
  // Must agree with the settings: static voters need neither, a new controller without them one.
  bool standalone = false;
  bool no_initial_controllers = false;
  std::optional<std::string> release_version;
  std::optional<std::string> initial_controllers;  // id@host:port:directory-id,...
  std::map<std::string, std::int16_t> features;
  std::vector<wire::UserScramCredentialRecord> users;  // the first ones of a new cluster
};

struct FormatOutcome {
  std::string cluster_id;
  std::vector<std::string> formatted;
  std::vector<std::string> untouched;
};

[[nodiscard]] rt::Task<std::expected<FormatOutcome, std::string>> format_node(
    rt::Loop& loop, const config::BrokerConfig& config, FormatRequest request);

// Fails if a start would create a directory that nobody has meant: Kafka's default in /tmp, or a
// data directory or an object store whose path has a comment, quotes or a tilde. A formatted
// directory and an existing store pass under any name.
[[nodiscard]] rt::Task<std::expected<void, std::string>> check_new_directories(
    rt::Loop* loop, const config::BrokerConfig* config);

// What a start does first: formats the data directories when all are empty, as first_request.h
// decides. Nothing (an empty outcome) when one of them is formatted, or after a stop. An error when
// none is and one holds something: a node is not made over old data that has lost its identity.
// A first voter that has never run then waits for the others, as empty_voters.h says.
[[nodiscard]] rt::Task<std::expected<FormatOutcome, std::string>> format_first_start(
    rt::Loop& loop, const config::BrokerConfig& config, config::FirstFormat first = {},
    rt::StopToken token = {});

// All data directories, the metadata log's included, each once.
[[nodiscard]] std::vector<std::string> data_directories(const config::BrokerConfig& config);

// A fresh cluster id.
[[nodiscard]] std::string random_cluster_id(rt::Loop& loop);

}  // namespace moldau::broker

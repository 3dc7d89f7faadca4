// How a feature forbids a change of a topic. The node hands its rules to the controller, which runs
// all of them before it creates a topic, alters its settings or adds partitions. Pure; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "config/layers.h"
#include "metadata/image.h"
#include "wire/error_code.h"

namespace moldau::metadata {

struct TopicError {
  wire::ErrorCode code;
  std::string message;
};

struct TopicProposal {
  enum class Kind : std::uint8_t { kCreate, kAlter, kGrow };
  enum class Author : std::uint8_t { kClient, kLink, kRestore };
  struct Shape {
    const ConfigValues& settings;  // the topic's own
    std::size_t partitions;
  };

  const Image& image;            // without the change
  const config::Layers& layers;  // what the settings fall back to
  std::string_view name;
  Kind kind;
  Author author;
  Shape before;  // a new topic had neither settings nor partitions
  Shape after;
};

// A rule should refuse only what the change makes worse. A topic from Kafka or an older release may
// break the rule already, and an operator must be able to repair it step by step.
using TopicRule = std::optional<TopicError> (*)(const TopicProposal& change);

}  // namespace moldau::metadata

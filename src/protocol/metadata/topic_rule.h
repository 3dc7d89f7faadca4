// A TopicRule lets a feature forbid a change of a topic. The node hands its rules to the
// controller, which runs all of them before it creates a topic, alters its settings or adds
// partitions. Rules are pure, and run on any thread.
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
    const ConfigValues& settings;  // The settings that are set on the topic itself.
    std::size_t partitions;
  };

  const Image& image;            // The metadata before the change.
  const config::Layers& layers;  // The defaults to which the topic's settings fall back.
  std::string_view name;
  Kind kind;
  Author author;
  Shape before;  // For a new topic, this has neither settings nor partitions.
  Shape after;
};

// A rule returns an error to reject the change. It should reject only what the change makes worse:
// a topic from Kafka or an older release may break the rule already, and an operator must be able
// to repair it step by step.
using TopicRule = std::optional<TopicError> (*)(const TopicProposal& change);

}  // namespace moldau::metadata

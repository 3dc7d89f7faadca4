// The result of planning an operator's `moldau link` command: either metadata changes for the
// controller, or an error. These are plain values, usable on any event loop.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "link_state/linked_topic.h"
#include "links/link_spec.h"

namespace moldau::linker {

// The error with which a command is rejected.
struct Refusal {
  wire::ErrorCode code = wire::ErrorCode::kInvalidRequest;
  std::string message;
};

// What a command is going to do.
struct Intent {
  std::vector<links::Change> changes;
  // The topics that the command affects.
  std::vector<base::TopicName> topics;
  // Set for a command that promotes mirrors (makes them writable). For each of `topics`, it holds
  // the value that the topic's counter of link state changes (links::TopicState::step) has after
  // `changes`.
  std::vector<std::int64_t> steps{};
};

template <class T>
using Planned = std::expected<T, Refusal>;

inline std::unexpected<Refusal> refuse_command(
    std::string message, wire::ErrorCode code = wire::ErrorCode::kInvalidRequest) {
  return std::unexpected(Refusal{.code = code, .message = std::move(message)});
}

inline Planned<links::LinkSpec> existing_link(const metadata::Image& image,
                                              const std::string& name) {
  if (std::optional<links::LinkSpec> link = links::find_link(image, name)) return std::move(*link);
  return refuse_command("There is no link " + name + "; moldau link list shows the links.",
                        wire::ErrorCode::kResourceNotFound);
}

}  // namespace moldau::linker

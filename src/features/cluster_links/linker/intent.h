// What the planning of an operator's command yields: changes for the controller, or a refusal.
// Values; any loop.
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

struct Refusal {
  wire::ErrorCode code = wire::ErrorCode::kInvalidRequest;
  std::string message;
};

struct Intent {
  std::vector<links::Change> changes;
  std::vector<base::TopicName> topics;  // that the command concerns
  std::vector<std::int64_t> steps{};    // of a promotion's topics, after the changes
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
